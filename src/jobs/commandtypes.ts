// The commands of a log entry, as values. Their numbers and their bytes are in command.ts.

import type { SavedProgress, StoredNewsEvent } from "./about.ts";
import type { AttachFields, NodeUpFields } from "./attach.ts";
import type { AuditEvent, Book } from "./auditrecord.ts";
import type { StepFields } from "./operationitems.ts";

/** Scope of an Idempotency-Key and hash of the body it came with; hex texts. `nameScope` reaches the log through keyForLog() only. */
export type KeyUse = { readonly scope: string; readonly bodyHash: string; readonly nameScope?: string };

/** Who asked for a change. `number`: 0 for the admin's token; `index`: the entry at which his rights last changed when it was judged. */
export type Actor = {
  readonly number: number;
  readonly index?: number | undefined;
  readonly principal: string;
  /** "token ci", "login"; absent for the admin's token. */
  readonly via?: string | undefined;
  /** Address, and the node that was asked. */
  readonly from?: string | undefined;
  readonly node?: string | undefined;
};

/** What is written down of it. */
export type AuditTold = Omit<AuditEvent, "atMs" | "principal" | "via" | "from" | "node"> & { readonly book: Book };

/** The row that a command was computed from. */
export type JobRef = { readonly job: number; readonly generation: number; readonly revision: number };

