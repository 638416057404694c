// What `pawl cluster status` advises when a certificate expires soon.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Cluster } from "../../src/client/index.ts";
import { fakeServer, folder, ranWith, type Ran } from "./helpers.ts";

const BY_HAND = "pawl cluster certs --renew";

async function statusOf(t: TestContext, file: string, home: string, ...flags: string[]): Promise<Ran> {
  const members = [1, 2].map((n) => ({
    id: `web${n}`,
    role: "voter",
    state: "up",
    api: `10.0.0.${n}:7500`,
    peer: `10.0.0.${n}:7600`,
    healthy: true,
    version: "0.1.0",
    certificate: { file, expires_at: "2026-12-01T00:00:00.000Z", expires_soon: n === 1, renew_with: BY_HAND },
  }));
  const body = { cluster_id: "c1", name: "pawl", term: 4, leader_id: null, jobs: 0, jobs_max: 9, members };
  const health = { class: "critical", problems: [{ class: "critical", code: "certificate_expires" }], notes: [], members: [] };
  const { env } = await fakeServer(t, { "GET /api/v1/cluster": { body }, "GET /api/v1/cluster/health": { body: health } });
  return ranWith(["cluster", "status", ...flags], { env: { ...env, HOME: home } });
}

test("the advice fits the file, however the cluster was set up", async (t) => {
  const cases = [
    ["node.pem", /^To renew.* `pawl cluster init --renew`.* by hand/],
    ["ca.pem", /^To replace the CA, see/],
  ] as const;
  for (const [file, advice] of cases) {
    const { code, stdout } = await statusOf(t, file, folder(t));
    const lines = stdout.trimEnd().split("\n").slice(-2);
    assert.deepEqual([code, lines[0]], [1, `${file} on web1 expires at 2026-12-01 00:00:00Z`]);
    assert.match(lines[1] ?? "", advice);
  }
});

test("renew_with names init only if init set up this very cluster", async (t) => {
  const [home, elsewhere] = [folder(t), folder(t)];
  const init = (HOME: string, name: string, machine: string): Promise<Ran> =>
    ranWith(["cluster", "init", machine, "--name", name, "--out", join(HOME, name)], { env: { HOME } });
  const command = async (file: string, at: string): Promise<string | undefined> =>
    (JSON.parse((await statusOf(t, file, at, "--json")).stdout) as Cluster).members[0]?.certificate?.renew_with;
  await init(home, "pawl", "web1=10.0.0.1");
  await init(elsewhere, "pawl", "web1=10.0.0.9");
  assert.equal(await command("node.pem", home), "pawl cluster init --renew");
  assert.deepEqual([await command("ca.pem", home), await command("node.pem", elsewhere)], [BY_HAND, BY_HAND]);
  await init(home, "staging", "s=10.1.0.1");
  assert.equal(await command("node.pem", home), "pawl cluster init --renew --name pawl");
});
