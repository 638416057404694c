// Builds the object that `connect` and `testPawl` return. The platform supplies the transport and the worker.

import { PawlError } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import type { CreateReply } from "./batches.ts";
import { JobChanges, type WireJob } from "./changes.ts";
import { checkNames } from "./errors.ts";
import { prepareList, sendList, type JobListOptions } from "./groups.ts";
import { referenceOf } from "./ids.ts";
import type { ClusterLink } from "./link.ts";
import { OrderedCalls } from "./ordering.ts";
import { OutboxSender, outboxOn } from "./outbox.ts";
import { readOutcome, snapshotOf, waitForResult, type OutcomeSource } from "./outcomes.ts";
import { ResultPolls } from "./polls.ts";
import { idOf, prepareJob, prepareSet } from "./prepare.ts";
import type { EnqueueOptions, JobDefinition, JobHandle, JobKey, JobReference, Pawl, WorkOptions } from "./types.ts";

export type LibraryPlatform = {
  work(jobs: readonly JobDefinition[], options: WorkOptions, stop: AbortSignal): Promise<void>;
  readonly outcomes?: OutcomeSource;
  readonly batchJobsMax?: number;
};

/** Tracks what `close()` has to wait for. */
class Lifetime {
  private openCalls = 0;
  private readonly waitingForCalls: (() => void)[] = [];
  private readonly services = new Map<AbortController, Promise<unknown>>();
  private state: "open" | "draining" | "closed" = "open";

  checkOpen(): void {
    if (this.state === "closed") throw closedError();
  }

  async call<T>(start: () => Promise<T>): Promise<T> {
    this.checkOpen();
    this.openCalls++;
    try {
      return await start();
    } finally {
      if (--this.openCalls === 0) for (const resolve of this.waitingForCalls.splice(0)) resolve();
    }
  }

  /** Runs a worker or a sender, which stops on `signal` or on `close()`. */
  async serve<T>(signal: AbortSignal | undefined, start: (stop: AbortSignal) => Promise<T>): Promise<T> {
    if (this.state !== "open") throw closedError();
    const stop = new AbortController();
    const abort = (): void => stop.abort();
    if (signal?.aborted === true) abort();
    signal?.addEventListener("abort", abort);
    const running = start(stop.signal);
    this.services.set(stop, running);
    return running.finally(() => {
      this.services.delete(stop);
      signal?.removeEventListener("abort", abort);
    });
  }

  /** Handlers can still enqueue jobs while their worker drains. */
  async close(): Promise<void> {
    if (this.state === "open") this.state = "draining";
    for (const stop of this.services.keys()) stop.abort();
    await Promise.allSettled(this.services.values());
    this.state = "closed";
    if (this.openCalls > 0) await new Promise<void>((resolve) => void this.waitingForCalls.push(resolve));
  }
}

function closedError(): PawlError {
  return new PawlError("unavailable", "this connection to Pawl has been closed");
}

export function createConnection(link: ClusterLink, { work, outcomes = new ResultPolls(link), batchJobsMax }: LibraryPlatform): Pawl {
  const changes = new JobChanges(link, batchJobsMax);
  const ordered = new OrderedCalls(link, changes);
  const life = new Lifetime();
  const result: Pawl["result"] = async (job, options = {}) => {
    life.checkOpen();
    return waitForResult(outcomes, referenceOf(job), options);
  };
  const handleOf = ({ job_id: id }: WireJob, { status, receipt }: CreateReply): JobHandle => {
    const handle: JobHandle = { id, status, result: (options) => result({ id, receipt }, options) };
    return receipt === undefined ? handle : { ...handle, receipt };
  };
  const keep = async (job: WireJob, hasKey: boolean): Promise<JobHandle> => {
    const reply = await changes.keep(job);
    // A job without a key has a random id. If that id already exists, an earlier attempt of this call created it, so the job is new.
    return handleOf(job, hasKey ? reply : { status: "submitted" });
  };
  const enqueueMany = (job: JobDefinition, payloads: Iterable<unknown>, options: JobListOptions = {}): Promise<object> =>
    life.call(async () => sendList(link, keep, await prepareList(link, job, payloads, options)));
  const close = async (): Promise<void> => {
    await life.close();
    for (const waiter of outcomes.waiters) waiter.fail(closedError());
    await link.options.transport.close();
  };
  return {
    enqueue: (job: JobDefinition, payload?: unknown, options: EnqueueOptions = {}) =>
      life.call(async () => await keep(await prepareJob(link, job, payload, options), "key" in options)),
    enqueueMany: enqueueMany as Pawl["enqueueMany"],
    set: (job, payload, options) =>
      life.call(() => ordered.admit(prepareSet(link, job, payload, options), async (set) => handleOf(set.job, await ordered.set(set)))),
    cancel: (job: JobDefinition | JobReference | string, key?: JobKey) =>
      life.call(() => ordered.admit(idToCancel(link, job, key), (id) => ordered.cancel(id))),
    result,
    status: (job) => life.call(async () => snapshotOf(await readOutcome(link, referenceOf(job)))),
    idOf: (job, key) => life.call(() => idOf(link, job, key)),
    work: (jobs, options = {}) => life.serve(options?.signal, (stop) => work(jobs, options, stop)),
    outbox: (transaction) => outboxOn(link, transaction),
    async sendOutbox(database, options = {}) {
      checkNames(options, ["once", "signal"]);
      return life.serve(options.signal, (stop) => new OutboxSender(link, changes).run(database, options.once === true, stop));
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

async function idToCancel(link: ClusterLink, job: unknown, key: JobKey | undefined): Promise<string> {
  const isByKey = key !== undefined || (isObject(job) && "options" in job);
  return isByKey ? idOf(link, job as JobDefinition, key) : referenceOf(job as JobReference).id;
}
