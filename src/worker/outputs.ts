// Owns: what is shown of what attempts wrote: the beginning and the end of each stream, in memory for as long as there is room, and from
// files after that (output/files.ts). It stays on the node that ran the attempt; the log and the replicated state never see it.
// (O1) One stream of one attempt holds at most limits.outputMaxBytes; what is left out lies in the middle and is counted.
// (O2) All captures together hold at most `keptMaxBytes`: the executions whose newest attempt wrote first are dropped first.
// (O3) One execution keeps its newest limits.outputAttemptsMax attempts that wrote something.
// (O4) Files are looked through once for an execution, and not at all when all of it was written since this process began: who follows it
//      asks twice a second.
// (O5) Of a job with `keep_output`, memory shows nothing once that time has passed since the execution last wrote.

import { executionId as executionIdOf, parseExecutionId } from "../base/token.ts";
import type { OutputErasure, OutputLeft } from "./types.ts";
import { limits } from "../limits.ts";
import { realSystem } from "../system.ts";
import type { System } from "../system.ts";
import type { OutputSink, OutputStream } from "./executor.ts";
import type { OutputFiles } from "./output/files.ts";
import { expiryOf } from "./output/segments.ts";

export type AttemptOutput = {
  readonly attempt: number;
  readonly stream: OutputStream;
  /** Decoded as UTF-8; bytes that are none become U+FFFD. A marker stands where something was left out. */
  readonly text: string;
  readonly bytes: number;
  readonly omittedBytes: number;
};

export type Written = { readonly attempt: number; readonly stream: OutputStream; readonly data: Uint8Array };

/** What an empty capture is taken to cost, so that many tiny ones are bounded as well. */
const CAPTURE_COST_BYTES = 512;
const WIPED_MAX = 100_000;
const FIRST_BYTES = 256;
const KEPT_AFTER_DROP = 0.995;
const NO_BYTES = new Uint8Array(0);
const utf8 = new TextEncoder();
const text = new TextDecoder();

/** Beginning and end of a stream: two buffers that grow up to half of the bound each; the second then turns over. */
class Capture {
  readonly attempt: number;
  readonly stream: OutputStream;
  /** Its place was needed; what is still written goes nowhere. */
  dropped = false;
  private readonly halfBytes: number;
  private head = NO_BYTES;
  private headBytes = 0;
  private tail = NO_BYTES;
  /** Bytes that went to the tail in all; the next one goes to this, modulo `halfBytes`. */
  private tailBytes = 0;

  constructor(attempt: number, stream: OutputStream, maxBytes: number) {
    this.attempt = attempt;
    this.stream = stream;
    this.halfBytes = Math.max(1, Math.floor(maxBytes / 2));
  }

  get heldBytes(): number {
    return CAPTURE_COST_BYTES + this.head.length + this.tail.length;
  }

  write(data: Uint8Array): void {
    const toHead = Math.min(data.length, this.halfBytes - this.headBytes);
    if (toHead > 0) {
      this.head = grown(this.head, this.headBytes + toHead, this.halfBytes);
      this.head.set(data.subarray(0, toHead), this.headBytes);
      this.headBytes += toHead;
    }
    if (toHead < data.length) this.writeTail(data.subarray(toHead));
  }

  private writeTail(data: Uint8Array): void {
    const half = this.halfBytes;
    const skipped = Math.max(0, data.length - half);
    const last = data.subarray(skipped);
    this.tailBytes += skipped;
    this.tail = grown(this.tail, Math.min(half, this.tailBytes + last.length), half);
    const at = this.tailBytes % half;
    const first = Math.min(last.length, half - at);
    this.tail.set(last.subarray(0, first), at);
    this.tail.set(last.subarray(first), 0);
    this.tailBytes += last.length;
  }

  get omittedBytes(): number {
    return Math.max(0, this.tailBytes - this.halfBytes);
  }

  /** As it was written, with a marker where something was left out. */
  content(): Uint8Array {
    const { halfBytes: half, omittedBytes } = this;
    const at = omittedBytes === 0 ? 0 : this.tailBytes % half;
    const end = Math.min(this.tailBytes, half);
    const marker = omittedBytes === 0 ? "" : `\n[... ${omittedBytes} bytes left out ...]\n`;
    const parts = [this.head.subarray(0, this.headBytes), utf8.encode(marker), this.tail.subarray(at, end), this.tail.subarray(0, at)];
    return joined(parts);
  }

  read(): AttemptOutput {
    const { attempt, stream, omittedBytes } = this;
    return { attempt, stream, text: text.decode(this.content()), bytes: this.headBytes + this.tailBytes, omittedBytes };
  }
}

