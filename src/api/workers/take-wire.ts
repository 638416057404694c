// Converts an HTTP worker's JSON to the core's message types.

import { hash } from "node:crypto";
import { PawlError } from "../../base/errors.ts";
import { parseDuration, parseInstant } from "../../base/time.ts";
import { parseToken } from "../../base/token.ts";
import type { StepRecord } from "../../definition/steps.ts";
import { waitKinds } from "../../definition/workflows.ts";
import { isNodeTag } from "../../definition/copies.ts";
import { limits } from "../../limits.ts";
import type { CallingWorker, CallResult, CallStep, TakeCall } from "../../worker/remote/calls.ts";
import { cut } from "../../worker/results.ts";
import type { TakeBody, TakeReply } from "./take-schemas.ts";
import { shownName, validReport } from "./reports.ts";
import { need, type Requester } from "../access/authentication.ts";
import { memoized } from "../../base/kept.ts";
import { withChild } from "./children.ts";

export type SentResult = NonNullable<TakeBody["results"]>[number];
export type SentAttempt = TakeReply["attempts"][number];

/** Job types that HTTP workers may not run. The payloads may use secrets, and only Pawl's executors enforce each type's rules. */
const BUILT_IN = ["http", "shell", "container", "email"];
/** An HTTP worker has no Pawl version, so `pawl node ls` shows this instead. */
const VERSION = "http";
const DURATIONS_KEPT = 64;
const DELAY_MAX_CHARS = 32;
const DELAY_CUT = `(its retry delay was cut to the limit of ${limits.retryAfterMaxMs / 60_000} minutes)`;

/** These conversions are memoized, because a worker sends the same values in every call. */
const birthOf = memoized(limits.takeCallersMax, (instance) => hash("sha256", instance, "buffer").readUIntBE(0, 6) || 1);
const waitMsOf = memoized(DURATIONS_KEPT, (text) => durationWithin(text, "wait", 0, limits.takeWaitMaxMs));
const lostAfterMsOf = memoized(DURATIONS_KEPT, (text) =>
  durationWithin(text, "lost_after", limits.workerLostMinMs, limits.workerLostMaxMs),
);

export function counterOf(token: string): number {
  return parseToken(token).counter;
}

export function callFrom(node: string, body: TakeBody, caller: Requester, quietMs?: number): TakeCall {
  const { running = [], results = [], steps = [] } = body;
  if (steps.length > 0) needSteps(body);
  return {
    worker: workerFrom(node, body, caller),
    newest: counterOf(body.newest ?? "0"),
    running: running.map(({ token }) => counterOf(token)),
    alive: [...running.filter(showsProgress), ...steps.filter(({ name, seen }) => name !== undefined || seen === undefined)].map(
      ({ token }) => counterOf(token),
    ),
    results: resultsFrom(results, body),
    steps: steps.length === 0 ? undefined : steps.map((step) => withChild(stepFrom(step), caller.number)),
    mayBeCutShort: body.features?.includes("move") === true && !body.features.includes("late_results"),
    lightTypes: body.light_types,
    waitMs: waitMsOf(body.wait ?? "0s"),
    keepsOpen: body.keep_open,
    stands: quietMs !== undefined || undefined,
    quietMs,
    mayMove: body.features?.includes("move"),
    limit: Math.min(body.limit ?? limits.takeBatchMax, limits.takeBatchMax),
    isLeaving: body.leaving === true,
  };
}

function declaresSteps({ features }: Partial<TakeBody>): boolean {
  return features?.includes("steps") === true;
}

function needSteps(body: Partial<TakeBody>): void {
  if (declaresSteps(body)) return;
  throw new PawlError("invalid", 'features: to use steps or sleep, send ["steps"] in every call', { field: "features" });
}

export function resultsFrom(results: readonly SentResult[], body: Partial<TakeBody>): CallResult[] {
  if (results.some(({ sleep }) => sleep !== undefined)) needSteps(body);
  return results.map(resultFrom);
}

export function stepFrom(sent: NonNullable<TakeBody["steps"]>[number]): CallStep {
  const { token, name, value = "", failed, duration_ms: sentMs = 0, kind = failed === true ? "failure" : "step" } = sent;
  const { warning } = validReport({ warning: sent.warning });
  // The duration may be out of range if the worker's clock jumped. Clamp it instead of rejecting the step, because the duration is used
  // only to draw the timeline.
  const durationMs = Math.round(Math.min(Math.max(0, sentMs), limits.sleepMaxMs));
  const { seen, timeout_ms: timeoutMs, for_ms: forMs, until_ms: untilMs, tries, unknown: isUnknown, topics, stops } = sent;
  const sync = seen !== undefined && { seen, timeoutMs, ...(sent.stop_on_failure === true && { stopsOnFailure: true }) };
  if (name === undefined) return { token: counterOf(token), step: undefined, ...sync };
  const own = { name, kind, value, durationMs, ...(sync && { after: sent.after }) };
  const isWait = waitKinds.some((each) => each === kind);
  const step = { ...own, ...(isWait ? { forMs, untilMs, tries, isUnknown, topics, stops } : warning && { warning }) } as StepRecord;
  return { token: counterOf(token), step, ...sync };
}

export function showsProgress({ heartbeat, checkpoint, progress, output }: NonNullable<TakeBody["running"]>[number]): boolean {
  return heartbeat === true || checkpoint !== undefined || progress !== undefined || Boolean(output);
}

