// Batches new jobs into requests. A single job is sent immediately. Jobs share a request if they are added in the same turn of the event
// loop, or while a request of many jobs is in flight. A batch fits into one of the chunks that the server splits bulk requests into, so
// it is applied atomically and can be retried as a whole. A batch waits for any earlier one with a job of the same concurrency key, so
// that the jobs are created in order.

import { ByteWriter, utf8Text } from "../base/bytes.ts";
import { PawlError, type ErrorCode, type Outcome } from "../base/errors.ts";
import { textOf } from "../client/caller.ts";
import { isGatewayRefusal } from "../client/failure.ts";
import { TransportError, type TransportResponse } from "../client/transport.ts";
import { limits } from "../limits.ts";
import { libraryLimits } from "../limits/library.ts";
import { hasCode, outageIn } from "./errors.ts";
import { API, jobPath, parseObject, readJson, type ClusterLink } from "./link.ts";
import { byteLength, JsonText } from "./payload.ts";
import type { JobHandle } from "./types.ts";
import { orderKeyOf } from "./fields.ts";
import { COUNTED_FROM, type WireFields } from "./schedule-fields.ts";
import { clockHeaders } from "../base/clock-header.ts";

export type CreateReply = Pick<JobHandle, "status" | "receipt">;

type Problem = {
  readonly code: ErrorCode;
  readonly message: string;
  readonly field?: string;
  readonly reason?: string;
  readonly outcome?: Outcome;
};
type Line = CreateReply & { readonly line?: number; readonly error?: Problem };
type JobLine = { readonly head: string; readonly payload: Uint8Array };
type Entry = JobLine & { readonly isDelay: boolean; resolve(reply: CreateReply): void; reject(error: unknown): void };
type Batch = {
  readonly number: number;
  readonly entries: Entry[];
  bytes: number;
  /** True if none of its jobs needs an idempotency key. */
  repeatable: boolean;
  /** The earliest clock reading from which a delay was counted, so that none ends early. */
  readMs?: number;
  /** Each resolves once an earlier batch is done, with its error if it didn't reach the cluster. */
  readonly earlier: Set<Promise<PawlError | void>>;
  done?: Promise<PawlError | void>;
};
/** Only jobs with the same query parameters can share a request. `shared` counts the requests in flight that have many jobs. */
type Lane = { readonly query: string; readonly waiting: Batch[]; inFlight: number; shared: number; isScheduled: boolean };

const LINE_END = "}\n";
const NO_BYTES = new Uint8Array(0);
const scratch = new ByteWriter(4_096, limits.bulkChunkMaxBytes);
const SUBMITTED: CreateReply = { status: "submitted" };
const KEEP = "?if_exists=keep&";

class JobBatches {
  private readonly link: ClusterLink;
  private readonly jobsMax: number;
  private readonly lanes = new Map<string, Lane>();
  private readonly lastWithKey = new Map<string, Batch>();
  private made = 0;
  private isStreaming = false;

  constructor(link: ClusterLink, jobsMax: number = limits.bulkChunkLinesMax) {
    this.link = link;
    this.jobsMax = jobsMax;
  }

  add(job: WireFields, query: string, repeatable: boolean): Promise<CreateReply> {
    const { head, payload } = jobLine(job);
    const bytes = byteLength(head) + payload.length + LINE_END.length;
    const lane = this.lanes.get(query) ?? this.newLane(query);
    const key = orderKeyOf(job);
    const previous = key === undefined ? undefined : this.lastWithKey.get(key);
    const readMs = job[COUNTED_FROM];
    const isDelay = readMs !== undefined;
    const batch = this.batchIn(lane, bytes, previous?.number ?? 0, readMs);
    if (isDelay) batch.readMs = Math.min(batch.readMs ?? readMs, readMs);
    const reply = new Promise<CreateReply>((resolve, reject) => void batch.entries.push({ head, payload, isDelay, resolve, reject }));
    batch.bytes += bytes;
    batch.repeatable &&= repeatable;
    this.schedule(lane);
    if (key === undefined) this.sendEarly(lane);
    if (key === undefined || previous === batch) return reply;
    if (previous?.done !== undefined) batch.earlier.add(previous.done);
    batch.done ??= reply.then(() => undefined, obstacleIn);
    this.lastWithKey.set(key, batch);
    return reply.finally(() => this.lastWithKey.get(key) === batch && this.lastWithKey.delete(key));
  }

