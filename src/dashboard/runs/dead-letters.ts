// Owns: finding the failures that nobody has decided about, by their filters or all of them for a selection, and running many again.
// (D8) Who puts a failure aside, or has found out that something was not done, knows nothing of a later run: then the execution is named.
//      What failed for good and has failed again meanwhile is still to be run again.

import { askPages, change, textOf } from "../app/api.ts";
import type { DeadErrors, DeadLetter } from "../app/types.ts";

export type LetterFilters = { readonly prefix: string; readonly error: string; readonly namespace: string };

const SELECT_MAX = 10_000;
const PAGE = 1_000;

/** What errors have in common that differ in numbers alone: the longest text between those. Statuses and exit codes count as text. */
export function partOf(error: string): string {
  const parts = error.split(/(?<!(?:HTTP|exit code) \d*)(?:[0-9a-f]{8,}|\d+)/i).map((part) => part.trim());
  return parts.reduce((longest, part) => (part.length > longest.length ? part : longest), "") || error;
}

export function letterQuery(filters: LetterFilters, others: Readonly<Record<string, string>> = {}): string {
  const named = Object.entries({ ...filters, ...others }).filter(([, value]) => value !== "");
  return named.length === 0 ? "" : `?${new URLSearchParams(named).toString()}`;
}

export function sumOf({ errors }: Pick<DeadErrors, "errors">): number {
  return errors.reduce((sum, { count }) => sum + count, 0);
}

/** All that match, up to a bound that a browser bears. */
export async function lettersLike(filters: LetterFilters): Promise<readonly DeadLetter[]> {
  const { body } = await askPages<DeadLetter>(`/dead-letters${letterQuery(filters, { limit: String(PAGE) })}`, { most: SELECT_MAX });
  return body.slice(0, SELECT_MAX);
}

/** By job the failure that somebody has looked at. */
export type Seen = ReadonlyMap<string, Pick<DeadLetter, "execution_id" | "status"> & Partial<Pick<DeadLetter, "namespace">>>;

export function toPutAside(id: string, seen: Seen): { readonly execution_id?: string } {
  const execution = seen.get(id)?.execution_id ?? null;
  return execution === null ? {} : { execution_id: execution };
}

/** (D8) */
export function toRedrive(id: string, seen: Seen): { readonly execution_id?: string } {
  return seen.get(id)?.status === "unknown" ? toPutAside(id, seen) : {};
}

const REDRIVES_MAX = 1_000;
type Redriven = { readonly refused: readonly { readonly job_id: string; readonly message: string }[] };

export async function redriveMany(ids: readonly string[], seen: Seen, tell: (done: number) => void): Promise<readonly string[]> {
  const refusals: string[] = [];
  for (let from = 0; from < ids.length; from += REDRIVES_MAX) {
    const part = ids.slice(from, from + REDRIVES_MAX);
    const jobs = part.map((id) => ({ job_id: id, ...toRedrive(id, seen) }));
    try {
      const { refused } = await change<Redriven>(`Running ${part.length} jobs again`, "POST", "/dead-letters/redrive", { jobs });
      refusals.push(...refused.map(({ job_id: id, message }) => `${id}: ${message}`));
    } catch (error) {
      refusals.push(...part.map((id) => `${id}: ${textOf(error)}`));
    }
    tell(from + part.length);
  }
  return refusals;
}
