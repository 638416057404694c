// CLI errors mention commands and flags, never HTTP methods, bodies or API fields.

import assert from "node:assert/strict";
import { test } from "node:test";
import { TOKEN, face } from "../api/harness.ts";
import { fakeServer, ranWith } from "./helpers.ts";
import { refusal, wording } from "../../src/jobs/refusals.ts";

test("API errors name the flag that was typed", async (t) => {
  const { api } = await face();
  t.after(() => api.close());
  const env = { PAWL_SERVER: await api.listen(), PAWL_TOKEN: TOKEN };
  assert.equal((await ranWith(["job", "add", "--id", "a", "--type", "noop", "--every", "1h"], { env })).code, 0);
  const cases = {
    "job add --type noop --cron @dayly": /^--cron: "@dayly"/,
    "job add --type noop --cron @daily --tz Mars/Base": /^--tz: /,
    "job add --type noop --at tomorrow": /^--at: /,
    "job add --type noop --max-attempts 0 --priority max_attempts": /^(?=.*--max-attempts: )(?=.*--priority: .*"max_attempts")/,
    "job add --type noop --max-concurrent 2": /^--max-concurrent: .* --concurrency-key,/,
    "job add --type noop --misfire x": /^--misfire: /,
    "job add --type nope": /^--type: /,
    "job add --type noop --label a@=b": /^--label: /,
    "execution logs a": /^there is no run a\. .*pawl job history/,
    "schedule preview @dayly": /^the expression: /,
    "job ls --last-status x": /^--last-status: /,
    "job add --type shell": /^say what to run/,
    "job update a": /^specify what to change/,
    "schedule next @dayly": /^the expression: /,
  };
  for (const [line, message] of Object.entries(cases)) {
    assert.match((await ranWith(line.split(" "), { env })).stderr.replace("pawl: ", ""), message, line);
  }
  const input = JSON.stringify({ job_type: "noop", retry: { max_attempts: 0 } });
  assert.match((await ranWith(["job", "add", "--file", "-"], { env, input })).stderr, /^pawl: retry\.max_attempts: /);
});

test("a job that exists, and a job with nothing to redrive", async (t) => {
  const detail = wording(refusal("nothing_to_redrive", { jobId: "f6" }));
  const taken = wording(refusal("job_exists", { jobId: "nightly" }));
  const { env } = await fakeServer(t, {
    "POST /api/v1/jobs": { status: 409, body: { type: "urn:pawl:problem:exists", code: "exists", reason: "job_exists", detail: taken } },
    "POST /api/v1/dead-letters/f6/redrive": {
      status: 409,
      body: { type: "urn:pawl:problem:conflict", code: "conflict", reason: "nothing_to_redrive", detail },
    },
  });
  const exists = "pawl: nightly already exists. To change it: `pawl job update nightly`\n";
  assert.deepEqual(await ranWith(["job", "add", "--id", "nightly", "--", "true"], { env }), { code: 1, stdout: "", stderr: exists });
  const nothing = "pawl: f6 has nothing to redrive: its last run didn't fail, or it was already handled\n";
  assert.deepEqual(await ranWith(["job", "redrive", "f6"], { env }), { code: 1, stdout: "", stderr: nothing });
});
