// Reads back the data written by fill4.ts and finishes its runs, both from the data directory and from the scheduled backup.

import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { Pawl } from "../support/processes.ts";
import { fakeClockEnv, type DatedNode } from "./dated.ts";
import { reopenedAtMs } from "./fill.ts";
import type { Age } from "./fill2.ts";
import { BACKUPS, ITEMS, openShop } from "./fill4.ts";
import { Filler, WAIT_MAX_MS, later } from "./filler.ts";
import { ids } from "./opened.ts";
import type { Row } from "./seen.ts";

const ages = ["early", "late"] as const;

async function readStored(filler: Filler, age: Age): Promise<Row> {
  const seen: Record<string, unknown> = {};
  for (const name of [
    "order:quick",
    "order:failing",
    "order:sleeping",
    "order:snoozed",
    "echo:finished",
    "echo:oversized",
    "summary:finished:of:order",
  ]) {
    const { result_omitted: omitted, error, ...result } = await filler.send<Row>("GET", `/jobs/${age}:${name}/result`);
    const { steps = [] } = await filler.send<{ steps?: unknown }>("GET", `/executions/${String(result["execution_id"])}`);
    seen[name] = { ...result, isOmitted: omitted !== undefined, hasError: error !== undefined, steps };
  }
  for (const key of ["waiting", "recurring"]) seen[key] = await filler.send("GET", `/jobs/${age}:echo:${key}/revisions`);
  return seen;
}

/** No stored step may run again, even if the job has become a workflow since. */
async function finishRuns(filler: Filler, age: Age, asWorkflow: boolean): Promise<Row> {
  await using shop = await openShop(filler.node, age, "opened", asWorkflow);
  const { pawl, echo } = shop;
  const group = await shop.enqueueGroup("open", ITEMS);
  await pawl.set(echo, "second", { key: "debounced", at: later.schedule_time, atLatest: "20h" });
  const seen: Record<string, unknown> = {
    repeated: [...group.items, group.summary].map(({ id, status }) => `${id} ${status}`),
    debounced: (await filler.send<Row>("GET", `/jobs/${age}:echo:debounced`))["next_run"],
  };
  for (const key of ["sleeping", "open:2"]) {
    const { execution_id: id } = await filler.send<Row>("GET", `/jobs/${age}:order:${key}`);
    await filler.send("POST", `/executions/${String(id)}/wake`);
  }
  await filler.send("POST", `/dead-letters/${age}:order:failing/redrive`, { steps: "resume" });
  await filler.send("POST", `/dead-letters/${age}:order:fresh/redrive`, { steps: "fresh" });
  for (const key of ["sleeping", "failing", "fresh"]) seen[key] = await pawl.result(`${age}:order:${key}`, { timeout: WAIT_MAX_MS });
  return { ...seen, summary: await group.summary.result({ timeout: WAIT_MAX_MS }) };
}

export async function readV4(node: DatedNode): Promise<Row> {
  const filler = new Filler(node);
  const { schedule_text: _, ...backups } = await filler.send<Row>("GET", "/cluster/backup/schedule");
  const seen: Record<string, unknown> = { backups };
  for (const age of ages) seen[age] = { stored: await readStored(filler, age), finished: await finishRuns(filler, age, age === "late") };
  return seen;
}

/** Restores the newest backup in the folder `backups` into `node`, which has no data yet, and starts it. */
export async function restore(node: DatedNode, backups: string): Promise<void> {
  const folder = dirname(node.dataDir);
  const source = [join(folder, backups, "latest"), "--running", "--cluster-key", join(folder, ids.alone, "cluster.key")];
  const command = new Pawl(["restore", ...source, "--config", node.configFile, "--json"], fakeClockEnv(reopenedAtMs), node.build);
  assert.equal((await command.ended).code, 0, command.stderr);
  await node.start(reopenedAtMs + WAIT_MAX_MS);
}

/** Restores the newest scheduled backup, and finishes the runs in it. */
export async function restoreV4(node: DatedNode): Promise<Row> {
  await restore(node, BACKUPS);
  const filler = new Filler(node);
  const seen: Record<string, unknown> = {};
  for (const age of ages) seen[age] = await finishRuns(filler, age, age === "early");
  return seen;
}
