// What a search for a text looks at in a job, and what counts as a match. Lists and operations both decide here, so they agree.
// A URL or a command is part of the payload, and only counts for a caller who may see the payloads of the job's namespace.

import { utf8Text } from "../../base/bytes.ts";
import type { JobSpec } from "../../definition/spec.ts";
import type { Rights } from "../access.ts";
import type { Definition } from "../definition.ts";
import type { JobFilter } from "../views.ts";

/** In lower case, one field per line. A search has no line break, so it never matches across two fields. */
export type SearchedTexts = { readonly open: string; readonly payload: string; readonly namespace: string };
type Searched = Partial<Pick<JobSpec, "description" | "owner" | "labels" | "payload" | "namespace">>;

const PAYLOAD_KEYS = ["url", "image", "entrypoint", "argv", "command"] as const;
const HAS_MORE_THAN_ID = new RegExp(`"(?:description|owner|labels|${PAYLOAD_KEYS.join("|")})":`);

/** A sigma becomes one of two small letters, depending on what follows it. */
export function foldCase(text: string): string {
  const lower = text.toLowerCase();
  return lower.includes("ς") ? lower.replaceAll("ς", "σ") : lower;
}

export function searchedTexts(jobId: string, { description, owner, labels, payload, namespace = "default" }: Searched): SearchedTexts {
  let open = jobId;
  if (description) open += `\n${description}`;
  if (owner) open += `\n${owner}`;
  if (labels !== undefined) for (const [key, value] of Object.entries(labels)) open += `\n${key}=${value}`;
  return { open: foldCase(open), payload: foldCase(payloadText(payload)), namespace };
}

/** Faster than by `specOf`, because it needs no schedule or policies, and parses nothing if the job only has an id. */
export function storedTexts({ jobId, specJson }: Definition): SearchedTexts {
  const json = utf8Text(specJson);
  return searchedTexts(jobId, HAS_MORE_THAN_ID.test(json) ? (JSON.parse(json) as Searched) : {});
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

/** The part of a filter that searches on behalf of a caller. Without rights, the caller is unknown and sees no payload. */
export function searchBy(search: string | undefined, rights: Rights | undefined): Pick<JobFilter, "search" | "payloadsIn"> {
  if (search === undefined) return {};
  const spaces = rights === undefined ? [] : rights.where("jobs:payload");
  return { search, payloadsIn: spaces === undefined ? "all" : [...spaces].sort() };
}

/** `folded` is the filter's search after `foldCase`. */
export function containsText({ open, payload, namespace }: SearchedTexts, folded: string, { payloadsIn = [] }: JobFilter): boolean {
  return open.includes(folded) || (payload.includes(folded) && (payloadsIn === "all" || payloadsIn.includes(namespace)));
}

export function matchesSearch(jobId: string, spec: JobSpec, filter: JobFilter): boolean {
  return filter.search === undefined || containsText(searchedTexts(jobId, spec), foldCase(filter.search), filter);
}
