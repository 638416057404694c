// A starting node listens as soon as its address is known. Invalid settings are left for `pawl start` to report.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { openEarly } from "../../src/cli/daemon/early-listener.ts";

const folder = mkdtempSync(join(tmpdir(), "pawl-early-"));
after(() => rmSync(folder, { recursive: true }));

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => server.once("listening", resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

test("it takes its address from flags, environment and file, and reports starting", async () => {
  const port = await freePort();
  const file = join(folder, "node.toml");
  writeFileSync(file, `[node]\nid = "a"\n[api]\nlisten = "127.0.0.1:1"\n[cluster]\nname = "early"\n`);
  const env = { PAWL_NODE_DATA_DIR: join(folder, "data") };
  const listener = await openEarly(["--api-dashboard", `--config=${file}`, "--api-listen", `127.0.0.1:${port}`], env);
  assert.ok(listener);
  try {
    assert.equal((await fetch(`http://127.0.0.1:${port}/livez`)).status, 200);
    const other = await fetch(`http://127.0.0.1:${port}/api/v1/jobs`);
    assert.deepEqual([other.status, ((await other.json()) as { detail: string }).detail.startsWith("a is starting")], [503, true]);
  } finally {
    listener.close();
  }
});

test("there is no early listener for --check, --help, invalid settings or a public address", async () => {
  const listen = `127.0.0.1:${await freePort()}`;
  const good = ["--node-id", "a", "--cluster-name", "early", "--data-dir", join(folder, "none"), "--api-listen", listen];
  const listener = await openEarly(good, {});
  assert.ok(listener);
  listener.close();
  for (const more of [["--check"], ["--help"], ["--api-listen", "nowhere"], ["--api-listen", "0.0.0.0:1"]]) {
    assert.equal(await openEarly([...good, ...more], {}), undefined, more.join(" "));
  }
});
