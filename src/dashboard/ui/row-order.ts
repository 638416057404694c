// Sort orders for tables of runs and nodes.

import { isOpen } from "../jobs/last-run.ts";
import { endedMs } from "../overview/night-totals.ts";
import type { Execution } from "../app/types.ts";

const dueMs = ({ scheduled_at: due }: Execution): number => Date.parse(due);
const endMs = (run: Execution): number => (isOpen(run) ? Number.MAX_SAFE_INTEGER : endedMs(run));

/** Sorts unfinished runs first, then by end time and due time, newest first. The API returns runs only roughly in this order. */
export function latestFirst(runs: readonly Execution[] | undefined): readonly Execution[] | undefined {
  return runs?.toSorted((a, b) => endMs(b) - endMs(a) || dueMs(b) - dueMs(a));
}

const names = new Intl.Collator("en", { numeric: true });

/** `node-2` comes before `node-10`. */
export function byName<T>(rows: readonly T[], nameOf: (row: T) => string): readonly T[] {
  return rows.toSorted((a, b) => names.compare(nameOf(a), nameOf(b)));
}
