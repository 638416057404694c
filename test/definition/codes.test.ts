// Tests the rules in `exit_codes` and `status_codes`: how a rule is parsed, which text is quoted in an error, and which job types accept
// each field.

import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCodeField, meaningOf, parseCodes, statusCodeField } from "../../src/definition/codes.ts";
import { patched } from "../../src/definition/spec.ts";
import { specText } from "../../src/definition/stored.ts";
import { ask, face } from "../api/harness.ts";
import { hourly, spec } from "../jobs/machine.ts";

function exits(text: string, codes: readonly number[]): string {
  return codes.map((code) => meaningOf(parseCodes(text, exitCodeField), code, code === 0)).join(" ");
}

test("the narrowest rule wins in any order, and unmatched codes keep their default meaning", () => {
  assert.equal(exits("75=retry 100=ok 3=give-up 1=warn", [0, 1, 2, 3, 75, 100]), "ok warn retry give-up retry ok");
  for (const text of ["64-78=give-up 75=retry 70-76=warn", "75=retry 70-76=warn 64-78=give-up"]) {
    assert.equal(exits(text, [63, 64, 70, 75, 76, 78, 79]), "retry give-up warn retry warn give-up retry");
  }
  assert.equal(exits("0=retry", [0]), "retry");
});

test("`other` leaves a success alone", () => {
  assert.equal(exits("75=retry other=give-up", [0, 1, 75, 255]), "ok give-up retry give-up");
});

test("commas, spaces and capitals are accepted", () => {
  for (const text of ["1,2=warn 3=ok", "1, 2 = WARN, 3=Ok", " 1=warn,2=warn,3=ok, "]) assert.equal(exits(text, [1, 2, 3]), "warn warn ok");
  const rules = parseCodes("4xx=give-up 429=retry", statusCodeField);
  assert.deepEqual(
    [399, 400, 429, 499].map((status) => meaningOf(rules, status, false)),
    ["retry", "give-up", "retry", "give-up"],
  );
});

test("an error quotes the word that is wrong", () => {
  const wrong = [
    ["3=giveup", /unknown word "giveup" in "3=giveup"; did you mean give-up\?/],
    ["3=success", /did you mean ok\?/],
    ["1=ok 3=fail", /unknown word "fail" in "3=fail"; use ok, warn, retry or give-up/],
    ["1=ok 3", /"3" is not a rule/],
    ["=ok", /"=ok" is not a rule/],
    ["1=ok=2", /"1=ok=2" is not a rule/],
    [" ", /" " is not a rule/],
    ["256=ok", /"256" is not an exit code; use a number from 0 to 255/],
    ["-1=ok", /"-1" is not/],
    ["1xx=ok", /"1xx" is not/],
    ["ok=1", /unknown word "1"/],
    ["1,=ok", /"" is not/],
    ["9-3=ok", /"9-3" runs backwards; write 3-9/],
    ["1=ok 1=warn", /"1" appears twice/],
    ["other=ok other=warn", /"other" appears twice/],
    ["1-5=ok 5-9=warn", /"5-9" overlaps "1-5"/],
  ] as const;
  for (const [text, message] of wrong) {
    assert.throws(() => parseCodes(text, exitCodeField), { code: "unprocessable", field: "exit_codes", message }, text);
  }
  assert.throws(() => parseCodes("100=ok", statusCodeField), /status_codes: "100" is not a status; use a number from 200 to 599/);
});

test("the API rejects codes that don't fit the job's type, even in an update that omits the type", async () => {
  const { api } = await face();
  const job = { job_id: "a", job_type: "http", payload: { url: "https://example.com" }, schedule: { every: "PT1H" } };
  const responses = [
    await ask(api, "POST", "/api/v1/jobs", { ...job, exit_codes: "1=ok" }),
    await ask(api, "POST", "/api/v1/jobs", { ...job, status_codes: "404=fine" }),
    await ask(api, "POST", "/api/v1/jobs", { ...job, status_codes: "404=ok" }),
    await ask(api, "PUT", "/api/v1/jobs/a", { exit_codes: "1=ok" }),
    await ask(api, "PUT", "/api/v1/jobs/a", { status_codes: "404" }),
    await ask(api, "PUT", "/api/v1/jobs/a", { status_codes: null }),
  ];
  assert.deepEqual(
    responses.map(({ statusCode }) => statusCode),
    [422, 422, 201, 422, 422, 200],
  );
  assert.match(responses[3]?.body ?? "", /exit_codes: only for shell and container jobs, and this job's type is http; use status_codes/);
});

test("a job keeps its codes over a change, unless its new type can't have them", () => {
  const shell = spec(hourly, { jobType: "shell" }, { exitCodes: "1=ok" });
  assert.equal(patched(shell, { class: { jobType: "container" } }).exitCodes, "1=ok");
  assert.doesNotMatch(specText(patched(shell, { class: { jobType: "http" } })), /Codes/);
  assert.doesNotMatch(specText(patched(shell, { exitCodes: "" })), /Codes/);
});
