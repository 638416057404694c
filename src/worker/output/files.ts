// Owns: what attempts wrote, in files of this node: all of it, for as long as there is room, so that it outlives a restart. What of it is
// shown is outputs.ts's.
// (F1) Files are segments of frames, each with its checksum. Nothing is synced: a power cut may take the last seconds, and a frame that it
//      tore, with whatever stands behind it in its segment, is cut off at the start, or passed over by readers.
// (F2) Together they have at most `maxBytes`: segments go whole, as segments.ts decides, before more is written.
// (F3) Nobody waits for a disk. What it does not take in time, or has no room for, is dropped and counted; the work goes on.
// (F4) One reader at a time, since each has a whole segment in memory, and few that wait. Frames of others are passed over unchecked.

import fs from "node:fs";
import path from "node:path";
import { freeSpaceOf, shortageOf, unlimitedSpace, type FreeSpace } from "../../base/freespace.ts";
import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { checksum } from "../../base/checksum.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import { diskReserveEnd, limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";
import type { Logger, OutputStream } from "../executor.ts";
import { OutputSegments, segmentName, segmentNamed, type OutputSegment } from "./segments.ts";

export type StoredOutputFrame = {
  readonly executionId: string;
  readonly attempt: number;
  readonly stream: OutputStream;
  readonly data: Uint8Array;
};

/** The order is part of the stored form. */
const streams: readonly OutputStream[] = ["stdout", "stderr", "response", "log"];
const HEAD_BYTES = 8;
/** In a body: behind stream, attempt and the length of the execution's id. */
const ID_AT = 7;

/** Frames that wait for the disk, and how much of them is output. */
type Waiting = { readonly out: ByteWriter; dataBytes: number };
type Lot = { readonly untilMs: number; readonly bytes: Uint8Array; readonly dataBytes: number };

export type OutputFilesOptions = {
  readonly folder: string;
  readonly maxBytes: number;
  readonly system: System;
  readonly logger: Logger;
  /** Free on the disk of that folder. */
  readonly freeSpace?: (folder: string) => Promise<FreeSpace>;
};

export class OutputFiles {
  /** Bytes that were not written down, or that were deleted before their job's `keep_output` was over. */
  droppedBytes = 0;
  private readonly options: OutputFilesOptions;
  private readonly segments: OutputSegments;
  private readonly plain: Waiting = { out: new ByteWriter(), dataBytes: 0 };
  /** By when it expires. */
  private readonly timed = new Map<number, Waiting>();
  private waitingBytes = 0;
  private writing: Promise<void> | undefined;
  private reading: Promise<unknown> = Promise.resolve();
  private readers = 0;
  private lookedAtMs = Number.NEGATIVE_INFINITY;
  private isFull = false;
  private hasWarned = false;
  private isStarted = false;
  private expiry: { readonly atMs: number; readonly timer: Timer } | undefined;

  /** What is there is taken up; what the last writer left torn is cut off. Throws when the folder cannot be used. */
  constructor(options: OutputFilesOptions) {
    const { folder, maxBytes } = options;
    this.options = options;
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    const sizeOf = (name: string): number => fs.statSync(path.join(folder, name)).size;
    this.segments = new OutputSegments(
      maxBytes,
      fs.readdirSync(folder).flatMap((name) => segmentNamed(name, sizeOf) ?? []),
    );
    this.cutNewest();
  }

  /** Bytes in files. */
  get size(): number {
    return this.segments.bytes;
  }

  /** From now until `stop`, expired files are deleted even if nothing is written. */
  start(): void {
    this.isStarted = true;
    this.watchExpiry();
  }

  async stop(): Promise<void> {
    this.isStarted = false;
    this.watchExpiry();
    await this.settle();
  }

  /** `untilMs`: when it expires, from expiryOf(); 0 keeps it for as long as there is room. */
  append({ executionId, attempt, stream, data }: StoredOutputFrame, untilMs = 0): void {
    if (this.waitingBytes + data.length > limits.outputWaitingMaxBytes) return void (this.droppedBytes += data.length);
    const waiting = untilMs === 0 ? this.plain : this.waitingUntil(untilMs);
    const { out } = waiting;
    const from = out.length;
    out.u32(0);
    out.u32(0);
    out.u8(streams.indexOf(stream));
    out.u16(attempt);
    out.string(executionId);
    out.raw(data);
    out.patchU32(from, out.length - from - HEAD_BYTES);
    waiting.dataBytes += data.length;
    this.waitingBytes += data.length;
    this.writing ??= this.write();
  }

  private waitingUntil(untilMs: number): Waiting {
    const waiting = this.timed.get(untilMs) ?? { out: new ByteWriter(), dataBytes: 0 };
    this.timed.set(untilMs, waiting);
    return waiting;
  }

  /** Calls `take` with what an execution wrote, in order. Rejects with PawlError "overloaded" when too many wait (F4). */
  read(executionId: string, take: (frame: StoredOutputFrame, untilMs: number) => void): Promise<void> {
    if (this.readers >= limits.outputReadersMax) return Promise.reject(tooMany());
    this.readers++;
    const read = this.reading.then(async () => {
      await this.writing;
      for (const segment of this.segments.readable(this.options.system.wallMs())) {
        // One that was dropped meanwhile is gone.
        const bytes = await fs.promises.readFile(this.fileOf(segment)).catch(() => new Uint8Array(0));
        for (const frame of framesIn(bytes, executionId)) take(frame, segment.untilMs);
      }
    });
    this.reading = read.catch(() => undefined).then(() => this.readers--);
    return read;
  }

