// Submits an application's one-off jobs, as its library would, and waits until they have finished.

import { randomBytes, randomUUID } from "node:crypto";
import { WORK, type BenchNode } from "../cluster.ts";
import { say } from "../figure.ts";
import { scrape } from "../scrape.ts";
import { PAYLOAD_BYTES } from "./plan.ts";
import { until, type Rig } from "./rig.ts";

export const JOBS_PER_USER = 20;
const JOBS_PER_REQUEST = 40;
const REQUESTS_AT_ONCE = 4;
/** The backlog is checked after this many jobs, and must fall below it. */
const BACKLOG_JOBS = 2_000;
const PROGRESS_JOBS = 100_000;
const SAMPLE_JOBS = 20;
const NEW_IDS_PER_OLD = 9;

/** A load's `users` each have `JOBS_PER_USER` of its jobs, spread over all of it. `sample` has some ids, with the last and the highest. */
export type Load = { readonly count: number; readonly users: readonly string[]; readonly sample: readonly string[] };

type LoadOptions = {
  /** Each job fails with the error that this returns. */
  readonly errorOf?: () => string;
  /** How many jobs the node has that never finish. */
  readonly schedules?: number;
  readonly jobsPerRequest?: number;
  readonly payloadBytes?: number;
  /** Every other job gets an id that begins with the time, as generated ones do. */
  readonly hasTimeIds?: boolean;
  /** Every tenth line has the taken id that this returns. Those lines are sent besides the new jobs. */
  readonly oldIdOf?: (made: number) => string;
};

function timeId(): string {
  const digits = Date.now().toString(16).padStart(12, "0");
  return `${digits.slice(0, 8)}-${digits.slice(8)}-7${randomUUID().slice(15)}`;
}

export async function runJobs(rig: Rig, count: number, options: LoadOptions = {}): Promise<Load> {
  const { errorOf, oldIdOf, jobsPerRequest = JOBS_PER_REQUEST, payloadBytes = PAYLOAD_BYTES, hasTimeIds = false } = options;
  const prefix = randomBytes(4).toString("hex");
  const users = Math.ceil(count / JOBS_PER_USER);
  const sample: string[] = [];
  let highest = "";
  let made = 0;
  const line = (): string => {
    const id = hasTimeIds && made % 2 === 1 ? timeId() : `default:${WORK}:${randomUUID()}`;
    if (sample.length < SAMPLE_JOBS || made === count - 1) sample.push(id);
    if (id > highest) highest = id;
    const labels = { user: `${prefix}-${made++ % users}` };
    if (made % PROGRESS_JOBS === 0 && made < count) say(`${made.toLocaleString("en")} of ${count.toLocaleString("en")} jobs`);
    const outcome = errorOf === undefined ? { returns: made } : { fails: errorOf() };
    const data =
      payloadBytes === 0
        ? ""
        : randomBytes(payloadBytes)
            .toString("base64")
            .slice(JSON.stringify({ ...outcome, data: "" }).length, payloadBytes);
    const job = { job_id: id, job_type: WORK, keep_result: true, labels, payload: { ...outcome, data } };
    const old = oldIdOf !== undefined && made % NEW_IDS_PER_OLD === 0 ? `${JSON.stringify({ ...job, job_id: oldIdOf(made) })}\n` : "";
    return `${old}${JSON.stringify(errorOf === undefined ? job : { ...job, retry: { max_attempts: 1 } })}\n`;
  };
  while (made < count) {
    const end = Math.min(count, made + BACKLOG_JOBS);
    const sender = async (): Promise<void> => {
      while (made < end) await submit(rig, Array.from({ length: Math.min(jobsPerRequest, end - made) }, line).join(""));
    };
    await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, sender));
    await until("the backlog to shrink", async () => (await rig.metric("pawl_jobs")) < BACKLOG_JOBS);
  }
  await finished(rig, options.schedules);
  const names = Array.from({ length: Math.min(SAMPLE_JOBS, users) }, (_, at) => `${prefix}-${at}`);
  return { count, users: names, sample: [...sample, highest] };
}

/** Waits until only so many `schedules` are left. */
export function finished(rig: Rig, schedules = 0): Promise<void> {
  return until(
    "the jobs to finish",
    async () => (await rig.metric("pawl_jobs")) + (await rig.metric("pawl_jobs_unarchived")) === schedules,
  );
}

/** Returns how many of the ids were taken. The jobs have keys, so a request that the node was too busy for is safe to repeat. */
export async function submit(rig: Rig, body: string, node: BenchNode = rig.node): Promise<number> {
  let text = "";
  await until("the node to take jobs", async () => {
    const headers = { "content-type": "application/x-ndjson" };
    const response = await rig.request("/jobs/batch?if_exists=keep&results=errors", { method: "POST", headers, body }, node);
    text = await response.text();
    if (response.ok && text.includes('"done":true') && !text.includes('"error"')) return true;
    if (/"(overloaded|no_quorum|no_leader|timeout)"/.test(text)) return false;
    throw new Error(`jobs were refused: ${response.status} ${text.slice(0, 500)}`);
  });
  return Number([...text.matchAll(/"existing":(\d+)/g)].at(-1)?.[1]);
}

/** Waits until everything that the node has applied is in a checkpoint. */
export async function checkpointed(rig: Rig): Promise<void> {
  const applied = (await scrape(rig.cluster, rig.node)).get("pawl_applied_index") ?? 0;
  await until("a checkpoint", async () => (await rig.metric("pawl_checkpoint_index")) >= applied);
}
