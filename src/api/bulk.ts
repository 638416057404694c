// Owns: many jobs in one request: the route, and one list on its way: chunks into the core, their results back, in order. What becomes of
// the lines of a chunk is bulkchunk.ts's business, where a chunk ends client/ndjson.ts's.
// (B2) The answer is in the order of the lines. Everything up to a cursor that was told is done or refused, for good.
// (B3) A chunk is sent only when it is known to be whole: a body that breaks off leaves no part of its last chunk behind, so that the
//      next try has the same chunks under the same keys. Without a key nobody has to know a chunk again: it may be larger, and ends early
//      when its sender waits for an answer.
// (B4) At most bulkChunksInFlightMax chunks of a request are unanswered, and fewer if the cluster has enough of them (bulkwindow.ts);
//      meanwhile its body is not read. What waits for its reader is bounded by the lines that a request may have, since a sender may
//      send all of them before it reads.
// (B5) A chunk with jobs that run after others waits until all before it is done: chunks may be done in another order than they are sent.
//      So does a chunk that replaces jobs, because the last line with an id must win.

import { hash } from "node:crypto";
import { Readable } from "node:stream";
import { release } from "../base/bytes.ts";
import { BugError, PawlError } from "../base/errors.ts";
import { ChunkCutter, onlyChunk } from "../client/ndjson.ts";
import type { Chunk } from "../client/ndjson.ts";
import type { ChangeOrigin } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import type { System, Timer } from "../system.ts";
import * as answers from "./answers.ts";
import type { Requester } from "./access/authentication.ts";
import type { Backend } from "./backend.ts";
import { BodyStream, type ListBody } from "./bodystream.ts";
import { BulkWindow } from "./bulkwindow.ts";
import { chunkHash, readChunk, resultsOf } from "./bulkchunk.ts";
import type { ReadChunk } from "./bulkchunk.ts";
import { FairShare } from "./http/fair-share.ts";
import { FORWARDED_FOR } from "./http/proxies.ts";
import { lineIds, timeOrderedIds } from "./jobid.ts";
import { NDJSON, PREFIX, listRoute } from "./registry.ts";
import type { Result, Route } from "./registry.ts";
import { bulkQuery, newJob } from "./schemas.ts";
import type { BulkQuery } from "./schemas.ts";
import { withKnownSecrets } from "./routes/secrets.ts";
import type { CreateMode } from "../jobs/bulk.ts";
import { fixedTimes, modeOf, type FixedTimes } from "./job-input/if-exists.ts";
import { turnOf } from "./turns.ts";
import { submitBatch, type BatchReply } from "./job-input/submit-batch.ts";
import { linesWithoutTraces } from "./job-input/traces.ts";
import { BatchStream } from "./responses/list-json.ts";
import { mayReplace } from "../jobs/bulk.ts";
import { toNodeTime, type ToNodeTime } from "./job-input/caller-clock.ts";
import { presentCodedError } from "./responses/coded-errors.ts";

export function bulkRoutes(backend: Backend, system: System): readonly Route[] {
  const window = new BulkWindow(system);
  const open = new FairShare(limits.bulkRequestsMax, `${limits.bulkRequestsMax} bulk requests are already open`);
  return [
    listRoute({
      method: "POST", path: `${PREFIX}/jobs/batch`, permission: "jobs:write", reach: "body", change: true, audit: "command",
      summary: "Submits jobs in bulk, and streams a result for each line",
      body: newJob, query: bulkQuery, answers: { 200: answers.bulk }, contentType: NDJSON,
      handle: ({ body, query, origin, caller, header }) => {
        const mode = modeOf(query);
        const isFixed = fixedTimes(mode, header);
        const request = { backend, system, query, mode, origin, caller, inNodeTime: toNodeTime(backend, header), isFixed };
        if (mode !== undefined && Number(header("content-length")) <= limits.bulkSmallMaxBytes) return answerAtOnce(request, body);
        if (!(body instanceof BodyStream)) return answerAtOnce(request, body, { window, open });
        return answerInParts(request, body, { window, open }, header(FORWARDED_FOR) !== undefined);
      },
    }),
  ];
}

/** A list from a stream is a single chunk, and a busy library has several in flight. */
const WHOLE_LIST_SHARE = 0.5;

type Shares = { readonly window: BulkWindow; readonly open: FairShare };

