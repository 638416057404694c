// Text search over jobs, shared by lists and bulk operations so that they agree. URLs and commands are part of the payload, so they are
// searched only if the caller may see payloads in the job's namespace.

import { utf8Text } from "../../base/bytes.ts";
import { jobName } from "../../definition/job-names.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { settingsFrom } from "../../definition/stored.ts";
import type { Rights } from "../access.ts";
import type { Definition } from "../definition.ts";
import type { DeadLetterRow } from "../dead-letters/table.ts";
import type { JobFilter } from "../views.ts";
import { hasLineWithTerms } from "./term-matcher.ts";

/** A job's searchable text, both as written and after `foldText`. Each field has its own line, so no match spans two fields. */
export type SearchedTexts = {
  readonly open: string;
  readonly payload: string;
  readonly writtenOpen: string;
  readonly writtenPayload: string;
  readonly namespace: string;
  /** What only a wide search covers, folded. It is computed on demand, because it needs the whole definition. */
  readonly shown: () => string;
};
/** A job matches if one field contains all the terms. `terms` is never empty, and contains "" only if the search is empty. */
export type Search = { readonly terms: readonly string[]; readonly byWords: boolean; readonly isWide: boolean };
type SearchableFields = Partial<Pick<JobSpec, "description" | "owner" | "labels" | "payload" | "namespace" | "class">>;
type StoredFields = Omit<SearchableFields, "class">;

const PAYLOAD_KEYS = ["url", "image", "entrypoint", "argv", "command"] as const;
const HAS_MORE_THAN_ID = new RegExp(`"(?:description|owner|labels|${PAYLOAD_KEYS.join("|")})":`);

const NOT_ASCII = /[\u0080-\uffff]/;
/** Combining accents, except U+0338, which is the stroke in "≠". */
const ACCENTS = /[\u0300-\u0337\u0339-\u036f]/g;
/** Normalizing sorts a run of marks in quadratic time. A grapheme joiner ends the run, and is then dropped with the accents. */
const MANY_MARKS = /\p{M}{32}/gu;
/** Up to this product of a text's length and its search's terms, a pass for each term is quick at worst. */
const PASSES_MAX_CHARS = 262_144;
const TERM = /(?<!\S)"([^"]+)"(?!\S)|\S+/g;

/** Greek sigma has two lowercase forms, depending on its position, so map both to one. */
function foldCase(text: string): string {
  const lower = text.toLowerCase();
  return lower.includes("ς") ? lower.replaceAll("ς", "σ") : lower;
}

/** Drops case and accents: "İzmir" is "izmir", "Straße" is "strasse", and both ways to encode "é" are "e". */
function foldText(text: string): string {
  if (!NOT_ASCII.test(text)) return text.toLowerCase();
  return foldCase(text.replace(MANY_MARKS, "$&\u034f").normalize("NFD").replace(ACCENTS, "")).replaceAll("ı", "i").replaceAll("ß", "ss");
}

export function searchOf({ search = "", byWords = false, isWide = false }: Pick<JobFilter, "search" | "byWords" | "isWide">): Search {
  if (!byWords && !isWide) return { terms: [foldCase(search)], byWords, isWide };
  const terms = Array.from(foldText(search).matchAll(TERM), ([word, quoted]) => quoted ?? word);
  // If the search yields no terms (it is just a space or an accent, say), search for the raw text rather than select every job.
  return { terms: terms.length === 0 ? [search] : [...new Set(terms)], byWords: true, isWide };
}

/** Whether every job that `narrow` finds is also found by `broad`. */
export function isWithin(narrow: Search, broad: Search): boolean {
  if (narrow.isWide !== broad.isWide) return false;
  return narrow.byWords === broad.byWords && broad.terms.every((term) => narrow.terms.some((own) => own.includes(term)));
}

/**
 * Returns the substrings that a job's folded text must contain. A literal search omits non-ASCII parts, because `foldText` may change them.
 */
export function requiredTexts({ terms, byWords }: Search): readonly string[] {
  return byWords ? terms : terms.flatMap((term) => term.split(NOT_ASCII));
}

