// Owns: what an executor is: how the runner calls it and what it answers. How attempts are started, stopped and reported is the
// runner's business (runner.ts); what the single executors do is theirs (noop.ts, http.ts, shell.ts, plugin.ts).
// (E1) An executor ends its run soon after `signal` aborts. It may ignore it, but then nobody waits for it.
// (E2) What `run` throws is a failure of the attempt, never of the node; only a BugError ends the process.

import type { RunOutcome } from "../handler/host.ts";
import type { HostedAttempt } from "../handler/run.ts";
import type { Alternative, EndedTokens, PodRef } from "../jobs/pods/types.ts";
import type { Usage } from "../jobs/views.ts";
import type { Briefing } from "./alerts/context.ts";
import type { SecretOf } from "./secrets/references.ts";
import type { SpecSettings } from "../definition/spec.ts";

export { outputStreams, type OutputSink, type OutputStream, type RunOutcome, type StepHost } from "../handler/host.ts";

/** The few calls that Pawl makes on a logger; a pino logger fits. */
export interface Logger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

/** What every log line about a run carries. The job is unknown only if its definition is missing, or an older version noted the run. */
export type RunLogFields = { readonly jobId: string | undefined; readonly executionId: string };

/** What ties an attempt to its pod, which outlives the worker (H31). */
export type PodHost = {
  /** The pod that an earlier worker bound to this attempt. Follow it, and never create another. */
  readonly adopted: PodRef | undefined;
  /** When the attempt timed out, if that was before the adoption. */
  readonly overdueSinceMs?: number | undefined;
  readonly alternative?: Alternative | undefined;
  /** Commits the pod to the attempt. The pod may start only after true. With false, the attempt's signal has aborted. */
  bind(pod: PodRef): Promise<boolean>;
  /** Reports why the attempt waits, or "" once it no longer does. Each change is a replicated write. */
  waiting(reason: string): void;
  /** Aborts when this worker must leave the pod alone, because another may take it over. The attempt's signal aborts right after. */
  readonly released: AbortSignal;
};

export type { EndedTokens };

/** What an executor can ask of its node, apart from any attempt. */
export type ExecutorHost = {
  /** Withdraws the executor's job type, or offers it again. Running attempts go on, but pods move to a worker that offers it. */
  setOffered(isOffered: boolean): void;
  /** Replaces the list of targets that this node can't reach (H59). */
  cannotReach?(targets: readonly string[]): void;
  /** Finds out, by a linearizable read, which of these fencing tokens can never run again. Undefined if the cluster doesn't answer. */
  endedTokens(tokens: readonly string[]): Promise<EndedTokens | undefined>;
};

/** One attempt, as an executor sees it. */
export type RunContext = HostedAttempt & {
  readonly tokenCounter: number;
  /** The run's own id, if it is a redrive that continues a failed run. `executionId` is then that run's, since it is an idempotency key. */
  readonly redriveId?: string;
  readonly settings?: SpecSettings | undefined;
  /** Aborts at the timeout, at a cancellation, and when the token has become void. */
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /** The attempt has sent something already, so it can't be given back. */
  readonly hasSent?: true;
  /** What it may use at most, where its job says so. */
  readonly memoryMib?: number | undefined;
  /** Processors. */
  readonly cpu?: number | undefined;
  /** The job's `exit_codes` or `status_codes`. */
  readonly codes?: string | undefined;
  /** The run may wait for its target (H59). */
  readonly waitsForTarget?: boolean;
  /** What happened, where its job is an alert. */
  readonly news?: Briefing | undefined;
  /** The secrets that its payload refers to; undefined where it refers to none that is there. */
  readonly secretOf?: SecretOf | undefined;
  /** Set if the executor has a pool. */
  readonly pod?: PodHost | undefined;
  readonly logger: Logger;
};

export interface Executor {
  /** The job_type that it runs. */
  readonly type: string;
  /** True when an attempt without details has nothing to do: the runner completes it itself, without calling `run`. */
  readonly instant?: boolean;
  /** It runs user code that can't be killed, so an attempt can overrun its timeout. */
  readonly isHandler?: boolean;
  /** This node does not run the type, and says so to whoever asks for it. */
  readonly isOff?: true;
  /** As validate(), of a type that is off here and that another node runs: what holds wherever it does. */
  readonly check?: (payload: unknown, isAlert?: boolean) => void;
  /** Throws PawlError("unprocessable") that names the field ("payload.url") when the payload, or that of an alert, can never be run. */
  validate(payload: unknown, isAlert?: boolean): void;
  run(context: RunContext): Promise<RunOutcome> | RunOutcome;
  /** Workers with the same pool see the same pods, and take over each other's attempts. Only for the `container` type. */
  readonly pool?: string;
  /** Called once, before the first run. */
  open?(host: ExecutorHost): void;
  /** Targets that are given a rest now. */
  restingCount?(): number;
  /** What an attempt took of this node, for as long as that is remembered. */
  usageOf?(executionId: string, attempt: number): Usage | undefined;
  /** As whom its commands run. Only for the `shell` type. */
  readonly shellUser?: string;
  /** Stops what finished runs have left running, within limits.killGraceMs. Undefined if there is nothing to wait for. */
  stopBackground?(): Promise<unknown> | undefined;
  /** Ends at once whatever still runs, at the end of the process. */
  close?(): void;
}

/** Why an attempt is aborted when its node stops. */
export const NODE_IS_LEAVING = "stopped: its node is leaving";

export const succeeded: RunOutcome = { ok: true };

export function failedWith(error: string, waitMs = 0): RunOutcome {
  return waitMs > 0 ? { ok: false, error, waitMs } : { ok: false, error };
}
