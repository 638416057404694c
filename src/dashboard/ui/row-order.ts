// The order of the rows in tables of runs and nodes. Pure.

import { isOpen } from "../jobs/last-run.ts";
import { endedMs } from "../overview/night-totals.ts";
import type { Execution } from "../app/types.ts";

const dueMs = ({ scheduled_at: due }: Execution): number => Date.parse(due);
const endMs = (run: Execution): number => (isOpen(run) ? Number.MAX_SAFE_INTEGER : endedMs(run));

/** Runs that haven't ended come first, the latest due time on top. The node's own order is only roughly this. */
export function latestFirst(runs: readonly Execution[] | undefined): readonly Execution[] | undefined {
  return runs?.toSorted((a, b) => endMs(b) - endMs(a) || dueMs(b) - dueMs(a));
}

const names = new Intl.Collator("en", { numeric: true });

/** `node-2` comes before `node-10`. */
export function byName<T>(rows: readonly T[], nameOf: (row: T) => string): readonly T[] {
  return rows.toSorted((a, b) => names.compare(nameOf(a), nameOf(b)));
}
