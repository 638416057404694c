// `pawl cluster status` names the machines whose folder hasn't been installed, and accepts the differences that `--only` makes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseEnv } from "node:util";
import { listSettings, type SettingsListing } from "../../src/config/listing.ts";
import { readToml } from "../../src/config/toml.ts";
import { fakeServer, folder, ranWith } from "./helpers.ts";

test("a machine is named until it runs with its folder's settings", async (t) => {
  const HOME = folder(t);
  const out = join(HOME, "pawl-cluster");
  const init = (...args: string[]): Promise<unknown> => ranWith(["cluster", "init", "--out", out, ...args], { env: { HOME } });
  const install = (id: string): SettingsListing => {
    const env = parseEnv(readFileSync(join(out, id, "environment"), "utf8"));
    return listSettings({ toml: readToml(join(out, id, "pawl.toml")), env, flags: {} });
  };
  await init("web1=10.0.0.1", "web2=10.0.0.2", "web3=10.0.0.3");
  let running = install("web1");
  const members = [{ id: "web1", role: "leader", state: "up", healthy: true, api: "10.0.0.1:7500" }];
  const { env } = await fakeServer(t, {
    "GET /api/v1/cluster": { body: { name: "pawl", leader_id: "web1", jobs: 0, jobs_max: 9, members } },
    "GET /api/v1/cluster/health": { body: { class: "ok", problems: [], notes: [], members: [] } },
    "GET /api/v1/nodes/web1/settings": () => ({ body: running.given }),
  });
  const status = async (): Promise<string> => (await ranWith(["cluster", "status"], { env: { ...env, HOME } })).stdout;
  await init("--set", "history.retention_days=90", "--only", "web1");
  assert.match(await status(), /^note: web1 doesn't have the settings in .*web1 \(history.retention_days\); run `pawl cluster deploy /m);
  running = install("web1");
  assert.doesNotMatch(await status(), /note: web1/);
  assert.deepEqual(
    [running, install("web2")].map(({ shared }) => "history.retention_days" in shared),
    [false, true],
  );
});
