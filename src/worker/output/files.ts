// Stores the full output of attempts on this node's disk, as space allows, so that it survives a restart.
// (F1) Output is appended to files ("segments") as checksummed frames. Nothing is synced, so a power failure can lose the last few seconds.
//      One flipped bit in a frame is undone when it is read. Worse damage is logged with the file's name, and costs that frame. If it hides
//      the frame's length, it costs the rest of the segment.
// (F2) The total size stays within `maxBytes`: whole segments are evicted before more is written.
// (F3) Jobs never wait for the disk. If it is too slow or full, output is dropped and counted.
// (F4) Reading loads whole segments, so readers take turns in a short queue. A segment is verified once, and from then on only the
//      requested execution's frames are.

import fs from "node:fs";
import path from "node:path";
import { freeSpaceOf, scaleOf, shortageOf, unlimitedSpace, type FreeSpace } from "../../base/freespace.ts";
import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { checksum } from "../../base/checksum.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import { diskReserveEnd, limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";
import type { Logger, OutputStream } from "../executor.ts";
import { readReplay, REPLAYED, replayFlag, writeReplay } from "./replays.ts";
import { OutputSegments, parseSegmentName, segmentName, type OutputSegment } from "./segments.ts";
import type { OutputFrame } from "../remote/messages.ts";
import { correctByChecksum, correctByTrial } from "../../base/one-bit.ts";

export type StoredOutputFrame = Omit<OutputFrame, "kind" | "keepMs">;

/** Indexes into this list are stored on disk, so don't reorder it. */
const streams: readonly OutputStream[] = ["stdout", "stderr", "response", "log"];
/** The offset of the execution id in a frame body, after the stream, attempt and id length. */
const ID_OFFSET = 7;
const ID_LENGTH_BYTES = 4;

/** Frames waiting to be written. `dataBytes` excludes the framing. */
type WriteBuffer = { readonly out: ByteWriter; dataBytes: number };
type WriteBatch = { readonly untilMs: number; readonly bytes: Uint8Array; readonly dataBytes: number };

type Erasure = { readonly takes: (executionId: string) => boolean; left?: OutputSegment[]; readonly done: (isErased: boolean) => void };

/** A rewritten segment, until it takes the place of the old one. */
const REWRITTEN = "rewritten.tmp";
const LOST = Buffer.from("[some output is missing here, because its file is damaged]\n");

export type OutputFilesOptions = {
  readonly folder: string;
  readonly maxBytes: number;
  readonly system: System;
  readonly logger: Logger;
  readonly freeSpace?: (folder: string) => Promise<FreeSpace>;
};

export class OutputFiles {
  /** Bytes that were never written, or were deleted before their job's `keep_output` expired. */
  droppedBytes = 0;
  private readonly options: OutputFilesOptions;
  private readonly segments: OutputSegments;
  private readonly plain: WriteBuffer = { out: new ByteWriter(), dataBytes: 0 };
  /** Write buffers for output that expires, keyed by expiry time. */
  private readonly timed = new Map<number, WriteBuffer>();
  /** The length at which each segment was last found sound. */
  private readonly soundBytes = new WeakMap<OutputSegment, number>();
  private readonly reported = new WeakSet<OutputSegment>();
  private waitingBytes = 0;
  /** Segments to rewrite, one with each batch of output. */
  private readonly erasures: Erasure[] = [];
  private writing: Promise<void> | undefined;
  private reading: Promise<unknown> = Promise.resolve();
  private readers = 0;
  private lookedAtMs = Number.NEGATIVE_INFINITY;
  private isFull = false;
  private hasWarned = false;
  private isStarted = false;
  private expiry: { readonly atMs: number; readonly timer: Timer } | undefined;

  /** Loads the existing segments and discards any partly written data at the end. Throws if the folder is unusable. */
  constructor(options: OutputFilesOptions) {
    const { folder, maxBytes } = options;
    this.options = options;
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    fs.rmSync(path.join(folder, REWRITTEN), { force: true });
    const sizeOf = (name: string): number => fs.statSync(path.join(folder, name)).size;
    this.segments = new OutputSegments(
      maxBytes,
      fs.readdirSync(folder).flatMap((name) => parseSegmentName(name, sizeOf) ?? []),
    );
    this.cutNewest();
  }

  get size(): number {
    return this.segments.bytes;
  }

  /** Starts deleting expired files on a timer, so that they are removed even while no output is being written. */
  start(): void {
    this.isStarted = true;
    this.watchExpiry();
  }

  async stop(): Promise<void> {
    this.isStarted = false;
    this.watchExpiry();
    await this.settle();
  }

