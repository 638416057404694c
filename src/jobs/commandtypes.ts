// The types of the commands in a log entry.

import type { StepWrite } from "../definition/steps.ts";
import type { SavedProgress, StoredNewsEvent } from "./about.ts";
import type { AttachFields, NodeUpFields } from "./attach.ts";
import type { AuditEvent, Book } from "./access/audit-record.ts";
import type { StepFields } from "./operations/items.ts";
import type { ErasureCommand } from "./erasures/commands.ts";
import type { BodyCommand } from "./finished/bodies.ts";
import type { CallCopy } from "../base/call-copies.ts";

/** Hashes of an Idempotency-Key and its body. `nameScope` scopes the key to the caller's name, `sharedScope` to nobody: see keyForLog(). */
export type KeyUse = { readonly scope: string; readonly bodyHash: string; readonly nameScope?: string; readonly sharedScope?: string };

/** Who requested a change. `number` is 0 for the admin token. Their rights were checked as of log index `index`. */
export type Actor = {
  readonly number: number;
  readonly index?: number | undefined;
  readonly principal: string;
  /** How the caller authenticated, such as "token ci" or "login". Absent for the admin token. */
  readonly via?: string | undefined;
  /** The caller's address, and the node that received the request. */
  readonly from?: string | undefined;
  readonly node?: string | undefined;
  /** Which copy of which call asks, with the id hashed (H56). */
  readonly call?: CallCopy | undefined;
};

export type AuditTold = Omit<AuditEvent, "atMs" | "principal" | "via" | "from" | "node"> & { readonly book: Book };

/** Identifies the version of a job's row that a command was computed from. */
export type JobRef = { readonly job: number; readonly generation: number; readonly revision: number };

export type DefinitionFields = {
  readonly specJson: Uint8Array;
  readonly scheduleText: string;
  readonly classText: string;
  readonly oneShot: boolean;
  readonly paused: boolean;
};

/** Whether a redrive keeps the failed run's stored steps and their idempotency keys ("resume") or starts over ("fresh"). */
export type RedriveSteps = "resume" | "fresh";
/** `retry` names stored failures whose steps a resumed run tries again. `force` redrives a workflow that may have been undone. */
export type RedriveChoice = {
  readonly steps?: RedriveSteps | undefined;
  readonly retry?: readonly string[] | undefined;
  readonly force?: boolean | undefined;
  /** Gives the job `large_values`, but only at state version 7. */
  readonly hasLargeValues?: true | undefined;
  /** Nobody has looked at this job by itself. Since state version 6. */
  readonly isBulk?: true | undefined;
  /** Set by apply alone, when a workflow retries a call. */
  readonly isByParent?: true;
};

/**
 * `value` is JSON, or "" for none. `namespace` is the one in which the sender's permissions were checked. With `startAtMs`, the command
 * also has a job to create.
 */
export type SignalOrder = Readonly<Record<"jobId" | "namespace" | "topic" | "value", string>> & {
  readonly sequence?: number | undefined;
  readonly id?: string | undefined;
  readonly hold?: boolean | undefined;
  readonly startAtMs?: number | undefined;
};

