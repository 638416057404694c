// Reads back the data written by fill6.ts, and finishes its work.

import { splitChildId } from "../../src/definition/job-names.ts";
import type { ErasedJobs } from "../../src/library/index.ts";
import { until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import { PAST_DAYS, inTime, openDepot, type Depot } from "./fill6.ts";
import { Filler, WAIT_MAX_MS } from "./filler.ts";
import { fetchRows, type Row } from "./seen.ts";

/** The jobs that an erasure finds besides those that it selects. Up to 0.7.0 it left them, and now it takes them. */
async function beyondSelection(filler: Filler, { erased, left = [] }: ErasedJobs): Promise<unknown[]> {
  const found: unknown[] = [...left];
  for (const id of erased) {
    if (splitChildId(id) !== undefined) found.push({ id, reason: "child" });
    else if ((await filler.send<Row>("GET", `/jobs/${id}`))["removed"] === "expired") found.push({ id, reason: "past_keep" });
  }
  return found;
}

async function readStored(filler: Filler, { pawl, namespace, trip, brief, enqueueGroup }: Depot): Promise<Row> {
  const seen: Record<string, unknown> = {};
  for (const name of ["note:filed:0", "note:deleted", "note:kept-brief", "note:kept-days", "note:kept-days:0", "trip:erased"]) {
    const { payload } = await filler.send<Row>("GET", `/jobs/${namespace}:${name}`);
    const { result = null } = await filler.send<Row>("GET", `/jobs/${namespace}:${name}/result`);
    seen[name] = { payload, result };
  }
  const runs: unknown[] = [];
  for (const { execution_id: id } of await fetchRows(filler.node, `/api/v1/jobs/${namespace}:note:deleted/executions`)) {
    runs.push((await filler.send<Row>("GET", `/executions/${String(id)}`))["result"] ?? null);
  }
  return {
    ...seen,
    runs,
    completed: (await pawl.jobs().counts({ completed: true })).completed,
    traced: await beyondSelection(filler, await pawl.erase({ label: "user=ann" }, { dryRun: true })),
    relatives: await beyondSelection(filler, await pawl.erase(trip, "parent", { dryRun: true })),
    final: (await pawl.enqueue(trip, "failing", { key: "failing-final" })).status,
    repeated: (await enqueueGroup("kept-brief", { keep: { completed: brief } })).items.map(({ status }) => status),
  };
}

async function finishWorkflows({ pawl, namespace, hooks, scan, trip, gate }: Depot): Promise<Row> {
  const seen: Record<string, unknown> = {};
  await pawl.signal(scan, "waiting", "go", "late");
  for (const key of ["waiting", "finished"]) {
    const text = String(await pawl.result(`${namespace}:scan:${key}`, inTime));
    seen[key] = [text.slice(0, 20), text.length];
  }
  await pawl.cancel(trip, "failing-cancelled", { final: true });
  await pawl.jobs(trip).redrive({ id: `${namespace}:trip:orphaned`, retry: ["load"], force: true });
  await pawl.jobs(trip).redrive({ steps: "resume", force: true });
  for (const key of ["stopped", "restarted", "doomed"]) await pawl.signal(trip, key, "go", "late");
  for (const key of ["stopped", "restarted", "orphaned", "failing-forced"])
    seen[key] = await pawl.result(`${namespace}:trip:${key}`, inTime);
  await until("the hooks have run", WAIT_MAX_MS, () => "doomed failed" in hooks && "failing cancelled" in hooks);
  return { ...seen, hooks, children: await pawl.jobs(gate).counts() };
}

async function finishJobs(filler: Filler, { pawl, namespace, turns, note }: Depot): Promise<Row> {
  await pawl.queue(":dock").resume();
  // A restore ends these jobs as unknown, because they were due.
  await until("the last turn is over", WAIT_MAX_MS, async () => (await pawl.status(`${namespace}:pick:a`)).done);
  const extra = `${namespace}:load:extra`;
  await filler.send("POST", `/dead-letters/${extra}/redrive`);
  await filler.see({ [extra]: "completed" });
  const declare = () => pawl.setSchedules("system", [{ job: note, payload: "yearly", cron: "0 12 1 1 *" }], { version: 1 });
  const outdated = await declare();
  await filler.send("POST", "/schedule-sets/reset", { name: "system", namespace });
  return { turns, extra: (await filler.send<Row>("GET", `/jobs/${extra}`))["next_run"], outdated, reset: await declare() };
}

export async function readV6(node: DatedNode): Promise<Row> {
  const filler = new Filler(node);
  const seen: Record<string, unknown> = {};
  for (const name of Object.keys(PAST_DAYS)) {
    const { payload } = await filler.send<Row>("GET", `/jobs/past-${name}`);
    seen[`past-${name}`] = { payload, runs: (await fetchRows(node, `/api/v1/jobs/past-${name}/executions`)).length };
  }
  for (const age of ["early", "late"] as const) {
    await using depot = await openDepot(node, age, "opened");
    seen[age] = { stored: await readStored(filler, depot), workflows: await finishWorkflows(depot), jobs: await finishJobs(filler, depot) };
  }
  return seen;
}
