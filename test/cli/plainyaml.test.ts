// Tests that the fast YAML reader in `pawl apply` either gives the same result as the importer's full reader or falls back to that reader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import { plainEntries } from "../../src/cli/apply/fast-yaml.ts";
import { readDocuments } from "../../src/cli/import/documents/documents.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";

/** Asserts that both readers agree. Returns false if the fast reader declined the text. */
function compare(text: string): boolean {
  const fast = plainEntries(text);
  if (fast === undefined) return false;
  const options = { serverZone: undefined, prefix: "", nowMs: 0 };
  const { jobs, notes } = readDocuments(text, "file", options);
  const slow = { entries: jobs.map(({ line, job }) => ({ line, value: job })), notes };
  assert.equal(JSON.stringify(fast), JSON.stringify(slow), text);
  return true;
}

test("plain scalars mean the same to both readers", () => {
  const scalars = (
    "yes no on off Null NULL ~ True TRUE tRue 010 0o10 0x1F 0b11 -0x1 +1 1_000 1e3 1E+3 .5 5. -.5 +.5 1:30 09:30 2027-12-24 " +
    "2027-12-24T09:00:00Z .inf .nan -0 0.10 12345678901234567890 << = PT5M a#b -a ?a 0O7 0X1F"
  ).split(" ");
  const fields = scalars.flatMap((each) => [`payload: ${each}`, `payload: {${each}: 1}`]);
  const accepted = fields.filter((field) => compare(`job_type: a\n${field}\n`));
  assert.ok(accepted.length > scalars.length, `only ${accepted.length} were read`);
});

test("lists, documents and comments give the same entries on the same lines", async () => {
  const list = "# one\n- job_type: a # two\n\n- job_type: b\n  payload: [{x: 1}, [2]]\n";
  assert.ok(compare(list + "---\njob_type: c\npayload: >\n  folded\n  text\n"));
  const jobs = fc.array(fc.record({ job_type: fc.constant("noop"), payload: fc.jsonValue() }, { noNullPrototype: true }), { maxLength: 4 });
  await fc.assert(
    fc.property(jobs, (drawn) => void compare(stringify(drawn))),
    { numRuns: sized(30, 500) },
  );
});

test("aliases, tags, directives and mistakes are left to import's reader", () => {
  const texts = ["- &a {job_type: a}\n- *a\n", "job_type: !!str a\n", "%YAML 1.1\n---\njob_type: a\n", "a: 1\na: 2\n", "- [", "- text\n"];
  assert.deepEqual(
    texts.filter((text) => plainEntries(text) !== undefined),
    [],
  );
});

test("a merge key with nothing to merge is refused by its line", () => {
  const options = { serverZone: undefined, prefix: "", nowMs: 0 };
  assert.throws(() => readDocuments("job_type: a\npayload: {<<: 1}\n", "file", options), {
    code: "config",
    message: /^file: line 1: Merge/,
  });
});
