// Message types exchanged between a remote worker, its member and that member's core.

import type { AttachFields } from "../../jobs/attach.ts";
import type { OutputStream } from "../executor.ts";
import type { ResultBatch, StartBatch, StopBatch } from "../types.ts";
import type { ReplyFrame, RequestFrame } from "./requests.ts";

export const UPGRADE_DROPPED =
  "a proxy dropped the WebSocket upgrade. It must pass on the Upgrade and Connection headers (see docs/proxies.md)";

/** Sent by a worker when it attaches. `held` lists its running attempts and those with uncommitted results. */
export type WorkerHello = Omit<AttachFields, "connection" | "replaces"> & {
  /** The cluster that the worker was last attached to. The attempts in `held` belong to that cluster. */
  readonly cluster?: string | undefined;
};

export type AttachRefusal = {
  /** "conflict" means that another worker now owns this name, along with the work assigned to the name. */
  readonly code: "conflict" | "capacity" | "overloaded" | "invalid" | "forbidden";
  readonly text: string;
};

// Messages to and from the core carry their connection's number.

type WithConnection<T> = { readonly connection: number } & T;

export type FromWorker =
  | WithConnection<Extract<WorkerFrame, { kind: "hello" | "beat" | "results" | "targets" }>>
  /** `isOver` means the worker process is exiting, not just disconnecting. */
  | WithConnection<{ readonly kind: "gone"; readonly isOver: boolean }>;

/**
 * A heartbeat, stamped with the worker's own time. A `leaving` worker takes no new work. `newest` is the highest token the worker has seen.
 */
export type Beat = {
  readonly kind: "beat";
  readonly atMs: number;
  readonly wallMs: number;
  readonly leaving: boolean;
  readonly newest: number;
};

export type ToWorker =
  | WithConnection<{ readonly kind: "welcome"; readonly clusterId: string }>
  | WithConnection<Extract<MemberFrame, { kind: "refused" | "lease" | "start" | "stop" | "forget" }>>;

/** The worker may start attempts until limits.leaseNodeMs after `atMs`, the time it sent its heartbeat. */
type Lease = { readonly kind: "lease"; readonly atMs: number };
/** The results of these attempts are committed or obsolete. */
type Forget = { readonly kind: "forget"; readonly tokens: readonly number[] };

export type WorkerFrame =
  | { readonly kind: "hello"; readonly hello: WorkerHello }
  | Beat
  /** `takesCauses` repeats the welcome. A member without it finds the causes in the texts. */
  | { readonly kind: "results"; readonly batch: ResultBatch; readonly takesCauses?: true }
  | OutputFrame
  | RequestFrame
  /** The worker process is exiting. */
  | { readonly kind: "bye" };

export type OutputFrame = {
  readonly kind: "output";
  readonly executionId: string;
  readonly attempt: number;
  readonly stream: OutputStream;
  readonly data: Uint8Array;
  /** The job's `keep_output`. */
  readonly keepMs?: number;
};

export type MemberFrame =
  /** `servers` lists the API addresses of all members, or none behind a proxy. */
  /** A worker refuses a member without `takesTargets` as too old. */
  | {
      readonly kind: "welcome";
      readonly clusterId: string;
      readonly servers: readonly string[];
      readonly takesTargets?: true;
      readonly takesCauses?: true;
    }
  /** The members have changed since the welcome. */
  | { readonly kind: "members"; readonly servers: readonly string[] }
  | { readonly kind: "refused"; readonly refusal: AttachRefusal }
  | Lease
  /** Here `batch.notAfterMs` is the time remaining, not a timestamp. */
  | { readonly kind: "start"; readonly batch: StartBatch }
  | { readonly kind: "stop"; readonly batch: StopBatch }
  | Forget
  | ReplyFrame
  /** A heartbeat has arrived for an attempt on this worker. */
  | { readonly kind: "heard"; readonly executionId: string; readonly token: number };
