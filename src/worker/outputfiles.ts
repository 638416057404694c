// Owns: what attempts wrote, in files of this node: all of it, for as long as there is room, so that it outlives a restart. What of it is
// shown is outputs.ts's.
// (F1) Files are segments of frames, each with its checksum. Nothing is synced: a power cut may take the last seconds, and a frame that it
//      tore, with whatever stands behind it in its segment, is cut off at the start, or passed over by readers.
// (F2) Together they have at most `maxBytes`: the oldest segment goes whole, before another one is begun.
// (F3) Nobody waits for a disk. What it does not take in time, or has no room for, is dropped and counted; the work goes on.
// (F4) One reader at a time, since each has a whole segment in memory, and few that wait. Frames of others are passed over unchecked.

import fs from "node:fs";
import path from "node:path";
import { freeSpaceOf, shortageOf, unlimitedSpace } from "../base/freespace.ts";
import type { FreeSpace } from "../base/freespace.ts";
import { ByteReader, ByteWriter } from "../base/bytes.ts";
import { checksum } from "../base/checksum.ts";
import { messageOf, PawlError } from "../base/errors.ts";
import { diskReserveEnd, limits } from "../limits.ts";
import type { System } from "../system.ts";
import type { Logger, OutputStream } from "./executor.ts";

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
const NAME = /^(\d{8})\.out$/;

type Segment = { readonly number: number; bytes: number };

export type OutputFilesOptions = {
  readonly folder: string;
  readonly maxBytes: number;
  readonly system: System;
  readonly logger: Logger;
  /** Free on the disk of that folder. */
  readonly freeSpace?: (folder: string) => Promise<FreeSpace>;
};

export class OutputFiles {
  /** Bytes that were not written down. */
  droppedBytes = 0;
  private readonly options: OutputFilesOptions;
  private readonly segmentMaxBytes: number;
  /** Oldest first; the last one is written to. */
  private readonly segments: Segment[];
  private waiting = new ByteWriter();
  private waitingBytes = 0;
  private writing: Promise<void> | undefined;
  private reading: Promise<unknown> = Promise.resolve();
  private readers = 0;
  private lookedAtMs = Number.NEGATIVE_INFINITY;
  private isFull = false;
  private hasWarned = false;

  /** What is there is taken up; what the last writer left torn is cut off. Throws when the folder cannot be used. */
  constructor(options: OutputFilesOptions) {
    this.options = options;
    this.segmentMaxBytes = Math.min(limits.outputSegmentMaxBytes, Math.ceil(options.maxBytes / 2));
    fs.mkdirSync(options.folder, { recursive: true, mode: 0o700 });
    const numbers = fs.readdirSync(options.folder).flatMap((name) => NAME.exec(name)?.[1] ?? []).map(Number);
    this.segments = numbers.sort((a, b) => a - b).map((number) => ({ number, bytes: fs.statSync(this.fileOf(number)).size }));
    this.cutNewest();
  }

