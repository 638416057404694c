// The old jobs of `aged-growth`. Each follows from its number, so any of them can be asked for without a list.

import { mix32 } from "../../src/base/checksum.ts";
import { ask } from "../asking.ts";
import { WORK, type BenchNode } from "../cluster.ts";
import { JOBS_PER_USER, submit } from "./jobs.ts";
import { countJobs } from "./reads.ts";
import type { Rig } from "./rig.ts";

const DAY_MS = 86_400_000;
const START_MS = Date.UTC(2027, 0, 1, 1);
/** 100 million jobs a day. */
const JOB_MS = 0.864;
const CHECKED_IDS = 10_000;
const IDS_PER_REQUEST = 500;
const SHOWN_JOBS = 10;
const HEX = Buffer.from("0123456789abcdef");
const KEY_PREFIX = `default:${WORK}:`;
const UUID = "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx";
const DIGITS_AT = [...UUID.matchAll(/x/g)].map(({ index }) => KEY_PREFIX.length + index);
const TIME_DIGITS = 12;
const idBytes = Buffer.from(KEY_PREFIX + UUID);

/** The first `early` of the `jobs` ran a day before the others. */
export type Ledger = { readonly jobs: number; readonly early: number };

export function timeOf({ early }: Ledger, number: number): number {
  return START_MS + (number < early ? 0 : DAY_MS) + Math.floor(number * JOB_MS);
}

/** Even numbers have random keys, and odd ones have ids that begin with the time. */
export function idOf(ledger: Ledger, number: number): string {
  for (let at = 0, bits = 0; at < DIGITS_AT.length; at++, bits >>>= 4) {
    if (at % 8 === 0) bits = mix32(4 * number + at / 8 + 1);
    idBytes[DIGITS_AT[at] as number] = HEX[bits & 15] as number;
  }
  if (number % 2 === 0) return idBytes.toString("latin1");
  for (let at = TIME_DIGITS - 1, rest = timeOf(ledger, number); at >= 0; at--, rest = Math.floor(rest / 16)) {
    idBytes[DIGITS_AT[at] as number] = HEX[rest % 16] as number;
  }
  return idBytes.toString("latin1", KEY_PREFIX.length);
}

type Contents = { readonly labels: { readonly user: string }; readonly payload: { readonly returns: number; readonly data: string } };

/** Each user's jobs are spread over a stretch as long as the early day. */
export function contentsOf({ early }: Ledger, number: number): Contents {
  const user = `${mix32(1 + Math.floor(number / early)) >>> 0}-${number % Math.ceil(early / JOBS_PER_USER)}`;
  return { labels: { user }, payload: { returns: number, data: "" } };
}

export function requestOf(ledger: Ledger, number: number): Contents & { job_id: string; job_type: string; keep_result: true } {
  return { job_id: idOf(ledger, number), job_type: WORK, keep_result: true, ...contentsOf(ledger, number) };
}

/** Any job that doesn't expire, the same one for the same `draw`. */
export function drawnNumber({ jobs, early }: Ledger, draw: number): number {
  return early + ((mix32(draw) >>> 0) % (jobs - early));
}

/** Throws unless the node refuses old ids, counts `count` jobs, and shows what old jobs held. */
export async function checkLedger(rig: Rig, ledger: Ledger, count: number, node: BenchNode = rig.node): Promise<void> {
  const drawn = Array.from({ length: Math.min(CHECKED_IDS, ledger.early) }, (_, at) => drawnNumber(ledger, -at));
  const numbers = [...new Set([ledger.early, ledger.jobs - 1, ...drawn])];
  for (let at = 0; at < numbers.length; at += IDS_PER_REQUEST) {
    const lines = numbers.slice(at, at + IDS_PER_REQUEST).map((number) => `${JSON.stringify(requestOf(ledger, number))}\n`);
    const existing = await submit(rig, lines.join(""), node);
    if (existing !== lines.length) throw new Error(`${node.id} refused only ${existing} of ${lines.length} old ids`);
  }
  const counted = await countJobs(rig.cluster, node);
  if (counted !== count) throw new Error(`${node.id} counts ${counted} jobs instead of ${count}`);
  for (const number of numbers.slice(0, SHOWN_JOBS)) {
    const job = await ask<Partial<Contents> & { status: string }>(rig.cluster, node, `/jobs/${idOf(ledger, number)}`);
    if (job.status !== "completed" || job.payload?.returns !== number) throw new Error(`job ${number} is ${JSON.stringify(job)}`);
  }
}

/** Throws unless old jobs have one run each, with its result. A backup has no runs. */
export async function checkRuns({ cluster }: Rig, ledger: Ledger, node: BenchNode): Promise<void> {
  for (let at = 0; at < SHOWN_JOBS; at++) {
    const number = drawnNumber(ledger, -at);
    const runs = await ask<{ execution_id: string }[]>(cluster, node, `/jobs/${idOf(ledger, number)}/executions`);
    if (runs.length !== 1) throw new Error(`job ${number} has ${runs.length} runs`);
    const run = await ask<{ result?: { number: number } }>(cluster, node, `/executions/${runs[0]?.execution_id}`);
    if (run.result?.number !== number) throw new Error(`the run of job ${number} is ${JSON.stringify(run)}`);
  }
}
