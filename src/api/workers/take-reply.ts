// Writes the JSON of a reply to an HTTP worker. Payloads are copied as they are stored, and what attempts share is written once.

import { ByteWriter, utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { formatInstant } from "../../base/time.ts";
import { executionId, tokenText } from "../../base/token.ts";
import { chosenSettings } from "../../definition/chosen-settings.ts";
import { inputsOfRun, type InputValues } from "../../definition/inputs.ts";
import type { SpecSettings } from "../../definition/spec.ts";
import { splitSpec } from "../../definition/stored.ts";
import { sentStart, sentVerdict } from "../../protocol/take-steps.ts";
import { latenessOf, withoutFindings } from "../../worker/alerts/context.ts";
import { Template, wordsOf } from "../../worker/alerts/templates.ts";
import { hasFields, payloadWith } from "../../worker/inputs.ts";
import type { CallStart, CallStarts, TakenVerdict } from "../../worker/remote/calls.ts";
import type { StartAbout } from "../../worker/startdetails.ts";
import { presentUpstreamRun } from "../../worker/upstream.ts";
import type { TakeBody, TakeReply } from "./take-schemas.ts";
import type { SentAttempt } from "./take-wire.ts";

export type TakeFields = Omit<TakeReply, "attempts">;

/** `onStart` hears of each attempt in the reply. */
export type Recipient = {
  readonly features?: readonly string[] | undefined;
  wallMs(): number;
  onStart?(start: CallStart, settings: SpecSettings): void;
};

const SHARD = 0;
/** The features that a final response lists. A worker uses the fields of a feature only after it has seen that name. */
const FEATURES = ["progress", "steps", "overrun", "workflows", "keep_open", "hooks", "light_types", "current_step", "move"];
const NOTHING: StartAbout = { deliverOnce: false };
const out = new ByteWriter(16_384, 512 * 1024);

export function replyFields(body: Partial<TakeBody>, taken: TakenVerdict): TakeFields {
  const { starts } = taken;
  const confirmed = body.results?.map(({ token }) => token) ?? [];
  for (const counter of taken.confirmed ?? []) confirmed.push(tokenText(counter, SHARD));
  const newest = starts?.list.at(-1)?.token;
  const reply: TakeFields = {
    newest: newest === undefined ? (body.newest ?? "0") : tokenText(newest, SHARD),
    confirmed,
    cancel: taken.cancel.map((counter) => tokenText(counter, SHARD)),
    leave: taken.mayLeave,
    features: taken.isInterim === true ? [] : FEATURES,
  };
  if (starts) reply.valid_for_ms = starts.notAfterMs;
  if (taken.timedOut) reply.timed_out = taken.timedOut.map(({ token, error }) => ({ token: tokenText(token, SHARD), error }));
  if (taken.steps) reply.steps = taken.steps.map(sentVerdict) as NonNullable<TakeReply["steps"]>;
  return reply;
}

/** The result is valid until the next call. */
export function replyJson(fields: TakeFields, starts: CallStarts | undefined, recipient: Recipient): Uint8Array {
  out.cut(0);
  out.text('{"attempts":[');
  for (const start of starts?.list ?? []) {
    if (start !== starts?.list[0]) out.text(",");
    writeAttempt(start, (starts as CallStarts).idSpace, recipient);
  }
  out.text("],");
  out.text(JSON.stringify(fields).slice(1));
  return out.lend();
}

/** No id has a character that JSON would escape. */
function writeAttempt(start: CallStart, idSpace: string, recipient: Recipient): void {
  const { settings, payloadJson } = splitSpec(start.specJson);
  const about = start.about === "" ? NOTHING : (JSON.parse(start.about) as StartAbout);
  const runId = executionId(idSpace, start.sequence);
  recipient.onStart?.(start, settings);
  const ids = `"token":"${tokenText(start.token, SHARD)}","job_id":"${start.jobId}","execution_id":"${about.continues ?? runId}"`;
  out.text(`{${ids},"attempt":${start.attempt},"scheduled_at":"${formatInstant(start.scheduledAtMs)}",`);
  const deliverOnce = about.deliverOnce === true || settings.class.delivery === "at_most_once";
  out.raw(sharedFields(start, settings, deliverOnce, recipient.features?.includes("chosen_settings") === true));
  if (about === NOTHING && settings.inputs === undefined) out.raw(payloadJson);
  else {
    const inputs = inputsOfRun(settings.inputs, about.inputs) ?? about.inputs;
    const template = templateOf(start, settings, about, runId, recipient);
    const own = JSON.stringify(ownFields(about, inputs, template));
    out.raw(filledPayload(payloadJson, inputs, template));
    if (own !== "{}") out.text(`,${own.slice(1, -1)}`);
  }
  out.text("}");
}

type Shared = Pick<CallStart, "jobType" | "timeoutMs"> & {
  readonly settings: SpecSettings;
  readonly deliverOnce: boolean;
  readonly withChosen: boolean;
  readonly json: Uint8Array;
};
let last: Shared | undefined;

/** They end with the key of the payload. */
function sharedFields({ jobType, timeoutMs }: CallStart, settings: SpecSettings, deliverOnce: boolean, withChosen: boolean): Uint8Array {
  const isSameJob = last?.settings === settings && last.jobType === jobType && last.timeoutMs === timeoutMs;
  if (isSameJob && last?.deliverOnce === deliverOnce && last.withChosen === withChosen) return last.json;
  const { namespace, labels, traceparent } = settings;
  const { heartbeatMs } = settings.class;
  const sent: Partial<SentAttempt> = { type: jobType, timeout_ms: timeoutMs, at_most_once: deliverOnce, namespace };
  if (Object.keys(labels).length > 0) sent.labels = labels;
  if (traceparent !== undefined) sent.traceparent = traceparent;
  if (withChosen) sent.chosen_settings = chosenSettings(settings, deliverOnce);
  if (heartbeatMs !== undefined) sent.heartbeat_timeout_ms = heartbeatMs;
  const json = Buffer.from(`${JSON.stringify(sent).slice(1, -1)},"payload":`);
  last = { jobType, timeoutMs, settings, deliverOnce, withChosen, json };
  return json;
}

function ownFields(about: StartAbout, inputs: InputValues | undefined, template: Template | undefined): Partial<SentAttempt> {
  const sent: Partial<SentAttempt> = {};
  if (about.checkpoint !== undefined) sent.checkpoint = JSON.parse(about.checkpoint);
  if (about.steps) Object.assign(sent, sentStart(about.steps));
  if (about.lastAttempt) sent.last_attempt = about.lastAttempt;
  if (inputs) sent.inputs = inputs;
  if (about.eventMs !== undefined) sent.event_time = formatInstant(about.eventMs);
  if (about.upstream) sent.upstream = about.upstream.map(presentUpstreamRun);
  if (template) sent.news = { title: template.words.title, text: template.words.text };
  return sent;
}

/** Of an alert. */
function templateOf(start: CallStart, { schedule }: SpecSettings, about: StartAbout, runId: string, to: Recipient): Template | undefined {
  const { news, clockMs: nowMs = to.wallMs() } = about;
  if (news === undefined) return undefined;
  const timing = { nowMs, dueAtMs: start.scheduledAtMs, everyMs: schedule.kind === "alert" ? schedule.everyMs : 0, attempt: start.attempt };
  return new Template(wordsOf({ ...withoutFindings(news), ...news, late: latenessOf(news, timing) }, runId));
}

function filledPayload(json: Uint8Array, inputs: InputValues | undefined, template: Template | undefined): Uint8Array {
  if ((inputs ?? template) === undefined) return json;
  const stored: unknown = JSON.parse(utf8Text(json));
  const payload = hasFields(stored) ? payloadWith(stored, inputs) : stored;
  return utf8Bytes(JSON.stringify((template === undefined ? payload : template.fill(payload)) ?? null));
}
