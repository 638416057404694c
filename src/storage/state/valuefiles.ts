// Owns: files of values that a database keeps apart from their keys: where each value lies, how many of a file are still needed, which
// files go. What stands in which batch is apartkv.ts's.
// (V1) A file holds records one behind the other: key, value, each with its length. Only the newest file grows.
// (V2) What a file holds is said by a row of the database, written in one batch with the rows that name its values, after they are durable.
//      What lies behind it was never finished, and is cut away before the next write; so is a file that has no row.
// (V3) A file goes when nothing in it is needed. Of one that is needed by less than half, what is needed moves to the newest, a part with
//      each write (salvage): so the files together hold about twice as many values as are needed, at most.
// (V4) A low disk has no room for that second copy. There a file is emptied from its end, and cut once each write is durable.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { quarantined, sealed, unknownFormat, unsealed } from "../quarantine.ts";
import type { Files, KvOp, ShrinkBounds } from "../disk.ts";

const STORE = "state";
/** The first byte of a row: what follows is the value itself, or says where it lies. */
const HERE = 0;
const FORM = 1;
const PLACE_BYTES = 17;
/** Length of the key, the key, length of the value. */
const LENGTH_BYTES = 4;
/** Values that lie no farther apart than this are read in one go. */
const GAP_MAX_BYTES = 4_096;

/** Where a value lies. */
export type Place = { readonly file: number; readonly offset: number; readonly length: number };

export type ValueRecord = { readonly key: string; readonly value: Uint8Array; readonly place: Place };

/** From how many bytes on a value is kept apart; when a file is full; how much is looked through for what is needed with each write. */
export type ValueSizes = { readonly valueApartBytes: number; readonly valueFileBytes: number; readonly valueSalvageBytes: number };

/** `needed` of `records`; they take `bytes`. `deadBytes` isn't stored, so a start estimates it. */
type Held = { bytes: number; records: number; needed: number; deadBytes: number };

/** Rows with these keys are this room's own; they sort before all others. */
export const OWN = "!/";
export const BEHIND_OWN = "!0";

export class ValueFiles {
  private readonly sizes: ValueSizes;
  private readonly files: Files;
  private readonly folder: string;
  private readonly held = new Map<number, Held>();
  private newest = 0;
  private isTidy = false;
  /** Files that go however much of them is needed, because they may have erased values (H35). */
  private readonly condemned = new Set<number>();
  /** How far the file that is being salvaged was gone through. */
  private salvaged = { file: 0, offset: 0 };
  /** Where the parts begin of the file that is being cut (V4). */
  private cutting = { file: 0, offsets: [] as number[] };
  // Of the write that is under way.
  private isCut = false;
  private parts: Uint8Array[] = [];
  private heads = new ByteWriter();
  private readonly touched = new Set<number>();

  /** `rows` are the database's own rows of this room. Throws PawlError("quarantined") when a file lacks what its row says. */
  constructor(files: Files, folder: string, rows: readonly [string, Uint8Array][], sizes: ValueSizes) {
    this.sizes = sizes;
    this.files = files;
    this.folder = folder;
    for (const [key, row] of rows) this.restore(key, row);
  }

  private restore(key: string, row: Uint8Array): void {
    const reader = new ByteReader(unsealed(STORE, key, row));
    const file = Number.parseInt(key.slice(OWN.length), 16);
    const held = { bytes: reader.u48(), records: reader.u32(), needed: reader.u32() };
    const name = this.nameOf(file);
    const size = this.files.size(name);
    if (size < held.bytes) throw quarantined(STORE, `${name} has ${size} bytes, but ${held.bytes} were written`);
    this.held.set(file, { ...held, deadBytes: held.bytes * (1 - held.needed / Math.max(1, held.records)) });
    this.newest = Math.max(this.newest, file);
  }

  /** Before the first write, but not when it opens: until the state was read, nobody knows that the rows are whole. */
  tidy(): void {
    if (this.isTidy) return;
    this.isTidy = true;
    const named = new Map([...this.held].map(([file, { bytes }]) => [this.nameOf(file), bytes]));
    for (const name of this.files.list(this.folder)) {
      const bytes = named.get(name);
      if (bytes === undefined) this.files.remove(name);
      else if (this.files.size(name) > bytes) this.files.truncate(name, bytes);
    }
  }

  /** At the beginning of a write: every file with a value that isn't needed is to go. */
  condemn(): void {
    for (const [file, { records, needed }] of this.held) {
      if (needed === records) continue;
      this.condemned.add(file);
      this.touched.add(file);
    }
    if (this.condemned.has(this.newest)) this.newest++;
  }

  get hasCondemned(): boolean {
    return this.condemned.size > 0;
  }

  /** Puts a value into the write; returns the row for it. `value` must not change until the write is done. */
  put(key: string, value: Uint8Array): Uint8Array {
    if (value.length < this.sizes.valueApartBytes) return here(value);
    const held = this.growing();
    const headAt = this.heads.length;
    this.heads.string(key);
    this.heads.u32(value.length);
    const head = this.heads.written(headAt);
    this.parts.push(head, value);
    const place = { file: this.newest, offset: held.bytes + head.length, length: value.length };
    held.bytes += head.length + value.length;
    held.records++;
    held.needed++;
    return encodePlace(key, place);
  }

