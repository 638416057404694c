// Rolls a cluster back to a backup while its jobs keep coming due. The HTTP target must see every scheduled run exactly once.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { Client, Execution, NewJob } from "../../src/client/index.ts";
import { Ledger } from "../support/ledger.ts";
import { listed } from "../support/listed.ts";
import { layOut, ran, until, type RealCluster, type RealNode } from "../support/processes.ts";

const NEVER = "2090-01-01T00:00:00Z";
const NOWHERE = { tags: ["nowhere"] };
const TICKS = Array.from({ length: 10 }, (_, at) => `tick-${at}`);

async function pawl({ nodes, folder }: RealCluster, line: string, code = 0): Promise<string> {
  const done = await ran([...line.split(" "), "--server", nodes[0]?.api ?? "", "--token-file", join(folder, "admin.token")], 60_000);
  assert.equal(done.code, code, `pawl ${line}: ${done.stdout}${done.stderr}`);
  return done.stdout + done.stderr;
}

async function start({ nodes }: RealCluster): Promise<void> {
  nodes[0]?.start();
  await nodes[0]?.ready();
}

async function runsOf({ executions }: Client, id: string): Promise<readonly Execution[]> {
  return listed(executions, { job_id: id });
}

test("pause --save and resume --from neither lose nor repeat a run, even if the command is repeated", async (t) => {
  const ledger = await Ledger.open(t);
  const timesOf = (id: string): number[] => ledger.asked.filter(({ jobId }) => jobId === id).map(({ scheduledAtMs: atMs }) => atMs);
  const [before, after] = [await layOut(t, ["a"]), await layOut(t, ["b"])];
  const add = (id: string, fields: Partial<NewJob>): Promise<unknown> =>
    before.client.jobs.submit({ job_id: id, job_type: "http", payload: { url: ledger.url() }, ...fields } as NewJob);
  const [backup, saved] = [join(before.folder, "last.pawl"), join(before.folder, "saved.json")];
  await start(before);
  // Stagger the jobs 100 ms apart, so that the cluster is always paused close to a scheduled run.
  for (const [at, id] of TICKS.entries()) {
    const schedule = { every: "PT1S", anchor: `2026-01-01T00:00:00.${at}00Z` };
    await add(id, { schedule, overlap: "allow", misfire: { policy: "skip", within: "PT1S" } });
  }
  await add("failing", { job_type: "noop", payload: { fail: true }, schedule: { every: "PT1S" }, retry: { max_attempts: 1 } });
  for (const id of ["finishes", "stays", "by-hand"]) await add(id, { schedule_time: NEVER, placement: NOWHERE });
  for (const id of ["finishes", "stays"]) await before.client.jobs.trigger(id);
  await add("deleted", { schedule: { every: "PT1S" }, overlap: "allow" });
  await before.client.queues.set("held", { weight: 1 });
  await before.client.queues.pause("held");
  await add("one-off", { schedule_time: new Date().toISOString(), queue: "held" });
  await pawl(before, `backup ${backup}`);
  assert.match(await pawl(before, "cluster resume --from 2026-01-01T00:00:00Z", 1), /its history shows no restore/);

  await before.client.jobs.update("finishes", { placement: { tags: [] } });
  await before.client.jobs.trigger("by-hand");
  await before.client.jobs.cancel("deleted");
  await add("newer", { schedule_time: NEVER });
  const seen = timesOf("tick-0").length;
  await until("jobs have run since the backup", 30_000, async () => timesOf("tick-0").length > seen + 1 && timesOf("finishes").length > 0);
  assert.match(await pawl(before, `cluster pause --wait 30s --save ${saved}`), /^paused; saved 16 jobs and 2 waiting runs in /);
  assert.match(await pawl(before, `cluster resume --from ${saved}`, 1), /not a restored one/);
  await before.nodes[0]?.kill("SIGKILL");

  assert.equal((await ran(["restore", backup, "--paused", "--config", (after.nodes[0] as RealNode).configFile])).code, 0);
  const deletedRuns = timesOf("deleted").length;
  await start(after);
  const restoredAtMs = Date.parse((await after.client.cluster.status()).paused?.at ?? "");
  await until("runs have been due since the restore", 30_000, async () => Date.now() > restoredAtMs + 1_500);
  await after.client.queues.resume("held");
  const problems = /\nnewer: it isn't in the backup.*\nby-hand: its waiting run of \S+ \S+ isn't in the backup/s;
  assert.match(await pawl(after, `cluster resume --from ${saved}`, 1), problems);
  assert.match(await pawl(after, `cluster resume --from ${saved}`, 1), /^already running; added 0 runs\n/);
  assert.match(await pawl(after, `cluster resume --from ${new Date().toISOString()}`), /^already running; /);
  await until("the one-off job has run", 30_000, async () => timesOf("one-off").length > 0);
  await after.client.operations.begin({ action: "pause", select: { prefix: "tick-" } });
  const hasNoGap = (id: string): boolean => new Set(timesOf(id)).size === (Math.max(...timesOf(id)) - Math.min(...timesOf(id))) / 1000 + 1;
  await until("no tick is missing", 30_000, async () => TICKS.every((id) => hasNoGap(id) && Math.max(...timesOf(id)) > restoredAtMs));
  for (const id of [...TICKS, "finishes", "one-off"]) assert.deepEqual(timesOf(id), [...new Set(timesOf(id))], id);
  const statuses = async (id: string): Promise<string[]> => (await runsOf(after.client, id)).map(({ status }) => status);
  assert.deepEqual([await statuses("finishes"), await statuses("stays")], [["cancelled"], ["queued"]]);
  assert.deepEqual([(await after.client.jobs.get("deleted")).status, timesOf("deleted").length], ["paused", deletedRuns]);
  const failures = (await runsOf(after.client, "failing")).filter(({ status }) => status === "failed").map(({ scheduled_at: at }) => at);
  assert.deepEqual(failures, [...new Set(failures)]);
});
