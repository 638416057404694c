// Reads back the data written by fill5.ts, and finishes its workflows.

import { until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import { openOffice, type Office } from "./fill5.ts";
import { Filler, WAIT_MAX_MS } from "./filler.ts";
import { fetchRows, type Row } from "./seen.ts";

async function readStored(filler: Filler, { pawl, namespace }: Office): Promise<Row> {
  const seen: Record<string, unknown> = {};
  for (const key of ["labelled", "kept", "erased"]) {
    const found = await fetchRows(filler.node, `/api/v1/jobs?namespace=${namespace}&label=customer%3D${key}`);
    const { result = null } = await filler.send<Row>("GET", `/jobs/${namespace}:note:${key}/result`);
    seen[key] = { found: found.map((job) => job["job_id"]), result };
  }
  const outdated = await pawl.setSchedules("system", [], { version: 1 });
  return { ...seen, outdated, queue: await pawl.queue(`${namespace}:mail`).status(), counts: await pawl.jobs().counts() };
}

async function finishWorkflows(filler: Filler, { pawl, namespace, hooks, claim }: Office): Promise<Row> {
  const [child] = await fetchRows(filler.node, `/api/v1/jobs?namespace=${namespace}&job_type=review`);
  await filler.send("POST", `/jobs/${String(child?.["job_id"])}/signal`, { topic: "verdict", value: "fine" });
  const seen: Record<string, unknown> = { repeated: await pawl.signal(claim, "waiting", "paid", "again", { id: "once" }) };
  for (const key of ["waiting", "failing"]) await pawl.signal(claim, key, "approved", "late");
  await filler.send("POST", `/dead-letters/${namespace}:claim:failing/redrive`, { steps: "resume", force: true });
  for (const key of ["waiting", "failing", "parent"]) seen[key] = await pawl.result(`${namespace}:claim:${key}`, { timeout: WAIT_MAX_MS });
  await pawl.cancel(claim, "doomed");
  await until("the hook has run", WAIT_MAX_MS, () => hooks.length > 0);
  return { ...seen, hooks };
}

export async function readV5(node: DatedNode): Promise<Row> {
  const filler = new Filler(node);
  const seen: Record<string, unknown> = { holds: await filler.send("GET", "/holds") };
  for (const age of ["early", "late"] as const) {
    await using office = await openOffice(node, age, "opened");
    seen[age] = { stored: await readStored(filler, office), finished: await finishWorkflows(filler, office) };
  }
  return seen;
}