  /** The newest file; another one when a write begins and that is full. All values of a write are in one. */
  private growing(): Held {
    const newest = this.held.get(this.newest);
    if (newest !== undefined) this.touched.add(this.newest);
    if (newest !== undefined && (this.parts.length > 0 || newest.bytes < this.sizes.valueFileBytes)) return newest;
    const held = { bytes: 0, records: 0, needed: 0, deadBytes: 0 };
    this.held.set(++this.newest, held);
    this.touched.add(this.newest);
    return held;
  }

  /** The value of a row is not needed any more once the write is done. */
  free(key: string, row: Uint8Array): void {
    const place = placeIn(key, row);
    if (place === undefined) return;
    const { file } = place;
    const held = this.held.get(file);
    if (held === undefined || held.needed === 0) throw quarantined(STORE, `${this.nameOf(file)} has fewer values than are being released`);
    held.needed--;
    held.deadBytes += recordBytes(key, place);
    this.touched.add(file);
  }

  /** Makes the values of the write durable. */
  append(): Promise<void> {
    const { parts } = this;
    if (parts.length === 0) return Promise.resolve();
    const name = this.nameOf(this.newest);
    return new Promise((resolve, reject) => {
      this.files.appendSynced(name, parts, (error) => (error === undefined ? resolve() : reject(error)));
    });
  }

  /** What the write changes of the rows of files (V2). */
  ownRows(): KvOp[] {
    return [...this.touched].map((file) => {
      const key = OWN + file.toString(16).padStart(12, "0");
      return this.isUnneeded(file) ? { del: key } : { put: key, value: sealed(key, encodeHeld(this.held.get(file) as Held)) };
    });
  }

  /** The write is durable: files that it made useless go (V3). */
  settled(): void {
    for (const file of this.touched) {
      if (!this.isUnneeded(file)) continue;
      this.held.delete(file);
      this.condemned.delete(file);
      this.files.remove(this.nameOf(file));
    }
    const cut = this.isCut ? this.held.get(this.cutting.file) : undefined;
    if (cut !== undefined) this.files.truncate(this.nameOf(this.cutting.file), cut.bytes);
    this.isCut = false;
    this.touched.clear();
    this.parts = [];
    this.heads = new ByteWriter();
  }

  private isUnneeded(file: number): boolean {
    return file !== this.newest && this.held.get(file)?.needed === 0;
  }

  /** The value of a row. */
  read(key: string, row: Uint8Array): Uint8Array {
    const place = placeIn(key, row);
    return place === undefined ? row.subarray(1) : this.files.read(this.nameOf(place.file), place.offset, place.length);
  }

  /** The values at these places, beside the loop; those that lie one behind the other in one go. Undefined where there is no place. */
  async readAll(places: readonly (Place | undefined)[]): Promise<(Uint8Array | undefined)[]> {
    const values: (Uint8Array | undefined)[] = [];
    while (values.length < places.length) {
      const first = places[values.length];
      if (first === undefined) {
        values.push(undefined);
        continue;
      }
      const from = values.length;
      let end = from + 1;
      while (follows(places[end - 1] as Place, places[end])) end++;
      const last = places[end - 1] as Place;
      const bytes = await this.files.readLater(this.nameOf(first.file), first.offset, last.offset + last.length - first.offset);
      for (const { offset, length } of places.slice(from, end) as Place[]) {
        values.push(bytes.subarray(offset - first.offset, offset - first.offset + length));
      }
    }
    return values;
  }

  /** The next records of the oldest file that is mostly useless; none when there is no such file (V3). */
  async salvage(): Promise<readonly ValueRecord[]> {
    const isDue = (each: number, { records, needed }: Held): boolean => 2 * needed < records || this.condemned.has(each);
    const file = [...this.held].find(([each, held]) => each !== this.newest && isDue(each, held))?.[0];
    if (file === undefined) return [];
    if (this.salvaged.file !== file) this.salvaged = { file, offset: 0 };
    const records = await this.partAt(file, this.salvaged.offset);
    this.salvaged.offset = endOf(records);
    return records;
  }

  /** The file with the largest share of dead bytes, among those that are worth shrinking. */
  emptiest({ deadMaxBytes, cheapBytes }: ShrinkBounds): number | undefined {
    const files = [...this.held].filter(([, { needed, records }]) => needed < records);
    const isTooMuch = files.reduce((sum, [, { deadBytes }]) => sum + deadBytes, 0) > deadMaxBytes;
    const due = files.filter(([, { bytes, deadBytes }]) => isTooMuch || deadBytes >= Math.max(cheapBytes, bytes / limits.deadRewriteMax));
    return due.sort(([, a], [, b]) => b.deadBytes / b.bytes - a.deadBytes / a.bytes)[0]?.[0];
  }

