// The files of a key filter: a chain of checksummed frames, each naming the checkpoint that it brings the filter to. A filter that
// doesn't reach the newest checkpoint is simply built again, so only large ones are synced.

import { ByteReader, ByteWriter, release } from "../../base/bytes.ts";
import { checksum } from "../../base/checksum.ts";
import type { Files } from "../disk.ts";

/** Seeds the checksums. Raise it with any change to the records, the hash or the probes. */
const FORMAT = 1;
const HEAD_BYTES = 8;
/** Reading a frame costs about as much as this many bytes, however small it is. */
const FRAME_COST_BYTES = 1_024;
const NAME_DIGITS = 10;

/** `isFirst` means that the frames before this one don't lead to it. */
type Frame = { readonly checkpoint: string; readonly records: ByteReader; readonly isFirst: boolean };

export class FilterJournal {
  /** What reading the current file would cost. */
  costBytes = 0;
  private readonly files: Files;
  private readonly folder: string;
  private number = 0;
  private length = 0;
  private lastChecksum = 0;
  /** What follows the frames in use is cut off by the first append, so that only reading changes nothing. */
  private isTrimmed = false;

  constructor(files: Files, folder: string) {
    this.files = files;
    this.folder = folder;
  }

  /** Yields the intact frames, up to the last one for this checkpoint. New frames will follow that. */
  *read(checkpoint: string): Generator<Frame> {
    let isReached = false;
    for (const name of this.files.list(this.folder).filter((each) => /\/\d+$/.test(each))) {
      for (const { body, sum, end } of this.bodiesIn(name)) {
        const records = new ByteReader(body);
        const frame = { isFirst: records.u32() !== this.lastChecksum, checkpoint: records.string(), records };
        if (isReached && frame.checkpoint !== checkpoint) return;
        isReached = frame.checkpoint === checkpoint;
        this.costBytes = (name === this.name ? this.costBytes : 0) + body.length + FRAME_COST_BYTES;
        [this.number, this.length, this.lastChecksum] = [Number(name.slice(this.folder.length)), end, sum];
        yield frame;
      }
    }
  }

  append(checkpoint: string, records: Uint8Array): void {
    if (!this.isTrimmed) this.trim();
    const out = new ByteWriter(records.length + FRAME_COST_BYTES);
    for (const word of [0, 0, this.lastChecksum]) out.u32(word);
    out.string(checkpoint);
    out.raw(records);
    const body = out.written(HEAD_BYTES);
    this.lastChecksum = checksum(body, FORMAT);
    this.costBytes += body.length + FRAME_COST_BYTES;
    out.patchU32(0, body.length);
    out.patchU32(4, this.lastChecksum);
    this.files.append(this.name, out.take());
  }

  /** A failure only costs a rebuild after a power cut. */
  sync(): Promise<unknown> {
    return new Promise((resolve) => this.files.sync([...this.olderFiles(), this.name], resolve)).catch(() => undefined);
  }

  /** Goes on in a new file. */
  roll(): void {
    if (!this.isTrimmed) this.trim();
    this.number++;
    this.costBytes = 0;
  }

  /** Makes the next append drop all files, and begin a new chain. */
  reset(): void {
    [this.number, this.length, this.lastChecksum, this.costBytes, this.isTrimmed] = [0, 0, 0, 0, false];
  }

  olderFiles(): string[] {
    return this.files.list(this.folder).filter((name) => name < this.name);
  }

  removeOlderFiles(): void {
    for (const name of this.olderFiles()) this.files.remove(name);
  }

  private get name(): string {
    return this.folder + String(this.number).padStart(NAME_DIGITS, "0");
  }

  private trim(): void {
    for (const name of this.files.list(this.folder)) if (name > this.name) this.files.remove(name);
    if (this.files.size(this.name) > this.length) this.files.truncate(this.name, this.length);
    this.isTrimmed = true;
  }

  private *bodiesIn(name: string): Generator<{ readonly body: Uint8Array; readonly sum: number; readonly end: number }> {
    const size = this.files.size(name);
    for (let end = 0; end + HEAD_BYTES <= size;) {
      const head = new ByteReader(this.files.read(name, end, HEAD_BYTES));
      const [length, sum] = [head.u32(), head.u32()];
      end += HEAD_BYTES + length;
      if (length === 0 || end > size) return;
      const body = this.files.read(name, end - length, length);
      if (checksum(body, FORMAT) !== sum) return;
      yield { body, sum, end };
      release(body);
    }
  }
}
