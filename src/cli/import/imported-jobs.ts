// Owns: what a file of another tool becomes: jobs with the place that each came from, and what could not be taken over, with its reason.

import { PawlError } from "../../base/errors.ts";
import type { NewJob } from "../../client/index.ts";

/** Where something stands in a file, with the text that people know it by. */
export type SourceLine = { readonly line: number; readonly text: string };

export type BroughtJob = SourceLine & {
  readonly job: NewJob;
  /** Its line names no time zone, so it got the one of `--tz` or of this machine. */
  readonly hasDefaultZone?: boolean;
};
export type RefusedEntry = SourceLine & { readonly reason: string };

export type Brought = {
  readonly jobs: readonly BroughtJob[];
  /** What was to run and does not. */
  readonly refused: readonly RefusedEntry[];
  /** What works otherwise than before: told once, no failure. */
  readonly notes: readonly string[];
  /** The ids under which an earlier release may have imported a line. */
  readonly formerIdsAt?: (line: number) => readonly string[];
};

/** Nothing of this file may be used. `readable` only serves to find its other problems. */
export class RefusedFile extends PawlError {
  readonly readable: Brought;

  constructor(message: string, readable: Brought) {
    super("config", message);
    this.readable = readable;
  }
}
