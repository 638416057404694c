// Builds the object that `connect` and `testPawl` return. The platform supplies the transport and the worker.

import { parseOutboxReceipt } from "../base/derived-ids.ts";
import { andThen, isPending } from "../base/eventually.ts";
import { isObject } from "../base/values.ts";
import { JobChanges, type CreateReply, type WireJob } from "./batches.ts";
import { checkNames, checkNoMore, flagIn, hasCode, isBeingCancelled } from "./errors.ts";
import { prepareList, sendList, type JobListOptions, type ListWriter } from "./groups.ts";
import { isInsideHandler } from "./handlers.ts";
import type { PawlConnection } from "./connection-types.ts";
import { isDefinition, keyText, referenceOf, splitArguments } from "./ids.ts";
import { closedError, Lifetime } from "./lifetime.ts";
import type { ClusterLink } from "./link.ts";
import { OrderedCalls } from "./ordering.ts";
import { OutboxSender } from "./outbox/sender.ts";
import { outboxOn } from "./outbox/writer.ts";
import { readStatus, waitForResult, type OutcomeSource } from "./outcomes.ts";
import { ResultPolls } from "./polls.ts";
import { cancelFlags, idFor, prepareJob, prepareSet, type PreparedSet } from "./prepare.ts";
import type {
  EnqueueOptions,
  GroupHandle,
  GroupMember,
  JobDefinition,
  JobHandle,
  JobKey,
  JobReference,
  JobSettings,
  Pawl,
  WorkOptions,
} from "./types.ts";
import { queueHandle } from "./queue-handle.ts";
import { erase } from "./erasures.ts";
import { jobsHandle, scopeOf } from "./job-set.ts";
import { checkDefinition, isUnique } from "./fields.ts";
import { setSchedules } from "./schedules.ts";
import type { Schedule } from "./schedule-types.ts";
import { prepareSignal, sendSignal } from "./signals.ts";
import { jobGroupCalls } from "../client/job-groups.ts";
import type { JobGroupName, JobGroupStatus } from "../protocol/job-groups.ts";

export type LibraryPlatform = {
  /** Resolves with true if a signal to the process stopped the worker. */
  work(jobs: readonly JobDefinition[], options: WorkOptions, stop: AbortSignal, isAwaited: () => boolean): Promise<boolean | void>;
  readonly outcomes?: OutcomeSource;
  readonly batchJobsMax?: number;
};

type InOrder = <T>(job: unknown, key: JobKey | undefined, send: (id: string) => Promise<T>) => Promise<T>;

const SUBMITTED: CreateReply = { status: "submitted" };
/** A stack trace is costly, so after this many calls of `result()`, only a sample is checked. */
const CHECKED_CALLS = 100;
const MAY_NOT_END = "result() keeps waiting for an outbox row that was rolled back or refused; pass a timeout";
const HOLDS_SLOT =
  "result() inside a handler keeps one of the `concurrency` slots, and can block the job that it waits for; use call() in a workflow";