  private newLane(query: string): Lane {
    const lane = { query, waiting: [], inFlight: 0, shared: 0, isScheduled: false };
    this.lanes.set(query, lane);
    return lane;
  }

  private hasRoom({ inFlight }: Lane): boolean {
    return inFlight < (this.isStreaming ? libraryLimits.streamedBatchesInFlightMax : libraryLimits.batchesInFlightMax);
  }

  /** The member works on the first jobs of a burst while the application adds the next. */
  private sendEarly(lane: Lane): void {
    const isEnough = lane.waiting.length > 1 || (lane.waiting[0] as Batch).entries.length >= libraryLimits.earlyBatchJobs;
    if (isEnough && this.hasRoom(lane)) void this.send(lane, lane.waiting.shift() as Batch);
  }

  /** A batch waits only for batches with lower numbers, so that two can't wait for each other. */
  private batchIn({ waiting }: Lane, bytes: number, numberMin: number, readMs: number | undefined): Batch {
    const last = waiting.at(-1);
    const hasRoom = last !== undefined && last.entries.length < this.jobsMax && last.bytes + bytes < limits.bulkChunkMaxBytes;
    const hasStepped = readMs !== undefined && Math.abs(readMs - (last?.readMs ?? readMs)) > limits.clockReadingAgeMs;
    if (hasRoom && !hasStepped && last.number >= numberMin) return last;
    const batch: Batch = { number: ++this.made, entries: [], bytes: 0, repeatable: true, earlier: new Set() };
    waiting.push(batch);
    return batch;
  }

  private schedule(lane: Lane): void {
    if (lane.isScheduled) return;
    lane.isScheduled = true;
    this.link.system.soon(() => {
      lane.isScheduled = false;
      while (lane.waiting.length > Math.min(lane.shared, 1) && this.hasRoom(lane)) {
        void this.send(lane, lane.waiting.shift() as Batch);
      }
      if (lane.inFlight === 0) this.lanes.delete(lane.query);
    });
  }

  private async send(lane: Lane, batch: Batch): Promise<void> {
    const { entries, earlier } = batch;
    const isShared = entries.length >= libraryLimits.holdingBatchJobs;
    lane.inFlight++;
    lane.shared += Number(isShared);
    try {
      for (const done of earlier) {
        const obstacle = await done;
        if (obstacle !== undefined) throw new PawlError(obstacle.code, obstacle.message, { cause: obstacle.cause });
      }
      const replies = await this.request(lane, batch);
      replies.forEach((reply, at) => (reply instanceof PawlError ? entries[at]?.reject(reply) : entries[at]?.resolve(reply)));
    } catch (error) {
      for (const { reject } of entries) reject(error);
      const outage = outageIn(error);
      if (outage !== undefined) shedBacklog(lane, outage);
    }
    lane.inFlight--;
    lane.shared -= Number(isShared);
    this.schedule(lane);
  }

  private async request({ query }: Lane, { entries, readMs, repeatable }: Batch): Promise<(CreateReply | PawlError)[]> {
    const isMixed = readMs !== undefined && entries.some(({ isDelay }) => !isDelay);
    const headers = clockHeaders(readMs, isMixed ? entries.map(({ isDelay }) => Number(isDelay)).join("") : undefined);
    const lines = linesOf(entries);
    // Only a batch can use a template. Over HTTP, that doesn't make up for its longer way.
    if (entries.length === 1 && !(this.isStreaming && query.startsWith(KEEP))) {
      const read = (response: TransportResponse): Promise<CreateReply> => readJson(this.noted(response));
      const json = utf8Text(lines.subarray(0, -1));
      return [await this.link.caller.run({ method: "POST", path: `${API}/jobs${query}`, change: true, repeatable, headers, json }, read)];
    }
    return this.link.caller.run(
      { method: "POST", path: `${API}/jobs/batch${query}`, change: true, repeatable, headers, lines },
      (response, maybeDone) => readReplies(this.noted(response), entries.length, maybeDone),
      (replies) => !replies.some((reply) => reply instanceof PawlError),
    );
  }

