// The messages that a member's main thread (api/workers/) and core thread (cluster/workers/http.ts) exchange when an HTTP worker calls.
// Fencing tokens are numeric counters here, not the decimal strings that workers see.

import type { Snooze, StepWrite } from "../../definition/steps.ts";
import type { WorkflowNews } from "../../definition/workflows.ts";
import type { AttachFields } from "../../jobs/attach.ts";
import type { AttachRefusal } from "./messages.ts";

/** `birth` is a hash of the worker's `instance`. */
export type CallingWorker = Pick<AttachFields, "node" | "birth" | "slots" | "lostAfterMs" | "tags" | "offer">;

export const callOutcomes = ["completed", "failed", "timeout", "declined", "interrupted", "snoozed"] as const;

export type CallResult = {
  readonly token: number;
  readonly outcome: (typeof callOutcomes)[number];
  /** JSON-encoded. */
  readonly result?: string | undefined;
  /** A warning that says the result was too large to send. It is ignored unless the job keeps results. */
  readonly omission?: string | undefined;
  readonly warning?: string | undefined;
  readonly error?: string | undefined;
  readonly isFinal?: boolean | undefined;
  readonly retryAfterMs?: number | undefined;
  readonly durationMs?: number | undefined;
  readonly snooze?: Snooze | undefined;
};

export type CallStep = Omit<StepWrite, "sequence">;
export type StepVerdict = "stored" | { readonly code: string; readonly message: string } | WorkflowNews;

export type TimedOut = { readonly token: number; readonly error: string };

export type TakeCall = {
  readonly worker: CallingWorker;
  readonly newest: number;
  readonly running: readonly number[];
  /** The running attempts that have shown progress. */
  readonly alive: readonly number[];
  readonly results: readonly CallResult[];
  readonly steps?: readonly CallStep[] | undefined;
  /** Without `late_results`, it may report a success even if its handler returned because of a timeout. */
  readonly mayBeCutShort?: boolean | undefined;
  readonly lightTypes?: readonly string[] | undefined;
  readonly waitMs: number;
  /** The call goes on waiting once its results are stored, and leaves new attempts to an older call of the same worker. */
  readonly keepsOpen?: boolean | undefined;
  /** The call can have many replies, and takes more results meanwhile. Only a stream can carry one. */
  readonly stands?: boolean | undefined;
  /** After its first reply, a standing call ends once either side has been quiet for this long. By default, that is its wait. */
  readonly quietMs?: number | undefined;
  /** The worker would rather be refused than wait for a member that has fallen behind. */
  readonly mayMove?: boolean | undefined;
  readonly limit: number;
  readonly isLeaving: boolean;
};

export type CallMessage =
  | { readonly kind: "call"; readonly id: number; readonly call: TakeCall }
  /** More results for a standing call. They renew nothing, and are dropped if the call has ended. */
  | { readonly kind: "results"; readonly id: number; readonly results: readonly CallResult[] }
  /** The caller has disconnected, so its call no longer counts as a heartbeat. */
  | { readonly kind: "hang_up"; readonly id: number }
  /** Asks which of these attempts belong to the worker. The main thread asks before storing their output and checkpoints. */
  | { readonly kind: "describe"; readonly id: number; readonly worker: CallingWorker; readonly tokens: readonly number[] }
  /** A member has received a heartbeat for this attempt. */
  | { readonly kind: "alive"; readonly token: number }
  /** Sent a few times a second while a call is open, because the core has no timer of its own for calls. */
  | { readonly kind: "tick" };

export type OwnAttempt = {
  readonly token: number;
  readonly executionId: string;
  readonly attempt: number;
  readonly keepOutputMs: number | undefined;
  readonly keepsResult: boolean;
  readonly needsHeartbeats: boolean;
};

/** `about` is the JSON of the run's further details, or "". */
export type CallStart = {
  readonly token: number;
  readonly sequence: number;
  readonly attempt: number;
  readonly scheduledAtMs: number;
  readonly timeoutMs: number;
  readonly jobType: string;
  readonly jobId: string;
  readonly specJson: Uint8Array;
  readonly about: string;
};

/** `notAfterMs` is relative to when the call was sent. The list is never empty, and is in the order of the tokens. */
export type CallStarts = { readonly notAfterMs: number; readonly idSpace: string; readonly list: readonly CallStart[] };

/** All of the call's results are committed or obsolete. */
export type TakenVerdict = {
  readonly kind: "taken";
  readonly starts: CallStarts | undefined;
  readonly cancel: readonly number[];
  readonly mayLeave: boolean;
  /** Those of `cancel` that have timed out, and that the cluster waits for. */
  readonly timedOut?: readonly TimedOut[] | undefined;
  /** One for each of the call's steps. */
  readonly steps?: readonly StepVerdict[] | undefined;
  /** Of a standing call's later results, those that have been stored since its last reply. */
  readonly confirmed?: readonly number[] | undefined;
  /** The call stands, and more replies follow. */
  readonly isInterim?: boolean | undefined;
  /** Nothing seems to wait for any worker's next results. */
  readonly resultsMayWait?: boolean | undefined;
};

export type CallVerdict =
  | TakenVerdict
  | { readonly kind: "described"; readonly attempts: readonly OwnAttempt[] }
  /** The call names a token that this member hasn't seen. Either the member is behind, or another cluster issued the token. */
  | { readonly kind: "ahead" }
  | { readonly kind: "refused"; readonly code: AttachRefusal["code"] | "unavailable"; readonly text: string };

export type CallReply = { readonly id: number } & CallVerdict;

export interface CallDoor {
  tell(message: CallMessage): void;
  /** `onHeartbeat` is called when any member receives a heartbeat for an attempt. */
  listen(onReply: (reply: CallReply) => void, onHeartbeat: (token: number) => void): void;
}
