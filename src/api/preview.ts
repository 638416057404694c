// Owns: the answer to "when would this run": due times of schedules that are not stored anywhere.
// (A13) It is worked out while it is sent, in slices that leave the loop to others, and no further than the asker takes it: a thousand
//       schedules cost no more memory than one, and nothing once the asker has left. All who ask share one slice of each turn.

import { Readable } from "node:stream";
import { hashText } from "../base/checksum.ts";
import { PawlError } from "../base/errors.ts";
import { formatInstant, parseInstant } from "../base/time.ts";
import { limits } from "../limits.ts";
import { daysOffNote, EXAMPLE_ID, exampleNote, nextClockChange } from "../schedule/previewnotes.ts";
import { compileSchedule, scheduleOfJob } from "../schedule/schedule.ts";
import type { DueTimes, ScheduleSpec } from "../schedule/schedule.ts";
import { turnOf, type AskForTurn } from "./turns.ts";
import { previewRuns } from "../schedule/series.ts";
import { hasHash } from "../schedule/spread.ts";
import { scheduleInWords } from "../schedule/words.ts";
import type { System } from "../system.ts";
import * as answers from "./answers.ts";
import type { Backend } from "./backend.ts";
import { checkEventsAhead, scheduleSpecOf, withoutPhrase } from "./job-input/schedule.ts";
import { daysOf, withDaysOf } from "./job-input/calendar-days.ts";
import type { DaysByName } from "./job-input/calendar-days.ts";
import { PREFIX, route } from "./registry.ts";
import type { Result, Route } from "./registry.ts";
import { noQuery, preview } from "./schemas.ts";
import type { PreviewBody, PreviewItem } from "./schemas.ts";
import { afterEndNote } from "./job-input/after-end.ts";

const COUNT_DEFAULT = 5;

export function previewRoutes(backend: Backend, system: System): readonly Route[] {
  return [
    route({
      method: "POST", path: `${PREFIX}/schedules/preview`, permission: "schedules:preview", reach: "any", change: false,
      summary: "Previews up to 1,000 schedules: their next times, and each in words. An invalid schedule gets an error in its place",
      body: preview, query: noQuery, answers: { 200: answers.previews },
      handle: async ({ body, caller }) => {
        const names = body.schedules.flatMap(({ calendar, when }) => calendar?.name ?? calendarsIn(when));
        return previewAll(body, await daysOf(backend, names), system, turnOf(backend, caller));
      },
    }),
  ];
}

/** A phrase is read later, in its own slice of time, when the calendars must already be there. */
function calendarsIn(phrase = ""): string[] {
  return /days\s+off\s+of\s+([\w.-]+)/i.exec(phrase)?.slice(1) ?? [];
}

function previewAll({ schedules }: PreviewBody, days: DaysByName, system: System, turn: AskForTurn): Result {
  const total = schedules.reduce((sum, { count }) => sum + (count ?? COUNT_DEFAULT), 0);
  if (total > limits.previewTotalMax) {
    const field = "schedules";
    throw new PawlError("too_large", `${field}: ${total} times requested; the limit is ${limits.previewTotalMax}`, { field });
  }
  const pieces = inPieces(texts(schedules, days, system.wallMs()), turn);
  const body = Readable.from(pieces, { objectMode: false, highWaterMark: limits.previewPieceChars });
  return { body, contentType: "application/json; charset=utf-8" };
}

/** The JSON of the answer, bit by bit; each bit is little work. */
function* texts(schedules: PreviewBody["schedules"], days: DaysByName, nowMs: number): Generator<string, void, undefined> {
  yield '{"results":[';
  for (const [at, item] of schedules.entries()) {
    if (at > 0) yield ",";
    yield* textsOf(item, days, nowMs);
  }
  yield "]}";
}

function* textsOf(item: PreviewItem, days: DaysByName, nowMs: number): Generator<string, void, undefined> {
  const { after, count = COUNT_DEFAULT, job_id: named, ...given } = item;
  try {
    const body = withoutPhrase(given, { nowMs });
    if (body.at_boot === true) return yield JSON.stringify({ text: "At boot", next: [] });
    const isExample = named === undefined && [body, ...(body.any_of ?? [])].some(({ cron }) => cron !== undefined && hasHash(cron));
    const jobId = isExample ? EXAMPLE_ID : named;
    const spec = withDaysOf(scheduleSpecOf(body, jobId), days);
    if (body.calendar !== undefined && !days.has(body.calendar.name)) {
      throw new PawlError("unprocessable", `schedule.calendar: there is no calendar ${body.calendar.name}`, { field: "schedule.calendar" });
    }
    if (spec.kind === "any") checkEventsAhead(spec, nowMs);
    const idHash = jobId === undefined ? undefined : hashText(jobId);
    const schedule = idHash === undefined ? compileSchedule(spec) : scheduleOfJob(spec, idHash);
    const afterMs = after === undefined ? nowMs : parseInstant(after, "after");
    const events: string[] = [];
    let lastMs: number | undefined;
    yield `{"text":${JSON.stringify(scheduleInWords(spec))},"next":[`;
    const runs = previewRuns(spec, idHash, afterMs, after === undefined).take(Math.min(count, body.max_executions ?? count));
    for (const { dueMs, eventMs } of runs) {
      yield `${lastMs === undefined ? "" : ","}"${formatInstant(dueMs)}"`;
      lastMs = eventMs ?? dueMs;
      if (eventMs !== undefined) events.push(formatInstant(eventMs));
    }
    const notes = [isExample ? exampleNote : undefined, daysOffNote(spec, afterMs, lastMs)].filter((note) => note !== undefined);
    if (body.after_end === true) notes.push(afterEndNote);
    const lists = Object.entries({ events, notes }).map(([name, list]) => (list.length === 0 ? "" : `,"${name}":${JSON.stringify(list)}`));
    yield `]${lists.join("")}${clockChangeOf(spec, schedule, afterMs)}}`;
  } catch (error) {
    // Before the first piece: what has begun does not fail any more.
    if (!(error instanceof PawlError)) throw error;
    const field = error.field?.replace(/^schedule\./, "");
    yield JSON.stringify({ error: { code: error.code, detail: error.message, ...(field === undefined ? {} : { field }) } });
  }
}

function clockChangeOf(spec: ScheduleSpec, schedule: DueTimes, afterMs: number): string {
  const change = nextClockChange(spec, schedule, afterMs);
  if (change === undefined) return "";
  const { atMs, minutes, nextMs, text } = change;
  return `,"clock_change":${JSON.stringify({ at: formatInstant(atMs), minutes, next: formatInstant(nextMs), text })}`;
}

/** Puts bits together, and lets other work in when a slice of time is over. */
async function* inPieces(bits: Iterable<string>, turn: AskForTurn): AsyncGenerator<string, void, undefined> {
  let piece = "";
  await turn();
  for (const bit of bits) {
    piece += bit;
    if (piece.length >= limits.previewPieceChars) {
      yield piece;
      piece = "";
    }
    await turn();
  }
  yield piece;
}