  /** All that was written is in files. */
  async settle(): Promise<void> {
    while (this.writing !== undefined) await this.writing;
  }

  /** What comes in one turn of the loop, and while the disk is busy, is written together. Only this loop changes files. */
  private async write(): Promise<void> {
    await new Promise<void>((resolve) => this.options.system.soon(resolve));
    do {
      if (this.segments.nextExpiryMs !== undefined) await this.remove(this.segments.takeExpired(this.options.system.wallMs()));
      for (const { untilMs, bytes, dataBytes } of this.takeWaiting()) {
        if (!(await this.hasRoom()) || !(await this.put(bytes, untilMs))) this.droppedBytes += dataBytes;
      }
    } while (this.waitingBytes > 0);
    this.writing = undefined;
    this.watchExpiry();
  }

  private takeWaiting(): readonly Lot[] {
    const all = [[0, this.plain] as const, ...this.timed].filter(([, { dataBytes }]) => dataBytes > 0);
    const lots = all.map(([untilMs, { out, dataBytes }]) => ({ untilMs, bytes: sealed(out.take()), dataBytes }));
    this.timed.clear();
    this.plain.dataBytes = 0;
    this.waitingBytes = 0;
    return lots;
  }

  private async put(bytes: Uint8Array, untilMs: number): Promise<boolean> {
    const gone = this.segments.makeRoom(bytes.length); // (F2)
    if (gone.length > 0) await this.evict(gone);
    const segment = this.segments.segmentFor(untilMs, bytes.length);
    try {
      await fs.promises.appendFile(this.fileOf(segment), bytes, { mode: 0o600 });
      this.segments.resize(segment, segment.bytes + bytes.length);
      return true;
    } catch (error) {
      this.warn(messageOf(error));
      // What was written of it is torn: nobody would find what comes behind it.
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

  /** Timers count monotonic time, so a long wait is cut short to look at the wall clock again. */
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

  /** The last of a disk is kept for what must go on (F3). */
  private async hasRoom(): Promise<boolean> {
    const { system, folder, freeSpace = freeSpaceOf } = this.options;
    const nowMs = system.monotonicMs();
    if (nowMs - this.lookedAtMs < limits.diskCheckMs) return !this.isFull;
    this.lookedAtMs = nowMs;
    this.isFull = shortageOf(await freeSpace(folder).catch(() => unlimitedSpace), diskReserveEnd) !== undefined;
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
    const good = goodBytes(fs.readFileSync(file));
    if (good < newest.bytes) fs.truncateSync(file, good);
    this.segments.resize(newest, good);
  }

  private fileOf(segment: OutputSegment): string {
    return path.join(this.options.folder, segmentName(segment));
  }
}

/** Undefined where it is switched off, or the folder cannot be used: then memory has to do. */
export function openOutputFiles(options: OutputFilesOptions): OutputFiles | undefined {
  if (options.maxBytes === 0) return undefined;
  try {
    return new OutputFiles(options);
  } catch (error) {
    options.logger.warn({ why: messageOf(error) }, "run output is kept in memory only");
    return undefined;
  }
}

/** The frames with their checksums, which are computed together. */
function sealed(bytes: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at < bytes.length;) {
    const end = at + HEAD_BYTES + view.getUint32(at, true);
    view.setUint32(at + 4, checksum(bytes.subarray(at + HEAD_BYTES, end)), true);
    at = end;
  }
  return bytes;
}

/** Walks over frames by their lengths: where the body of each begins and ends. */
function* placesIn(bytes: Uint8Array): Generator<readonly [from: number, to: number]> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at + HEAD_BYTES <= bytes.length;) {
    const from = at + HEAD_BYTES;
    const to = from + view.getUint32(at, true);
    if (to === from || to > bytes.length) return;
    yield [from, to];
    at = to;
  }
}

function isGood(bytes: Uint8Array, from: number, to: number): boolean {
  const told = new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(from - 4, true);
  return checksum(bytes.subarray(from, to)) === told;
}

/** Up to the first bad frame (F1). */
function goodBytes(bytes: Uint8Array): number {
  let good = 0;
  for (const [from, to] of placesIn(bytes)) {
    if (!isGood(bytes, from, to)) return good;
    good = to;
  }
  return good;
}

/** (F4) Behind a bad frame no other is found. */
function* framesIn(bytes: Uint8Array, executionId: string): Generator<StoredOutputFrame> {
  const id = Buffer.from(executionId);
  for (const [from, to] of placesIn(bytes)) {
    const idAt = from + ID_AT;
    if (to < idAt + id.length || id.compare(bytes, idAt, idAt + id.length) !== 0) continue;
    if (!isGood(bytes, from, to)) return;
    const input = new ByteReader(bytes, from);
    const stream = streams[input.u8()] as OutputStream;
    const attempt = input.u16();
    if (input.string() === executionId) yield { executionId, attempt, stream, data: bytes.subarray(input.at, to) };
  }
}

function tooMany(): PawlError {
  return new PawlError("overloaded", `${limits.outputReadersMax} other requests are reading output on this node; try again in a moment`);
}