/**
 * All captures of one execution; `dropped` once they had to go, so that a sink still open writes to nowhere here. `isWhole`: files have no
 * more of it.
 */
type Kept = { captures: Capture[]; heldBytes: number; dropped: boolean; isWhole: boolean; untilMs?: number };

export class OutputStore {
  private readonly keptMaxBytes: number;
  private readonly streamMaxBytes: number;
  /** In the order in which they are dropped. */
  private readonly executions = new Map<string, Kept>();
  /** The runs that were wiped last. A command's background processes can write after that. */
  private readonly wiped = new Set<string>();
  private heldBytes = 0;
  private readonly files: OutputFiles | undefined;
  private readonly clock: Pick<System, "wallMs">;

  constructor(
    keptMaxBytes: number = limits.outputsKeptMaxBytes, streamMaxBytes: number = limits.outputMaxBytes, files?: OutputFiles,
    clock: Pick<System, "wallMs"> = realSystem,
  ) {
    this.clock = clock;
    this.keptMaxBytes = keptMaxBytes;
    this.streamMaxBytes = streamMaxBytes;
    this.files = files;
  }

  /** A sink for one attempt. Nothing is held before its first write. `keepMs`: the job's `keep_output`. */
  open(executionId: string, attempt: number, keepMs?: number): OutputSink {
    let kept: Kept | undefined;
    let captures: Partial<Record<OutputStream, Capture>> | undefined;
    return {
      write: (stream, data) => {
        const bytes = typeof data === "string" ? utf8.encode(data) : data;
        if (bytes.length === 0 || this.wiped.has(executionId)) return;
        const untilMs = keepMs === undefined ? 0 : expiryOf(this.clock.wallMs(), keepMs);
        this.files?.append({ executionId, attempt, stream, data: bytes }, untilMs);
        kept ??= this.newest(executionId, attempt === 1);
        if (untilMs !== 0) kept.untilMs = untilMs;
        captures ??= {};
        const capture = (captures[stream] ??= this.begin(kept, attempt, stream));
        if (kept.dropped) this.forget(executionId);
        if (kept.dropped || capture.dropped) return;
        const before = capture.heldBytes;
        capture.write(bytes);
        this.account(kept, capture.heldBytes - before);
        this.dropOldest();
      },
    };
  }

  /** What is still held of an execution, in the order of the first writes; empty when nothing is. */
  read(executionId: string): AttemptOutput[] {
    return this.shown(executionId).map((capture) => capture.read());
  }

  /** (O5) */
  private shown(executionId: string): readonly Capture[] {
    const { captures = [], untilMs } = this.executions.get(executionId) ?? {};
    return untilMs !== undefined && untilMs <= this.clock.wallMs() ? [] : captures;
  }

  /** The same as it was written; from here on it is held no more. */
  take(executionId: string): readonly Written[] {
    const kept = this.executions.get(executionId);
    if (kept === undefined) return [];
    this.executions.delete(executionId);
    this.heldBytes -= kept.heldBytes;
    kept.dropped = true;
    return kept.captures.map((capture) => ({ attempt: capture.attempt, stream: capture.stream, data: capture.content() }));
  }

  /** Takes these runs out of memory and files. */
  async erase({ idSpace, sequences, list }: OutputErasure): Promise<OutputLeft> {
    const erased = new Set(sequences);
    for (const sequence of sequences.slice(-WIPED_MAX)) this.wiped.add(executionIdOf(idSpace, sequence));
    for (const id of this.wiped) if (this.wiped.size <= WIPED_MAX || !this.wiped.delete(id)) break;
    let [left, upTo] = [[] as number[], list.upTo];
    const trim = (): number[] => {
      left = left.sort((a, b) => a - b).filter((each, at) => each !== left[at - 1]).slice(0, list.limit);
      upTo = left[list.limit - 1] ?? upTo;
      return left;
    };
    const takes = (id: string): boolean => {
      const sequence = parseExecutionId(idSpace, id) ?? Number.POSITIVE_INFINITY;
      if (erased.has(sequence)) return true;
      if (sequence > list.after && sequence <= upTo && left.push(sequence) > 2 * list.limit) trim();
      return false;
    };
    const isErased = (await this.files?.erase(takes)) ?? true;
    for (const id of this.executions.keys()) if (takes(id)) this.take(id);
    return isErased ? trim() : undefined;
  }

