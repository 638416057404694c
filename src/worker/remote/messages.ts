// Owns: what a remote worker, the member it is attached to, and that member's core say to each other. How it looks on the connection is
// wire.ts's, when it is said cluster/attachedworkers.ts's and attachment.ts's.

import type { ErrorCode } from "../../base/errors.ts";
import type { SavedProgress } from "../../jobs/about.ts";
import type { AttachFields } from "../../jobs/attach.ts";
import type { Findings } from "../alerts/context.ts";
import type { OutputStream } from "../executor.ts";
import type { ResultBatch, StartBatch, StopBatch } from "../types.ts";

/** What a worker says of itself when it attaches itself; `held`: what runs there, and what has ended and is not in the log yet. */
export type WorkerHello = Omit<AttachFields, "connection" | "replaces"> & {
  /** To which it was attached before: what it holds is of that one. */
  readonly cluster?: string | undefined;
};

/** Why a worker may not attach itself. */
export type AttachRefusal = {
  /** conflict: its name is that of somebody else, who has its work too. */
  readonly code: "conflict" | "capacity" | "upgrade_pending" | "overloaded" | "invalid";
  readonly text: string;
};

// What the core has to do with, each with the number of its connection.

type Of<T> = { readonly connection: number } & T;

export type FromWorker =
  | Of<Extract<WorkerFrame, { kind: "hello" | "beat" | "results" }>>
  /** `isOver`: the process ends now; else only the connection has ended. */
  | Of<{ readonly kind: "gone"; readonly isOver: boolean }>;

/** By the worker's clocks. `leaving`: it takes nothing new. `newest`: the highest token that has reached it. */
export type Beat = {
  readonly kind: "beat";
  readonly atMs: number;
  readonly wallMs: number;
  readonly leaving: boolean;
  readonly newest: number;
};

export type ToWorker =
  | Of<{ readonly kind: "welcome"; readonly clusterId: string }>
  | Of<Extract<MemberFrame, { kind: "refused" | "lease" | "start" | "stop" | "forget" }>>;

/** It may begin what it is given until limits.leaseNodeMs after `atMs`, which is when it sent its beat. */
type Lease = { readonly kind: "lease"; readonly atMs: number };
/** What became of these attempts is in the log, or counts no more. */
type Forget = { readonly kind: "forget"; readonly tokens: readonly number[] };

// What the connection carries.

export type WorkerFrame =
  | { readonly kind: "hello"; readonly hello: WorkerHello }
  | Beat
  | { readonly kind: "results"; readonly batch: ResultBatch }
  | OutputFrame
  /** How far an attempt has got; answered by "saved" with the same id. */
  | ({ readonly kind: "save"; readonly id: number; readonly executionId: string; readonly token: number } & SavedProgress)
  /** For an alert that runs here; answered by "findings" with the same id. A member that doesn't offer it would refuse the worker. */
  | { readonly kind: "investigate"; readonly id: number; readonly executionId: string; readonly withinMs: number }
  /** The process ends now. */
  | { readonly kind: "bye" };

export type OutputFrame = {
  readonly kind: "output";
  readonly executionId: string;
  readonly attempt: number;
  readonly stream: OutputStream;
  readonly data: Uint8Array;
  /** The job's `keep_output`. Only members of state version 3 have such jobs, and can read such a frame. */
  readonly keepMs?: number;
};

export type MemberFrame =
  /** `servers`: the API addresses of all members. `investigates`: it takes "investigate". */
  | { readonly kind: "welcome"; readonly clusterId: string; readonly servers: readonly string[]; readonly investigates?: true }
  | { readonly kind: "refused"; readonly refusal: AttachRefusal }
  | Lease
  /** Its notAfterMs is how many milliseconds are left. */
  | { readonly kind: "start"; readonly batch: StartBatch }
  | { readonly kind: "stop"; readonly batch: StopBatch }
  | Forget
  | { readonly kind: "saved"; readonly id: number; readonly error?: { readonly code: ErrorCode; readonly message: string } | undefined }
  | { readonly kind: "findings"; readonly id: number; readonly findings?: Findings | undefined }
  /** Somebody says that what runs here is alive. */
  | { readonly kind: "heard"; readonly executionId: string; readonly token: number };