export type Command =
  | {
      readonly kind: "bootstrap";
      readonly clusterId: string;
      readonly idSpace: string;
      readonly jobsMax: number;
      readonly liveMax: number;
      readonly shard: number;
    }
  | ({ readonly kind: "nodeUp" } & NodeUpFields)
  /** Like nodeUp, but for a standalone worker. */
  | ({ readonly kind: "attach" } & AttachFields)
  | { readonly kind: "nodeLost"; readonly session: number }
  | ({ readonly kind: "create"; readonly key: KeyUse | undefined; readonly jobId: string; readonly nextDueMs: number } & DefinitionFields)
  /** Deletes the job with this id, if there is one, and creates the new one. Either both happen or neither. */
  | ({
      readonly kind: "replace";
      readonly key: KeyUse | undefined;
      readonly ref: JobRef;
      readonly jobId: string;
      readonly nextDueMs: number;
    } & DefinitionFields)
  /** Creates a batch of jobs (bulk.ts) whose first due times are already computed. */
  | { readonly kind: "createMany"; readonly key: KeyUse | undefined; readonly batch: Uint8Array }
  | ({
      readonly kind: "update";
      readonly key: KeyUse | undefined;
      readonly ref: JobRef;
      readonly nextDueMs: number;
      readonly reschedule: boolean;
    } & DefinitionFields)
  /** If `ref` is empty, `jobId` is used to look up a finished job. */
  | {
      readonly kind: "cancel";
      readonly key: KeyUse | undefined;
      readonly ref: JobRef;
      readonly jobId: string;
      readonly cancelRunning: boolean;
      readonly cancelDependants?: boolean | undefined;
      readonly final?: boolean | undefined;
      readonly leavesFinished?: boolean | undefined;
      readonly hold?: boolean | undefined;
    }
  | { readonly kind: "release"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly jobId: string }
  | { readonly kind: "pause"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly specJson: Uint8Array }
  | {
      readonly kind: "resume";
      readonly key: KeyUse | undefined;
      readonly ref: JobRef;
      readonly specJson: Uint8Array;
      readonly nextDueMs: number;
    }
  | { readonly kind: "trigger"; readonly key: KeyUse | undefined; readonly ref: JobRef }
  | {
      readonly kind: "signal";
      readonly key: KeyUse | undefined;
      readonly order: SignalOrder;
      readonly fields: DefinitionFields | undefined;
    }
  /** Cancels the next batch of children that are overdue or no longer wanted. */
  | { readonly kind: "tend"; readonly text: string }
  /** Replaces the run of a one-off job. For any other job it is a trigger. */
  | { readonly kind: "restart"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly keepsSignals?: true | undefined }
  /** `text` is JSON: the inputs of a trigger, or a SkipOrder (onerun.ts). */
  | { readonly kind: "triggerWith" | "skip"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly text: string }
  | { readonly kind: "cancelExecution"; readonly key: KeyUse | undefined; readonly sequence: number }
  | { readonly kind: "wake"; readonly key: KeyUse | undefined; readonly sequence: number; readonly wait?: string | undefined }
  /** `only` is the kind of wait to end, or "" for all. */
  | { readonly kind: "wakeJob"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly jobId: string; readonly only: string }
  | { readonly kind: "summarize"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly jobId: string }
  /**
   * Stores steps of running attempts. For an HTTP worker, it also records that the worker with this `session` supports steps. All other
   * callers pass 0 as `session`.
   */
  | { readonly kind: "storeSteps"; readonly key: KeyUse | undefined; readonly session: number; readonly writes: readonly StepWrite[] }
  /** `text` is JSON: a PodWrite, or a list of Adoptions (pods.ts). */
  | { readonly kind: "pod"; readonly key: KeyUse | undefined; readonly text: string }
  | { readonly kind: "adopt"; readonly text: string }
  /** Sets a cluster-wide setting to the JSON in `text`. Empty `text` deletes it. If given, `from` must match the old value. */
  | {
      readonly kind: "put";
      readonly key: KeyUse | undefined;
      readonly name: string;
      readonly text: string;
      readonly from?: string | undefined;
    }
  /** Saves an attempt's checkpoint. `token` is the counter part of the attempt's fencing token. */
  | ({ readonly kind: "save"; readonly key: KeyUse | undefined; readonly sequence: number; readonly token: number } & SavedProgress)
  /** "redrive" reruns a job's dead letter, and "aside" dismisses it. `sequence` is the expected execution, or 0 for any. */
  | ({ readonly kind: "redrive"; readonly key: KeyUse | undefined; readonly jobId: string; readonly sequence: number } & RedriveChoice)
  | {
      readonly kind: "aside";
      readonly key: KeyUse | undefined;
      readonly jobId: string;
      readonly sequence: number;
      readonly by: string;
      readonly reason: string;
    }
  | { readonly kind: "mute"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly untilMs: number }
  /** Wraps a command with its requester, for authorization and auditing. */
  | { readonly kind: "as"; readonly actor: Actor; readonly event: AuditTold; readonly command: Command }
  /** The commands of `pawl apply`. `text` is an ApplyBegin or ApplyStep as JSON. `command` is the change that a step makes. */
  | { readonly kind: "manageBegin" | "manageStep"; readonly key: KeyUse | undefined; readonly text: string; readonly command?: Command }
  /** Updates a user or token. Creates it if `number` is 0, or deletes it if `text` is empty. `from` is the old row's log index. */
  | {
      readonly kind: "principal";
      readonly key: KeyUse | undefined;
      readonly number: number;
      readonly from: number;
      readonly by: string;
      readonly text: string;
    }
  /**
   * Sets a secret, or deletes it if `sealed` is empty. The value is only ever decrypted on a node's main thread. If the secret is being
   * re-encrypted, `from` is the old ciphertext.
   */
  | {
      readonly kind: "secret";
      readonly key: KeyUse | undefined;
      readonly namespace: string;
      readonly name: string;
      readonly by: string;
      readonly sealed: string;
      readonly from: string;
    }
  /** Starts a bulk operation. `text` holds the operation's fields as JSON, and `times` holds a backfill's due times. */
  | { readonly kind: "begin"; readonly key: KeyUse | undefined; readonly text: string; readonly times: Uint8Array }
  | ({ readonly kind: "step" } & StepFields)
  /** Stops a bulk operation early. */
  | { readonly kind: "finish"; readonly key: KeyUse | undefined; readonly number: number; readonly reason: string }
  /** Sets a calendar's days off from JSON, or deletes the calendar if `text` is empty. */
  | { readonly kind: "calendar"; readonly key: KeyUse | undefined; readonly name: string; readonly by: string; readonly text: string }
  /** Sets new due times for jobs whose calendar has changed. The jobs are sent in batches, as they are for `redue` below. */
  | ({ readonly kind: "refresh"; readonly name: string; readonly index: number } & RedueFields)
  /** Forgets rates and turns of concurrency keys (keys/forget-keys.ts). */
  | { readonly kind: "forgetKeys"; readonly text: string }
  /** Gives the listed jobs their own key and window (apply/reclass.ts). */
  | { readonly kind: "unshare"; readonly text: string }
  /** Raises the cluster's job limit. */
  | { readonly kind: "grow"; readonly key: KeyUse | undefined; readonly jobs: number }
  /** Changes no state. Used to write an audit record before an action is taken. */
  | { readonly kind: "record"; readonly key: KeyUse | undefined }
  | ({ readonly kind: "supersede" } & CallCopy)
  /** Delivers the next batch of pending upstream outcomes to dependent jobs. */
  | { readonly kind: "tell" }
  /** Writes the cold rows of up to `most` finished jobs. */
  | { readonly kind: "archive"; readonly most: number }
  /** Reports to an alert which executions became overdue between `fromMs` and `untilMs`. */
  | {
      readonly kind: "notice";
      readonly alert: number;
      readonly fromMs: number;
      readonly untilMs: number;
      readonly events: readonly StoredNewsEvent[];
      readonly more: number;
    }
  /** Adds and drops copies of every-node jobs, and sets their due times. `text` is a CopiesOrder as JSON. */
  | { readonly kind: "copies"; readonly text: string }
  | { readonly kind: "clock"; readonly toMs: number }
  | RestoredCommand
  /** Raises the state version, once every member supports `to`. */
  | { readonly kind: "raiseVersion"; readonly to: number }
  /** Tells every replica to hash its state at this point in the log. */
  | { readonly kind: "mark"; readonly number: number }
  /** Drops the history before this day, counted from 1970-01-01 UTC. */
  | { readonly kind: "dropHistory"; readonly beforeDay: number }
  /** Deletes these cold rows of finished jobs, if they are older than the retained history. */
  | { readonly kind: "forget"; readonly keys: readonly string[] }
  | BodyCommand
  | ErasureCommand
  /** An operator sets the clock back (H13). */
  | { readonly kind: "lowerClock"; readonly toMs: number }
  /** After lowerClock, gives new due times to the jobs numbered [from, next). In the last batch, `next` is 0. */
  | ({ readonly kind: "redue" } & RedueFields)
  /**
   * Starts the jobs that this log entry has created and that are already due, using the nodes in `sessions`. Does nothing if there are more
   * than `most` such jobs.
   */
  | StartNew
  | { readonly kind: "plan"; readonly items: Uint8Array }
  | { readonly kind: "results"; readonly items: Uint8Array };

type RedueFields = { readonly from: number; readonly next: number; readonly rows: readonly RedueRow[] };
export type RedueRow = JobRef & { readonly seenMs: number; readonly dueMs: number };

/** Marks the start of a new cluster, restored from a backup or force-recovered from the old cluster's data (H5, H15). */
export type RestoredCommand = {
  readonly kind: "restored";
  readonly reason: "restore" | "forced";
  readonly clusterId: string;
  /** The time of the restore. Runs due up to then are recorded as unknown, or treated as missed if `catchUp` is set. */
  readonly atMs: number;
  readonly catchUp: boolean;
  readonly tokenFloor: number;
  /** The state has everything that the old cluster did, because this node was its only voter. From state version 8 on. */
  readonly isWhole?: boolean;
};

export type StartNew = {
  readonly kind: "startNew";
  readonly most: number;
  readonly sessions: readonly number[];
  /** For each job type, which of `sessions` call it light, as one bit each. From state version 5 on. */
  readonly light?: ReadonlyMap<string, number> | undefined;
};