  /** What is still held of an execution, with what only files have. */
  async readAll(executionId: string): Promise<AttemptOutput[]> {
    const { files } = this;
    const known = this.executions.get(executionId);
    if (files === undefined || known?.isWhole === true) return this.read(executionId);
    const found = new OutputStore(Number.POSITIVE_INFINITY, this.streamMaxBytes);
    const sinks = new Map<number, OutputSink>();
    let lastUntilMs = 0;
    await files.read(executionId, ({ attempt, stream, data }, untilMs) => {
      lastUntilMs = untilMs;
      const sink = sinks.get(attempt) ?? found.open(executionId, attempt);
      sinks.set(attempt, sink);
      sink.write(stream, data);
    });
    this.adopt(executionId, found.executions.get(executionId)?.captures ?? [], lastUntilMs);
    return this.read(executionId);
  }

  /** The output of one attempt. Files are searched only if memory doesn't have it. */
  async readAttempt(executionId: string, attempt: number): Promise<AttemptOutput[]> {
    const held = this.shown(executionId).filter((capture) => Math.floor(capture.attempt) === attempt);
    if (held.length > 0) return held.map((capture) => capture.read());
    return (await this.readAll(executionId)).filter((each) => Math.floor(each.attempt) === attempt);
  }

  /** Of attempts that write now, memory has more. */
  private adopt(executionId: string, found: readonly Capture[], untilMs: number): void {
    const kept = this.executions.get(executionId) ?? this.newest(executionId, true);
    kept.isWhole = true;
    if (untilMs > (kept.untilMs ?? 0)) kept.untilMs = untilMs;
    const lacking = found.filter(({ attempt }) => !kept.captures.some((each) => each.attempt === attempt));
    kept.captures = [...lacking, ...kept.captures];
    this.account(kept, lacking.reduce((sum, { heldBytes }) => sum + heldBytes, CAPTURE_COST_BYTES));
    this.dropOldest();
  }

  /** A sink whose place was needed goes on writing to files: what was read from there is not all any more. */
  private forget(executionId: string): void {
    const kept = this.executions.get(executionId);
    if (this.files === undefined || kept === undefined) return;
    this.executions.delete(executionId);
    this.heldBytes -= kept.heldBytes;
    kept.dropped = true;
  }

  /** Bytes held now, for metrics. */
  get size(): number {
    return this.heldBytes;
  }

  /** The execution's entry, moved to the end of the queue: it is the newest that writes. */
  private newest(executionId: string, isWhole: boolean): Kept {
    const kept = this.executions.get(executionId) ?? { captures: [], heldBytes: 0, dropped: false, isWhole };
    this.executions.delete(executionId);
    this.executions.set(executionId, kept);
    return kept;
  }

  private begin(kept: Kept, attempt: number, stream: OutputStream): Capture {
    const capture = new Capture(attempt, stream, this.streamMaxBytes);
    if (kept.dropped) return capture;
    // Not push(), which reserves room for sixteen more in each of many thousand lists.
    kept.captures = kept.captures.concat(capture);
    this.account(kept, capture.heldBytes);
    if (kept.captures.length <= limits.outputAttemptsMax) return capture;
    const attempts = new Set(kept.captures.map((each) => each.attempt));
    if (attempts.size > limits.outputAttemptsMax) this.dropAttempt(kept, Math.min(...attempts));
    return capture;
  }

  private dropAttempt(kept: Kept, attempt: number): void {
    for (const capture of kept.captures) {
      if (capture.attempt !== attempt) continue;
      capture.dropped = true;
      this.account(kept, -capture.heldBytes);
    }
    kept.captures = kept.captures.filter((capture) => !capture.dropped);
  }

  private account(kept: Kept, bytes: number): void {
    kept.heldBytes += bytes;
    this.heldBytes += bytes;
  }

  /** Frees a little more than it must: every walk of a Map first steps over all the entries that were deleted from its front. */
  private dropOldest(): void {
    if (this.heldBytes <= this.keptMaxBytes) return;
    for (const [executionId, kept] of this.executions) {
      if (this.heldBytes <= this.keptMaxBytes * KEPT_AFTER_DROP) return;
      this.executions.delete(executionId);
      this.heldBytes -= kept.heldBytes;
      kept.dropped = true;
      kept.captures = [];
    }
  }
}

function grown(buffer: Uint8Array<ArrayBuffer>, neededBytes: number, maxBytes: number): Uint8Array<ArrayBuffer> {
  if (neededBytes <= buffer.length) return buffer;
  const bigger = new Uint8Array(Math.min(maxBytes, Math.max(neededBytes, buffer.length * 2, FIRST_BYTES)));
  bigger.set(buffer);
  return bigger;
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
