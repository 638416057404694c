// Owns: one chunk of a list of jobs: from its lines to the batch for the core, and from the core's reply to the lines of the answer.
// How chunks follow each other is bulk.ts's business, the form of a batch jobs/bulk.ts's.
// (B1) A line is treated as the body of POST /jobs would be, and refuses nothing but itself.

import { hash } from "node:crypto";
import { utf8Text } from "../base/bytes.ts";
import { PawlError, type CodedError } from "../base/errors.ts";
import type { Chunk } from "../client/ndjson.ts";
import { Bulk, BulkWriter, type CreateMode } from "../jobs/bulk.ts";
import { limits } from "../limits.ts";
import type { Requester } from "./access/authentication.ts";
import { checkMayMake, placed, scoped } from "./access/new-jobs.ts";
import type { Backend } from "./backend.ts";
import type { AskForTurn } from "./turns.ts";
import type { BatchReply } from "./job-input/submit-batch.ts";
import { submissionOf } from "./job-input/round-trip.ts";
import { addByTemplate } from "./job-input/templates.ts";
import type { JobSpec } from "../definition/spec.ts";
import { parseText } from "./json.ts";
import { checkedJobBody } from "./parse.ts";
import { newJob, type NewJobBody } from "./schemas.ts";
import { bodyCheck } from "./validation.ts";
import { presentAccepted, specInMode, type FixedTimes } from "./job-input/if-exists.ts";
import { asSent } from "./job-input/caller-clock.ts";
import { worded } from "../jobs/refusals.ts";
import { presentCodedError } from "./responses/coded-errors.ts";

export type ReadChunk = {
  readonly firstLine: number;
  readonly lastLine: number;
  /** By the place of the line in the chunk, from 0. */
  readonly refusals: ReadonlyMap<number, CodedError>;
  /** Places of the lines that are in the batch. */
  readonly places: readonly number[];
  /** Undefined when no line is left. */
  readonly batch: Uint8Array<ArrayBuffer> | undefined;
  /** Some run after others, which may stand on earlier lines. */
  readonly hasFollowers: boolean;
  readonly hasTraces: boolean;
  /** A job that had a template can't refer to a secret. */
  readonly mayUseSecrets: boolean;
};

const NEWLINE = 0x0a;
/** Lines are decoded together until they have so many bytes. */
const TEXT_BYTES = 32 * 1024;

const UNASKED_MAX_BYTES = 8 * 1024;

const checked = bodyCheck(newJob, "the line", submissionOf);
/** One serves all chunks that are read in one go. */
let idleWriter: BulkWriter | undefined;

export async function readChunk(
  chunk: Chunk, backend: Backend, caller: Requester, nowMs: number, idOfLine: (line: number) => string, mode?: CreateMode, timed = asSent,
  isFixed?: FixedTimes, turn?: AskForTurn,
): Promise<ReadChunk> {
  const { firstLine, lastLine, bytes, tooLong } = chunk;
  // Only the libraries declare their types, and write their lines so that templates fit.
  const lines = mode?.declaresType === true ? bytesOfLines(bytes) : linesOf(bytes);
  const refusals = new Map<number, CodedError>();
  const places: number[] = [];
  let hasFollowers = false;
  let hasTraces = false;
  let mayUseSecrets = false;
  const check = (text: string, line: number): { body: NewJobBody; ownId: string; spec: JobSpec } => {
    const body = checkedJobBody(parseText(text, "the line"), checked, backend, nowMs, mode?.declaresType);
    const ownId = body.job_id ?? idOfLine(line);
    const asked = specInMode(placed(timed(body, line), caller), mode, backend, nowMs, ownId);
    return { body, ownId, spec: scoped(asked, asked.namespace, caller) };
  };
  const reading = { backend, caller, nowMs, timed, isFixed, check };
  const writer = idleWriter ?? new BulkWriter();
  idleWriter = undefined;
  writer.begin();
  let unaskedBytes = typeof lines[0] === "object" && bytes.length <= UNASKED_MAX_BYTES ? 0 : UNASKED_MAX_BYTES;
  for (let place = 0; place < lines.length; place++) {
    // A line that fits a template costs less than a look at the clock.
    const waiting = mayUseSecrets || unaskedBytes >= UNASKED_MAX_BYTES ? turn?.() : undefined;
    if (waiting !== undefined) await waiting;
    const line = lines[place];
    unaskedBytes = (unaskedBytes >= UNASKED_MAX_BYTES ? 0 : unaskedBytes) + (line?.length ?? 0);
    try {
      if (tooLong.includes(firstLine + place)) throw new PawlError("too_large", `the line is longer than ${limits.bodyMaxBytes} bytes`);
      let hasTrace = typeof line === "object" ? addByTemplate(writer, line, firstLine + place, reading) : undefined;
      if (hasTrace === undefined) {
        const { body, ownId, spec } = check(textOf(typeof line === "object" ? decoded(line) : line), firstLine + place);
        checkMayMake(caller, spec);
        writer.add(ownId, spec, isFixed?.(body, firstLine + place));
        mayUseSecrets = true;
        hasFollowers ||= spec.schedule.kind === "after";
        hasTrace = body.traceparent !== undefined;
      }
      hasTraces ||= hasTrace;
      places.push(place);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      refusals.set(place, error);
    }
  }
  idleWriter = writer;
  const batch = places.length === 0 ? undefined : writer.take();
  return { firstLine, lastLine, refusals, places, batch, hasFollowers, hasTraces, mayUseSecrets };
}