export function searchedTexts(
  jobId: string,
  fields: SearchableFields,
  error?: string,
  shown = (): string => shownText(jobId, fields.class?.jobType ?? "", fields.namespace, error),
): SearchedTexts {
  const { description, owner, labels, payload, namespace = "default" } = fields;
  let open = jobId;
  if (description) open += `\n${description}`;
  if (owner) open += `\n${owner}`;
  if (labels !== undefined) for (const [key, value] of Object.entries(labels)) open += `\n${key}=${value}`;
  const writtenPayload = payloadText(payload);
  return { open: foldText(open), payload: foldText(writtenPayload), writtenOpen: open, writtenPayload, namespace, shown };
}

/** About how much text a search of the job goes through. */
export function searchedChars(jobId: string, { description, labels, payload }: JobSpec): number {
  return Object.entries(labels).flat().join().length + jobId.length + description.length + payloadText(payload).length;
}

function shownText(jobId: string, jobType: string, namespace = "default", error?: string): string {
  return foldText(`${jobName(jobId, jobType)}\n${errorLine(jobType, error)}${namespace === "default" ? "" : `\n${namespace}`}`);
}

function errorLine(jobType: string, error = ""): string {
  return `${jobType} ${error.replaceAll("\n", " ")}`;
}

/** Whether a wide search finds a run or a job by its error, which can be told without the job's definition. */
export function containsError({ terms, isWide }: Search, jobType: string, error: string | undefined): boolean {
  return isWide && error !== undefined && hasTerms(foldText(errorLine(jobType, error)), terms);
}

/** Returns a stored job's searchable text. This is faster than `specOf`, because it decodes only what a search needs. */
export function storedTexts({ jobId, specJson }: Definition, error?: string): SearchedTexts {
  const json = utf8Text(specJson);
  const fields = HAS_MORE_THAN_ID.test(json) ? (JSON.parse(json) as StoredFields) : undefined;
  let text: string | undefined;
  const shown = (spec = settingsFrom(specJson)): string => shownText(jobId, spec.class.jobType, spec.namespace, error);
  return searchedTexts(jobId, fields ?? {}, error, () => (text ??= shown()));
}

function payloadText(payload: unknown): string {
  if (typeof payload !== "object" || payload === null) return "";
  let text = "";
  for (const key of PAYLOAD_KEYS) {
    const value = (payload as Readonly<Record<string, unknown>>)[key];
    if (typeof value === "string") text += `${value}\n`;
    else if (Array.isArray(value)) text += `${value.filter((word) => typeof word === "string").join(" ")}\n`;
  }
  return text;
}

/** Builds the search fields of a filter for a caller. Without `rights`, no payloads are searched. */
export function searchBy(
  search: string | undefined,
  rights: Rights | undefined,
  byWords = false,
): Pick<JobFilter, "search" | "byWords" | "payloadsIn"> {
  if (search === undefined) return {};
  const spaces = rights === undefined ? [] : rights.where("jobs:payload");
  return { search, byWords, payloadsIn: spaces === undefined ? "all" : [...spaces].sort() };
}

/** The second argument must be the result of `searchOf` for the same filter. */
export function containsText(texts: SearchedTexts, { terms, byWords, isWide }: Search, { payloadsIn = [] }: JobFilter): boolean {
  if (hasTerms(byWords ? texts.open : foldCase(texts.writtenOpen), terms)) return true;
  if (isWide && hasTerms(texts.shown(), terms)) return true;
  if (payloadsIn !== "all" && !payloadsIn.includes(texts.namespace)) return false;
  return hasTerms(byWords ? texts.payload : foldCase(texts.writtenPayload), terms);
}

function hasTerms(lines: string, terms: readonly string[]): boolean {
  if (terms.length > 1 && lines.length * terms.length > PASSES_MAX_CHARS) return hasLineWithTerms(lines, terms);
  for (const term of terms) if (!lines.includes(term)) return false;
  return terms.length === 1 || lines.split("\n").some((line) => terms.every((term) => line.includes(term)));
}

export function matchesSearch(jobId: string, spec: JobSpec, filter: JobFilter, error?: string): boolean {
  return filter.search === undefined || containsText(searchedTexts(jobId, spec, error), searchOf(filter), filter);
}

/** What a list shows as a dead letter's error. */
export function letterText({ error, steps }: DeadLetterRow): string {
  return `${steps?.failed ?? ""} ${error}`;
}
