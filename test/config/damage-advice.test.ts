// A sole member has nobody to resync from, so every message about damage must lose that advice.

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { advised } from "../../src/config/damage-advice.ts";

const src = join(import.meta.dirname, "..", "..", "src");

test("each advice to resync that the storage or the state gives can be replaced", () => {
  const files = globSync(["storage/**/*.ts", "jobs/state.ts", "jobs/tables/**/*.ts", "cluster/**/*.ts"], { cwd: src });
  const texts = files.flatMap((file) => readFileSync(join(src, file), "utf8").match(/(?:run `pawl resync|resynchronize )[^"\n]*/g) ?? []);
  assert.ok(texts.length > 3);
  for (const text of texts) {
    const error = advised(new PawlError("quarantined", `a row is missing; ${text.replace(/`\);$/, "")}`), "recover");
    assert.equal((error as PawlError).message, "a row is missing; recover");
  }
});
