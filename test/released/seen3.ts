// Reads back the data written by fill3.ts, and resumes its unfinished work.

import { until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import { appliedItems } from "./fill3.ts";
import { Filler, WAIT_MAX_MS } from "./filler.ts";
import { fetchRows, type Row } from "./seen.ts";

const ages = ["early", "late"] as const;

async function resultOf(filler: Filler, jobId: string): Promise<unknown> {
  await filler.see({ [jobId]: "completed" });
  const executions = await fetchRows(filler.node, `/api/v1/jobs/${jobId}/executions`);
  const { result } = await filler.send<Row>("GET", `/executions/${String(executions[0]?.["execution_id"])}`);
  return { statuses: executions.map(({ status }) => status), result };
}

/** Reads the records, then resumes the paused queues and waits for the work in them. */
export async function readV3(node: DatedNode): Promise<Row> {
  const filler = new Filler(node);
  const seen: Record<string, unknown> = { groups: await filler.send("GET", "/groups") };
  for (const age of ages) {
    for (const path of [`/apply/${age}`, `/jobs/${age}-revised/revisions`, `/jobs/${age}-drifted/revisions`]) {
      seen[path] = await filler.send("GET", path);
    }
    const planned = await filler.send<{ results: readonly { at: number; plan: Row }[] }>("POST", `/apply/${age}/plan`, {
      items: appliedItems(age),
    });
    seen[`${age} plan`] = planned.results.map(({ at, plan: { action, drift, changes } }) => ({ at, action, drift, changes }));
    await filler.send("POST", `/queues/${age}-third/resume`);
    for (const id of [`${age}-inputs`, `${age}-everywhere-held@${node.id}`]) seen[id] = await resultOf(filler, id);
    await until(
      "the every-node job ends with its copy",
      WAIT_MAX_MS,
      async () => (await filler.send<Row>("GET", `/jobs/${age}-everywhere-held`))["status"] === "completed",
    );
  }
  return seen;
}
