// Orders the boxes within each rank (a layer of the graph) so that few edges cross. Long edges are routed between the boxes.

import type { JobGroup } from "./collapse.ts";
import type { Graph } from "../app/types.ts";

/** A position within a rank. It holds either a box or a gap for an edge that passes through the rank. */
export type GraphSlot = { readonly key: string; readonly box?: JobGroup };
/** An edge between two boxes. `through` lists the keys of the slots along it. */
export type Line = { readonly key: string; readonly through: readonly string[]; readonly isOnWay: boolean };

const SWEEPS = 8;

export function boxKey({ ids }: Pick<JobGroup, "ids">): string {
  return ids[0] ?? "";
}

/** Returns the lines between boxes. Two connected boxes get a single line, no matter how many jobs they hold. */
export function linesIn({ edges }: Pick<Graph, "edges">, boxes: readonly JobGroup[]): readonly Line[] {
  const holders = new Map(boxes.flatMap((box) => box.ids.map((id) => [id, box])));
  const lines = new Map<string, Line>();
  for (const edge of edges) {
    const [from, to] = [holders.get(edge.from), holders.get(edge.to)];
    if (from === undefined || to === undefined || from === to) continue;
    const key = lineKey(from, to);
    if (lines.has(key)) continue;
    // Long lines from the same box share a route for as long as possible.
    const passed = Array.from({ length: Math.max(0, to.rank - from.rank - 1) }, (_, i) => `${boxKey(from)} ${from.rank + 1 + i}`);
    const isOnWay = ["before", "after"].some((side) => [from, to].every((box) => box.side === side || box.side === "self"));
    lines.set(key, { key, through: [boxKey(from), ...passed, boxKey(to)], isOnWay });
  }
  return [...lines.values()];
}

export function lineKey(from: Pick<JobGroup, "ids">, to: Pick<JobGroup, "ids">): string {
  return `${boxKey(from)} ${boxKey(to)}`;
}

export function orderSlots(boxes: readonly JobGroup[], lines: readonly Line[]): readonly (readonly GraphSlot[])[] {
  const rows: GraphSlot[][] = Array.from({ length: 1 + Math.max(...boxes.map(({ rank }) => rank)) }, () => []);
  for (const box of boxes) rows[box.rank]?.push({ key: boxKey(box), box });
  for (const key of new Set(lines.flatMap(({ through }) => through.slice(1, -1)))) rows[Number(/\d+$/.exec(key)?.[0])]?.push({ key });
  const [back, ahead] = [new Map<string, Set<string>>(), new Map<string, Set<string>>()];
  for (const { through } of lines)
    for (const [i, key] of through.slice(1).entries()) {
      link(back, key, through[i] ?? "");
      link(ahead, through[i] ?? "", key);
    }
  for (let sweep = 0; sweep < SWEEPS; sweep++) {
    const isBack = sweep % 2 === 0;
    for (let i = 1; i < rows.length; i++) {
      const rank = isBack ? i : rows.length - 1 - i;
      rows[rank] = sortByBarycenter(rows[rank] ?? [], rows[rank + (isBack ? -1 : 1)] ?? [], isBack ? back : ahead);
    }
  }
  return rows;
}

function link(links: Map<string, Set<string>>, from: string, to: string): void {
  links.set(from, (links.get(from) ?? new Set()).add(to));
}

/** Barycenter heuristic: sorts slots by the mean position of their neighbors. Slots without neighbors keep their position. */
function sortByBarycenter(
  row: readonly GraphSlot[],
  other: readonly GraphSlot[],
  ties: ReadonlyMap<string, ReadonlySet<string>>,
): GraphSlot[] {
  const at = new Map(other.map(({ key }, i) => [key, i - (other.length - 1) / 2]));
  const wanted = new Map(
    row.map(({ key }, i) => {
      const places = [...(ties.get(key) ?? [])].map((each) => at.get(each) ?? 0);
      return [key, places.length === 0 ? i - (row.length - 1) / 2 : places.reduce((sum, each) => sum + each, 0) / places.length];
    }),
  );
  return row.toSorted((a, b) => (wanted.get(a.key) ?? 0) - (wanted.get(b.key) ?? 0));
}