export type DefinitionFields = {
  readonly specJson: Uint8Array;
  readonly scheduleText: string;
  readonly classText: string;
  readonly oneShot: boolean;
  readonly paused: boolean;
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
  /** As nodeUp, of a worker that is no member. */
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
  /** New jobs in one batch (bulk.ts), their first due times filled in. */
  | { readonly kind: "createMany"; readonly key: KeyUse | undefined; readonly batch: Uint8Array }
  | ({
      readonly kind: "update";
      readonly key: KeyUse | undefined;
      readonly ref: JobRef;
      readonly nextDueMs: number;
      readonly reschedule: boolean;
    } & DefinitionFields)
  /** `jobId` finds a job that has ended, when `ref` names none. */
  | {
      readonly kind: "cancel";
      readonly key: KeyUse | undefined;
      readonly ref: JobRef;
      readonly jobId: string;
      readonly cancelRunning: boolean;
      /** Those that run after it too. */
      readonly cancelDependants?: boolean | undefined;
    }
  | { readonly kind: "pause"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly specJson: Uint8Array }
  | {
      readonly kind: "resume";
      readonly key: KeyUse | undefined;
      readonly ref: JobRef;
      readonly specJson: Uint8Array;
      readonly nextDueMs: number;
    }
  | { readonly kind: "trigger"; readonly key: KeyUse | undefined; readonly ref: JobRef }
  /** `text` is JSON: the inputs of a trigger, or a SkipOrder (onerun.ts). */
  | { readonly kind: "triggerWith" | "skip"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly text: string }
  | { readonly kind: "cancelExecution"; readonly key: KeyUse | undefined; readonly sequence: number }
  /** What an operator sets for all nodes (tables/settings.ts), as JSON; "" takes it away. `from`: what it was made from, if that counts. */
  | {
      readonly kind: "put";
      readonly key: KeyUse | undefined;
      readonly name: string;
      readonly text: string;
      readonly from?: string | undefined;
    }
  /** How far an attempt has got, as JSON. `token`: counter of the attempt's fencing token. */
  | ({ readonly kind: "save"; readonly key: KeyUse | undefined; readonly sequence: number; readonly token: number } & SavedProgress)
  /** The newest execution of a job failed and is run once more, or somebody wants no more of it. `sequence`: only that one; 0 for any. */
  | { readonly kind: "redrive"; readonly key: KeyUse | undefined; readonly jobId: string; readonly sequence: number }
  | {
      readonly kind: "aside";
      readonly key: KeyUse | undefined;
      readonly jobId: string;
      readonly sequence: number;
      readonly by: string;
      readonly reason: string;
    }
  | { readonly kind: "mute"; readonly key: KeyUse | undefined; readonly ref: JobRef; readonly untilMs: number }
  /** A command that somebody asked for. */
  | { readonly kind: "as"; readonly actor: Actor; readonly event: AuditTold; readonly command: Command }
  /** Of `pawl apply`: `text` is an ApplyBegin or ApplyStep (managed.ts) as JSON, `command` what a step does to its item. */
  | { readonly kind: "manageBegin" | "manageStep"; readonly key: KeyUse | undefined; readonly text: string; readonly command?: Command }
  /** A user or a token: `number` 0 makes one, an empty text takes it away. `from`: the entry at which the row that it replaces changed. */
  | {
      readonly kind: "principal";
      readonly key: KeyUse | undefined;
      readonly number: number;
      readonly from: number;
      readonly by: string;
      readonly text: string;
    }
  /** An empty text takes it away. What is sealed is opened by faces alone. `from`: the same value as it was sealed before, or empty. */
  | {
      readonly kind: "secret";
      readonly key: KeyUse | undefined;
      readonly namespace: string;
      readonly name: string;
      readonly by: string;
      readonly sealed: string;
      readonly from: string;
    }
  /** Long work on many jobs (tables/operations.ts): `text` is its fields as JSON, `times` are the due times of a backfill. */
  | { readonly kind: "begin"; readonly key: KeyUse | undefined; readonly text: string; readonly times: Uint8Array }
  | ({ readonly kind: "step" } & StepFields)
  /** It ends before its end. */
  | { readonly kind: "finish"; readonly key: KeyUse | undefined; readonly number: number; readonly reason: string }
  /** Days off, as JSON; an empty text takes the calendar away. */
  | { readonly kind: "calendar"; readonly key: KeyUse | undefined; readonly name: string; readonly by: string; readonly text: string }
  /** After that: due times of the jobs that name it, from number `from` to before `next`, as `redue` below. */
  | ({ readonly kind: "refresh"; readonly name: string; readonly index: number } & RedueFields)
  /** The cluster may have this many jobs from now on (capacity.ts). */
  | { readonly kind: "grow"; readonly key: KeyUse | undefined; readonly jobs: number }
  /** Nothing changes: that somebody did something is written down before it is done. */
  | { readonly kind: "record"; readonly key: KeyUse | undefined }
  /** Those who run after others and have not heard of all their ends hear of more (apply/dependencies.ts). */
  | { readonly kind: "tell" }
  /** Up to so many finished jobs get their cold rows (tables/endedrows.ts). */
  | { readonly kind: "archive"; readonly most: number }
  /** Executions that should have completed between these moments, for one alert. */
  | {
      readonly kind: "notice";
      readonly alert: number;
      readonly fromMs: number;
      readonly untilMs: number;
      readonly events: readonly StoredNewsEvent[];
      readonly more: number;
    }
  /** Copies of jobs that run on every node are dated, dropped and added: a CopiesOrder (everynode.ts) as JSON. */
  | { readonly kind: "copies"; readonly text: string }
  | { readonly kind: "clock"; readonly toMs: number }
  | RestoredCommand
  /** Every member understands state version `to`. */
  | { readonly kind: "raiseVersion"; readonly to: number }
  /** Every replica computes the hash of its state at this place of the log. */
  | { readonly kind: "mark"; readonly number: number }
  /** History of days before this one, counted from 1970-01-01 UTC, is kept no longer. */
  | { readonly kind: "dropHistory"; readonly beforeDay: number }
  /** Cold rows of jobs that left, by key; each goes if it is older than the history that is kept. */
  | { readonly kind: "forget"; readonly keys: readonly string[] }
  /** An operator sets the clock back (H13). */
  | { readonly kind: "lowerClock"; readonly toMs: number }
  /** After that: due times of the jobs from number `from` to before `next`, as their schedules say. `next` 0: these were the last. */
  | ({ readonly kind: "redue" } & RedueFields)
  | { readonly kind: "plan"; readonly items: Uint8Array }
  | { readonly kind: "results"; readonly items: Uint8Array };

type RedueFields = { readonly from: number; readonly next: number; readonly rows: readonly RedueRow[] };
export type RedueRow = JobRef & { readonly seenMs: number; readonly dueMs: number };

/** The state was carried into another cluster: from a backup, or by force out of what was left of a cluster (H5, H15). */
export type RestoredCommand = {
  readonly kind: "restored";
  readonly reason: "restore" | "forced";
  readonly clusterId: string;
  /** Time of the restore. Nobody knows what became of due times up to here, unless `catchUp` says to treat them as missed ones. */
  readonly atMs: number;
  readonly catchUp: boolean;
  readonly tokenFloor: number;
};
