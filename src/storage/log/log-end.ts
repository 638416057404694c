// Decides when the end of the log is noted outside its databases (H8). No write waits for a note, and no timer makes one.
// Each process and each segment begins a write-ahead file. So once their first write is noted, emptying that file can't go unnoticed.

import { BugError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { LogEnd, LogEndNote } from "../disk.ts";

export class LogEndKeeper {
  private readonly note: LogEndNote | undefined;
  private segment = 0;
  private write = 0;
  private noted: LogEnd = { segment: 0, write: 0 };
  private noting: Promise<void> | undefined;

  constructor(note: LogEndNote | undefined) {
    this.note = note;
  }

  /** The write is durable. */
  wrote(segment: number, write: number): void {
    this.segment = segment;
    this.write = write;
    this.noteIfDue();
  }

  /** Notes the very last write. */
  async close(): Promise<void> {
    while (this.noting !== undefined) await this.noting;
    if (this.write > this.noted.write) await this.tryNote();
  }

  private noteIfDue(): void {
    const isDue = this.segment > this.noted.segment || this.write >= this.noted.write + limits.logEndNoteWrites;
    if (!isDue || this.noting !== undefined) return;
    this.noting = this.tryNote().then((isNoted) => {
      this.noting = undefined;
      if (isNoted) this.noteIfDue();
    });
  }

  /** After a failure, the older note is still true, and the next write tries again. */
  private async tryNote(): Promise<boolean> {
    const end = { segment: this.segment, write: this.write };
    try {
      await this.note?.write(end);
    } catch (error) {
      if (error instanceof BugError) throw error;
      return false;
    }
    this.noted = end;
    return true;
  }
}
