// Calls an executor to run an attempt. Also fetches the details for an alert, converts output to UTF-8, masks secrets, and records the
// attempt's activity for its heartbeat timeout.

import { BugError, messageOf } from "../base/errors.ts";
import { urlSecretOf } from "../definition/secret-addresses.ts";
import { limits } from "../limits.ts";
import type { System, Timer } from "../system.ts";
import { latenessOf, withoutFindings, type Investigate } from "./alerts/context.ts";
import { failedWith, type Executor, type RunContext, type RunOutcome } from "./executor.ts";
import { DecodedOutput } from "./output/encoding.ts";
import { OpenedSecrets } from "./secrets/attempt-secrets.ts";
import type { Vault } from "./secrets/vault.ts";
import type { StartDetails } from "./startdetails.ts";
import { formatDuration } from "../base/time.ts";
import type { PodLink } from "./pod-link.ts";

type Options = { readonly system: System; readonly vault: Pick<Vault, "decrypt">; readonly investigate?: Investigate | undefined };

/** When an attempt last showed activity, and how long it may stay silent before it times out. */
type Pulse = { heardAtMs: number; readonly silentMaxMs: number };

/**
 * Runs an attempt. If the attempt sends an alert, the details of the failed runs are fetched first. The fetch gets at most a quarter of the
 * attempt's timeout, so that most of the time is left for delivering the message.
 */
export function invoke(options: Options, executor: Executor, context: RunContext, details: StartDetails): Promise<RunOutcome> | RunOutcome {
  const { system, investigate } = options;
  const { news, everyMs = 0, heartbeatMs = context.timeoutMs } = details;
  if (news === undefined || details.takeover !== undefined) return call(options, executor, context, details);
  const { executionId, redriveId = executionId, scheduledAtMs: dueAtMs, attempt, timeoutMs, signal } = context;
  const briefing = { ...news, late: latenessOf(news, { nowMs: details.clockMs ?? system.wallMs(), dueAtMs, everyMs, attempt }) };
  if (investigate === undefined) return call(options, executor, { ...context, news: briefing }, details);
  return investigate(redriveId, Math.min(limits.alertFetchMs, timeoutMs / 4, heartbeatMs / 4)).then((found) => {
    if (signal.aborted) return failedWith(messageOf(signal.reason));
    const findings = found?.runs === undefined ? { ...found, ...withoutFindings(news) } : found;
    return call(options, executor, { ...context, news: { ...findings, ...briefing } }, details);
  });
}

/**
 * Calls the executor with secrets masked. If the job sets `output_encoding`, its output is masked both before and after decoding, because a
 * command may print a secret either as the bytes that it received or in the job's encoding.
 */
function call(options: Options, executor: Executor, context: RunContext, details: StartDetails): Promise<RunOutcome> | RunOutcome {
  const run = (given: RunContext): Promise<RunOutcome> | RunOutcome =>
    withSecrets(options, given, details, (inner) => called(executor, canMask(details) ? inner : muted(inner)));
  const { outputEncoding } = details;
  if (outputEncoding === undefined) return run(context);
  return withSecrets(options, context, details, (outer) => {
    const output = new DecodedOutput(outputEncoding, outer.output);
    return finished(run({ ...outer, output }), (outcome) => {
      output.end();
      return outcome;
    });
  });
}

function withSecrets(
  options: Options,
  context: RunContext,
  { secrets, namespace = "", payload }: StartDetails,
  run: (context: RunContext) => Promise<RunOutcome> | RunOutcome,
): Promise<RunOutcome> | RunOutcome {
  if (secrets === undefined) return run(context);
  const opened = new OpenedSecrets({ namespace, sealed: secrets, urlSecret: urlSecretOf(payload) }, options.vault, context.output);
  const { pod } = context;
  const masking = {
    ...context,
    mask: opened.maskText,
    pod: pod && { ...pod, waiting: (reason: string) => pod.waiting(opened.maskText(reason)) },
  };
  return finished(run({ ...masking, secretOf: opened.secretOf, output: opened.output }), (outcome) => opened.masked(outcome));
}

