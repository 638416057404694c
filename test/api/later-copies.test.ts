// What the API does with the copies of a call (H56).

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { ask, face } from "./harness.ts";

const ID = "0123456789abcdef";

for (const [header, failure, kinds, status] of [
  [`${ID}.0`, undefined, ["cancel"], 404],
  ["nonsense", undefined, ["cancel"], 404],
  [`${ID}.1`, undefined, ["supersede", "cancel"], 404],
  [`${ID}.1`, "capacity", ["supersede", "cancel"], 404],
  [`${ID}.1`, "no_quorum", ["supersede"], 503],
] as const) {
  test(`the copy ${header}, whose record gets ${failure ?? "no error"}, leads to ${kinds.join(" and ")}`, async (t) => {
    const { api, backend } = await face();
    t.after(() => api.close());
    const seen: string[] = [];
    backend.change = async ({ kind }, { call }) => {
      seen.push(kind);
      assert.equal(call?.id, header === "nonsense" ? undefined : ID);
      if (kind === "supersede" && failure === undefined) return { status: "changed", index: 1 };
      throw new PawlError(kind === "supersede" ? (failure ?? "io") : "not_found", "no");
    };
    const { statusCode } = await ask(api, "DELETE", "/api/v1/jobs/j", undefined, { "pawl-call": header });
    assert.deepEqual([seen, statusCode], [kinds, status]);
  });
}
