// Keeps a list stable while it is being read. Visible rows update in place, and the banner offers the rows that are held back.

import { useRef, useState } from "preact/hooks";
import { catchUpCount, useSource } from "./freshness.ts";
import { erasureCount, nowMs } from "./live-stats.ts";
import { nodeNowMs } from "./node-time.ts";

/** `asOfMs` is when the rows last matched the data. */
export type HeldRows<T> = { readonly key: string; readonly rows: readonly T[]; readonly asOfMs: number };

export type StableList<T> = {
  readonly rows: readonly T[] | undefined;
  /** Ids of visible rows that are no longer in the data. */
  readonly gone: ReadonlySet<string>;
};

export type HoldOptions<T> = {
  /** The list resets when this changes. */
  readonly key?: string;
  /** Whether rows stay in place. By default they do, unless there are none. */
  readonly isStill?: boolean;
  /** Whether a row is still true after it has dropped off the end of the list. */
  readonly lasts?: (row: T) => boolean;
  /** The rows of an earlier visit, to start with. */
  readonly before?: HeldRows<T> | undefined;
};

export function useStableList<T>(
  items: readonly T[] | undefined,
  idOf: (item: T) => string,
  { key = "", isStill, lasts, before }: HoldOptions<T> = {},
): StableList<T> & { readonly held: HeldRows<T> | undefined } {
  const held = useRef(before);
  const catchUps = useRef(catchUpCount.value);
  const latest = new Map(items?.map((item) => [idOf(item), item]));
  const isErased = useErasure(items);
  const kept = held.current?.key === key && catchUps.current === catchUpCount.value ? held.current : undefined;
  const isHeld = kept !== undefined && (items === undefined || (isStill ?? kept.rows.length > 0));
  const rows = isHeld ? kept.rows.flatMap((row) => latest.get(idOf(row)) ?? (isErased ? [] : [row])) : items;
  const shown = new Set(rows?.map(idOf));
  const gone = new Set(items && rows?.filter((row) => !latest.has(idOf(row)) && !lasts?.(row)).map(idOf));
  const newRows = [...latest.keys()].filter((id) => !shown.has(id)).length;
  const asOfMs = newRows + gone.size > 0 ? kept?.asOfMs : undefined;
  held.current = rows && { key, rows, asOfMs: asOfMs ?? Date.now() };
  catchUps.current = catchUpCount.value;
  useSource({ asOfMs, maxAgeMs: 0, newRows, goneRows: gone.size });
  return { rows, gone, held: held.current };
}

/** True from an erasure until the items have changed. A row that leaves them in that time may be one that was erased. */
function useErasure(items: unknown): boolean {
  const seen = useRef({ count: erasureCount.value, items });
  const isErased = seen.current.count !== erasureCount.value;
  if (seen.current.items !== items) seen.current = { count: erasureCount.value, items };
  return isErased;
}

const FREEZE_MS = 10_000;

/** `isStill` is true for a while after the user has pointed or typed in the element that has `handlers`. Rows must not move then. */
export function useFreeze(): { readonly isStill: boolean; readonly handlers: Readonly<Record<string, () => void>> } {
  const [untilMs, hold] = useState(0);
  // Rounded, so that a moving pointer redraws the page only once a second.
  const touch = (): void => hold(Math.floor(nodeNowMs() / 1_000) * 1_000 + FREEZE_MS);
  return { isStill: nowMs.value < untilMs, handlers: { onPointerMove: touch, onPointerDown: touch, onKeyUp: touch } };
}