/** Wraps the context so that writing output or saving a checkpoint also counts as a heartbeat. */
export function listening(options: Options, context: RunContext & { readonly save: (text: string) => void }, pulse: Pulse): RunContext {
  const { output, save } = context;
  const heartbeat = (): void => void (pulse.heardAtMs = options.system.monotonicMs());
  const heard =
    <T extends readonly unknown[]>(act: (...given: T) => void) =>
    (...given: T): void => {
      heartbeat();
      act(...given);
    };
  return { ...context, heartbeat, save: heard(save), output: { write: heard((stream, data) => output.write(stream, data)) } };
}

/**
 * Whether we have every secret that the attempt started with. An adopted pod may use an old value that we can no longer decrypt. That
 * happens if both the secret and the cluster key were replaced while the pod was running.
 */
function canMask({ takeover, secrets }: StartDetails): boolean {
  return takeover === undefined || Object.keys(secrets ?? {}).length >= takeover.secrets;
}

function muted(context: RunContext): RunContext {
  context.output.write("log", "warn further output and the result are omitted: a secret that the pod started with can't be masked\n");
  return { ...context, keepsResult: false, output: { write: () => context.heartbeat?.() } };
}

function called(executor: Executor, context: RunContext): Promise<RunOutcome> | RunOutcome {
  try {
    return executor.run(context);
  } catch (error) {
    return failureOf(error);
  }
}

function finished(answer: Promise<RunOutcome> | RunOutcome, last: (outcome: RunOutcome) => RunOutcome): Promise<RunOutcome> | RunOutcome {
  return answer instanceof Promise ? answer.catch(failureOf).then(last) : last(answer);
}

export function failureOf(error: unknown): RunOutcome {
  if (error instanceof BugError) throw error;
  return failedWith(messageOf(error));
}

// What the runner knows about an attempt that it holds, and how that decides the attempt's ending.

/** One attempt whose executor did not answer at once. */
export type RunnerAttempt = {
  readonly jobId: string;
  readonly executionId: string;
  readonly sequence: number;
  readonly token: number;
  readonly startAtMs: number;
  /** Monotonic. */
  deadlineMs: number;
  readonly timeoutMs: number;
  /** Where its job asks for signs of life. */
  readonly pulse: Pulse | undefined;
  readonly controller: AbortController;
  readonly pod: PodLink | undefined;
  timer: Timer | undefined;
  /** Why it was aborted, and so how it ends. */
  verdict: "timeout" | "silent" | "cancelled" | "given_back" | undefined;
  readonly deliverOnce: boolean;
  /** A handler can't be killed, so it is waited for after a stop, and its success stands (handler/stops.ts). */
  readonly isHandler: boolean;
  /** A workflow waits for its aborted steps itself. */
  isWorkflow: boolean;
  readonly isAlert: boolean;
  readonly isRequest: boolean;
  reported: boolean;
  isHung?: boolean;
};

export function verdictOn({ verdict, pod, isHandler }: RunnerAttempt, outcome: RunOutcome): RunnerAttempt["verdict"] {
  if (outcome.endedBeforeStop === true || (isHandler && outcome.ok)) return undefined;
  if (verdict === "cancelled" || verdict === "given_back") return verdict;
  // Its time ran out while it was still connecting.
  if (!outcome.ok && outcome.isUnsent === true) return undefined;
  if (outcome.deadline !== undefined) return outcome.deadline === "met" ? undefined : "timeout";
  // The pod of an overdue attempt that is gone, or didn't exit by itself, was probably stopped by its last worker.
  return pod?.host.overdueSinceMs !== undefined && (outcome.ok || outcome.isLost === true) ? "timeout" : verdict;
}

export function silenceOf({ pulse }: RunnerAttempt): string {
  return `no heartbeat for ${formatDuration(pulse?.silentMaxMs ?? 0)}`;
}
