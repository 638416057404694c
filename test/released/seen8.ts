// Reads back the data written by fill8.ts, and finishes its work.

import type { DatedNode } from "./dated.ts";
import type { Age } from "./fill2.ts";
import { inTime } from "./fill6.ts";
import { openDock, series, type Dock } from "./fill8.ts";
import { Filler } from "./filler.ts";
import { fetchRows, type Row } from "./seen.ts";

/** With a shorter `before`, the first event would be due again if its record were lost. */
async function readSeries(filler: Filler, age: Age): Promise<Row> {
  await filler.send("PUT", `/jobs/${age}-series`, { schedule: { ...series, before: "PT1H" } });
  const { schedule, next_run: next } = await filler.send<Row>("GET", `/jobs/${age}-series`);
  await filler.send("PUT", `/jobs/${age}-series`, { schedule: { ...series, before: "P1D" } });
  return { rule: (schedule as Row)["rrule"], next };
}

async function finishWork(filler: Filler, { pawl, namespace, calls, berth, ship }: Dock): Promise<Row> {
  const resultOf = (name: string): Promise<unknown> => pawl.result(`${namespace}:${name}`, inTime);
  // The worker has had its chance to start the job that must wait.
  const continued = await resultOf("invoice:continued");
  for (const name of ["turn:first", "berth:asleep"]) await pawl.wake(`${namespace}:${name}`);
  await resultOf("turn:second");
  const [letter] = await fetchRows(filler.node, `/api/v1/dead-letters?namespace=${namespace}&job_type=ship`);
  await pawl.jobs(ship).redrive({ id: `${namespace}:ship:held`, retry: ["clear"], force: true });
  for (const { job_id: id } of await fetchRows(filler.node, `/api/v1/jobs?namespace=${namespace}&job_type=crane`)) {
    await filler.send("POST", `/jobs/${String(id)}/signal`, { topic: "go", value: "late" });
  }
  const { revisions } = await filler.send<{ revisions: Row[] }>("GET", `/jobs/${namespace}:turn:revised/revisions`);
  return {
    continued,
    calls,
    held: letter?.["held_descendants"],
    resumed: await resultOf("ship:held"),
    asleep: await resultOf("berth:asleep"),
    cancelled: (await pawl.enqueue(berth, "again", { key: "cancelled" })).status,
    revisions: revisions.map(({ revision }) => revision),
  };
}

export async function readV8(node: DatedNode): Promise<Row> {
  const filler = new Filler(node);
  const seen: Record<string, unknown> = {};
  for (const age of ["early", "late"] as const) {
    await using dock = await openDock(node, age, "opened");
    seen[age] = { series: await readSeries(filler, age), ...(await finishWork(filler, dock)) };
  }
  return seen;
}