  private noted(response: TransportResponse): TransportResponse {
    this.isStreaming = response.isStreamed === true;
    return response;
  }
}

function obstacleIn(error: unknown): PawlError | undefined {
  return outageIn(error) ?? (isGatewayRefusal(error) ? error : undefined);
}

/** The job's own fields come last, so that a member checks the others only once (api/job-input/templates.ts). */
function jobLine({ payload, schedule_time, job_id, ...shared }: WireFields): JobLine {
  const json = payload instanceof JsonText ? payload.bytes : undefined;
  const text = JSON.stringify(Object.assign(shared, { schedule_time, job_id, payload: json ? undefined : payload }));
  return { head: json ? `${text.slice(0, -1)},"payload":` : text.slice(0, -1), payload: json ?? NO_BYTES };
}

function linesOf(entries: readonly JobLine[]): Uint8Array {
  for (const { head, payload } of entries) {
    scratch.text(head);
    scratch.raw(payload);
    scratch.text(LINE_END);
  }
  return scratch.copy();
}

/** During an outage, fails all waiting batches but the newest. Otherwise the backlog, and each call's wait, would grow without limit. */
function shedBacklog({ waiting }: Lane, { code, message }: PawlError): void {
  for (const { entries } of waiting.splice(0, waiting.length - 1)) for (const { reject } of entries) reject(new PawlError(code, message));
}

async function readReplies(
  response: TransportResponse,
  count: number,
  maybeDone = false,
): Promise<(CreateReply | PawlError)[] | PawlError> {
  const replies: (CreateReply | PawlError)[] = [];
  let last: Line | undefined;
  const whole = typeof response.text === "string" ? response.text : await textOf(response);
  if (whole.endsWith(`"submitted":${count},"refused":0,"existing":0}\n`) && !whole.includes('"receipt"')) {
    while (replies.length < count) replies.push(SUBMITTED);
    return replies;
  }
  for (const text of whole.trimEnd().split("\n")) {
    last = parseObject(text) as Line;
    if (last.line !== undefined && replies.push(last.error === undefined ? last : errorOf(last.error, maybeDone)) === count) return replies;
  }
  if (last?.error === undefined || last.line !== undefined) throw new TransportError("the response was cut off", true, undefined);
  return errorOf(last.error, replies.length > 0);
}

function errorOf({ code, message, field, reason, outcome }: Problem, maybeDone: boolean): PawlError {
  return new PawlError(code, message, { field, reason, outcome: maybeDone ? "unknown" : outcome });
}

// The requests that create, replace and cancel jobs.

export type WireJob = WireFields & { readonly job_id: string };
export type ReplaceParameters = {
  readonly at_latest?: string | undefined;
  readonly declare_type?: boolean | undefined;
  readonly restart?: boolean | undefined;
  readonly keep_signals?: boolean | undefined;
  readonly idempotency_key?: string | undefined;
};

type CancelFlags = { readonly running: boolean; readonly final: boolean };
type OfferingJob = { readonly status: string; readonly actions: readonly string[] };

const TRIGGERS = ["schedule_time", "schedule", "depends_on", "alert"];

export class JobChanges {
  private readonly link: ClusterLink;
  private readonly batches: JobBatches;
  private readonly batchJobsMax: number | undefined;
  private readonly holdQuery: string;

  constructor(link: ClusterLink, batchJobsMax?: number, holds = false) {
    this.batchJobsMax = batchJobsMax;
    this.holdQuery = holds ? "&hold=true" : "";
    this.link = link;
    this.batches = new JobBatches(link, batchJobsMax);
  }

  /** The same requests, but each leaves its job on hold. */
  holding(): JobChanges {
    return new JobChanges(this.link, this.batchJobsMax, true);
  }

  /** Returns undefined if the token can't read jobs. */
  async jobsOnHold(limit: number): Promise<string[] | undefined> {
    return (await this.link.json<{ job_ids: string[] }>({ method: "GET", path: `${API}/holds?limit=${limit}` }).catch(noHold))?.job_ids;
  }

  async release(id: string): Promise<void> {
    await this.link.json({ method: "POST", path: `${jobPath(id)}/release`, change: true, repeatable: true }).catch(noHold);
  }

