// Runs real nodes on small file systems, and commands against them.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { program, ran, type RealCluster, type RealNode } from "../support/processes.ts";

/** The mount is in a namespace of the node's own, and goes with it. Returns the data directory as this process can reach it. */
export function startOnTmpfs(t: TestContext, { dataDir, configFile }: RealNode, mebibytes: number): string {
  mkdirSync(dataDir, { recursive: true });
  const mounting = ["--mount", "sh", "-c", `mount -t tmpfs -o size=${mebibytes}m,mode=700 none "$0" && exec "$@"`, dataDir];
  const child = spawn("unshare", [...mounting, ...program, "start", "--config", configFile], { stdio: "ignore" });
  const ended = once(child, "exit");
  t.after(() => Promise.all([child.kill("SIGKILL"), ended]));
  return `/proc/${child.pid}/root${dataDir}`;
}

export async function pawl({ nodes, folder }: RealCluster, line: string): Promise<string> {
  const connection = ["--server", nodes.map(({ api }) => api).join(), "--token-file", join(folder, "admin.token")];
  const { code, stdout, stderr } = await ran([...connection, ...line.split(" ")], 120_000);
  assert.equal(code, 0, stderr);
  return stdout;
}
