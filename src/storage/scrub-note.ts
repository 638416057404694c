// Where a scrub has got to, for the next process. It is only a hint: it is never synced, and isn't worth stopping a node for.

import { utf8Bytes } from "../base/bytes.ts";
import { BugError } from "../base/errors.ts";
import type { Files } from "./disk.ts";
import { sealed, unsealed } from "./quarantine.ts";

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

export function unlessFailing<T>(act: () => T): T | undefined {
  try {
    return act();
  } catch (error) {
    if (error instanceof BugError) throw error;
    return undefined;
  }
}
