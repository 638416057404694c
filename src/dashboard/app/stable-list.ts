// Hooks that keep a list stable while it is being read. Visible rows update in place, and new rows appear on request.

import type { RefObject } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { erasureCount, nowMs } from "./live-stats.ts";
import { nodeNowMs } from "./node-time.ts";

export type StableList<T> = {
  readonly rows: readonly T[] | undefined;
  /** The number of new rows not shown yet. */
  readonly fresh: number;
  /** Ids of visible rows that are no longer in the data. */
  readonly gone: ReadonlySet<string>;
  readonly show: () => void;
};

/** `key` identifies the query. The list resets when `key` changes. `before` has the rows of an earlier visit, to start with. */
export function useStableList<T>(
  items: readonly T[] | undefined,
  key: string,
  idOf: (item: T) => string,
  before?: readonly T[],
): StableList<T> {
  const [held, setHeld] = useState(items && before && { key, rows: before });
  const isNew = items !== undefined && (held === undefined || held.key !== key || held.rows.length === 0);
  useEffect(() => {
    if (isNew) setHeld({ key, rows: items });
  }, [isNew, key, items]);
  const latest = new Map(items?.map((item) => [idOf(item), item]));
  useAfterErasure(items, () => setHeld((was) => was && items && { ...was, rows: was.rows.flatMap((row) => latest.get(idOf(row)) ?? []) }));
  const rows = isNew ? items : held?.key === key ? held.rows.map((row) => latest.get(idOf(row)) ?? row) : undefined;
  const known = new Set(rows?.map(idOf));
  const fresh = items?.filter((item) => !known.has(idOf(item))).length ?? 0;
  const gone = new Set(items === undefined ? [] : [...known].filter((id) => !latest.has(id)));
  return { rows, fresh, gone, show: () => items !== undefined && setHeld({ key, rows: items }) };
}

/** Calls `drop` after an erasure, and again when the items next change. A row that has left them may be one that was erased. */
function useAfterErasure(items: unknown, drop: () => void): void {
  const count = erasureCount.value;
  const seen = useRef({ count, isAwaited: false });
  useEffect(() => {
    const isAwaited = seen.current.count !== count;
    if (isAwaited || seen.current.isAwaited) drop();
    seen.current = { count, isAwaited };
  }, [count, items]);
}

/**
 * Returns a function to call when the user makes a change. New rows in the next response are then shown immediately, instead of being held
 * back until the user asks for them.
 */
export function useOwnChange({ show }: Pick<StableList<unknown>, "show">, items: unknown): () => void {
  const isOwn = useRef(false);
  useEffect(() => {
    if (isOwn.current) show();
    isOwn.current = false;
  }, [items]);
  return () => {
    isOwn.current = true;
  };
}

const FREEZE_MS = 10_000;

/** `isStill` is true while the pointer or focus is in `box`. Rows must not be added or removed during that time. */
export function useFreeze(): { readonly isStill: boolean; readonly box: RefObject<HTMLDivElement | null>; readonly moved: () => void } {
  const box = useRef<HTMLDivElement>(null);
  const movedMs = useRef(0);
  const focus = box.current?.contains(document.activeElement) === true ? document.activeElement : null;
  const hasFocus = focus?.matches(":focus-visible") ?? false;
  const moved = (): void => {
    movedMs.current = nodeNowMs();
  };
  return { isStill: hasFocus || nowMs.value - movedMs.current < FREEZE_MS, box, moved };
}

/** Returns up-to-date rows, but keeps the same set and order while `isStill` is true. */
export function useFrozenRows<T>(items: readonly T[] | undefined, isStill: boolean, idOf: (item: T) => string): readonly T[] | undefined {
  const shown = useRef<readonly T[] | undefined>(undefined);
  const [, redraw] = useState<object>();
  useAfterErasure(items, () => {
    shown.current = items;
    redraw({});
  });
  if (items !== undefined) {
    const latest = new Map(items.map((item) => [idOf(item), item]));
    shown.current = isStill && shown.current !== undefined ? shown.current.map((row) => latest.get(idOf(row)) ?? row) : items;
  }
  return shown.current;
}