function workerFrom(node: string, body: TakeBody, caller: Requester): CallingWorker {
  refuseAny(body, "types", hasControls, "has a control character");
  refuseAny(body, "tags", hasControls, "has a control character");
  refuseAny(body, "types", (type) => BUILT_IN.includes(type), "is built in, and only Pawl's own nodes and workers run it");
  refuseAny(body, "tags", isNodeTag, "is reserved: every node has the tag of its own name");
  const types = [...new Set(body.types)];
  const scope = scopeOf(caller, [...new Set(body.namespaces)]);
  return {
    node,
    birth: birthOf(body.instance),
    slots: body.slots ?? 1,
    lostAfterMs: body.lost_after === undefined ? limits.workerLostMinMs : lostAfterMsOf(body.lost_after),
    tags: [...new Set(body.tags)],
    offer: {
      types,
      ...scope,
      version: VERSION,
      cpuMilli: Math.round(1_000 * (body.cpu ?? 0)),
      memoryMib: body.memory_mb ?? 0,
      ...(declaresSteps(body) && { steps: true }),
      largeValues: true,
    },
  };
}

/** If a worker doesn't ask for specific namespaces, it serves every namespace that its token allows. */
function scopeOf(caller: Requester, asked: readonly string[]): Pick<CallingWorker["offer"], "namespaces" | "granted"> {
  const allowed = caller.rights.where("worker:run");
  if (allowed === undefined) return { namespaces: asked };
  // An empty list would mean all namespaces, so at least one must be allowed.
  need(caller, "worker:run", undefined);
  for (const namespace of asked) need(caller, "worker:run", namespace);
  const granted = [...allowed].sort();
  return { namespaces: asked.length > 0 ? asked : granted, granted };
}

function hasControls(text: string): boolean {
  return /\p{Cc}/u.test(text);
}

function refuseAny(body: TakeBody, field: "types" | "tags", isWrong: (name: string) => boolean, why: string): void {
  const wrong = body[field]?.find(isWrong);
  if (wrong !== undefined) throw new PawlError("invalid", `${field}: ${wrong.replaceAll(/\p{Cc}/gu, "?")} ${why}`, { field });
}

function durationWithin(text: string, field: string, minMs: number, maxMs: number): number {
  const valueMs = parseDuration(text, field);
  if (valueMs >= minMs && valueMs <= maxMs) return valueMs;
  throw new PawlError("invalid", `${field}: expected ${minMs / 1_000}s to ${maxMs / 1_000}s`, { field });
}

export function resultFrom(sent: SentResult, at: number): CallResult {
  const { sleep, until, retry_after: after, outcome = sent.error === undefined ? "completed" : "failed" } = sent;
  if (outcome === "completed" && sent.error !== undefined) {
    throw new PawlError("invalid", `results.${at}.error: a completed attempt has no error`, { field: `results.${at}.error` });
  }
  const [token, durationMs] = [counterOf(sent.token), sent.duration_ms && Math.round(sent.duration_ms)];
  const { result, omission, warning, error, refusal } = validReport(sent);
  if (outcome === "snoozed" && sent.seen !== undefined) {
    const [{ seen, ticket }, { progress, warning: note }] = [sent, validReport({ progress: sent.progress, warning: sent.note })];
    const rest = sent.awaits_rest === true && { awaitsRest: true };
    return { token, outcome, durationMs, snooze: { seen, ticket, progress, note, forMs: after === undefined ? undefined : 0, ...rest } };
  }
  if (outcome === "snoozed") {
    // Job code chooses the name and the time, so a bad one fails only this run.
    try {
      if (refusal !== undefined) throw refusal;
      const what = sleep === undefined ? "snooze" : `sleep "${shownName(sleep)}"`;
      const forMs = after === undefined ? limits.takeGivenBackMs : delayMsOf(after, what);
      const untilMs = until === undefined ? undefined : parseInstant(until, what);
      return { token, outcome, durationMs, snooze: { name: sleep, forMs, untilMs, reason: error ?? sent.error } };
    } catch (problem) {
      if (!(problem instanceof PawlError)) throw problem;
      return { token, outcome: "failed", durationMs, error: cut(problem.message.toWellFormed()), isFinal: true };
    }
  }
  if ((sleep ?? until) !== undefined) {
    throw new PawlError("invalid", `results.${at}.outcome: sleep and until need the outcome snoozed`, { field: `results.${at}.outcome` });
  }
  // Each field costs time on its way to the core, and most results have none of these.
  if ((result ?? omission ?? warning ?? error ?? after ?? sent.retry) === undefined) return { token, outcome, durationMs };
  const askedMs = after === undefined ? undefined : delayMsOf(after, `results.${at}.retry_after`);
  const retryAfterMs = askedMs && Math.min(askedMs, limits.retryAfterMaxMs);
  const why = error && retryAfterMs !== askedMs ? cut(`${error} ${DELAY_CUT}`) : error;
  return { token, outcome, durationMs, result, omission, warning, error: why, isFinal: sent.retry === false, retryAfterMs };
}

function delayMsOf(text: string, field: string): number {
  if (text.length <= DELAY_MAX_CHARS) return parseDuration(text, field);
  throw new PawlError("invalid", `${field}: expected a duration of up to ${DELAY_MAX_CHARS} characters`, { field });
}
