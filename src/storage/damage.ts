// What the files of bodies and of history share when they are damaged (H48). Such a file stays in use, and only the reads that meet its
// bad bytes are refused, until a rewrite has copied its good frames. What that leaves behind is a hole.

import { PawlError } from "../base/errors.ts";
import type { Files } from "./disk.ts";

/** One sector, so that an unreadable one hides no other. */
const SEARCH_BYTES = 4096;

/** Tells a replica what its stores find, including what they found before it existed. */
export class DamageLog {
  /** How many files were found damaged. */
  found = 0;
  private readonly untold: string[] = [];
  private tell = (what: string): void => void this.untold.push(what);

  add(what: string): void {
    this.found++;
    this.tell(what);
  }

  listen(tell: (what: string) => void): void {
    this.tell = tell;
    for (const what of this.untold.splice(0)) tell(what);
  }
}

/** Whether one file is damaged. */
export class FileHealth {
  isDamaged = false;
  private readonly files: Files;
  private readonly name: string;
  private readonly log: DamageLog;

  constructor(files: Files, name: string, log: DamageLog) {
    this.files = files;
    this.name = name;
    this.log = log;
  }

  report(what: string): void {
    if (this.isDamaged) return;
    this.isDamaged = true;
    this.log.add(what);
  }

  /** Returns undefined if the read meets damage. */
  unlessDamaged<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (error instanceof PawlError && error.code === "quarantined") this.report(error.message.replace(/^\w+: |;.*/g, ""));
      else if (error instanceof Error && "code" in error && error.code === "EIO") this.report(`the disk can't read a part of ${this.name}`);
      else throw error;
      return undefined;
    }
  }

  /** Cuts a longer file. A shorter one is padded with zeros, so that new frames get the right offsets, and a restart notices too. */
  fitTo(length: number): void {
    const size = this.files.size(this.name);
    if (size < length) this.report(size === 0 ? `${this.name} is missing or empty` : `${this.name} has ${size} of its ${length} bytes`);
    if (size !== length) this.files.truncate(this.name, length);
  }

  /** The next offset after a bad frame's at which one may begin. It searches only a short way. */
  offsetAfter(offset: number, magic: string, end: number): number {
    const bytes = this.unlessDamaged(() => this.files.read(this.name, offset + 1, SEARCH_BYTES + magic.length));
    const at = Buffer.from(bytes ?? []).indexOf(magic);
    return Math.min(end, offset + 1 + (at < 0 ? SEARCH_BYTES : at));
  }
}
