// Collects the commands of a leader's next entry.

import type { ByteWriter } from "../../base/bytes.ts";
import { writeCommand, type Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { checkProposable } from "../../jobs/versions.ts";
import type { Waiting } from "./proposals.ts";

/** An entry in the making: the bytes, and who waits for the reply of which command. */
export class EntryWriter {
  readonly bytes: ByteWriter;
  readonly changes: (Waiting | undefined)[] = [];
  /** To be called once the entry is applied or lost. */
  readonly onSettled: (() => void)[] = [];
  commands = 0;
  private readonly state: State;

  constructor(state: State, bytes: ByteWriter) {
    this.state = state;
    this.bytes = bytes;
  }

  /** Throws, and leaves the entry as it was, when the command may not be proposed yet. */
  command(command: Command, waiting?: Waiting): void {
    const from = this.bytes.length;
    writeCommand(this.bytes, command);
    try {
      checkProposable(this.state, this.bytes.written(from));
    } catch (error) {
      this.bytes.cut(from);
      throw error;
    }
    this.changes.push(waiting);
    this.commands++;
  }
}
