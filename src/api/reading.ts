// Owns: what all reading routes share: consistency, the headers that say how fresh an answer is, pages and their Link.

import { PawlError, assert } from "../base/errors.ts";
import { parseInstant } from "../base/time.ts";
import type { Answer, Answered, ChangeOrigin, Consistency, Query } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import { withPlainCursor, withSealedCursor } from "./access/sealing.ts";
import { turnAfterQuery, withFewPages } from "./turns.ts";
import type { Backend } from "./backend.ts";

export type AnswerOf<Kind extends Answer["kind"]> = Extract<Answer, { readonly kind: Kind }>;
export type Read<Kind extends Answer["kind"]> = { readonly answer: AnswerOf<Kind>; readonly headers: Readonly<Record<string, string>> };

/** Who asks: he gets what he may see. Only what the face needs for itself is asked by nobody. */
export type Reader = Pick<ChangeOrigin, "number" | "signal"> | "itself";

/** Asks the core; linearizable unless the caller wants it otherwise (P3). */
export async function read<Kind extends Answer["kind"]>(
  backend: Backend,
  reader: Reader,
  query: Extract<Query, { readonly kind: Kind }>,
  consistency: Consistency = "linearizable",
): Promise<Read<Kind>> {
  const { number, signal }: Exclude<Reader, string> = reader === "itself" ? {} : reader;
  const plain = withPlainCursor(backend, query);
  const ask = async (): Promise<Answered> => {
    const answered = await backend.query(number === undefined ? plain : { ...plain, reader: number }, consistency, signal);
    await turnAfterQuery(backend, number ?? ITSELF);
    return answered;
  };
  const answered = await (plain.kind === "jobs" ? withFewPages(backend, number ?? ITSELF, ask) : ask());
  const answer = withSealedCursor(backend, answered.answer);
  assert(answer.kind === plain.kind, `asked for ${plain.kind}, got ${answer.kind}`);
  return { answer: answer as AnswerOf<Kind>, headers: freshness(answered, consistency) };
}

/** No caller has this number. */
const ITSELF = -2;

function freshness(answered: Answered, consistency: Consistency): Readonly<Record<string, string>> {
  const index = { "pawl-applied-index": String(answered.appliedIndex) };
  return consistency === "stale" ? { ...index, "pawl-staleness-ms": String(Math.max(0, Math.round(answered.ageMs))) } : index;
}

/** What the OpenAPI document says of every route that answers in pages. */
export const pagesSummary =
  "A page can be shorter than its limit, or even empty. Keep going while the Link header has a next page";

export function pageLimit(limit: number | undefined): number {
  return limit ?? limits.pageDefault;
}

/** The address of the next page: the request's own, with the cursor replaced. None on the last page. */
export function nextLink(url: string, cursor: string | undefined): Readonly<Record<string, string>> {
  if (cursor === undefined) return {};
  const [path, search] = url.split("?", 2);
  const params = new URLSearchParams(search);
  params.set("cursor", cursor);
  return { link: `<${path}?${params.toString()}>; rel="next"` };
}

/** An instant of a query string, in which an unescaped + arrives as a space. */
export function queryInstant(value: string, field: string): number {
  return parseInstant(value.replace(/ (\d{2}:\d{2})$/, "+$1"), field);
}

export type Span = { readonly fromMs?: number; readonly toMs?: number };

/** "instant" is from it on; "from/to" is [from, to), where one of both may be left out. */
export function startTimeSpan(value: string | undefined): Span {
  if (value === undefined) return {};
  const parts = value.split("/");
  const field = "start_time";
  if (parts.length > 2 || parts.every((part) => part === "")) {
    throw new PawlError("invalid", `${field}: expected a timestamp, or two separated by a slash`, { field });
  }
  return span(parts[0], parts[1], field, field);
}

export function span(from: string | undefined, to: string | undefined, fromField = "from", toField = "to"): Span {
  const fromMs = from === undefined || from === "" ? undefined : queryInstant(from, fromField);
  const toMs = to === undefined || to === "" ? undefined : queryInstant(to, toField);
  if (fromMs !== undefined && toMs !== undefined && toMs < fromMs) {
    throw new PawlError("invalid", `${toField}: the end is before the start`, { field: toField });
  }
  return { ...(fromMs === undefined ? {} : { fromMs }), ...(toMs === undefined ? {} : { toMs }) };
}
