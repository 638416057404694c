// A device that nobody attends outlives its certificate.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createNode } from "pawl";
import { createClient } from "pawl/client";
import { DAY_MS } from "../../src/base/duration.ts";
import { writeKnownMembers } from "../../src/config/known-members.ts";
import { makeCertificates, type Certificate } from "../../src/net/certificates.ts";
import { ranWith } from "../cli/helpers.ts";
import { temporaryFolder, until } from "../support/processes.ts";

const cases = [
  { name: "has expired", ageDays: 200, message: /certificate has expired; renew it/ },
  { name: "isn't valid yet", ageDays: -200, message: /not yet valid; set this machine's clock/ },
];

for (const { name, ageDays, message } of cases) {
  test(`a sole member whose certificate ${name} runs jobs, and clients name the cure`, async (t) => {
    const dataDir = temporaryFolder(t);
    const term = { days: 100, nowMs: Date.now() - ageDays * DAY_MS };
    const { ca, nodes } = await makeCertificates("embedded", [{ id: "embedded", hosts: ["127.0.0.1"] }], term);
    const { cert, key } = nodes["embedded"] as Certificate;
    mkdirSync(join(dataDir, "tls"));
    const files = { "tls/ca.pem": ca.cert, "tls/node.pem": cert, "tls/node-key.pem": key, "admin.token": "x".repeat(40) };
    for (const [file, text] of Object.entries(files)) writeFileSync(join(dataDir, file), text, { mode: 0o600 });
    const node = await createNode({ dataDir, listen: "127.0.0.1:0" });
    const client = createClient({ server: node.apiAddress, token: files["admin.token"], ca: ca.cert });
    try {
      await node.client.jobs.submit({ job_id: "j", job_type: "noop" });
      await until("it has run", 10_000, async () => (await node.client.jobs.get("j")).status === "completed");
      await assert.rejects(client.jobs.submit({ job_type: "noop" }), { message, outcome: "rejected" });
      if (ageDays < 0) return;
      assert.match(JSON.stringify(await node.client.cluster.health()), /node.pem of embedded [^"]*expired/);
    } finally {
      await Promise.all([client.close(), node.stop()]);
    }
    const checked = await ranWith(["start", "--check", "--data-dir", dataDir, "--node-id", "embedded", "--cluster-name", "embedded"]);
    assert.deepEqual([checked.code, /node.pem expired/.test(checked.stderr)], [2, true], checked.stderr);
    writeKnownMembers(dataDir, ["127.0.0.1:1"]);
    await assert.rejects(createNode({ dataDir }), { code: "config", message: /node.pem expired/ });
  });
}
