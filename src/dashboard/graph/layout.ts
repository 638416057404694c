// Lays out a dependency graph. Positions depend only on the edges and on which jobs had failed at layout time.

import { boxesIn, type Folded, type Room } from "./collapse.ts";
import { inOrder, linesIn, type GraphSlot, type Line } from "./crossings.ts";
import { rankAll } from "./ranks.ts";
import type { Graph } from "../app/types.ts";

export type Box = Folded & { readonly x: number; readonly y: number };
type Point = readonly [x: number, y: number];
/** `near` is the position for the edge's label, close to its end. */
export type Way = Line & { readonly path: string; readonly near: Point };
export type Picture = {
  readonly boxes: readonly Box[];
  readonly ways: readonly Way[];
  readonly wide: number;
  readonly high: number;
  readonly boxWide: number;
};

export const BOX_HIGH = 46;
const BOX_MIN = 154;
const BOX_MOST = 230;
const BETWEEN = 48;
const BESIDE = 10;
/** The space reserved for a line that passes between boxes. */
const PASSING = 10;
const ROWS_MOST = 7;
const RANKS_UPRIGHT = 7;

/** Lays out left to right if there is room, and otherwise top to bottom. */
export function pictureOf(graph: Graph, self: string, wide: number): Picture {
  const ranks = rankAll(graph);
  const needed = 1 + Math.max(...ranks.values());
  const columns = Math.floor((wide + BETWEEN) / (BOX_MIN + BETWEEN));
  const isUpright = columns < Math.min(needed, 4);
  const abreast = Math.max(2, Math.floor((wide + BESIDE) / (BOX_MIN + BESIDE)));
  const room: Room = isUpright ? { ranks: RANKS_UPRIGHT, abreast } : { ranks: columns, abreast: ROWS_MOST };
  const folded = boxesIn(graph, ranks, self, room);
  const lines = linesIn(graph, folded);
  const places = inOrder(folded, lines);
  const shownRanks = 1 + Math.max(...folded.map(({ rank }) => rank));
  const inRow = isUpright
    ? Math.min(abreast, Math.max(...places.map((row) => row.filter(({ box }) => box !== undefined).length)))
    : shownRanks;
  const gap = isUpright ? BESIDE : BETWEEN;
  const boxWide = Math.min(BOX_MOST, Math.floor((wide - gap * (inRow - 1)) / inRow));
  return drawn(places, lines, isUpright, boxWide);
}

type Spot = { readonly place: GraphSlot; readonly x: number; readonly y: number };

/** Spaces the ranks evenly and centers each one. */
function drawn(rows: readonly (readonly GraphSlot[])[], lines: readonly Line[], isUpright: boolean, boxWide: number): Picture {
  const [deep, broad] = isUpright ? [BOX_HIGH, boxWide] : [boxWide, BOX_HIGH];
  const sizeOf = ({ box }: GraphSlot): number => (box === undefined ? PASSING : broad);
  const lengths = rows.map((row) => row.reduce((sum, place) => sum + sizeOf(place) + BESIDE, -BESIDE));
  const longest = Math.max(...lengths);
  const spots = new Map<string, Spot>();
  for (const [rank, row] of rows.entries()) {
    let across = (longest - (lengths[rank] ?? 0)) / 2;
    for (const place of row) {
      const along = rank * (deep + BETWEEN);
      spots.set(place.key, isUpright ? { place, x: across, y: along } : { place, x: along, y: across });
      across += sizeOf(place) + BESIDE;
    }
  }
  const length = rows.length * (deep + BETWEEN) - BETWEEN;
  const boxes = [...spots.values()].flatMap(({ place: { box }, x, y }) => (box === undefined ? [] : [{ ...box, x, y }]));
  const ways = lines.map((line) => wayOf(line, spots, isUpright, boxWide));
  const [wide, high] = isUpright ? [longest, length] : [length, longest];
  return { boxes, ways, wide, high, boxWide };
}

/** An edge runs straight through each rank and curves between ranks. */
function wayOf(line: Line, spots: ReadonlyMap<string, Spot>, isUpright: boolean, boxWide: number): Way {
  const ends = line.through.map((key): readonly [Point, Point] => {
    const { place, x, y } = spots.get(key) as Spot;
    const size = place.box === undefined ? PASSING : isUpright ? boxWide : BOX_HIGH;
    return isUpright
      ? [
          [x + size / 2, y],
          [x + size / 2, y + BOX_HIGH],
        ]
      : [
          [x, y + size / 2],
          [x + boxWide, y + size / 2],
        ];
  });
  const parts = ends.slice(1).map(([[x, y], past], i) => {
    const [, [fromX, fromY]] = ends[i] as readonly [Point, Point];
    const bend = isUpright ? `${fromX} ${(fromY + y) / 2} ${x} ${(fromY + y) / 2}` : `${(fromX + x) / 2} ${fromY} ${(fromX + x) / 2} ${y}`;
    return `C${bend} ${x} ${y}${i === ends.length - 2 ? "" : `L${past.join(" ")}`}`;
  });
  const [, start] = ends[0] as readonly [Point, Point];
  const [[endX, endY]] = ends.at(-1) as readonly [Point, Point];
  const near: Point = isUpright ? [endX, endY - BETWEEN / 3] : [endX - BETWEEN / 2, endY];
  return { ...line, path: `M${start.join(" ")}${parts.join("")}`, near };
}
