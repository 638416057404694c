// The commands of an erasure (H35), and what readers tell about one. apply/applyerasures.ts has what the commands do.

import type { ErrorCode } from "../base/errors.ts";

/** What apply needs to erase one finished job. Apply can't read the history or list rows, so the member that was asked has looked. */
export type ErasedJob = {
  readonly jobId: string;
  /** The job as it was then. */
  readonly uid: number;
  readonly revision: number;
  readonly ordinal: number;
  /** Its records, and those of earlier jobs with its id. */
  readonly runs: readonly (readonly [ordinal: number, sequence: number, hasNote: 0 | 1])[];
  /** The places of those earlier jobs' bodies. */
  readonly earlier: readonly number[];
};

/** `jobs` are the job and its hooks. `namespace` is undefined if there is no such job. */
export type ErasurePlan = {
  readonly jobId: string;
  readonly namespace: string | undefined;
  readonly jobs: readonly ErasedJob[];
  readonly refusal?: { readonly code: ErrorCode; readonly message: string };
};

export type ErasureView = {
  readonly index: number;
  readonly atMs: number;
  readonly jobs: number;
  /** One for each job. */
  readonly namespaces: readonly string[];
  readonly isWiping: boolean;
  /** The members that haven't confirmed it. */
  readonly waitingFor: readonly string[];
};

/** Without jobs, it only makes the earlier erasures urgent. */
export type Erase = { readonly jobs: readonly ErasedJob[]; readonly isUrgent: boolean };

/** The rows that erased jobs share with others, and the runs that a restore left without a record (lost-runs.ts). */
export type ScrubPlan = { readonly keys: readonly string[]; readonly lostRuns: readonly number[] };

type Keyed = { readonly key: { readonly scope: string; readonly bodyHash: string } | undefined };

export type ErasureCommand =
  | ({ readonly kind: "erase" } & Erase & Keyed)
  | ({ readonly kind: "scrubRows" } & ScrubPlan)
  /** Tells the members to wipe the erasures up to this entry. With 0 it only moves their logs on, which a wipe needs. */
  | { readonly kind: "beginWipe"; readonly upTo: number }
  /** Every member has wiped up to this entry. */
  | { readonly kind: "endWipe"; readonly upTo: number };

const kinds: ReadonlySet<string> = new Set<ErasureCommand["kind"]>(["erase", "scrubRows", "beginWipe", "endWipe"]);

export function isOfErasures(command: { readonly kind: string }): command is ErasureCommand {
  return kinds.has(command.kind);
}

/** What follows the key of a keyed command. */
export function erasureText(command: ErasureCommand): string {
  if (command.kind === "erase") return JSON.stringify({ jobs: command.jobs, isUrgent: command.isUrgent } satisfies Erase);
  return JSON.stringify(
    command.kind === "scrubRows" ? ({ keys: command.keys, lostRuns: command.lostRuns } satisfies ScrubPlan) : command.upTo,
  );
}
