// Owns: what few executions have beside their rows, as it is stored: the ends that one follows, the events that an alert tells, what it
// gave back, what it redrives, and why it was put aside. One cold row, written when there is something to say, kept as long as history.

import { ByteWriter, utf8Text } from "../base/bytes.ts";
import type { DueSpan } from "./spans.ts";

/** The end of an execution: ordinal of its history record, and an index into `endings`; KEPT more where what it gave back is kept. */
export type EndRef = readonly [ordinal: number, ending: number];
export const KEPT = 8;

export type About = {
  /** Time of the entry that wrote it first. */
  readonly atMs: number;
  /** Number of the execution that it redrives. */
  readonly redriveOf?: number;
  /** In the order in which its job names the jobs that it runs after. */
  readonly after?: readonly EndRef[];
  /** Which runs of its chain's first job it is for. A list, so that chains with several first jobs would need no new form. */
  readonly spans?: readonly [DueSpan];
  /** If its trigger set any: all of its inputs, defaults included. */
  readonly inputs?: Readonly<Record<string, string>>;
  readonly news?: News;
  /** As JSON. */
  readonly result?: string;
  readonly aside?: Aside;
};

/** How far a live execution has got. `text`: any value, as JSON; `token`: counter of the fencing token of the attempt that saved it. */
export type Checkpoint = { readonly token: number; readonly atMs: number } & SavedProgress;

/** `serial` counts the saves of one attempt, so that one that was delayed can't replace a later one. From state version 3 on. */
export type SavedProgress = { readonly text: string; readonly serial?: number | undefined };

/** Somebody looked at a failure, and nothing more is to be done. */
export type Aside = { readonly atMs: number; readonly by: string; readonly reason: string };

/** What an alert tells: some events in full, and how many there were besides. */
export type News = {
  readonly events: readonly StoredNewsEvent[];
  readonly more: number;
  /** From state version 4 on: how many of `more` were followed by a listed event on their subject, and how many others were recoveries. */
  readonly counted?: { readonly repeats: number; readonly recoveries: number } | undefined;
  readonly undelivered?: Undelivered | undefined;
};

/** How many of a message's events an earlier message failed to deliver, and that message's last error. */
export type Undelivered = { readonly count: number; readonly error: string };

export function countOf({ events, more }: Pick<News, "events" | "more">): number {
  return events.length + more;
}

export const newsKinds = ["failed", "recovered", "missed", "overdue", "cluster", "test", "warned"] as const;

export type StoredNewsEvent = {
  readonly event: (typeof newsKinds)[number];
  readonly atMs: number;
  /** Absent where it is about the cluster. */
  readonly jobId?: string | undefined;
  readonly owner?: string | undefined;
  readonly executionId?: string | undefined;
  readonly scheduledAtMs?: number | undefined;
  readonly attempts?: number | undefined;
  /** Of a `failed` event, from state version 4 on. The text can't tell, because a job chooses its own errors. */
  readonly isUnknown?: boolean | undefined;
  /** The error, or what is wrong; "" for nothing. */
  readonly text: string;
};

/** One of the executions that another one follows, as its executor is told. */
export type UpstreamRun = {
  readonly jobId: string;
  /** Absent when its record has aged out, or is not on this node yet. */
  readonly executionId?: string | undefined;
  readonly status: string;
  /** What it gave back, as JSON, where that is kept. */
  readonly result?: string | undefined;
  /** It gave something back that isn't here, for this reason. */
  readonly resultOmitted?: string | undefined;
};

const scratch = new ByteWriter(1_024);
const LENGTH_BYTES = 4;

/** Plain JSON. Each run in a chain writes one, and a writer spares it a buffer of its own. */
export function encodeAbout(about: About): Uint8Array {
  scratch.string(JSON.stringify(about));
  return scratch.copy().subarray(LENGTH_BYTES);
}

export function decodeAbout(value: Uint8Array): About {
  return JSON.parse(utf8Text(value)) as About;
}
