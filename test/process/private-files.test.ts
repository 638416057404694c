// Tokens, backups and payloads don't stay in files that every user can read.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, closeSync, openSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { layOut, root, TOKEN, until } from "../support/processes.ts";

const modeOf = (file: string): string => (statSync(file).mode & 0o777).toString(8);

test("a node makes its token private, and so does a command with the file that it prints secrets into", async (t) => {
  const { nodes, folder, client } = await layOut(t, ["a"]);
  const [node = assert.fail("no node")] = nodes;
  const token = join(folder, "admin.token");
  chmodSync(folder, 0o755);
  chmodSync(token, 0o644);
  node.start();
  await node.ready();
  assert.equal(modeOf(token), "600");

  await client.jobs.submit({ job_id: "j", job_type: "noop", schedule: { cron: "@yearly" } });
  await until("secrets can be set", 30_000, () => client.secrets.set("first", "12345678").catch(() => undefined));
  const modeAfter = (command: string): string => {
    const file = join(folder, "output");
    const fd = openSync(file, "w");
    chmodSync(file, 0o644);
    const env = { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN };
    const { status, stderr } = spawnSync(process.execPath, [join(root, "bin/pawl"), ...command.split(" ")], { env, stdio: ["ignore", fd] });
    closeSync(fd);
    assert.equal(status, 0, `${command}: ${stderr}`);
    return modeOf(file);
  };
  const secret = [
    "backup -",
    "token add t --grant viewer@* --json",
    "secret set s --generate",
    "dashboard",
    "job export",
    "job ls --json",
    "job get j",
  ];
  assert.deepEqual(
    secret.filter((command) => modeAfter(command) !== "600"),
    [],
  );
  assert.equal(modeAfter("job ls"), "644");
});
