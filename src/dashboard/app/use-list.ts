// Fetches what the node returns in parts: a list's rows, its totals and suggestions. Results are cached per history entry, so Back shows
// the same rows, and following a link shows current ones.

import { InfiniteQueryObserver, type InfiniteData } from "@tanstack/query-core";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { DEBOUNCE_MS, PAGES_MAX } from "../jobs/search.ts";
import { askPages, fetchApi, queryClient, type FetchOptions } from "./api.ts";
import { visit } from "./router.ts";
import { me } from "./session.ts";
import { useStableList, type HeldRows, type HoldOptions, type StableList } from "./stable-list.ts";
import { loadAged, POLL_MS, useAnswer, type Aged, type QueryResult } from "./use-query.ts";

const PAGE = 100;
const POLLED_REQUESTS_MAX = 3;
const KEPT_MS = 30 * 60_000;
export const SLOW_POLL_MS = 10_000;
/** Polling waits this many times as long as the last fetch took, so that a slow search can't keep the node busy. */
const REST_RATIO = 20;

/** `complete: false` marks a long scan. It is repeated after an action or on return to the tab, but is too costly to poll. */
type Part = { readonly cursor?: string | undefined; readonly complete?: boolean };
type Load<P> = (options: Part & FetchOptions) => Promise<P>;
type Parts<P> = Pick<QueryResult<readonly P[]>, "body" | "error" | "status"> & { readonly isLoading: boolean; readonly more: () => void };
type PartsObserver<P> = InfiniteQueryObserver<Aged<P>, Error, InfiniteData<Aged<P>>, readonly unknown[], string>;

function observe<P extends Part>(queryKey: readonly unknown[], load: Load<P>, pollMs: number): PartsObserver<P> {
  let tookMs = 0;
  return new InfiniteQueryObserver(queryClient, {
    queryKey,
    gcTime: pollMs > 0 ? KEPT_MS : POLL_MS,
    initialPageParam: "",
    queryFn: async (context) => {
      const startMs = Date.now();
      const part = await loadAged((options) => load({ ...options, cursor: context.pageParam || undefined }), context, pollMs);
      tookMs = Date.now() - startMs;
      return part;
    },
    getNextPageParam: (part) => part.cursor,
    refetchInterval: ({ state }) =>
      pollMs > 0 && state.data?.pages[0]?.complete !== false && Math.max(pollMs, REST_RATIO * tookMs) * (state.data?.pages.length ?? 1),
  });
}

/** Fetches up to `partsMax` parts, and more on request. `key` identifies what `load` fetches. If it's undefined, nothing is fetched. */
export function useParts<P extends Part>(key: string | undefined, load: Load<P>, partsMax: number, pollMs = 0): Parts<P> {
  const queryKey = [me.value?.name, visit.value, key];
  const observer = useMemo(() => observe(queryKey, load, pollMs), queryKey);
  const [, redraw] = useState<unknown>();
  const previous = useRef<typeof queryKey | undefined>(undefined);
  useEffect(() => {
    const was = previous.current;
    previous.current = queryKey;
    if (was?.[1] === visit.value && was[2] !== key) queryClient.removeQueries({ queryKey: was });
    if (key === undefined) return undefined;
    let stop = (): void => clearTimeout(timer);
    const timer = setTimeout(() => (stop = observer.subscribe(redraw)), was === undefined ? 0 : DEBOUNCE_MS);
    return () => stop();
  }, [observer]);
  const { data, error, hasNextPage, isFetching, isFetchingNextPage, isPending } = observer.getCurrentResult();
  const more = (): void => void observer.fetchNextPage();
  const wantsMore = hasNextPage && error === null && (data?.pages.length ?? 0) < partsMax;
  useEffect(() => void (wantsMore && !isFetching && more()), [wantsMore, isFetching, data]);
  const { isShown, ...refusal } = useAnswer(data?.pages[0]?.asOfMs, error ?? undefined, pollMs);
  const isLoading = key !== undefined && (isPending || isFetchingNextPage || wantsMore);
  return { body: isShown ? data?.pages : undefined, ...refusal, isLoading, more };
}

/** Builds an API path. It's called for every request, because a filter like "in the last hour" moves with the clock. */
type Path = (paging: Pick<Part, "cursor"> & { readonly limit?: number }) => string;

export function partsAt<P>(path: Path): Load<P> {
  return async (options) => (await fetchApi<P>(path({ cursor: options.cursor }), options)).body;
}

export type List<T> = StableList<T> &
  Parts<unknown> & {
    readonly next: string | undefined;
    /** The filters have changed, but the old rows are still shown. */
    readonly isStale: boolean;
    readonly isEmpty: boolean;
  };

type Options<T> = Pick<HoldOptions<T>, "lasts"> &
  Readonly<{ firstCursor?: string | undefined; order?: (rows: readonly T[]) => readonly T[] | undefined; pollMs?: number }>;

export function useList<T>(key: string, path: Path, idOf: (row: T) => string, options: Options<T> = {}): List<T> {
  const { firstCursor, order, pollMs = POLL_MS, ...holding } = options;
  const [early, setEarly] = useState<{ readonly key: string; readonly rows: readonly T[] }>();
  const load: Load<Part & { readonly rows: readonly T[] }> = async ({ cursor = firstCursor, ...request }) => {
    const onProgress = (rows: readonly T[]): void => setEarly({ key, rows });
    const address = path({ limit: PAGE });
    let complete = true;
    const pathOf = (page: number): string => {
      complete = page < POLLED_REQUESTS_MAX;
      return address;
    };
    const { body, next } = await askPages<T>(pathOf, { ...request, cursor, most: PAGE, pagesMax: PAGES_MAX, onProgress });
    return { rows: order?.(body) ?? body, cursor: next, complete };
  };
  const parts = useParts(key, load, 1, pollMs);
  const { body, error } = parts;
  // A row whose sort value changes between two pages comes twice.
  const items = useMemo(() => body && [...new Map(body.flatMap(({ rows }) => rows).map((row) => [idOf(row), row])).values()], [body]);
  const shownKey = [me.value?.name, visit.value, key, "shown"];
  const before = queryClient.getQueryData<HeldRows<T>>(shownKey);
  const { held, rows, gone } = useStableList(items, idOf, { ...holding, key: [...shownKey, body?.length].join(), before });
  const remember = useRef<() => unknown>(() => undefined);
  remember.current = () => queryClient.setQueryData(shownKey, held);
  useEffect(() => () => void remember.current(), []);
  const current = rows ?? (early?.key === key ? early.rows : undefined);
  const shown = useRef(current);
  if (current !== undefined || error !== undefined) shown.current = current;
  const next = body?.at(-1)?.cursor;
  return {
    ...parts,
    gone,
    body: shown.current,
    rows: shown.current,
    next,
    isStale: current === undefined,
    isEmpty: current?.length === 0 && next === undefined,
  };
}
