// The headlines of the job, run and failure lists. They use only the node's counts, never the rows that happen to be loaded.

import type { ExecutionCounts, JobCounts } from "../../client/index.ts";
import type { Query } from "../app/url.ts";
import { count } from "../../descriptions/humanize.ts";
import type { JobTypeSummary } from "../../client/types.ts";

/** `filter` is the URL parameter and value that narrow the list to what the note counts. Or `page` lists them. */
type Note = { readonly text: string; readonly filter: readonly [string, string] | undefined; readonly page?: string };
export type ListHeadline = { readonly text: string; readonly notes: readonly Note[] };

export const hasFilters = (filters: Query): boolean => Object.values(filters).some(Boolean);

function note(n: number, words: string, filter?: Note["filter"]): readonly Note[] {
  return n === 0 ? [] : [{ text: `${n.toLocaleString("en")} ${words}`, filter }];
}

/** An unfinished count is only a lower bound, so it gets no notes, and never claims that there is nothing. */
function counted({ total, complete }: ExecutionCounts, noun: string, filters: Query, notes: readonly Note[]): ListHeadline | undefined {
  const text = `${count(total, noun)}${hasFilters(filters) ? " found" : ""}.`;
  if (!complete) return total === 0 ? undefined : { text: `At least ${text}`, notes: [] };
  return { text, notes };
}

/** Maps the counts on the Types page to the filters that list them. */
const STATES = [
  ["retrying", "retrying"],
  ["running", "running"],
  ["waiting", "due"],
  ["sleeping", "sleeping"],
  ["scheduled", "later"],
  ["paused", "paused"],
] as const;

function stateNotes(types: readonly JobTypeSummary[]): readonly Note[] {
  const sumOf = (state: (typeof STATES)[number][0]): number => types.reduce((sum, each) => sum + (each[state] ?? 0), 0);
  return STATES.flatMap(([state, status]) => note(sumOf(state), state, ["status", status]));
}

/** `finishedFailed` is counted only with a filter. Without one, the number of dead letters (`failures`) stands in. */
export function jobsHeadline(
  counts: JobCounts & { readonly finishedFailed?: number | undefined },
  filters: Query,
  failures = 0,
  types?: readonly JobTypeSummary[],
): ListHeadline | undefined {
  const notes = [
    ...note(counts.failed, "failed last time", ["last", "failed"]),
    ...note(counts.unknown, "with an unknown result", ["last", "unknown"]),
    ...note(counts.paused, "paused", ["status", "paused"]),
  ].filter(({ filter }) => filter && !filters[filter[0]]);
  const { total, finished, finishedFailed: failed = 0 } = counts;
  const ended = [...note(finished, "finished"), ...(filters["status"] ? [] : note(failed, "of them failed", ["status", "failed"]))];
  const unfinished = { text: `Of the ${(total - finished).toLocaleString("en")} unfinished`, filter: undefined };
  const unhandled =
    hasFilters(filters) || finished === 0
      ? []
      : note(failures, `of them ${failures === 1 ? "needs" : "need"} you`).map((each) => ({ ...each, page: "failures" }));
  // An application's jobs are told apart by their state, and recurring jobs by their last result.
  const states = types && !hasFilters({ ...filters, namespace: "", type: "", queue: "" }) ? stateNotes(types) : undefined;
  if (states !== undefined && finished > 0 && (unhandled.length > 0 || counts.failed + counts.unknown === 0))
    return counted(counts, "job", filters, [...unhandled, ...states, ...ended]);
  notes.push(...(states ?? []).filter(({ filter }) => filter?.[1] === "retrying"));
  return counted(counts, "job", filters, [...unhandled, ...ended, ...(finished > 0 && notes.length > 0 ? [unfinished] : []), ...notes]);
}

/** The jobs that need you are also among those of the other notes, so they get a sentence of their own. */
export function punctuationAfter(notes: readonly Note[], at: number): string {
  return notes[at]?.page !== undefined || (notes[at + 1]?.text.startsWith("Of ") ?? true) ? "." : ",";
}

export function runsHeadline(counts: ExecutionCounts, { status, ...others }: Query): ListHeadline | undefined {
  return counted(counts, status ? `${status} run` : "run", others, status ? [] : note(counts.failed, "failed", ["status", "failed"]));
}

export function failuresHeadline(total: number, paused: number, filters: Query, isRetrying = false, children = 0): ListHeadline {
  const retrying = `Some jobs are retrying.${children === 0 ? " None has run out of attempts." : ""}`;
  const none = isRetrying ? retrying : "No failures need your attention.";
  const folded = note(children, children === 1 ? "failed child isn't listed" : "failed children aren't listed", ["children", "only"]);
  if (total === 0) return { text: hasFilters(filters) ? "0 failures found." : none, notes: folded };
  const text = `${count(total, hasFilters(filters) ? "matching job" : "job")} ${total === 1 ? "needs" : "need"} you.`;
  return { text, notes: [...note(paused, paused === 1 ? "is paused" : "are paused"), ...folded] };
}
