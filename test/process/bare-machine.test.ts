// Tests Pawl where /tmp, /proc or the cgroup mounts are missing, as in minimal containers.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { gauge, healthOf, layOut, Pawl, processesNaming, program, TOKEN, until } from "../support/processes.ts";
import { installed, linux, requires, rootUser } from "../support/requires.ts";

test("a missing temporary directory gets a plain message", async (t) => {
  const { nodes, folder } = await layOut(t, ["a"]);
  const worker = new Pawl(["worker", "--join", nodes[0]?.api ?? "", "--shell"], { TMPDIR: `${folder}/none`, PAWL_TOKEN: TOKEN });
  await worker.ended;
  assert.match(worker.stderr, /^pawl: the temporary directory \S+\/none doesn't exist; set TMPDIR to a writable directory\n$/);
});

for (const hidden of ["/sys/fs/cgroup", "/proc"]) {
  test(`a node runs commands and stops their children without ${hidden}`, async (t) => {
    if (!requires(t, linux, rootUser, installed("unshare"))) return;
    const { nodes, client, folder } = await layOut(t, ["a"], "[shell]\nenabled = true");
    const node = nodes[0] ?? assert.fail();
    const hiding = ["--mount", "sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', hidden];
    const child = spawn("unshare", [...hiding, ...program, "start", "--config", node.configFile], {
      stdio: ["ignore", "ignore", "inherit"],
    });
    const exited = once(child, "exit");
    try {
      await until("the node is ready", 60_000, () => (child.exitCode === null ? healthOf(node.api) : assert.fail("the node has exited")));
      const mark = `${folder}/child`;
      await client.jobs.submit({
        job_id: "one",
        schedule_time: new Date().toISOString(),
        job_type: "shell",
        payload: { command: `sh -c 'sleep 200; :' ${mark} &` },
      });
      await until("the job has completed", 60_000, async () => (await client.jobs.get("one")).status === "completed");
      await until("its child is gone", 10_000, () => processesNaming(mark).length === 0);
      assert.equal(await gauge(node, "pawl_circuits_open"), 0);
    } finally {
      child.kill("SIGKILL");
      await exited;
    }
  });
}