export function createConnection(
  link: ClusterLink,
  { work, outcomes = new ResultPolls(link), batchJobsMax }: LibraryPlatform,
): PawlConnection {
  const changes = new JobChanges(link, batchJobsMax);
  const ordered = new OrderedCalls(link);
  const life = new Lifetime();
  const result = resultCall(link, outcomes, life);
  const handleOf = (job: WireJob, reply: CreateReply): JobHandle => jobHandle(job.job_id, reply, result);
  const keep = (job: WireJob, hasKey: boolean): Promise<JobHandle> => {
    const { job_id: id } = job;
    const handle = (reply: CreateReply): JobHandle => jobHandle(id, reply, result);
    if (hasKey) return changes.keep(job).then(handle, (error: unknown) => keepOnceFree(link, changes, job, error).then(handle));
    // A job without a key has a random id. If that id already exists, an earlier attempt of this call created it, so the job is new.
    return changes.keep(job, { isRepeatable: job["delivery"] !== "at_most_once" }).then(() => handle(SUBMITTED));
  };
  const keepUnfinished = async (job: WireJob): Promise<JobHandle> => handleOf(job, await changes.keepUnfinished(job));
  const replace = async ({ job, parameters }: PreparedSet): Promise<JobHandle> => handleOf(job, await changes.replace(job, parameters));
  const inOrder: InOrder = (job, key, send) =>
    life.call(() => {
      const id = targetId(link, job, key);
      return ordered.add("other", id, id, send);
    });
  const close = async (): Promise<void> => {
    await life.close();
    for (const waiter of outcomes.waiters) waiter.fail(closedError());
    await link.options.transport.close();
  };
  return {
    enqueue: enqueueCall(link, life, ordered, { keep, keepUnfinished }),
    enqueueMany: enqueueManyCall(link, life, ordered, { keep, keepUnfinished, remove: (id) => changes.remove(id, "?running=leave") }),
    set: (job, payload, options, ...more: unknown[]) =>
      life.call(() => {
        checkNoMore("set", more);
        const preparing = Promise.resolve(prepareSet(link, job, payload, options));
        return ordered.add("set", idOf(link, job, options.key), preparing, replace);
      }),
    cancel: (...given: readonly unknown[]) => cancel(changes, inOrder, given),
    setSchedules: (name, schedules, options = {}, ...more: unknown[]) =>
      life.call(() => {
        checkNoMore("setSchedules", more);
        return setSchedules(link, ordered, name, schedules as Schedule[], options);
      }),
    wake: (...given: readonly unknown[]) => wake(changes, inOrder, given),
    signal: (...given: readonly unknown[]) => life.call(() => signalInOrder(link, ordered, given)),
    erase: (...given: readonly unknown[]) => erase({ link, life, outcomes, inOrder }, given),
    group: (job, key, options) => groupHandle({ link, result, inOrder }, job, key, options),
    jobs: (...given: readonly JobDefinition[]) => jobsHandle(link, scopeOf(given), life),
    queue: (name) => queueInOrder(link, life, ordered, name),
    result,
    status: (job, options) => life.call(async () => readStatus(link, referenceOf(job), options)),
    idOf: (job, key) => life.call(() => idOf(link, job, key)),
    work: (jobs, options = {}) => life.work(options?.signal, (stop, isAwaited) => work(jobs, options, stop, isAwaited)),
    outbox: (transaction) => outboxOn(link, transaction),
    async sendOutbox(database, options = {}) {
      checkNames(options, ["once", "signal"]);
      const signal = options.signal ?? (options.once === true ? undefined : life.drained);
      return life.serve(signal, (stop) => new OutboxSender(link, changes).run(database, options.once === true, stop));
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** Waits for up to `retryFor` if the key's cancelled attempt hasn't ended. */
async function keepOnceFree(link: ClusterLink, changes: JobChanges, job: WireJob, refusal: unknown): Promise<CreateReply> {
  const { system, options, caller } = link;
  const untilMs = system.monotonicMs() + (options.patienceMs ?? 0);
  for (let round = 0, error = refusal; ; round++) {
    if (!isBeingCancelled(error) || error.outcome === "unknown" || system.monotonicMs() >= untilMs) throw error;
    await caller.pause(round);
    try {
      return await changes.keep(job);
    } catch (next) {
      error = next;
    }
  }
}

type Creators = Readonly<Record<"keep" | "keepUnfinished", (job: WireJob, hasKey: boolean) => Promise<JobHandle>>>;

function enqueueCall(link: ClusterLink, life: Lifetime, ordered: OrderedCalls, { keep, keepUnfinished }: Creators): Pawl["enqueue"] {
  const turns = new EnqueueTurns();
  const keepUnkeyed = (job: WireJob): Promise<JobHandle> => keep(job, false);
  const keepKeyed = (job: WireJob): Promise<JobHandle> => keep(job, true);
  const keepUnique = (job: WireJob): Promise<JobHandle> => keepUnfinished(job, true);
  return (job: JobDefinition, payload?: unknown, options: EnqueueOptions = {}, ...more: unknown[]) =>
    life.call(() =>
      turns.run(orderingKey(job?.options, options), (inTurn) => {
        checkNoMore("enqueue", more);
        const prepared = prepareJob(link, job, payload, options);
        if (!isObject(options) || !("key" in options)) return Promise.resolve(andThen(prepared, inTurn(keepUnkeyed)));
        const send = inTurn(isUnique(job.options, options) ? keepUnique : keepKeyed);
        if (!isPending(prepared)) return ordered.addReady("keep", prepared.job_id, prepared, send);
        return ordered.add("keep", idOf(link, job, options.key), Promise.resolve(prepared), send);
      }),
    );
}

function enqueueManyCall(link: ClusterLink, life: Lifetime, ordered: OrderedCalls, writer: ListWriter): Pawl["enqueueMany"] {
  const call = (job: JobDefinition, payloads: Iterable<unknown>, options: JobListOptions = {}, ...more: unknown[]): Promise<object> =>
    life.call(async () => {
      checkNoMore("enqueueMany", more);
      const preparing = prepareList(link, job, payloads, options);
      if (options?.key === undefined) return sendList(link, writer, await preparing);
      return ordered.add("other", idOf(link, job, options.key), preparing, (list) => sendList(link, writer, list));
    });
  return call as Pawl["enqueueMany"];
}

function signalInOrder(link: ClusterLink, ordered: OrderedCalls, given: readonly unknown[]): Promise<JobReference> {
  const { to, isRun, body } = prepareSignal(link, given);
  return ordered.add("other", Promise.resolve(to), Promise.all([to, body]), ([id, own]) => sendSignal(link, id, isRun, own));
}

function queueInOrder(link: ClusterLink, life: Lifetime, ordered: OrderedCalls, name: string): ReturnType<typeof queueHandle> {
  const id = Promise.resolve(`queue ${name}`);
  return queueHandle({ link, life, inOrder: (send) => life.call(() => ordered.add("other", id, id, send)) }, name);
}

function jobHandle(id: string, { status, receipt }: CreateReply, result: Pawl["result"]): JobHandle {
  const handle: JobHandle = { id, status, result: (options) => result({ id, receipt }, options) };
  return receipt === undefined ? handle : { ...handle, receipt };
}

function resultCall(link: ClusterLink, outcomes: OutcomeSource, life: Lifetime): Pawl["result"] {
  let resultCalls = 0;
  return async (job, options = {}) => {
    life.checkOpen();
    if ((++resultCalls <= CHECKED_CALLS || resultCalls % CHECKED_CALLS === 0) && isInsideHandler()) link.warnOnce("result", HOLDS_SLOT);
    const reference = referenceOf(job);
    if (parseOutboxReceipt(reference.receipt) && (options?.timeout ?? options?.signal) === undefined) link.warnOnce("row", MAY_NOT_END);
    return waitForResult(outcomes, reference, options);
  };
}

async function cancel(changes: JobChanges, inOrder: InOrder, given: readonly unknown[]): Promise<boolean> {
  const [job, key, options] = splitArguments("cancel", given);
  const { dryRun, ...flags } = cancelFlags(options, ["dryRun"]);
  return inOrder(job, key, (id) => (dryRun ? changes.wouldCancel(id, flags) : changes.cancel(id, flags)));
}

async function wake(changes: JobChanges, inOrder: InOrder, given: readonly unknown[]): Promise<boolean> {
  const [job, key, options] = splitArguments("wake", given);
  checkNoMore("wake", [options]);
  return inOrder(job, key, (id) => changes.wake(id));
}

async function idOf(link: ClusterLink, job: JobDefinition, key: unknown): Promise<string> {
  return idFor(link, job, key);
}

async function targetId(link: ClusterLink, job: unknown, key: JobKey | undefined): Promise<string> {
  const isByKey = key !== undefined || isDefinition(job);
  return isByKey ? idOf(link, job as JobDefinition, key) : referenceOf(job as JobReference).id;
}

// Sends the `enqueue` calls of each concurrency key in call order, although some take longer to check their payload or derive their id.

/** Delays `send` until the key's earlier calls have been sent. It doesn't wait for their replies, so they can share a batch. */
type InTurn = <Job, Reply>(send: (job: Job) => Promise<Reply>) => (job: Job) => Promise<Reply>;

const atOnce: InTurn = (send) => send;

/** A key with a limit above one gives no order. The settings haven't been checked yet. */
function orderingKey(defaults: JobSettings | undefined, own: JobSettings | undefined): unknown {
  return (own?.maxConcurrent ?? defaults?.maxConcurrent ?? 1) === 1 ? (own?.concurrencyKey ?? defaults?.concurrencyKey) : undefined;
}

class EnqueueTurns {
  private readonly last = new Map<string, Promise<void>>();

  run<T>(key: unknown, call: (inTurn: InTurn) => Promise<T>): Promise<T> {
    if (typeof key !== "string" && typeof key !== "number") return call(atOnce);
    const name = String(key);
    const earlier = this.last.get(name);
    let pass: (after?: Promise<void>) => void = () => undefined;
    const sent = new Promise<void>((resolve) => (pass = resolve));
    this.last.set(name, sent);
    void sent.then(() => this.last.get(name) === sent && this.last.delete(name));
    const inTurn: InTurn = (send) => async (job) => {
      await earlier;
      pass();
      return send(job);
    };
    // An invalid call sends nothing, but the next one must still wait for those before it.
    return Promise.try(call, inTurn).finally(() => pass(earlier));
  }
}

// Implements `pawl.group`, which acts on the jobs of one `enqueueMany` call by its key.

type GroupHandleParts = {
  readonly link: ClusterLink;
  readonly result: Pawl["result"];
  /** Sends a request after the earlier calls with this key. */
  inOrder<T>(job: JobDefinition, key: JobKey, send: () => Promise<T>): Promise<T>;
};

function groupHandle(
  { link, result, inOrder }: GroupHandleParts,
  job: JobDefinition,
  key: JobKey,
  options: { readonly then?: JobDefinition | undefined } = {},
): GroupHandle {
  checkDefinition(job);
  checkNames(options, ["then"]);
  if (options.then !== undefined) checkDefinition(options.then, "then");
  const name = { job_type: job.type, key: keyText(key), summary_type: options.then?.type };
  const calls = jobGroupCalls((call) => link.json(call));
  const send = <T>(call: (group: JobGroupName) => Promise<T>): Promise<T> =>
    inOrder(job, key, async () => call({ ...name, namespace: await link.namespace() }));
  return {
    async status() {
      const { counts, items, summary } = await send(calls.get);
      return { counts, items: items.map(memberOf), summary: summary === null ? undefined : memberOf(summary) };
    },
    async cancel(given = {}, ...more: unknown[]) {
      checkNoMore("cancel", more);
      checkNames(given, ["running"]);
      const running = flagIn(given, "running") ? "cancel" : "leave";
      try {
        return (await send((group) => calls.cancel(group, { running }))).cancelled;
      } catch (error) {
        if (hasCode(error, "not_found")) return 0;
        throw error;
      }
    },
    async summarize(...more: unknown[]) {
      checkNoMore("summarize", more);
      const { job_id: id, warning } = await send(calls.summarize);
      if (warning !== undefined) link.options.warn(warning);
      return { id, status: "submitted", result: (wait) => result(id, wait) };
    },
  };
}

function memberOf({ job_id: id, ...others }: JobGroupStatus["items"][number]): GroupMember {
  return { id, ...others };
}
