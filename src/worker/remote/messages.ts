// Message types exchanged between a remote worker, its member and that member's core.

import type { ErrorCode } from "../../base/errors.ts";
import type { StepWrite } from "../../definition/steps.ts";
import type { SavedProgress } from "../../jobs/about.ts";
import type { AttachFields } from "../../jobs/attach.ts";
import type { EndedTokens, PodWrite } from "../../jobs/pods.ts";
import type { AlertFindings } from "../alerts/context.ts";
import type { OutputStream } from "../executor.ts";
import type { RefusedSteps } from "../../handler/step-batches.ts";
import type { ResultBatch, StartBatch, StopBatch } from "../types.ts";
import type { ProgressReport } from "../../jobs/results.ts";

export const UPGRADE_DROPPED =
  "a proxy dropped the WebSocket upgrade. It must pass on the Upgrade and Connection headers (see docs/proxies.md)";

/** Sent by a worker when it attaches. `held` lists its running attempts and those with uncommitted results. */
export type WorkerHello = Omit<AttachFields, "connection" | "replaces"> & {
  /** The cluster that the worker was last attached to. The attempts in `held` belong to that cluster. */
  readonly cluster?: string | undefined;
  /** Whether it reports a timeout only once the handler has ended. The member works this out from the worker's version. */
  readonly mayOverrun?: boolean | undefined;
};

export type AttachRefusal = {
  /** "conflict" means that another worker now owns this name, along with the work assigned to the name. */
  readonly code: "conflict" | "capacity" | "upgrade_pending" | "overloaded" | "invalid" | "forbidden";
  readonly text: string;
};

// Messages to and from the core carry their connection's number.

type WithConnection<T> = { readonly connection: number } & T;

export type FromWorker =
  | WithConnection<Extract<WorkerFrame, { kind: "hello" | "beat" | "results" }>>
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
  | { readonly kind: "results"; readonly batch: ResultBatch }
  | OutputFrame
  /** Saves a checkpoint. The response is "saved" with the same id. */
  | ({ readonly kind: "save"; readonly id: number; readonly executionId: string; readonly token: number } & SavedProgress)
  /** Asks for details of the runs that an alert reports. The reply is "findings". Older members reject a worker that sends this. */
  | { readonly kind: "investigate"; readonly id: number; readonly executionId: string; readonly withinMs: number }
  /** Reports an attempt's progress. Older members reject a worker that sends this frame. */
  | ({ readonly kind: "progress" } & ProgressReport)
  /** Stores finished steps. The reply is "stored". Older members reject a worker that sends this frame. */
  | { readonly kind: "steps"; readonly id: number; readonly writes: readonly StepWrite[] }
  /** The reply to "pod" is "saved", and the reply to "tokens" is "ended". Both need a member whose welcome frame set `takesPods`. */
  | { readonly kind: "pod"; readonly id: number; readonly write: PodWrite }
  | { readonly kind: "tokens"; readonly id: number; readonly tokens: readonly string[] }
  /** The worker process is exiting. */
  | { readonly kind: "bye" };

export type OutputFrame = {
  readonly kind: "output";
  readonly executionId: string;
  readonly attempt: number;
  readonly stream: OutputStream;
  readonly data: Uint8Array;
  /** The job's `keep_output`. Members before state version 3 can't decode this field, but they have no jobs that set it. */
  readonly keepMs?: number;
};

export type MemberFrame =
  /** `servers` lists the API addresses of all members, or none behind a proxy. The flags say which newer frames this member accepts. */
  | {
      readonly kind: "welcome";
      readonly clusterId: string;
      readonly servers: readonly string[];
      readonly investigates?: true;
      readonly takesProgress?: true;
      readonly takesSteps?: true;
      readonly takesPods?: true;
    }
  /** The members have changed since the welcome. Workers before state version 4 can't decode this frame. */
  | { readonly kind: "members"; readonly servers: readonly string[] }
  | { readonly kind: "refused"; readonly refusal: AttachRefusal }
  | Lease
  /** Here `batch.notAfterMs` is the time remaining, not a timestamp. */
  | { readonly kind: "start"; readonly batch: StartBatch }
  | { readonly kind: "stop"; readonly batch: StopBatch }
  | Forget
  | { readonly kind: "saved"; readonly id: number; readonly error?: { readonly code: ErrorCode; readonly message: string } | undefined }
  | { readonly kind: "findings"; readonly id: number; readonly findings?: AlertFindings | undefined }
  /** Without `refused`, the outcome is unknown, and the worker sends the steps again. */
  | { readonly kind: "stored"; readonly id: number; readonly refused?: RefusedSteps | undefined }
  | { readonly kind: "ended"; readonly id: number; readonly found?: EndedTokens | undefined }
  /** A heartbeat has arrived for an attempt on this worker. */
  | { readonly kind: "heard"; readonly executionId: string; readonly token: number };
