// The result of reading another tool's file: jobs with their source lines, rejected entries and notes.

import { PawlError } from "../../base/errors.ts";
import type { NewJob } from "../../client/index.ts";

/** A line number, and the text that identifies the entry in messages. */
export type SourceLine = { readonly line: number; readonly text: string };

export type ImportedJob = SourceLine & {
  readonly job: NewJob;
  /** True if the line names no time zone, so the job uses `--tz` or this machine's zone. */
  readonly hasDefaultZone?: boolean;
  /** True if the old scheduler ran it on the machine that had the file. */
  readonly isOfOneMachine?: boolean;
  /** As whom the old scheduler ran it, if the file shows that. */
  readonly formerUser?: string | undefined;
};
export type RefusedEntry = SourceLine & { readonly reason: string };

export type ImportedFile = {
  readonly jobs: readonly ImportedJob[];
  readonly refused: readonly RefusedEntry[];
  /** Differences in behavior to report to the user. These aren't errors. */
  readonly notes: readonly string[];
  /** The pod templates that the jobs need, by name. */
  readonly templates?: Readonly<Record<string, object>>;
  /** Returns the ids that earlier releases may have given to the job on this line of the file. */
  readonly formerIdsAt?: (line: number) => readonly string[];
};

/** Moves the jobs for which `whyNot` gives a reason to the refused entries. */
export function refusing(imported: ImportedFile, whyNot: (each: ImportedJob) => string | undefined): ImportedFile {
  const reasons = imported.jobs.map(whyNot);
  const refused = imported.jobs.flatMap(({ line, text }, at) => {
    const reason = reasons[at];
    return reason === undefined ? [] : [{ line, text, reason }];
  });
  return { ...imported, jobs: imported.jobs.filter((_, at) => reasons[at] === undefined), refused: [...imported.refused, ...refused] };
}

/** An error that rejects a whole file. `readable` holds the parts that did parse, so their problems can be reported too. */
export class RefusedFile extends PawlError {
  readonly readable: ImportedFile;

  constructor(message: string, readable: ImportedFile) {
    super("config", message);
    this.readable = readable;
  }
}