  /** Bytes in files. */
  get size(): number {
    return this.segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  append({ executionId, attempt, stream, data }: StoredOutputFrame): void {
    if (this.waitingBytes + data.length > limits.outputWaitingMaxBytes) return void (this.droppedBytes += data.length);
    const out = this.waiting;
    const from = out.length;
    out.u32(0);
    out.u32(0);
    out.u8(streams.indexOf(stream));
    out.u16(attempt);
    out.string(executionId);
    out.raw(data);
    out.patchU32(from, out.length - from - HEAD_BYTES);
    this.waitingBytes += data.length;
    if (this.writing === undefined) this.writing = this.write();
  }

  /** Calls `take` with what an execution wrote, in order. Rejects with PawlError "overloaded" when too many wait (F4). */
  read(executionId: string, take: (frame: StoredOutputFrame) => void): Promise<void> {
    if (this.readers >= limits.outputReadersMax) return Promise.reject(tooMany());
    this.readers++;
    const read = this.reading.then(async () => {
      await this.writing;
      for (const { number } of [...this.segments]) {
        // One that was dropped meanwhile is gone.
        const bytes = await fs.promises.readFile(this.fileOf(number)).catch(() => new Uint8Array(0));
        for (const frame of framesIn(bytes, executionId)) take(frame);
      }
    });
    this.reading = read.catch(() => undefined).then(() => this.readers--);
    return read;
  }

  /** All that was written is in files. */
  async settle(): Promise<void> {
    while (this.writing !== undefined) await this.writing;
  }

  /** What comes in one turn of the loop, and while the disk is busy, is written together. */
  private async write(): Promise<void> {
    await new Promise<void>((resolve) => this.options.system.soon(resolve));
    while (this.waitingBytes > 0) {
      const bytes = sealed(this.waiting.take());
      const dataBytes = this.waitingBytes;
      this.waitingBytes = 0;
      if (!(await this.hasRoom()) || !(await this.put(bytes))) this.droppedBytes += dataBytes;
    }
    this.writing = undefined;
  }

  private async put(bytes: Uint8Array): Promise<boolean> {
    const segment = this.segmentFor(bytes.length);
    try {
      await fs.promises.appendFile(this.fileOf(segment.number), bytes, { mode: 0o600 });
      segment.bytes += bytes.length;
      return true;
    } catch (error) {
      this.warn(messageOf(error));
      // What was written of it is torn: nobody would find what comes behind it.
      await fs.promises.truncate(this.fileOf(segment.number), segment.bytes).catch(() => undefined);
      return false;
    }
  }

  /** (F2) */
  private segmentFor(bytes: number): Segment {
    const { segments, segmentMaxBytes, options } = this;
    const newest = segments.at(-1);
    if (newest !== undefined && newest.bytes + bytes <= segmentMaxBytes) return newest;
    while (segments.length > 0 && this.size + segmentMaxBytes > options.maxBytes) {
      const { number } = segments.shift() as Segment;
      void fs.promises.rm(this.fileOf(number), { force: true }).catch((error: unknown) => this.warn(messageOf(error)));
    }
    const next = { number: (newest?.number ?? 0) + 1, bytes: 0 };
    segments.push(next);
    return next;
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
    if (!this.hasWarned) this.options.logger.warn({ why }, "what executions write is not kept on disk");
    this.hasWarned = true;
  }

  private cutNewest(): void {
    const newest = this.segments.at(-1);
    if (newest === undefined) return;
    const file = this.fileOf(newest.number);
    const good = goodBytes(fs.readFileSync(file));
    if (good < newest.bytes) fs.truncateSync(file, good);
    newest.bytes = good;
  }

  private fileOf(number: number): string {
    return path.join(this.options.folder, `${String(number).padStart(8, "0")}.out`);
  }
}

/** Undefined where it is switched off, or the folder cannot be used: then memory has to do. */
export function openOutputFiles(options: OutputFilesOptions): OutputFiles | undefined {
  if (options.maxBytes === 0) return undefined;
  try {
    return new OutputFiles(options);
  } catch (error) {
    options.logger.warn({ why: messageOf(error) }, "what executions write is kept in memory alone");
    return undefined;
  }
}

/** The frames with their checksums, which are computed together. */
function sealed(bytes: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at < bytes.length; ) {
    const end = at + HEAD_BYTES + view.getUint32(at, true);
    view.setUint32(at + 4, checksum(bytes.subarray(at + HEAD_BYTES, end)), true);
    at = end;
  }
  return bytes;
}

/** Walks over frames by their lengths: where the body of each begins and ends. */
function* placesIn(bytes: Uint8Array): Generator<readonly [from: number, to: number]> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at + HEAD_BYTES <= bytes.length; ) {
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
  return new PawlError("overloaded", `${limits.outputReadersMax} others look for output on this node; ask again in a moment`);
}
