// Rereads the files of bodies and history, so that damage is known before somebody needs them. A damaged file reports itself (damage.ts).
// - A round can take days, so it notes where it is. The next process begins there, and comes around to the files before it.
// - A crash can cut a file, so the note's offset counts only if the same bytes are still there.

import { checksum } from "../base/checksum.ts";
import { limits } from "../limits.ts";
import type { FileHealth } from "./damage.ts";
import type { Files } from "./disk.ts";
import { utf8Bytes } from "../base/bytes.ts";
import { BugError } from "../base/errors.ts";
import { sealed, unsealed } from "./quarantine.ts";

/** A check can begin again at `offset`. */
export type CheckedPart = { readonly offset: number; readonly length: number };

export type ScrubbedFile = {
  readonly file: { readonly name: string; readonly health: FileHealth; check(from: number): Generator<CheckedPart, void> };
  isInUse(): boolean;
};

type Store = { scrubbed(): ScrubbedFile[] };

const SAMPLE_BYTES = 32;
/** What opening a file counts as, so that a step over many small ones is short too. */
const FILE_COST_BYTES = 4_096;

export class FileScrub {
  private readonly files: Files;
  private readonly store: Store;
  private readonly note: ScrubNote<[name: string, offset: number, sample: number]>;
  private readonly noteBytes: number;
  private round: Generator<number, void> | undefined;
  private unnotedBytes = 0;

  constructor(files: Files, store: Store, noteBytes: number = limits.scrubNoteBytes) {
    this.files = files;
    this.store = store;
    this.note = new ScrubNote(files, "history/scrubbed");
    this.noteBytes = noteBytes;
  }

  /** Reads about `maxBytes` more. Returns true at the end of a round. */
  step(maxBytes: number): boolean {
    for (let bytes = 0; bytes < maxBytes;) {
      const part = (this.round ??= this.checkAll()).next();
      if (part.done === true) {
        this.round = undefined;
        return true;
      }
      bytes += part.value;
    }
    return false;
  }

  private *checkAll(): Generator<number, void> {
    const { name = "", offset = 0 } = unlessFailing(() => this.readNote()) ?? {};
    const all = this.store.scrubbed().sort((a, b) => (a.file.name < b.file.name ? -1 : 1));
    this.unnotedBytes = 0;
    for (const each of all) if (each.file.name >= name) yield* this.check(each, each.file.name === name ? offset : 0, Infinity);
    for (const each of all) if (each.file.name <= name) yield* this.check(each, 0, each.file.name === name ? offset : Infinity);
  }

  private *check({ file, isInUse }: ScrubbedFile, from: number, to: number): Generator<number, void> {
    const parts = file.check(from);
    while (isInUse() && !file.health.isDamaged) {
      const part = file.health.unlessDamaged(() => parts.next().value);
      if (part === undefined || part.offset >= to) break;
      this.unnotedBytes += part.length;
      if (this.unnotedBytes >= this.noteBytes) unlessFailing(() => this.writeNote(file.name, part.offset));
      yield part.length;
    }
    yield FILE_COST_BYTES;
  }

  private writeNote(name: string, offset: number): void {
    this.unnotedBytes = 0;
    this.note.write([name, offset, this.sampleAt(name, offset)]);
  }

  private readNote(): { readonly name: string; readonly offset: number } | undefined {
    const [name, offset = 0, sample] = this.note.read() ?? [];
    return name === undefined ? undefined : { name, offset: this.sampleAt(name, offset) === sample ? offset : 0 };
  }

  private sampleAt(name: string, offset: number): number {
    return checksum(this.files.read(name, offset, SAMPLE_BYTES));
  }
}

// Where a scrub has got to, for the next process. It is only a hint: it is never synced, and isn't worth stopping a node for.

const NOTE_MAX_BYTES = 4_096;

export class ScrubNote<Position> {
  private readonly files: Files;
  private readonly name: string;

  constructor(files: Files, name: string) {
    this.files = files;
    this.name = name;
  }

  read(): Position | undefined {
    const bytes = unlessFailing(() => unsealed("scrub", this.name, this.files.read(this.name, 0, NOTE_MAX_BYTES)));
    return bytes && (JSON.parse(Buffer.from(bytes).toString()) as Position);
  }

  write(position: Position): void {
    this.clear();
    unlessFailing(() => this.files.append(this.name, sealed(this.name, utf8Bytes(JSON.stringify(position)))));
  }

  clear(): void {
    unlessFailing(() => this.files.size(this.name) > 0 && this.files.truncate(this.name, 0));
  }
}

function unlessFailing<T>(act: () => T): T | undefined {
  try {
    return act();
  } catch (error) {
    if (error instanceof BugError) throw error;
    return undefined;
  }
}
