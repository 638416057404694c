// A node without HTTP settings loads its executor late, and a test's node has a stand-in. Both must accept what the executor does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { testPawl } from "../../src/testing/test-pawl.ts";
import { buildExecutors } from "../../src/worker/executors.ts";
import { TestSystem, silent } from "./fixtures.ts";

const payload = { url: { $secret: "hook" } };

for (const httpAllow of [[], ["127.0.0.0/8"]]) {
  test(`a URL can be a secret on a node that allows ${httpAllow.length} private ranges`, async () => {
    const settings = { httpAllow, shellEnabled: false, dataDir: undefined, plugins: [], baseDir: "." };
    const http = (await buildExecutors({ ...settings, system: new TestSystem(), logger: silent })).get("http") ?? assert.fail();
    http.validate(payload);
    assert.throws(() => http.validate({ url: { secret: "hook" } }), { field: "payload.url" });
    await http.close?.();
  });
}

test("a URL can be a secret in a test", async () => {
  await using pawl = await testPawl({ jobs: [] });
  await pawl.client.secrets.set("hook", "https://example.org/");
  assert.equal((await pawl.client.jobs.submit({ job_type: "http", payload, schedule: { cron: "@daily" } })).status, "submitted");
});