async function answerInParts(request: Parts, body: BodyStream, { window, open }: Shares, isProxied: boolean): Promise<Result> {
  const answer = open.stream(request.caller.name, () => new BatchStream(request.system, () => body.leave()));
  const bodyRead = Promise.withResolvers<void>();
  const running = new ListOfJobs(request, answer, window).run(body, bodyRead.resolve);
  // Proxies such as nginx stop sending the body once the response begins. Until then, the results wait (B4).
  if (isProxied) await bodyRead.promise;
  void running.then(() => answer.finish(), (error: unknown) => breakOff(answer, error));
  return { body: answer, contentType: NDJSON, headers: { "x-accel-buffering": "no" } };
}

/**
 * A small batch, like those of the job library, counts as an ordinary request: hundreds of processes may each have one open. A large one
 * from a stream takes its place among the other lists.
 */
async function answerAtOnce(request: Parts, body: ListBody, ofLarge?: Shares): Promise<Result> {
  const bytes = body instanceof BodyStream ? await body.readAll().finally(() => body.leave()) : body;
  let text = "";
  const list = new ListOfJobs(request, { destroyed: false, push: (lines) => (text += lines) }, ofLarge?.window);
  const release = ofLarge?.open.take(request.caller.name, WHOLE_LIST_SHARE, (why) => list.displace(why));
  try {
    await list.runWhole(bytes);
  } finally {
    release?.();
  }
  // As after a 503, the library should open a new stream, which a load balancer may give to another member.
  if (list.isUnavailable && !(body instanceof BodyStream)) return { body: text, contentType: NDJSON, headers: { connection: "close" } };
  return { body: text, contentType: NDJSON };
}

/** An unforeseen error cuts the response off, and a bug ends the process. */
function breakOff(answer: BatchStream, error: unknown): void {
  answer.destroy(error instanceof Error ? error : new Error(String(error)));
  if (error instanceof BugError) throw error;
}

type Output = { readonly destroyed: boolean; push(lines: string): unknown };

type Parts = {
  readonly backend: Backend;
  readonly system: System;
  readonly query: BulkQuery;
  readonly mode: CreateMode | undefined;
  readonly origin: ChangeOrigin;
  readonly caller: Requester;
  readonly inNodeTime: ToNodeTime;
  readonly isFixed: FixedTimes;
};

/** Whose change a chunk is, and by which key and hash it is known. */
type OriginOf = (read: ReadChunk) => ChangeOrigin;
/** `read`: the chunk as the core got it. */
type Sent = { readonly read: ReadChunk; readonly reply: BatchReply } | { readonly error: unknown };

const nothingRefused: BatchReply = { indexOf: () => 0, refused: [] };

class ListOfJobs {
  private readonly answer: Output;
  private readonly window: BulkWindow | undefined;
  private readonly parts: Parts;
  private readonly idOfLine: (line: number) => string;
  private readonly chunkLinesMax: number;
  private readonly linesMax: number;
  /** Chunks whose results were not told yet, in their order. */
  private readonly untold: Promise<void>[] = [];
  private body: BodyStream | undefined;
  private displaced: PawlError | undefined;
  private lines = 0;
  private cursor: number;
  private submitted = 0;
  private refused = 0;
  private existing = 0;
  /** Why a chunk was not done; the first one that was not, and all behind it, lie behind the cursor. */
  private failure: unknown;
  /** Some chunk was not done: no further one is begun. */
  private hasBroken = false;

  constructor(parts: Parts, answer: Output, window?: BulkWindow) {
    const { origin, query, system } = parts;
    this.parts = parts;
    this.cursor = query.cursor ?? 0;
    this.chunkLinesMax = origin.key === undefined ? limits.bulkKeylessLinesMax : limits.bulkChunkLinesMax;
    // The libraries name every job.
    let ids: ((line: number) => string) | undefined;
    this.idOfLine = (line) => (ids ??= origin.key === undefined ? timeOrderedIds(() => system.wallMs()) : lineIds(origin))(line);
    this.answer = answer;
    this.window = window;
    this.linesMax = window === undefined ? limits.bulkSmallLinesMax : limits.bulkLinesMax;
  }

  get isUnavailable(): boolean {
    return this.failure instanceof PawlError && (this.failure.code === "unavailable" || this.failure.code === "no_quorum");
  }

  /** Another caller needs the room. That stops a whole list only while it waits for its turn. */
  displace(why: PawlError): void {
    this.displaced = why;
  }

