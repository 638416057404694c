// Reads back the data written by fill7.ts and finishes its work, from the data directory and from both kinds of backup.

import { until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import { reopenedAtMs } from "./fill.ts";
import { PAST_DAYS, inTime } from "./fill6.ts";
import { INCREMENTAL, contendHooks, copyOfPause, failCrates, gateway, hookOf, isParked, openYard, type Yard } from "./fill7.ts";
import { Filler, WAIT_MAX_MS } from "./filler.ts";
import { OPENING_MS, fetchRows, type Row } from "./seen.ts";
import { restore } from "./seen4.ts";

const ages = ["early", "late"] as const;

/** Counts the alert's events, one from before and one from after the data were opened. A restore would delay their message by minutes. */
async function countEvents(filler: Filler, yard: Yard): Promise<number> {
  await failCrates(filler, yard);
  return until("the alert has the last failure", WAIT_MAX_MS, async () => {
    const alert = (await fetchRows(filler.node, "/api/v1/alerts")).find((row) => row["job_id"] === `${yard.age}-filtered`);
    const pending = Number(alert?.["pending"]);
    return pending > 1 && pending;
  });
}

async function finishWork(filler: Filler, yard: Yard): Promise<Row> {
  const { pawl, namespace, turns, order, survey } = yard;
  const seen: Record<string, unknown> = {};
  for (const key of ["scheduled", "failed"]) seen[key] = (await pawl.enqueue(order, key, { key })).status;
  for (const key of ["updated", "redriven"]) {
    await pawl.signal(survey, key, "go", "late");
    seen[key] = await pawl.result(`${namespace}:survey:${key}`, inTime);
  }
  await pawl.wake(await hookOf(filler, yard, "Failure"));
  await contendHooks(filler, yard, async () => pawl.wake(await hookOf(filler, yard, "Cancel")));
  return { ...seen, turns, events: await countEvents(filler, yard) };
}

async function sendEarlierCopy(filler: Filler, { age }: Yard): Promise<Row> {
  const { status } = await filler.node.ask({ method: "POST", path: `/api/v1/jobs/${age}-copied/pause`, headers: copyOfPause(age, 0) });
  return { status, job: (await filler.send<Row>("GET", `/jobs/${age}-copied`))["status"] };
}

async function runsOf(node: DatedNode, id: string): Promise<readonly Row[]> {
  return (await fetchRows(node, `/api/v1/jobs/${id}/executions`)).map(({ status, attempt }) => ({ status, attempt }));
}

/**
 * Restarts the node with the tag that releases the parked runs. It blocks their target's address, so they connect to nothing, and fail
 * after the attempts that their wait has left them.
 */
async function releaseParked(filler: Filler): Promise<Row> {
  const { node } = filler;
  const { env } = node;
  await node.end("SIGKILL");
  node.env = { ...env, ...gateway };
  await node.start(reopenedAtMs + OPENING_MS);
  node.env = env;
  await filler.see({ "early-parked": "failed", "late-parked": "failed" });
  return { early: await runsOf(node, "early-parked"), late: await runsOf(node, "late-parked") };
}

/** Call it last, because it restarts the node. */
export async function readV7(node: DatedNode): Promise<Row> {
  const filler = new Filler(node);
  const seen: Record<string, unknown> = { moved: (await filler.send<Row>("GET", "/jobs/past-moved"))["payload"] };
  for (const age of ages) {
    await using yard = await openYard(node, age, "opened");
    seen[age] = {
      parked: [await isParked(filler, `${age}-parked`), await runsOf(node, `${age}-parked`)],
      copy: await sendEarlierCopy(filler, yard),
      ...(await finishWork(filler, yard)),
    };
    // Otherwise the alert would still be due when the data are opened years later.
    await filler.send("POST", `/queues/${age}-filtered/resume`);
  }
  return { ...seen, released: await releaseParked(filler) };
}

/** Restores the incremental backup into `node`, which has no data yet. Only this backup has the bodies of the last of the past days. */
export async function restoreV7(node: DatedNode): Promise<Row> {
  await restore(node, INCREMENTAL);
  const filler = new Filler(node);
  const { payload: shared } = await filler.send<Row>("GET", "/jobs/past-late");
  // The job whose body has moved counts once.
  const { jobs: droppable } = await filler.send<Row>("POST", "/cluster/space/free", { through: PAST_DAYS.late, dry_run: true });
  return { shared, droppable, ...(await readV7(node)) };
}
