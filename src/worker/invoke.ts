// Calls an executor, with what surrounds the call: an alert's findings, decoding, masking and signs of life.

import { BugError, messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";
import { latenessOf, withoutFindings, type Investigate } from "./alerts/context.ts";
import { failedWith, type Executor, type RunContext, type RunOutcome } from "./executor.ts";
import { DecodedOutput } from "./output/encoding.ts";
import { OpenedSecrets } from "./secrets/attempt-secrets.ts";
import type { Vault } from "./secrets/vault.ts";
import type { StartDetails } from "./startdetails.ts";

type Options = { readonly system: System; readonly vault: Pick<Vault, "decrypt">; readonly investigate?: Investigate | undefined };

/** When something was heard of an attempt last, and how long it may be silent. */
export type Pulse = { heardAtMs: number; readonly silentMaxMs: number };

/** An alert first finds out about its failed runs. That leaves most of the attempt's time for delivering the message. */
export function invoke(options: Options, executor: Executor, context: RunContext, details: StartDetails): Promise<RunOutcome> | RunOutcome {
  const { system, investigate } = options;
  const { news, everyMs = 0, heartbeatMs = context.timeoutMs } = details;
  if (news === undefined || details.takeover !== undefined) return call(options, executor, context, details);
  const { executionId, scheduledAtMs: dueAtMs, attempt, timeoutMs, signal } = context;
  const briefing = { ...news, late: latenessOf(news, { nowMs: system.wallMs(), dueAtMs, everyMs, attempt }) };
  if (investigate === undefined) return call(options, executor, { ...context, news: briefing }, details);
  return investigate(executionId, Math.min(limits.alertFetchMs, timeoutMs / 4, heartbeatMs / 4)).then((found) => {
    if (signal.aborted) return failedWith(messageOf(signal.reason));
    const findings = found?.runs === undefined ? { ...found, ...withoutFindings(news) } : found;
    return call(options, executor, { ...context, news: { ...findings, ...briefing } }, details);
  });
}

/** Output in another encoding is masked before and after decoding: a command may print a secret as it got it, or in that encoding. */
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
  { secrets, namespace = "" }: StartDetails,
  run: (context: RunContext) => Promise<RunOutcome> | RunOutcome,
): Promise<RunOutcome> | RunOutcome {
  if (secrets === undefined) return run(context);
  const opened = new OpenedSecrets({ namespace, sealed: secrets }, options.vault, context.output);
  const { pod } = context;
  const masking = {
    ...context,
    mask: opened.maskText,
    pod: pod && { ...pod, waiting: (reason: string) => pod.waiting(opened.maskText(reason)) },
  };
  return finished(run({ ...masking, secretOf: opened.secretOf, output: opened.output }), (outcome) => opened.masked(outcome));
}

/** All that an attempt does outwards is a sign of life. */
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

/** A secret's old value is gone if both it and the cluster key were replaced while the pod ran. */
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
