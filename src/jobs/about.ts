// An execution's optional details, stored together in one cold row (a row kept only in the database). The row is written only if there are
// details to store, and it expires with the history.

import { ByteWriter, utf8Text } from "../base/bytes.ts";
import type { StepFault, TimelineStep } from "../definition/steps.ts";
import type { DueSpan } from "./chains/spans.ts";

/** Points to a finished execution in the history. `ending` is an index into `endings`, plus the flag `KEPT` if the run had a result. */
export type EndRef = readonly [ordinal: number, ending: number];
export const KEPT = 8;

export type About = {
  /** Timestamp of the log entry that first wrote this row. */
  readonly atMs: number;
  /** Sequence number of the execution that this one redrives. */
  readonly redriveOf?: number;
  /** Set if it redrives an extra run. Added in state version 6. */
  readonly isExtra?: true;
  /** The upstream runs, in the order that the job lists its dependencies. */
  readonly after?: readonly EndRef[];
  /**
   * The range of the root job's runs that led to this run (spans.ts). This is a list so that a chain can have several root jobs in the
   * future.
   */
  readonly spans?: readonly [DueSpan];
  /** All inputs, including defaults. Present only if the trigger set at least one. */
  readonly inputs?: Readonly<Record<string, string>>;
  /** The event of a series that the run belongs to. */
  readonly eventMs?: number;
  readonly news?: News;
  /** JSON-encoded. */
  readonly result?: string;
  readonly aside?: Aside;
  /** The steps of a run that has ended. */
  readonly timeline?: readonly TimelineStep[];
  readonly failedStep?: StepFault | undefined;
  /** The topics of the signals that it never read. */
  readonly unread?: readonly string[];
  /** The sequence number of the run whose `call` created it. */
  readonly calledBy?: number;
  /** The run was erased, and only its links to other runs are left (H35). */
  readonly isErased?: true;
  /** Present once the job's `keep` has removed the run's values (H50). */
  readonly hadResult?: boolean;
  /** The job that finished with this result, for when no record says so (lost-runs.ts). Since state version 6. */
  readonly lastOf?: string;
  /** Where its values are, once they have left the state (H52). Without `jobId`, the place is its job's body, and goes with that. */
  readonly filed?: readonly [place: number, hasResult: 0 | 1, jobId?: string];
};

/** A live execution's saved progress. `text` is any JSON value, and `token` is the fencing token of the attempt that saved it. */
export type Checkpoint = { readonly token: number; readonly atMs: number } & SavedProgress;

/** `serial` increases with each save in an attempt, so a delayed save can't overwrite a newer one. Since state version 3. */
export type SavedProgress = { readonly text: string; readonly serial?: number | undefined };

/** Records that someone reviewed a failure and dismissed it. */
export type Aside = { readonly atMs: number; readonly by: string; readonly reason: string };

/** The content of an alert message: some events in full, and a count of the rest. */
export type News = {
  readonly events: readonly StoredNewsEvent[];
  readonly more: number;
  /**
   * A breakdown of `more`, since state version 4. `repeats` counts the events that a later event superseded. `recoveries` counts the
   * recoveries among the rest.
   */
  readonly counted?: { readonly repeats: number; readonly recoveries: number } | undefined;
  readonly undelivered?: Undelivered | undefined;
};

/** How many events were carried over from an earlier message that couldn't be delivered, and that message's last error. */
export type Undelivered = { readonly count: number; readonly error: string };

export function countEvents({ events, more }: Pick<News, "events" | "more">): number {
  return events.length + more;
}

export const newsKinds = ["failed", "recovered", "missed", "overdue", "cluster", "test", "warned"] as const;

export type StoredNewsEvent = {
  readonly event: (typeof newsKinds)[number];
  readonly atMs: number;
  /** Absent for cluster events. */
  readonly jobId?: string | undefined;
  readonly owner?: string | undefined;
  readonly executionId?: string | undefined;
  readonly scheduledAtMs?: number | undefined;
  readonly attempts?: number | undefined;
  /** Set on a `failed` event if the run's outcome is unknown. A job can fake `text`, but not this flag. Added in state version 4. */
  readonly isUnknown?: boolean | undefined;
  /** The error or problem description, or "" if there is none. */
  readonly text: string;
};

/** An upstream execution, as passed to the dependent job's executor. */
export type UpstreamRun = {
  readonly jobId: string;
  /** Absent if the execution's history record has expired or hasn't reached this node yet. */
  readonly executionId?: string | undefined;
  readonly status: string;
  /** The result as JSON, if it was kept. */
  readonly result?: string | undefined;
  readonly resultOmitted?: string | undefined;
  /** Why it didn't complete. Only handlers get this, since a command's variable has little room. */
  readonly error?: string | undefined;
};

const scratch = new ByteWriter(1_024);

/** Encodes the details as JSON. Reuses one writer to save allocations, because every run in a chain stores such a row. */
export function encodeAbout(about: About): Uint8Array {
  scratch.text(JSON.stringify(about));
  return scratch.copy();
}

export function decodeAbout(value: Uint8Array): About {
  return JSON.parse(utf8Text(value)) as About;
}

/** Takes out what came from the job or its handler. Returns undefined if there is nothing to take. */
export function withoutValues({ result, inputs, timeline, failedStep, unread, filed, ...rest }: About): About | undefined {
  return (result ?? inputs ?? timeline ?? failedStep ?? unread ?? filed) === undefined ? undefined : rest;
}

export function valuesOf({ result, inputs, timeline, failedStep, unread }: About): Partial<About> {
  const own = { ...(result !== undefined && { result }), ...(inputs && { inputs }) };
  return { ...own, ...(timeline && { timeline }), ...(failedStep && { failedStep }), ...(unread && { unread }) };
}

export function hasResult({ result, filed }: About): boolean {
  return result !== undefined || filed?.[1] === 1;
}

/** The place that holds this run's values and nothing else, if there is one. */
export function ownPlaces(about: About | undefined): number[] {
  return about?.filed?.[2] === undefined ? [] : [about.filed[0]];
}
