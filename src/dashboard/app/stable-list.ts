// Owns: lists that do not move while somebody reads them. Rows that are shown stay where they are and change in place; new ones wait behind
// a button.

import type { RefObject } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { nowMs } from "./live-stats.ts";

export type Held<T> = {
  readonly rows: readonly T[] | undefined;
  /** How many wait. */
  readonly fresh: number;
  /** Ids of rows that are shown and would not be any more. */
  readonly gone: ReadonlySet<string>;
  /** Shows the list as it is now. */
  readonly show: () => void;
};

/** `key` names the question: with another one the rows begin anew. */
export function useHeld<T>(items: readonly T[] | undefined, key: string, idOf: (item: T) => string): Held<T> {
  const [held, hold] = useState<{ readonly key: string; readonly rows: readonly T[] }>();
  const isNew = items !== undefined && (held === undefined || held.key !== key || held.rows.length === 0);
  useEffect(() => {
    if (isNew) hold({ key, rows: items });
  }, [isNew, key, items]);
  const now = new Map(items?.map((item) => [idOf(item), item]));
  const rows = isNew ? items : held?.key === key ? held.rows.map((row) => now.get(idOf(row)) ?? row) : undefined;
  const known = new Set(rows?.map(idOf));
  const fresh = items?.filter((item) => !known.has(idOf(item))).length ?? 0;
  const gone = new Set(items === undefined ? [] : [...known].filter((id) => !now.has(id)));
  return { rows, fresh, gone, show: () => items !== undefined && hold({ key, rows: items }) };
}

/** To be called when somebody has changed a list: it is shown as it is as soon as it is told anew. */
export function useOwnChange({ show }: Pick<Held<unknown>, "show">, items: unknown): () => void {
  const isOwn = useRef(false);
  useEffect(() => {
    if (isOwn.current) show();
    isOwn.current = false;
  }, [items]);
  return () => {
    isOwn.current = true;
  };
}

const STILL_MS = 10_000;

/** True while somebody points at, or has the focus in, what is held by `box`: rows may not come or go there now. */
export function useStill(): { readonly isStill: boolean; readonly box: RefObject<HTMLDivElement | null>; readonly moved: () => void } {
  const box = useRef<HTMLDivElement>(null);
  const movedMs = useRef(0);
  const focus = box.current?.contains(document.activeElement) === true ? document.activeElement : null;
  const hasFocus = focus?.matches(":focus-visible") ?? false;
  const moved = (): void => {
    movedMs.current = Date.now();
  };
  return { isStill: hasFocus || nowMs.value - movedMs.current < STILL_MS, box, moved };
}

/** The rows as they are now, but the same ones in the same order for as long as all shall be still. */
export function useSameRows<T>(items: readonly T[] | undefined, isStill: boolean, idOf: (item: T) => string): readonly T[] | undefined {
  const shown = useRef<readonly T[] | undefined>(undefined);
  if (items !== undefined) {
    const now = new Map(items.map((item) => [idOf(item), item]));
    shown.current = isStill && shown.current !== undefined ? shown.current.map((row) => now.get(idOf(row)) ?? row) : items;
  }
  return shown.current;
}