  /**
   * Without an idempotency key, a late copy would create the job again if it had been cancelled in between. That is `isRepeatable` only for
   * a job that nobody can name yet, and that may run twice anyway.
   */
  keep(job: WireJob, { declaresType = true, isRepeatable = false } = {}): Promise<CreateReply> {
    const query = declaresType ? "?if_exists=keep&declare_type=true" : "?if_exists=keep";
    return this.batches.add(job, query + this.holdQuery, isRepeatable);
  }

  /** For an outbox row without `if_exists`. It leaves any job with that id as it is, whatever its type. */
  async create(job: WireJob): Promise<CreateReply> {
    const hasTime = TRIGGERS.some((name) => (job[name] ?? null) !== null);
    try {
      if (this.holdQuery !== "") return await this.batches.add(job, `?if_exists=keep${this.holdQuery}`, false);
      const nowMs = this.link.system.wallMs();
      return await this.batches.add(hasTime ? job : { ...job, schedule_time: new Date(nowMs), [COUNTED_FROM]: nowMs }, "", false);
    } catch (error) {
      if (hasCode(error, "exists")) return { status: "kept" };
      throw error;
    }
  }

  replace(job: WireJob, parameters: ReplaceParameters): Promise<CreateReply> {
    return this.upsert(job, "replace", parameters);
  }

  keepUnfinished(job: WireJob, parameters: ReplaceParameters = { declare_type: true }): Promise<CreateReply> {
    return this.upsert(job, "keep_unfinished", parameters);
  }

  /** A repeat could run the job again, so every request has an idempotency key. */
  private upsert(job: WireJob, mode: string, parameters: ReplaceParameters): Promise<CreateReply> {
    const { at_latest, declare_type, restart, keep_signals, idempotency_key: idempotencyKey } = parameters;
    const latest = at_latest ? `&at_latest=${encodeURIComponent(at_latest)}` : "";
    const flags = Object.entries({ declare_type, restart, keep_signals })
      .map(([name, value]) => (value === true || (name === "keep_signals" && value === false) ? `&${name}=${value}` : ""))
      .join("");
    const query = `?if_exists=${mode}${latest}${flags}${this.holdQuery}`;
    if (idempotencyKey === undefined) return this.batches.add(job, query, false);
    const headers = clockHeaders(job[COUNTED_FROM]);
    return this.link.json({ method: "POST", path: `${API}/jobs${query}`, body: job, headers, change: true, idempotencyKey });
  }

  /** Cancels a job. Returns false if the job doesn't exist or has already finished. */
  cancel(id: string, { running, final }: CancelFlags, idempotencyKey?: string): Promise<boolean> {
    return this.remove(id, `?finished=leave${final ? "&final=true" : ""}${running ? "&running=cancel" : ""}`, idempotencyKey);
  }

  /** Whether `cancel` would return true. It only reads. */
  async wouldCancel(id: string, { running, final }: CancelFlags): Promise<boolean> {
    const job = await this.link.json<OfferingJob>({ method: "GET", path: `${jobPath(id)}?actions=true` }).catch(falseIfMissing);
    if (job === false) return false;
    const offers = (name: string): boolean => job.actions.includes(name);
    const isStopped = running && job.status === "cancelled" && offers("cancel_run");
    return offers("cancel") || isStopped || (final && offers("put_aside"));
  }

  /** Returns false if the job has no wait that can be ended. */
  async wake(id: string): Promise<boolean> {
    try {
      await this.link.json({ method: "POST", path: `${jobPath(id)}/wake`, change: true });
      return true;
    } catch (error) {
      return hasCode(error, "conflict") ? false : falseIfMissing(error);
    }
  }

  remove(id: string, query: string, idempotencyKey?: string): Promise<boolean> {
    return this.link
      .json({ method: "DELETE", path: jobPath(id) + query + this.holdQuery, change: true, idempotencyKey })
      .then(() => true, falseIfMissing);
  }
}

function falseIfMissing(error: unknown): false {
  if (hasCode(error, "not_found")) return false;
  throw error;
}

function noHold(error: unknown): undefined {
  if (!hasCode(error, "not_found", "forbidden")) throw error;
}