  /** A refusal becomes the last line. Any other error is thrown. */
  async run(body: BodyStream, bodyRead?: () => void): Promise<void> {
    this.body = body;
    let isWhole = true;
    const cutter = new ChunkCutter(this.cursor, this.chunkLinesMax);
    const broken = await this.takeAll(body, cutter).then((whole) => void (isWhole = whole), (error: unknown) => error);
    bodyRead?.();
    cutter.release();
    await Promise.all(this.untold);
    this.end(broken, isWhole);
  }

  /** As `run`. Most small lists are one chunk, which has nothing to wait for. */
  async runWhole(bytes: Buffer): Promise<void> {
    const chunk = onlyChunk(bytes, this.cursor, this.chunkLinesMax);
    if (chunk === undefined) return this.run(new BodyStream(Readable.from([bytes], { objectMode: false }), this.parts.system));
    try {
      const parsed = await this.parse(chunk);
      const read = parsed.mayUseSecrets ? await withKnownSecrets(this.parts.backend, parsed, chunk.bytes) : parsed;
      if (this.window !== undefined) await this.window.enter();
      if (this.displaced !== undefined) {
        this.window?.left(undefined);
        throw this.displaced;
      }
      this.told(read.lastLine, await this.sendWithin(read, this.originOf(chunk, parsed)));
    } catch (error) {
      return this.end(error, true);
    }
    this.end(undefined, true);
  }

  private end(broken: unknown, isWhole: boolean): void {
    const failure = this.failure ?? broken;
    if (failure !== undefined && !(failure instanceof PawlError)) throw failure;
    this.say(lastWord(failure, isWhole, this.linesMax));
  }

  /** False when the request is longer than it may be; the rest of its lines is read, so that the sender gets to the answer. */
  private async takeAll(body: BodyStream, cutter: ChunkCutter): Promise<boolean> {
    let bytes = 0;
    let hasRoom = true;
    for (let piece = await this.read(body, cutter); piece !== undefined; piece = await this.read(body, cutter)) {
      bytes += piece.length;
      if (bytes > limits.bulkBodyMaxBytes) return false;
      hasRoom &&= await this.takeChunks(cutter.cut(piece));
    }
    return hasRoom && this.takeChunks(cutter.end());
  }

  /** Who waits for an answer before he sends more gets it for as many lines as always. */
  private async read(body: BodyStream, cutter: ChunkCutter): Promise<Uint8Array | undefined> {
    const { system } = this.parts;
    const reading = body.read();
    if (cutter.openLines < limits.bulkChunkLinesMax) return reading;
    let patience: Timer | undefined;
    const pausing = new Promise<true>((resolve) => (patience = system.after(limits.bulkPauseMs, () => resolve(true))));
    const hasPaused = (await Promise.race([reading.then(() => false, () => false), pausing])) as boolean;
    patience?.cancel();
    if (hasPaused) await this.takeChunks(cutter.pause());
    return reading;
  }

  /** False, and nothing taken, from the first chunk on for which the request has no room. */
  private async takeChunks(chunks: Iterable<Chunk>): Promise<boolean> {
    const { window, parts: { backend, system, mode } } = this;
    for (const chunk of chunks) {
      this.lines += chunk.lastLine - chunk.firstLine + 1;
      if (this.lines > this.linesMax) return false;
      while (this.untold.length >= limits.bulkChunksInFlightMax) await this.untold[0];
      if (this.hasBroken || this.answer.destroyed) return true;
      const parsed = await this.parse(chunk);
      const read = await withKnownSecrets(backend, parsed, chunk.bytes);
      // (B5)
      while ((read.hasFollowers || mayReplace(mode)) && this.untold.length > 0) await this.untold[0];
      await window?.enter();
      // Much may have happened meanwhile.
      if (this.hasBroken || this.answer.destroyed) {
        window?.left(undefined);
        return true;
      }
      const before = this.untold.at(-1);
      this.untold.push(this.tell(read, this.sendWithin(read, this.originOf(chunk, parsed)), before));
      // Others get their turn between two chunks, also when no line of this one goes to the core.
      await new Promise<void>((resolve) => system.soon(resolve));
    }
    return true;
  }

  private parse(chunk: Chunk): Promise<ReadChunk> {
    const { backend, caller, system, mode, query, inNodeTime, isFixed } = this.parts;
    const timed: ToNodeTime = (body, line = 1) => inNodeTime(body, line - 1 - (query.cursor ?? 0));
    const fixed: FixedTimes = (body, line = 1) => isFixed(body, line - 1 - (query.cursor ?? 0));
    return readChunk(chunk, backend, caller, system.wallMs(), this.idOfLine, mode, timed, fixed, turnOf(backend, caller));
  }