  /** At the beginning of a write: takes the end off the emptiest file, and returns the records that the write must put again (V4). */
  async cutEnd(bounds: ShrinkBounds, isNeeded: (record: ValueRecord) => boolean): Promise<readonly ValueRecord[]> {
    const file = this.emptiest(bounds);
    if (file === undefined) return [];
    const held = this.held.get(file) as Held;
    if (file === this.newest) this.newest++;
    this.touched.add(file);
    if (held.needed === 0) return [];
    if (this.cutting.file !== file) this.cutting = { file, offsets: await this.partOffsets(file, isNeeded) };
    const moved: ValueRecord[] = [];
    for (let bytes = 0; bytes < bounds.movedMaxBytes && moved.length < held.needed; ) {
      const offset = this.cutting.offsets.pop() ?? 0;
      const records = await this.partAt(file, offset);
      for (const record of records.filter(isNeeded)) {
        moved.push(record);
        bytes += record.value.length;
      }
      // The write frees the moved values, which adds their bytes again.
      held.deadBytes -= held.bytes - offset;
      held.records -= records.length;
      held.bytes = offset;
    }
    this.isCut = true;
    return moved;
  }

  /** Records can only be told apart from the front. They are counted, since a value whose key is damaged would be cut off. */
  private async partOffsets(file: number, isNeeded: (record: ValueRecord) => boolean): Promise<number[]> {
    const [held, offsets] = [this.held.get(file) as Held, [] as number[]];
    let [needed, neededBytes] = [0, 0];
    for (let offset = 0; offset < held.bytes; ) {
      offsets.push(offset);
      const records = await this.partAt(file, offset);
      for (const { key, place } of records.filter(isNeeded)) [needed, neededBytes] = [needed + 1, neededBytes + recordBytes(key, place)];
      offset = endOf(records);
    }
    if (needed !== held.needed) throw quarantined(STORE, `${this.nameOf(file)} is missing some of its values`);
    held.deadBytes = held.bytes - neededBytes;
    return offsets;
  }

  /** Some records from this offset on, and at least one. */
  private async partAt(file: number, offset: number): Promise<readonly ValueRecord[]> {
    const left = (this.held.get(file) as Held).bytes - offset;
    const name = this.nameOf(file);
    for (let length = this.sizes.valueSalvageBytes; left > 0; length *= 2) {
      const records = recordsIn(await this.files.readLater(name, offset, Math.min(left, length)), file, offset);
      if (records.length > 0) return records;
      if (length >= left) break;
    }
    throw quarantined(STORE, `${name} is missing some of its values`);
  }

  private nameOf(file: number): string {
    return this.folder + file.toString(16).padStart(12, "0");
  }
}

function recordBytes(key: string, { length }: Place): number {
  return 2 * LENGTH_BYTES + key.length + length;
}

function endOf(records: readonly ValueRecord[]): number {
  const { offset, length } = (records.at(-1) as ValueRecord).place;
  return offset + length;
}

function follows(before: Place, next: Place | undefined): boolean {
  if (next?.file !== before.file) return false;
  const gap = next.offset - before.offset - before.length;
  return gap >= 0 && gap <= GAP_MAX_BYTES;
}

/** The whole records in a part of a file that begins with one. */
function recordsIn(bytes: Uint8Array, file: number, from: number): ValueRecord[] {
  const records: ValueRecord[] = [];
  const reader = new ByteReader(bytes);
  const has = (): boolean => {
    if (reader.left < LENGTH_BYTES) return false;
    const length = reader.u32();
    reader.at -= LENGTH_BYTES;
    return length <= reader.left - LENGTH_BYTES;
  };
  while (has()) {
    const key = reader.string();
    if (!has()) break;
    const value = reader.bytes();
    records.push({ key, value, place: { file, offset: from + reader.at - value.length, length: value.length } });
  }
  return records;
}

function encodeHeld({ bytes, records, needed }: Held): Uint8Array {
  const out = new ByteWriter();
  out.u48(bytes);
  out.u32(records);
  out.u32(needed);
  return out.take();
}

function encodePlace(key: string, { file, offset, length }: Place): Uint8Array {
  const out = new ByteWriter(PLACE_BYTES);
  out.u8(FORM);
  out.u48(file);
  out.u48(offset);
  out.u32(length);
  return sealed(key, out.take());
}

/** A row that has its value in itself: to look for a small one in another place costs more than to write it once or twice more. */
function here(value: Uint8Array): Uint8Array {
  const row = new Uint8Array(1 + value.length);
  row[0] = HERE;
  row.set(value, 1);
  return row;
}

/** Where the value of a row lies; undefined when it is in the row. */
export function placeIn(key: string, row: Uint8Array): Place | undefined {
  if (row[0] === HERE) return undefined;
  const reader = new ByteReader(unsealed(STORE, key, row));
  const form = reader.u8();
  if (form !== FORM) throw unknownFormat(`${STORE}: the location of ${key}`, form);
  return { file: reader.u48(), offset: reader.u48(), length: reader.u32() };
}
