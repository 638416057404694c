// Decodes and serves what a remote worker sends about its attempts (worker/remote/requests.ts).

import { Type, type TProperties } from "typebox";
import { PawlError, messageOf } from "../../base/errors.ts";
import { jsonOrText } from "../../handler/values.ts";
import { resultOutcome } from "../../jobs/items.ts";
import { splitWarned, warnedText } from "../../jobs/warnings.ts";
import { unowned } from "../../definition/steps.ts";
import { waitKinds } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import { targetLimits } from "../../limits/targets.ts";
import type { WorkerDoor } from "../../worker/remote/backend.ts";
import type { ReplyFields, RequestFields, RequestKind } from "../../worker/remote/requests.ts";
import type { ResultBatch } from "../../worker/types.ts";
import { closed, name, number, parser, texts } from "./hello.ts";
import { isValidStep, validReport } from "./reports.ts";
import { withChild } from "./children.ts";
import { stoppedCalls } from "../../protocol/waits.ts";

/** The token of the worker's attempt at an execution, given by its id or sequence number. It may report on no other attempt. */
type TokenOf = (execution: string | number) => number | undefined;
/** Throws at once if the request is malformed. `by` is the number of the worker's token. */
type Serve<Kind extends RequestKind, Request> = (
  request: Request,
  door: WorkerDoor,
  tokenOf: TokenOf,
  by: number,
) => Promise<ReplyFields<Kind>> | void;

const text = Type.String();
const value = { executionId: text, token: number, text };
const warning = Type.Optional(Type.String({ maxLength: limits.errorTextMaxBytes }));
const [count, time] = [Type.Optional(number), Type.Optional(Type.Number())];
const wait = {
  forMs: time,
  untilMs: time,
  tries: count,
  isUnknown: Type.Optional(Type.Boolean()),
  topics: Type.Optional(Type.Array(text)),
  stops: stoppedCalls,
};
const sync = { seen: count, timeoutMs: count, stopsOnFailure: Type.Optional(Type.Boolean()) };
const kind = Type.Enum(["step", "failure", "fault", "stray", ...waitKinds]);
const step = Type.Object({ name: text, kind, value: text, durationMs: number, warning, after: count, ...wait }, closed);
const stepWrite = Type.Object({ sequence: number, token: number, step: Type.Optional(step), ...sync }, closed);
const inProgress = Type.Object({ name: text, startedAtMs: Type.Integer({ minimum: 0, maximum: Date.UTC(9999, 0) }) }, closed);
const stepReport = { executionId: text, token: number, step: Type.Union([inProgress, Type.Null()]) };
const pod = Type.Optional(Type.Object({ namespace: name, name, uid: name }, closed));
const waiting = Type.String({ maxLength: limits.errorTextMaxBytes });
const podWrite = Type.Object({ sequence: number, token: number, adoptions: number, serial: number, pod, waiting }, closed);

const target = Type.String({ maxLength: targetLimits.nameMaxChars });
/** This report is about the worker rather than an attempt, so it goes to the worker's session. */
export const parseTargets = parser<RequestFields<"targets">>(
  Type.Object({ targets: Type.Array(target, { maxItems: targetLimits.targetsMax }) }),
);

export const serveRequest: { readonly [Kind in Exclude<RequestKind, "targets">]: Serve<Kind, unknown> } = {
  save: serving<"save">({ ...value, serial: Type.Optional(number) }, ({ executionId, token, serial, ...sent }, door, tokenOf) =>
    confirmed(tokenOf(executionId) === token, () => {
      const { checkpoint } = validReport({ checkpoint: jsonOrText(sent.text) });
      if (checkpoint === undefined) throw new PawlError("too_large", `checkpoint: expected 1 to ${limits.progressMaxBytes} bytes`);
      return door.save(executionId, token, { text: checkpoint, serial: serial && serial >>> 0 });
    }),
  ),
  currentStep: serving<"currentStep">(stepReport, ({ executionId, token, step: current }, door, tokenOf) => {
    if (isValidStep(current) && tokenOf(executionId) === token) door.progress({ executionId, token, step: current });
  }),
  progress: serving<"progress">(value, ({ executionId, token, ...sent }, door, tokenOf) => {
    const { progress } = validReport({ progress: jsonOrText(sent.text) });
    if (progress !== undefined && tokenOf(executionId) === token) door.progress({ executionId, token, text: progress });
  }),
  steps: serving<"steps">({ writes: Type.Array(stepWrite, { maxItems: limits.takeBatchMax }) }, ({ writes }, door, tokenOf, by) => {
    // Pawl's own workers fail a run themselves instead of sending a bad step.
    for (const { refusal } of writes.map(validReport)) if (refusal !== undefined) throw refusal;
    const odd = writes.find(({ step: own }) => (own?.kind === "sleep" || own?.kind === "signal") && own.value !== "");
    if (odd !== undefined) throw new PawlError("invalid", `a wait of the kind ${odd.step?.kind} has no value`);
    if (Buffer.byteLength(JSON.stringify(writes)) > limits.bodyMaxBytes) {
      throw new PawlError("too_large", `writes: a batch of steps can have up to ${limits.bodyMaxBytes} bytes`);
    }
    const own = writes.map((write) => (tokenOf(write.sequence) === write.token ? withChild(write, by) : unowned(write)));
    return door.storeSteps(own).then(
      (refused) => ({ refused }),
      () => ({}),
    );
  }),
  pod: serving<"pod">({ write: podWrite }, ({ write }, door, tokenOf) =>
    confirmed(tokenOf(write.sequence) === write.token, () => door.writePod(write)),
  ),
  tokens: serving<"tokens">({ tokens: texts(limits.endedTokensMax) }, async ({ tokens }, door) => ({
    found: await door.endedTokens(tokens),
  })),
  investigate: serving<"investigate">({ executionId: text, withinMs: Type.Number() }, async ({ executionId, withinMs }, door, tokenOf) => {
    if (tokenOf(executionId) === undefined) return {};
    return { findings: await door.investigate(executionId, Math.max(0, Math.min(withinMs, limits.alertFetchMs))) };
  }),
};

function serving<Kind extends RequestKind>(fields: TProperties, serve: Serve<Kind, RequestFields<Kind>>): Serve<Kind, unknown> {
  const parse = parser<RequestFields<Kind>>(Type.Object({ id: Type.Optional(number), ...fields }));
  return (frame, door, tokenOf, by) => serve(parse(frame), door, tokenOf, by);
}

async function confirmed(isOwn: boolean, write: () => Promise<unknown>): Promise<ReplyFields<"save">> {
  try {
    if (!isOwn) throw new PawlError("stale_token", "this attempt is not the newest");
    await write();
    return {};
  } catch (error) {
    return { error: { code: error instanceof PawlError ? error.code : "io", message: messageOf(error) } };
  }
}

/** Most results have no text, and stay in their columns. The state machine reads and checks the text of a snooze. */
export function validResults(batch: ResultBatch): ResultBatch {
  const { completed, warned, snoozed } = resultOutcome;
  const { outcomes } = batch;
  const valid = batch.texts?.map((sent, i) => {
    if (!sent || outcomes[i] === snoozed) return sent;
    if (outcomes[i] !== completed && outcomes[i] !== warned) return validReport({ error: sent }).error;
    const parts = outcomes[i] === warned ? splitWarned(sent) : { result: sent };
    // Masking a secret can take a result past its limit, and a member keeps such a result too.
    const { result = parts.result, warning } = validReport({ ...parts, result: jsonOrText(parts.result) });
    return warning === undefined ? result : warnedText(warning, result);
  });
  return { ...batch, texts: valid };
}
