// What the rows of `tenfold` are made of, and what they share.

import { setTimeout as wait } from "node:timers/promises";
import { defineJob, GiveUp, type JobDefinition, type PawlConnection } from "../../src/library/index.ts";

const WAIT_MAX_MS = 300_000;
const POLL_MS = 100;
const SLOTS = 50;

/** `tag` is in every name, so that no round or story meets the jobs of another. */
export type Round = {
  readonly tag: string;
  readonly size: number;
  readonly pawl: PawlConnection;
  readonly api: string;
  readonly token: string;
  readonly folder: string;
};

export type Row = (round: Round) => Promise<unknown>;
/** Its rows run in order, on the same jobs. `prepare` isn't measured. */
export type Story = { readonly client: string; readonly prepare?: Row; readonly rows: Readonly<Record<string, Row>> };

/** The numbers from 0, as many as a share of the round's size. */
export function numbers({ size }: Round, share = 1): number[] {
  return Array.from({ length: Math.max(1, Math.floor(size * share)) }, (_, at) => at);
}

/** A row that did less than it should would look cheap. */
export function expectCount(found: number, expected: number): void {
  if (found !== expected) throw new Error(`expected ${expected}, got ${found}`);
}

export async function until(isDone: () => Promise<boolean>): Promise<void> {
  for (const sinceMs = performance.now(); !(await isDone()); await wait(POLL_MS)) {
    if (performance.now() - sinceMs > WAIT_MAX_MS) throw new Error(`a row isn't done after ${WAIT_MAX_MS} ms`);
  }
}

export async function withWorker({ pawl }: Round, jobs: readonly JobDefinition[], during: () => Promise<unknown>): Promise<void> {
  const stop = new AbortController();
  const working = pawl.work(jobs, { concurrency: SLOTS, signal: stop.signal });
  try {
    await during();
  } finally {
    stop.abort();
    await working;
  }
}

export function workOff(round: Round, job: JobDefinition): Promise<void> {
  return withWorker(round, [job], () =>
    until(async () => {
      const { scheduled, waiting, running } = await round.pawl.jobs(job).counts();
      return scheduled + waiting + running === 0;
    }),
  );
}

export function plainJob({ tag }: Round): JobDefinition<number, number> {
  return defineJob(`plain-${tag}`, { run: (number: number) => number });
}

export function failingJob({ tag }: Round): JobDefinition<number, never> {
  return defineJob(`failing-${tag}`, { run: (number: number): Promise<never> => Promise.reject(new GiveUp(`no customer ${number}`)) });
}

export async function finishAll(round: Round, job: JobDefinition<number>): Promise<void> {
  await round.pawl.enqueueMany(job, numbers(round));
  await workOff(round, job);
}