/** By which a chunk is known when it comes again: the hash of its bytes, and which of its lines this node would hand to the core. */
export function chunkHash(own: string, { refusals }: ReadChunk): string {
  return refusals.size === 0 ? own : hash("sha256", JSON.stringify([own, ...refusals.keys()]));
}

/**
 * The texts of the lines; undefined for one that is not UTF-8. They are decoded some at a time: a text of more than 128 KiB gets memory of
 * its own from V8, which the system maps, clears and takes back for each. That was a fifth of what a line costs this thread.
 */
function linesOf(bytes: Buffer): (string | undefined)[] {
  const lines: (string | undefined)[] = [];
  for (let from = 0; from <= bytes.length; ) {
    const newline = bytes.indexOf(NEWLINE, from + TEXT_BYTES);
    const end = newline < 0 ? bytes.length : newline;
    for (const line of textsOf(bytes.subarray(from, end))) lines.push(line);
    from = end + 1;
  }
  return lines;
}

function bytesOfLines(bytes: Buffer): Buffer[] {
  const lines: Buffer[] = [];
  for (let from = 0; from <= bytes.length; from += (lines.at(-1) as Buffer).length + 1) {
    const newline = bytes.indexOf(NEWLINE, from);
    lines.push(bytes.subarray(from, newline < 0 ? bytes.length : newline));
  }
  return lines;
}

function textsOf(bytes: Buffer): readonly (string | undefined)[] {
  const text = decoded(bytes);
  if (text !== undefined) return text.split("\n");
  // In UTF-8 a newline is never part of another character, so that the places stay those of the whole.
  return bytes.toString("latin1").split("\n").map((line) => decoded(Buffer.from(line, "latin1")));
}

function decoded(bytes: Uint8Array): string | undefined {
  try {
    return utf8Text(bytes);
  } catch (error) {
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}

function textOf(line: string | undefined): string {
  if (line === undefined) throw new PawlError("invalid", "the line is not UTF-8");
  if (line === "") throw new PawlError("invalid", "the line is empty; expected one JSON object per line");
  return line;
}

export type Results = { readonly text: string; readonly submitted: number; readonly refused: number; readonly existing: number };

/** What is told of a chunk, line by line; of lines that were taken only if `all` is asked for. */
export function resultsOf(read: ReadChunk, reply: BatchReply, all: boolean, mode?: CreateMode): Results {
  const { firstLine, lastLine, places, batch } = read;
  const lines = lastLine - firstLine + 1;
  // Ids are read back from the batch: as strings, they would outlive V8's young generation while the chunk waits.
  const bulk = all && batch !== undefined ? new Bulk(batch) : undefined;
  const refusedInCore = reply.refused.map((refused) => [places[refused.at] ?? 0, worded(refused)] as const);
  const refusals = refusedInCore.length === 0 ? read.refusals : new Map([...read.refusals, ...refusedInCore]);
  const found = reply.existing?.length ? new Map(reply.existing.map((each) => [each.at, each])) : undefined;
  let text = "";
  for (let place = 0, at = 0; place < lines; place++) {
    const refusal = refusals.size === 0 ? undefined : refusals.get(place);
    if (refusal !== undefined) text += `{"line":${firstLine + place},"error":${JSON.stringify(shown(refusal))}}\n`;
    else if (bulk !== undefined && mode !== undefined && (mode.ifExists !== "keep" || found?.has(at))) {
      const accepted = presentAccepted(bulk.jobId(at), mode, found?.get(at), reply.indexOf(at));
      text += `${JSON.stringify({ line: firstLine + place, ...accepted })}\n`;
    }
    // An id has no character that JSON would write otherwise.
    else if (bulk !== undefined) text += `{"line":${firstLine + place},"status":"submitted","job_id":"${bulk.jobId(at)}"}\n`;
    if (places[at] === place) at++;
  }
  const existing = reply.existing?.filter(({ status }) => status !== "submitted").length ?? 0;
  return { text, submitted: lines - refusals.size - existing, refused: refusals.size, existing };
}

function shown(refusal: CodedError): object {
  return { ...presentCodedError(refusal), ...(refusal.field !== undefined && { field: refusal.field }), outcome: "rejected" };
}