  /** `untilMs` is the expiry time from `expiryOf`, or 0 to keep the output as long as there is space. */
  append({ executionId, attempt, stream, data }: StoredOutputFrame, untilMs = 0): void {
    if (this.waitingBytes + data.length > limits.outputWaitingMaxBytes) return void (this.droppedBytes += data.length);
    const waiting = untilMs === 0 ? this.plain : this.waitingUntil(untilMs);
    const { out } = waiting;
    const from = out.length;
    out.u32(0);
    out.u32(0);
    out.u8(streams.indexOf(stream) | replayFlag(attempt));
    out.u16(Math.floor(attempt));
    out.string(executionId);
    writeReplay(out, attempt);
    out.raw(data);
    out.patchU32(from, out.length - from - HEADER_BYTES);
    waiting.dataBytes += data.length;
    this.waitingBytes += data.length;
    this.writing ??= this.write();
  }

  private waitingUntil(untilMs: number): WriteBuffer {
    const waiting = this.timed.get(untilMs) ?? { out: new ByteWriter(), dataBytes: 0 };
    this.timed.set(untilMs, waiting);
    return waiting;
  }

  /** Calls `onFrame` with each of an execution's frames, in order. Rejects with "overloaded" if the read queue is full (F4). */
  read(executionId: string, onFrame: (frame: StoredOutputFrame, untilMs: number) => void): Promise<void> {
    if (this.readers >= limits.outputReadersMax) return Promise.reject(tooManyReaders());
    this.readers++;
    const read = this.reading.then(async () => {
      await this.writing;
      for (const segment of this.segments.readable(this.options.system.wallMs())) {
        const writtenBytes = segment.bytes;
        // The segment may have been deleted in the meantime.
        const bytes = await fs.promises.readFile(this.fileOf(segment)).catch((error: NodeJS.ErrnoException) => {
          if (error.code !== "ENOENT") this.reportDamage(segment, segment.bytes);
          return Buffer.alloc(0);
        });
        let frames = this.soundBytes.get(segment) === bytes.length ? [...framesIn(bytes, executionId)] : undefined;
        if (frames?.some(({ data }) => data === LOST) !== false) {
          // What lies beyond may be a write in progress.
          this.check(segment, bytes.subarray(0, writtenBytes));
          frames = [...framesIn(bytes, executionId)];
        }
        for (const frame of frames) onFrame(frame, segment.untilMs);
      }
    });
    this.reading = read.catch(() => undefined).then(() => this.readers--);
    return read;
  }

  /** Corrects `bytes` in place. */
  private check(segment: OutputSegment, bytes: Buffer): SegmentCheck {
    const found = correctFrames(bytes);
    if (found.lostBytes > 0) this.reportDamage(segment, found.lostBytes);
    if (found.lostBytes === 0 && !found.isCorrected) this.soundBytes.set(segment, found.end);
    else this.soundBytes.delete(segment);
    return found;
  }

  private reportDamage(segment: OutputSegment, lostBytes: number): void {
    if (this.reported.has(segment)) return;
    this.reported.add(segment);
    this.options.logger.warn({ file: this.fileOf(segment), lostBytes }, "a file of run output is damaged or cut short, so some is lost");
  }

  /** Rewrites the segments that have output of the executions that it `takes` (H35). Resolves to false if that failed. */
  erase(takes: Erasure["takes"]): Promise<boolean> {
    return new Promise((done) => {
      this.erasures.push({ takes, done });
      this.writing ??= this.write();
    });
  }

  private async eraseNext(erasure: Erasure): Promise<void> {
    const segment = (erasure.left ??= [...this.segments.all]).pop();
    try {
      if (segment === undefined) await syncedTo(this.options.folder, "r");
      else return await this.rewrite(segment, erasure.takes);
      erasure.done(true);
    } catch (error) {
      this.options.logger.warn({ why: messageOf(error) }, "erased output couldn't be wiped; trying again");
      erasure.done(false);
    }
    this.erasures.shift();
  }

  /** What follows a torn frame goes too, since nobody can tell whose it is. */
  private async rewrite(segment: OutputSegment, takes: Erasure["takes"]): Promise<void> {
    if (!fs.existsSync(this.fileOf(segment))) return;
    const bytes = await fs.promises.readFile(this.fileOf(segment));
    this.check(segment, bytes);
    const isKept = (from: number, to: number): boolean =>
      hasValidChecksum(bytes, from, to) && !takes(new ByteReader(bytes, from + ID_OFFSET - ID_LENGTH_BYTES).string());
    const frames = [...frameRanges(bytes)].flatMap(([from, to]) => (isKept(from, to) ? [bytes.subarray(from - HEADER_BYTES, to)] : []));
    const kept = Buffer.concat(frames);
    if (kept.length === bytes.length) return;
    const rewritten = path.join(this.options.folder, REWRITTEN);
    await syncedTo(rewritten, "w", kept);
    await fs.promises.rename(rewritten, this.fileOf(segment));
    this.segments.resize(segment, kept.length);
  }