  private originOf({ bytes, firstLine }: Chunk, { hasTraces, refusals }: ReadChunk): OriginOf {
    const { origin, mode } = this.parts;
    if (origin.key === undefined) return () => origin;
    const lines = hasTraces || refusals.size > 0 ? linesWithoutTraces(bytes) : bytes;
    const own = hash("sha256", lines) + (mode === undefined ? "" : JSON.stringify(mode));
    return (read) => ({ ...origin, key: `${origin.key}#${firstLine}`, bodyHash: chunkHash(own, read) });
  }

  /** Settles with the reply or with what went wrong. A core that has no room is asked again, for a while. */
  private async sendWithin(read: ReadChunk, originOf: OriginOf): Promise<Sent> {
    const { window, parts: { backend, system, query, mode } } = this;
    if (query.dry_run === true || read.batch === undefined) {
      window?.left(undefined);
      return { read, reply: nothingRefused };
    }
    const [sinceMs, origin] = [system.monotonicMs(), originOf(read)];
    for (let delayMs: number = limits.bulkRetryMinMs; ; delayMs = Math.min(2 * delayMs, limits.bulkRetryMaxMs)) {
      try {
        const reply = await submitBatch(backend, read.batch, mode, origin);
        window?.left(this.isLarge(read) ? system.monotonicMs() - sinceMs : undefined);
        return { read, reply };
      } catch (error) {
        const hasNoRoom = error instanceof PawlError && error.code === "overloaded" && error.outcome === "rejected";
        if (!hasNoRoom || this.failure !== undefined || system.monotonicMs() + delayMs > sinceMs + limits.bulkPatienceMs) {
          this.hasBroken = true;
          window?.failed();
          return { error };
        }
      }
      const variedMs = delayMs * (0.5 + system.random() / 2);
      await new Promise<void>((resolve) => void system.after(variedMs, resolve));
    }
  }

  /** Half of what a chunk may be: the last one of a list may be done much sooner than others. */
  private isLarge({ places, batch }: ReadChunk): boolean {
    return 2 * places.length >= this.chunkLinesMax || 2 * (batch?.length ?? 0) >= limits.bulkChunkMaxBytes;
  }

  /** In the order of the chunks (B2). Behind one that failed, even one that was done only makes the outcome unknown. */
  private async tell({ lastLine }: ReadChunk, sending: Promise<Sent>, before: Promise<void> | undefined): Promise<void> {
    const sent = await sending;
    await before;
    this.untold.shift();
    this.told(lastLine, sent);
  }

  private told(lastLine: number, sent: Sent): void {
    if ("error" in sent) return this.fail(sent.error);
    if (this.failure !== undefined) return this.fail(new PawlError("unavailable", "later lines were processed", { outcome: "unknown" }));
    const { results, dry_run: isTrial = false } = this.parts.query;
    const { text, submitted, refused, existing } = resultsOf(sent.read, sent.reply, results !== "errors" && !isTrial, this.parts.mode);
    if (sent.read.batch !== undefined) release(sent.read.batch);
    this.cursor = lastLine;
    this.submitted += isTrial ? 0 : submitted;
    this.refused += refused;
    this.existing += existing;
    this.say("", text);
  }

  private fail(error: unknown): void {
    const { failure } = this;
    this.body?.stop();
    if (failure === undefined) this.failure = error;
    else if (failure instanceof PawlError && error instanceof PawlError && error.outcome === "unknown") {
      this.failure = new PawlError(failure.code, failure.message, { outcome: "unknown", reason: failure.reason, cause: failure });
    }
  }

  /** A line with these fields and the sums. It goes in one piece with what is before it, since each costs a write of its own. */
  private say(fields: string, before = ""): void {
    const { cursor, submitted, refused, existing, parts: { mode } } = this;
    const sums = `"cursor":"${cursor}","submitted":${submitted},"refused":${refused}${mode ? `,"existing":${existing}` : ""}`;
    this.answer.push(`${before}{${fields}${sums}}\n`);
  }
}

function lastWord(failure: PawlError | undefined, isWhole: boolean, linesMax: number): string {
  if (failure === undefined && isWhole) return '"done":true,';
  const limit = `a request is limited to ${linesMax} lines and ${limits.bulkBodyMaxBytes} bytes; resume from the cursor`;
  if (failure === undefined) return `"limit":${JSON.stringify(limit)},`;
  return `"error":${JSON.stringify({ ...presentCodedError(failure), outcome: failure.outcome })},`;
}
