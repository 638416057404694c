// Lays out a dependency graph. Positions depend only on the edges and on which jobs had failed at layout time.

import { collapseJobs, type JobGroup, type GridSize } from "./collapse.ts";
import { orderSlots, linesIn, type GraphSlot, type Line } from "./crossings.ts";
import { rankAll } from "./ranks.ts";
import type { Graph } from "../app/types.ts";

export type Box = JobGroup & { readonly x: number; readonly y: number };
type Point = readonly [x: number, y: number];
/** `near` is the position for the edge's label, close to its end. */
export type EdgePath = Line & { readonly path: string; readonly near: Point };
export type GraphLayout = {
  readonly boxes: readonly Box[];
  readonly ways: readonly EdgePath[];
  readonly wide: number;
  readonly high: number;
  readonly boxWide: number;
};

export const BOX_HEIGHT = 46;
const BOX_MIN = 154;
const BOX_MAX = 230;
const RANK_GAP = 48;
const BOX_GAP = 10;
/** The space reserved for a line that passes between boxes. */
const LINE_SLOT = 10;
const ROWS_MAX = 7;
const VERTICAL_RANKS = 7;

/** Lays out left to right if there is room, and otherwise top to bottom. */
export function layOutGraph(graph: Graph, self: string, wide: number): GraphLayout {
  const ranks = rankAll(graph);
  const needed = 1 + Math.max(...ranks.values());
  const columns = Math.floor((wide + RANK_GAP) / (BOX_MIN + RANK_GAP));
  const isVertical = columns < Math.min(needed, 4);
  const abreast = Math.max(2, Math.floor((wide + BOX_GAP) / (BOX_MIN + BOX_GAP)));
  const room: GridSize = isVertical ? { ranks: VERTICAL_RANKS, abreast } : { ranks: columns, abreast: ROWS_MAX };
  const folded = collapseJobs(graph, ranks, self, room);
  const lines = linesIn(graph, folded);
  const places = orderSlots(folded, lines);
  const shownRanks = 1 + Math.max(...folded.map(({ rank }) => rank));
  const inRow = isVertical
    ? Math.min(abreast, Math.max(...places.map((row) => row.filter(({ box }) => box !== undefined).length)))
    : shownRanks;
  const gap = isVertical ? BOX_GAP : RANK_GAP;
  const boxWide = Math.min(BOX_MAX, Math.floor((wide - gap * (inRow - 1)) / inRow));
  return position(places, lines, isVertical, boxWide);
}

type Spot = { readonly place: GraphSlot; readonly x: number; readonly y: number };

/** Spaces the ranks evenly and centers each one. */
function position(rows: readonly (readonly GraphSlot[])[], lines: readonly Line[], isVertical: boolean, boxWide: number): GraphLayout {
  const [deep, broad] = isVertical ? [BOX_HEIGHT, boxWide] : [boxWide, BOX_HEIGHT];
  const sizeOf = ({ box }: GraphSlot): number => (box === undefined ? LINE_SLOT : broad);
  const lengths = rows.map((row) => row.reduce((sum, place) => sum + sizeOf(place) + BOX_GAP, -BOX_GAP));
  const longest = Math.max(...lengths);
  const spots = new Map<string, Spot>();
  for (const [rank, row] of rows.entries()) {
    let across = (longest - (lengths[rank] ?? 0)) / 2;
    for (const place of row) {
      const along = rank * (deep + RANK_GAP);
      spots.set(place.key, isVertical ? { place, x: across, y: along } : { place, x: along, y: across });
      across += sizeOf(place) + BOX_GAP;
    }
  }
  const length = rows.length * (deep + RANK_GAP) - RANK_GAP;
  const boxes = [...spots.values()].flatMap(({ place: { box }, x, y }) => (box === undefined ? [] : [{ ...box, x, y }]));
  const ways = lines.map((line) => routeEdge(line, spots, isVertical, boxWide));
  const [wide, high] = isVertical ? [longest, length] : [length, longest];
  return { boxes, ways, wide, high, boxWide };
}

/** An edge runs straight through each rank and curves between ranks. */
function routeEdge(line: Line, spots: ReadonlyMap<string, Spot>, isVertical: boolean, boxWide: number): EdgePath {
  const ends = line.through.map((key): readonly [Point, Point] => {
    const { place, x, y } = spots.get(key) as Spot;
    const size = place.box === undefined ? LINE_SLOT : isVertical ? boxWide : BOX_HEIGHT;
    return isVertical
      ? [
          [x + size / 2, y],
          [x + size / 2, y + BOX_HEIGHT],
        ]
      : [
          [x, y + size / 2],
          [x + boxWide, y + size / 2],
        ];
  });
  const parts = ends.slice(1).map(([[x, y], past], i) => {
    const [, [fromX, fromY]] = ends[i] as readonly [Point, Point];
    const bend = isVertical ? `${fromX} ${(fromY + y) / 2} ${x} ${(fromY + y) / 2}` : `${(fromX + x) / 2} ${fromY} ${(fromX + x) / 2} ${y}`;
    return `C${bend} ${x} ${y}${i === ends.length - 2 ? "" : `L${past.join(" ")}`}`;
  });
  const [, start] = ends[0] as readonly [Point, Point];
  const [[endX, endY]] = ends.at(-1) as readonly [Point, Point];
  const near: Point = isVertical ? [endX, endY - RANK_GAP / 3] : [endX - RANK_GAP / 2, endY];
  return { ...line, path: `M${start.join(" ")}${parts.join("")}`, near };
}