  async settle(): Promise<void> {
    while (this.writing !== undefined) await this.writing;
  }

  /**
   * Writes output to disk in batches. A batch holds whatever arrived in one event loop turn, or during the previous write. Only this loop
   * modifies files.
   */
  private async write(): Promise<void> {
    await new Promise<void>((resolve) => this.options.system.soon(resolve));
    do {
      // What was waiting when an erasure came is written before that lists the segments.
      const [erasure] = this.erasures;
      if (this.segments.nextExpiryMs !== undefined) await this.remove(this.segments.takeExpired(this.options.system.wallMs()));
      for (const { untilMs, bytes, dataBytes } of this.takeWaiting()) {
        if (!(await this.hasRoom()) || !(await this.put(bytes, untilMs))) this.droppedBytes += dataBytes;
      }
      if (erasure !== undefined) await this.eraseNext(erasure);
    } while (this.waitingBytes > 0 || this.erasures.length > 0);
    this.writing = undefined;
    this.watchExpiry();
  }

  private takeWaiting(): readonly WriteBatch[] {
    const all = [[0, this.plain] as const, ...this.timed].filter(([, { dataBytes }]) => dataBytes > 0);
    const batches = all.map(([untilMs, { out, dataBytes }]) => ({ untilMs, bytes: addChecksums(out.take()), dataBytes }));
    this.timed.clear();
    this.plain.dataBytes = 0;
    this.waitingBytes = 0;
    return batches;
  }

  private async put(bytes: Uint8Array, untilMs: number): Promise<boolean> {
    const gone = this.segments.makeRoom(bytes.length); // Stay within maxBytes (F2).
    if (gone.length > 0) await this.evict(gone);
    const segment = this.segments.segmentFor(untilMs, bytes.length);
    try {
      await fs.promises.appendFile(this.fileOf(segment), bytes, { mode: 0o600 });
      this.segments.resize(segment, segment.bytes + bytes.length);
      return true;
    } catch (error) {
      this.warn(messageOf(error));
      // Remove the partial write, or later frames would be unreachable.
      await fs.promises.truncate(this.fileOf(segment), segment.bytes).catch(() => undefined);
      return false;
    }
  }

  private async evict(gone: readonly OutputSegment[]): Promise<void> {
    const bytes = gone.reduce((sum, segment) => sum + (segment.untilMs === 0 ? 0 : segment.bytes), 0);
    this.droppedBytes += bytes;
    if (bytes > 0) this.options.logger.warn({ bytes }, "output was deleted before its keep_output expired; raise worker.output_mib");
    await this.remove(gone);
  }

  private async remove(gone: readonly OutputSegment[]): Promise<void> {
    for (const segment of gone) {
      await fs.promises.rm(this.fileOf(segment), { force: true }).catch((error: unknown) => this.warn(messageOf(error)));
    }
  }

  /** Sets a timer for the next expiry. The delay is capped, because timers don't follow changes to the wall clock. */
  private watchExpiry(): void {
    const atMs = this.isStarted ? this.segments.nextExpiryMs : undefined;
    if (atMs === this.expiry?.atMs) return;
    this.expiry?.timer.cancel();
    this.expiry = undefined;
    if (atMs === undefined) return;
    const { system } = this.options;
    const timer = system.after(Math.min(atMs - system.wallMs(), limits.outputExpiryLookMs), () => {
      this.expiry = undefined;
      this.writing ??= this.write();
    });
    this.expiry = { atMs, timer };
  }

  /** Returns false if the disk is nearly full, so that output leaves the remaining space for essential writes (F3). */
  private async hasRoom(): Promise<boolean> {
    const { system, folder, freeSpace = freeSpaceOf } = this.options;
    const nowMs = system.monotonicMs();
    if (nowMs - this.lookedAtMs < limits.diskCheckMs) return !this.isFull;
    this.lookedAtMs = nowMs;
    const free = await freeSpace(folder).catch(() => unlimitedSpace);
    this.isFull = shortageOf(free, diskReserveEnd, scaleOf(free)) !== undefined;
    if (this.isFull) this.warn("the disk is nearly full");
    else this.hasWarned = false;
    return !this.isFull;
  }

  private warn(why: string): void {
    if (!this.hasWarned) this.options.logger.warn({ why }, "run output isn't being saved to disk");
    this.hasWarned = true;
  }

