// Collects the commands of a leader's next entry.

import type { ByteWriter } from "../../base/bytes.ts";
import { jobCountOf } from "../../jobs/bulk.ts";
import { writeCommand, type Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { checkProposable } from "../../jobs/versions.ts";
import type { Waiting } from "./proposals.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { isGroupItem } from "../../jobs/families/relatives.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import type { Plannable } from "../../planner/changes.ts";

/** An entry in the making: the bytes, and who waits for the reply of which command. */
export class EntryWriter {
  readonly bytes: ByteWriter;
  readonly changes: (Waiting | undefined)[] = [];
  /** To be called once the entry is applied or lost. */
  readonly onSettled: (() => void)[] = [];
  commands = 0;
  /** About how many jobs its callers' changes can make due. */
  newJobs = 0;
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
    if (waiting !== undefined) this.newJobs += waiting.change.kind === "create_many" ? jobCountOf(waiting.change.batch) : 1;
  }
}

// Puts the cancellations of a group's jobs into one entry, so that none starts between them, and no failover parts them (H22j).

/** The changes that follow this one in its entry. Nobody waits for their replies, which the caller gets by repeating them. */
export function cancelledAlong(state: State, waiting: Waiting<Plannable>): Waiting<Plannable>[] {
  if (waiting.change.kind !== "cancel" || waiting.change.along === undefined) return [];
  const { along, ...change } = waiting.change;
  const first = findJob(state, change.jobId);
  // A summary with dependents is refused, and would start if its items were cancelled.
  if (state.jobs.has(first, jobFlags.followed) && !isGroupItem(state, first)) return [];
  return along.map(({ jobId, key }) => ({ ...waiting, change: { ...change, jobId }, key, bytes: 0, answer: () => undefined }));
}
