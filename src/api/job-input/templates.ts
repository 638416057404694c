// Checks once what the jobs of an application share. The libraries write a line as its settings, and then its time, id and payload. A
// template is what the ordinary checks have made of such settings, with a stand-in for the payload.
// - A template grants nothing: the caller's rights are checked for each line.
// - Nothing is refused here. A line that doesn't fit, or that has a problem, is left to the ordinary way.

import { isUtf8 } from "node:buffer";
import { PawlError } from "../../base/errors.ts";
import { Kept } from "../../base/kept.ts";
import { RecentTexts } from "../../base/recent-texts.ts";
import { parseInstant } from "../../base/time.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { oneOffForm, type OneOffForm } from "../../definition/stored.ts";
import type { BulkWriter } from "../../jobs/bulk.ts";
import { limits } from "../../limits.ts";
import { input } from "../../protocol/schema-parts.ts";
import type { Requester } from "../access/authentication.ts";
import { checkMayMake } from "../access/new-jobs.ts";
import type { Backend } from "../backend.ts";
import { newJob, type NewJobBody } from "../schemas.ts";
import { bodyCheck } from "../validation.ts";
import type { ToNodeTime } from "./caller-clock.ts";
import type { FixedTimes } from "./if-exists.ts";
import { isStoredJson } from "./stored-json.ts";

/** What the lines of one chunk are read with. `check` is the ordinary way. */
export type LineReading = {
  readonly backend: Pick<Backend, "ignoresPayloadsOf">;
  readonly caller: Requester;
  readonly nowMs: number;
  readonly timed: ToNodeTime;
  readonly isFixed: FixedTimes | undefined;
  check(text: string, line: number): { readonly body: NewJobBody; readonly spec: JobSpec };
};

type Template = { readonly spec: JobSpec; readonly form: OneOffForm; readonly hasTrace: boolean };

const PAYLOAD_KEY = ',"payload":';
const ID_KEY = ',"job_id":"';
const TIME_KEY = ',"schedule_time":"';
const CLOSING_BRACE = 0x7d;
const QUOTE = 0x22;
const recentSettings = new RecentTexts();
/** An empty payload makes another class of job. */
const EMPTY_MAX_BYTES = "null".length;
/** Settings that could hide a second id, time or payload, or whose meaning depends on one. */
const UNSHARED = /"(?:job_id|schedule|schedule_time|payload|inputs|revision|depends_on|alert)"|\\u/;
const checkOwnFields = bodyCheck(input({ job_id: newJob.properties.job_id, schedule_time: newJob.properties.schedule_time }), "", Object);

/** The templates of one caller, whose default namespace is part of them. Null marks settings that can't have one. */
const byRights = new WeakMap<object, WeakMap<object, Kept<string, Template | null>>>();

/** Adds the job of a line to the batch, and returns whether it has a trace. Returns undefined if the line must go the ordinary way. */
export function addByTemplate(writer: BulkWriter, bytes: Buffer, line: number, reading: LineReading): boolean | undefined {
  const keyAt = payloadKeyAt(bytes);
  if (bytes.at(-1) !== CLOSING_BRACE || (keyAt < 0 && bytes.length > limits.templateMaxBytes)) return undefined;
  const payload = keyAt < 0 ? undefined : bytes.subarray(keyAt + PAYLOAD_KEY.length, -1);
  const headEnd = keyAt < 0 ? bytes.length - 1 : keyAt;
  const idAt = lastFieldAt(bytes, headEnd, ID_KEY);
  const timeAt = lastFieldAt(bytes, idAt, TIME_KEY);
  const jobId = idAt === headEnd ? undefined : bytes.toString("latin1", idAt + ID_KEY.length, headEnd - 1);
  const time = timeAt === idAt ? undefined : bytes.toString("latin1", timeAt + TIME_KEY.length, idAt - 1);
  if (jobId === undefined || (payload !== undefined && !isStoredPayload(payload)) || !isUtf8(bytes)) return undefined;
  try {
    const own = checkOwnFields(time === undefined ? { job_id: jobId } : { job_id: jobId, schedule_time: time });
    const template = templateOf(recentSettings.of(bytes, 0, timeAt), payload !== undefined, line, reading);
    if (template === null) return undefined;
    checkMayMake(reading.caller, template.spec);
    const { schedule_time: instant } = reading.timed(own, line);
    const atMs = typeof instant === "string" ? parseInstant(instant, "schedule_time") : Math.trunc(reading.nowMs);
    writer.addOneOff(own.job_id as string, template.form, atMs, payload, reading.isFixed?.(own, line));
    return template.hasTrace;
  } catch (error) {
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}

function payloadKeyAt(bytes: Buffer): number {
  const end = Math.min(bytes.length, limits.templateMaxBytes) - PAYLOAD_KEY.length;
  for (let at = 0; at <= end; at++) if (hasKeyAt(bytes, at, PAYLOAD_KEY)) return at;
  return -1;
}

/**
 * Where the field before `end` begins, if it is a text under this key, and otherwise `end`. The schemas of ids and times allow no character
 * that JSON would escape.
 */
function lastFieldAt(bytes: Buffer, end: number, key: string): number {
  if (bytes[end - 1] !== QUOTE) return end;
  let from = end - 1;
  while (from > 0 && bytes[from - 1] !== QUOTE) from--;
  return hasKeyAt(bytes, from - key.length, key) ? from - key.length : end;
}

function hasKeyAt(bytes: Buffer, at: number, key: string): boolean {
  for (let i = 0; i < key.length; i++) if (bytes[at + i] !== key.charCodeAt(i)) return false;
  return true;
}

function isStoredPayload(json: Buffer): boolean {
  return json.length > EMPTY_MAX_BYTES && json.length <= limits.payloadMaxBytes && isStoredJson(json);
}

function templateOf(settings: string, hasPayload: boolean, line: number, reading: LineReading): Template | null {
  const ofBackend = byRights.getOrInsertComputed(reading.backend, () => new WeakMap());
  const templates = ofBackend.getOrInsertComputed(reading.caller.rights, () => new Kept(limits.templatesMax));
  // No line has a newline.
  const key = hasPayload ? settings : `${settings}\n`;
  let template = templates.get(key);
  if (template === undefined) templates.add(key, (template = checkedTemplate(settings, hasPayload, line, reading)));
  return template;
}

function checkedTemplate(settings: string, hasPayload: boolean, line: number, { backend, check }: LineReading): Template | null {
  if (UNSHARED.test(settings)) return null;
  const { body, spec } = check(`${settings}${ID_KEY}id"${hasPayload ? ',"payload":1' : ""}}`, line);
  if (spec.schedule.kind !== "at" || backend.ignoresPayloadsOf?.(spec.class.jobType) !== true) return null;
  return { spec, form: oneOffForm(spec), hasTrace: body.traceparent !== undefined };
}
