// Keeps a large graph readable by collapsing jobs into shared boxes: jobs with the same dependencies, and jobs that are too far away.

import { neighbours, sidesFrom, type Side } from "./ranks.ts";
import type { Graph } from "../app/types.ts";

/** One or more jobs in a box, named after the first. `isFar` marks the box for all jobs beyond the visible ranks. */
export type Folded = { readonly ids: readonly string[]; readonly rank: number; readonly side: Side; readonly isFar: boolean };
export type Room = { readonly ranks: number; readonly abreast: number };

const LOUD_APART = 3;
const weights: Readonly<Record<Side, number>> = { self: 8, before: 2, after: 2, beside: 0 };

export function isLoud({ last_status: last }: Graph["nodes"][number]): boolean {
  return last === "failed" || last === "unknown";
}

export function boxesIn(graph: Graph, ranks: ReadonlyMap<string, number>, self: string, room: Room): readonly Folded[] {
  const own = ranks.get(self) ?? 0;
  const last = Math.max(...ranks.values());
  const [first, end] = windowOf(own, last, room.ranks);
  const sides = sidesFrom(graph, self);
  const loud = new Set(graph.nodes.filter(isLoud).map(({ job_id: id }) => id));
  const weigh = (id: string): number => weights[sides.get(id) ?? "beside"] + (loud.has(id) ? 1 : 0);
  const hanging = hangingOf(graph);
  const rows = new Map<number, string[]>();
  for (const id of [...ranks.keys()].sort((a, b) => a.localeCompare(b, "en", { numeric: true }))) {
    const rank = Math.min(end, Math.max(first, ranks.get(id) ?? 0)) - first;
    rows.set(rank, [...(rows.get(rank) ?? []), id]);
  }
  return [...rows].flatMap(([rank, ids]) => {
    // All jobs beyond either edge of the window share one box.
    const isFar = (rank === 0 && first > 0) || (rank === end - first && end < last);
    const alike = (id: string): string => `${loud.has(id)} ${sides.get(id)} ${hanging(id)}`;
    const groups = isFar ? [ids] : ids.length <= room.abreast ? ids.map((id) => [id]) : grouped(ids, alike, loud);
    return fitting(groups, room.abreast, weigh).map((held) => {
      return { ids: held, rank, side: sides.get(held[0] ?? "") ?? "beside", isFar: isFar && held.length > 1 };
    });
  });
}

/** Returns the visible range of ranks, centered on `own` where possible. */
function windowOf(own: number, last: number, most: number): readonly [number, number] {
  const half = Math.floor((most - 1) / 2);
  const first = Math.max(0, Math.min(own - half, last - most + 1));
  return [first, Math.min(last, first + most - 1)];
}

/** Returns a comparable key made from a job's upstream and downstream jobs. */
function hangingOf(graph: Graph): (id: string) => string {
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

/** Small groups of failed jobs stay expanded, so each is shown by name. */
function grouped(ids: readonly string[], alike: (id: string) => string, loud: ReadonlySet<string>): readonly (readonly string[])[] {
  return [...Map.groupBy(ids, alike).values()].flatMap((group) => {
    return group.length <= LOUD_APART && loud.has(group[0] ?? "") ? group.map((id) => [id]) : [group];
  });
}

/** Keeps the most important groups separate and merges the rest. */
function fitting(groups: readonly (readonly string[])[], most: number, weigh: (id: string) => number): readonly (readonly string[])[] {
  if (groups.length <= most) return groups;
  const sorted = groups.toSorted((a, b) => weigh(b[0] ?? "") - weigh(a[0] ?? ""));
  return [...sorted.slice(0, most - 1), sorted.slice(most - 1).flat()];
}
