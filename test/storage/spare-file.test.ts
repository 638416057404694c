// The check of a table needs a file descriptor, which a burst of jobs can leave none of.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { linux, requires } from "../support/requires.ts";

const program = `
  import { openSync } from "node:fs";
  import { keepSpareFile, withOpenFile } from "${new URL("../../src/storage/disk/table-checks.ts", import.meta.url).href}";
  const takeAll = () => { try { for (;;) openSync("/dev/null", "r"); } catch {} };
  const { stdout } = process;
  keepSpareFile();
  for (const turn of ["first", "second"]) takeAll(), stdout.write(withOpenFile(process.execPath, () => turn));
`;

test("a file can be opened, again and again, when all descriptors are taken", (t) => {
  if (!requires(t, linux)) return;
  const script = 'ulimit -n 128 && exec "$0" --input-type=module -e "$1"';
  assert.equal(execFileSync("sh", ["-c", script, process.execPath, program], { encoding: "utf8" }), "firstsecond");
});
