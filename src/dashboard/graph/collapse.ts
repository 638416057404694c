// Keeps a large graph readable. Jobs with the same dependencies are collapsed into one box, as are jobs far from the current job.

import { neighbours, sidesFrom, type Side } from "./ranks.ts";
import type { Graph } from "../app/types.ts";

/** A box of one or more jobs, named after its first job. `isFar` marks a box of jobs that are too distant to show separately. */
export type JobGroup = { readonly ids: readonly string[]; readonly rank: number; readonly side: Side; readonly isFar: boolean };
export type GridSize = { readonly ranks: number; readonly abreast: number };

const FAILED_EXPANDED_MAX = 3;
const weights: Readonly<Record<Side, number>> = { self: 8, before: 2, after: 2, beside: 0 };

export function isFailing({ last_status: last }: Graph["nodes"][number]): boolean {
  return last === "failed" || last === "unknown";
}

export function collapseJobs(graph: Graph, ranks: ReadonlyMap<string, number>, self: string, size: GridSize): readonly JobGroup[] {
  const own = ranks.get(self) ?? 0;
  const last = Math.max(...ranks.values());
  const [first, end] = windowOf(own, last, size.ranks);
  const sides = sidesFrom(graph, self);
  const failing = new Set(graph.nodes.filter(isFailing).map(({ job_id: id }) => id));
  const weigh = (id: string): number => weights[sides.get(id) ?? "beside"] + (failing.has(id) ? 1 : 0);
  const signature = edgeSignatures(graph);
  const rows = new Map<number, string[]>();
  for (const id of [...ranks.keys()].sort((a, b) => a.localeCompare(b, "en", { numeric: true }))) {
    const rank = Math.min(end, Math.max(first, ranks.get(id) ?? 0)) - first;
    rows.set(rank, [...(rows.get(rank) ?? []), id]);
  }
  return [...rows].flatMap(([rank, ids]) => {
    // Jobs that come before the visible ranks are collapsed into one box. Jobs that come after them go into a second box.
    const isFar = (rank === 0 && first > 0) || (rank === end - first && end < last);
    const groupKey = (id: string): string => `${failing.has(id)} ${sides.get(id)} ${signature(id)}`;
    const groups = isFar ? [ids] : ids.length <= size.abreast ? ids.map((id) => [id]) : groupSimilar(ids, groupKey, failing);
    return mergeOverflow(groups, size.abreast, weigh).map((held) => {
      return { ids: held, rank, side: sides.get(held[0] ?? "") ?? "beside", isFar: isFar && held.length > 1 };
    });
  });
}

/** Returns the range of ranks (layers of the graph) to show. Where possible, it is centered on `own`, the current job's rank. */
function windowOf(own: number, last: number, max: number): readonly [number, number] {
  const half = Math.floor((max - 1) / 2);
  const first = Math.max(0, Math.min(own - half, last - max + 1));
  return [first, Math.min(last, first + max - 1)];
}

/** Returns a function that gives each job a key. Jobs with the same upstream and downstream jobs get the same key. */
function edgeSignatures(graph: Graph): (id: string) => string {
  const numbers = new Map(graph.nodes.map(({ job_id: id }, i) => [id, i]));
  const ends = [neighbours(graph, "from"), neighbours(graph, "to")];
  return (id) =>
    ends
      .map((each) =>
        (each.get(id) ?? [])
          .map((other) => numbers.get(other) ?? 0)
          .sort((a, b) => a - b)
          .join(),
      )
      .join(" ");
}

/** Groups jobs by `groupKey`. Small groups of failed jobs stay expanded, so that each job is shown by name. */
function groupSimilar(
  ids: readonly string[],
  groupKey: (id: string) => string,
  failing: ReadonlySet<string>,
): readonly (readonly string[])[] {
  return [...Map.groupBy(ids, groupKey).values()].flatMap((group) => {
    return group.length <= FAILED_EXPANDED_MAX && failing.has(group[0] ?? "") ? group.map((id) => [id]) : [group];
  });
}

/** Keeps the most important groups separate and merges the rest. */
function mergeOverflow(groups: readonly (readonly string[])[], max: number, weigh: (id: string) => number): readonly (readonly string[])[] {
  if (groups.length <= max) return groups;
  const sorted = groups.toSorted((a, b) => weigh(b[0] ?? "") - weigh(a[0] ?? ""));
  return [...sorted.slice(0, max - 1), sorted.slice(max - 1).flat()];
}