  private cutNewest(): void {
    const newest = this.segments.newestPlain;
    if (newest === undefined) return;
    const file = this.fileOf(newest);
    const { end: good } = this.check(newest, fs.readFileSync(file));
    if (good < newest.bytes) fs.truncateSync(file, good);
    this.segments.resize(newest, good);
  }

  private fileOf(segment: OutputSegment): string {
    return path.join(this.options.folder, segmentName(segment));
  }
}

/** Returns undefined if output files are disabled or the folder is unusable. Output then stays in memory. */
export function openOutputFiles(options: OutputFilesOptions): OutputFiles | undefined {
  if (options.maxBytes === 0) return undefined;
  try {
    return new OutputFiles(options);
  } catch (error) {
    options.logger.warn({ why: messageOf(error) }, "run output is kept in memory only");
    return undefined;
  }
}

async function syncedTo(file: string, flags: "r" | "w", bytes?: Uint8Array): Promise<void> {
  const handle = await fs.promises.open(file, flags, 0o600);
  try {
    if (bytes !== undefined) await handle.writeFile(bytes);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

function addChecksums(bytes: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at < bytes.length;) {
    const end = at + HEADER_BYTES + view.getUint32(at, true);
    view.setUint32(at + 4, checksum(bytes.subarray(at + HEADER_BYTES, end)), true);
    at = end;
  }
  return bytes;
}

/** Yields one execution's frames. One that is corrupt becomes a note (F4). */
function* framesIn(bytes: Buffer, executionId: string): Generator<StoredOutputFrame> {
  const id = Buffer.from(executionId);
  for (const [from, to] of frameRanges(bytes)) {
    const idAt = from + ID_OFFSET;
    if (to < idAt + id.length || id.compare(bytes, idAt, idAt + id.length) !== 0) continue;
    if (!hasValidChecksum(bytes, from, to)) {
      const isOwn = bytes.readUInt32LE(idAt - ID_LENGTH_BYTES) === id.length;
      const stream = streams[bytes.readUInt8(from) & ~REPLAYED] ?? "log";
      if (isOwn) yield { executionId, attempt: bytes.readUInt16LE(from + 1), stream, data: LOST };
      continue;
    }
    const input = new ByteReader(bytes, from);
    const [code, whole, found] = [input.u8(), input.u16(), input.string()];
    const [attempt, stream] = [readReplay(input, whole, code), streams[code & ~REPLAYED] as OutputStream];
    if (found === executionId) yield { executionId, attempt, stream, data: bytes.subarray(input.at, to) };
  }
}

function tooManyReaders(): PawlError {
  return new PawlError("overloaded", `${limits.outputReadersMax} other requests are reading output on this node; try again in a moment`);
}

// Finds the frames in a segment of output, and undoes one flipped bit in each (H48). A frame is its length, its checksum and its body.

const HEADER_BYTES = 8;
const LENGTH_BYTES = 4;

type FrameRange = readonly [from: number, to: number];
/** `end` is where the last complete frame ends. `lostBytes` counts what follows it, and the frames that are beyond repair. */
type SegmentCheck = { readonly end: number; readonly lostBytes: number; readonly isCorrected: boolean };

function rangeAt(bytes: Buffer, at: number): FrameRange | undefined {
  const from = at + HEADER_BYTES;
  const to = from > bytes.length ? from : from + bytes.readUInt32LE(at);
  return to === from || to > bytes.length ? undefined : [from, to];
}

function* frameRanges(bytes: Buffer): Generator<FrameRange> {
  for (let range = rangeAt(bytes, 0); range !== undefined; range = rangeAt(bytes, range[1])) yield range;
}

function hasValidChecksum(bytes: Buffer, from: number, to: number): boolean {
  return checksum(bytes.subarray(from, to)) === bytes.readUInt32LE(from - LENGTH_BYTES);
}

/** Verifies every frame, and corrects `bytes` in place. */
function correctFrames(bytes: Buffer): SegmentCheck {
  let [at, lostBytes, isCorrected] = [0, 0, false];
  const isSound = (): boolean => {
    const range = rangeAt(bytes, at);
    return range !== undefined && hasValidChecksum(bytes, range[0], range[1]);
  };
  const correctBody = ([from, to]: FrameRange): boolean =>
    correctByChecksum([bytes.subarray(from, to)], bytes.subarray(from - LENGTH_BYTES, from));
  while (at < bytes.length) {
    const wasSound = isSound();
    const hasLength = wasSound || correctByTrial(bytes.subarray(at, at + LENGTH_BYTES), isSound);
    const range = rangeAt(bytes, at);
    if (range === undefined) break;
    if (hasLength || correctBody(range)) isCorrected ||= !wasSound;
    else lostBytes += range[1] - at;
    at = range[1];
  }
  return { end: at, lostBytes: lostBytes + bytes.length - at, isCorrected };
}
