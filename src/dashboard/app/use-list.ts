// Fetches what the node returns in parts: a list's rows, its totals and suggestions. Results are cached per history entry, so Back shows
// the same rows, and following a link shows current ones.

import { InfiniteQueryObserver, type InfiniteData } from "@tanstack/query-core";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { DEBOUNCE_MS, PAGES_MAX } from "../jobs/search.ts";
import { allowCached, askPages, errorMessage, fetchApi, isNetworkError, Problem } from "./api.ts";
import { refreshCount } from "./live-stats.ts";
import { visit } from "./router.ts";
import { me } from "./session.ts";
import { useStableList, type StableList } from "./stable-list.ts";
import { queryClient, type QueryResult } from "./use-query.ts";

const PAGE = 100;
const POLLED_REQUESTS_MAX = 3;
const KEPT_MS = 30 * 60_000;
const POLL_MS = 5_000;
export const SLOW_POLL_MS = 10_000;
/** Polling waits this many times as long as the last fetch took, so that a slow search can't keep the node busy. */
const REST_RATIO = 20;

/** `complete: false` marks a long scan. It is repeated after an action or on return to the tab, but is too costly to poll. */
type Part = { readonly cursor?: string | undefined; readonly complete?: boolean };
type Load<P> = (options: Part & { readonly signal: AbortSignal }) => Promise<P>;
type Parts<P> = Pick<QueryResult<readonly P[]>, "body" | "error" | "status"> & {
  /** When the parts were fetched, if they are too costly to poll. */
  readonly asOfMs: number | undefined;
  readonly isLoading: boolean;
  readonly more: () => void;
  readonly again: () => Promise<unknown>;
};

type Observed<P> = Pick<Parts<P>, "again"> & {
  readonly observer: InfiniteQueryObserver<P, Error, InfiniteData<P>, readonly unknown[], string>;
};

function observe<P extends Part>(queryKey: readonly unknown[], load: Load<P>, pollMs: number): Observed<P> {
  let [tookMs, endedMs] = [0, Infinity];
  const observer = new InfiniteQueryObserver(queryClient, {
    queryKey,
    gcTime: pollMs > 0 ? KEPT_MS : POLL_MS,
    initialPageParam: "",
    queryFn: async ({ pageParam, signal }): Promise<P> => {
      const startMs = Date.now();
      const part = await load({
        cursor: pageParam || undefined,
        signal,
        ...(pollMs > 0 && startMs - endedMs >= pollMs && allowCached(pollMs / 1_000 - 1)),
      });
      endedMs = Date.now();
      tookMs = endedMs - startMs;
      return part;
    },
    getNextPageParam: (part: P) => part.cursor,
    refetchInterval: ({ state }) =>
      pollMs > 0 && state.data?.pages[0]?.complete !== false && Math.max(pollMs, REST_RATIO * tookMs) * (state.data?.pages.length ?? 1),
  });
  const again = (): Promise<unknown> => {
    endedMs = Infinity;
    return observer.refetch();
  };
  return { observer, again };
}

/** Fetches up to `partsMax` parts, and more on request. `key` identifies what `load` fetches. If it's undefined, nothing is fetched. */
export function useParts<P extends Part>(key: string | undefined, load: Load<P>, partsMax: number, pollMs = 0): Parts<P> {
  const queryKey = [me.value?.name, visit.value, key];
  const { observer, again } = useMemo(() => observe(queryKey, load, pollMs), queryKey);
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
  useEffect(() => void (observer.hasListeners() && again()), [refreshCount.value]);
  const { data, dataUpdatedAt, error, hasNextPage, isFetching, isFetchingNextPage, isPending } = observer.getCurrentResult();
  const more = (): void => void observer.fetchNextPage();
  const wantsMore = hasNextPage && error === null && (data?.pages.length ?? 0) < partsMax;
  useEffect(() => void (wantsMore && !isFetching && more()), [wantsMore, isFetching, data]);
  return {
    body: data?.pages,
    // The connection banner reports network errors.
    error: error === null || (data !== undefined && isNetworkError(error)) ? undefined : errorMessage(error),
    status: error instanceof Problem ? error.status : undefined,
    asOfMs: data?.pages[0]?.complete === false && !wantsMore ? dataUpdatedAt : undefined,
    isLoading: key !== undefined && (isPending || isFetchingNextPage || wantsMore),
    more,
    again,
  };
}

/** Builds an API path. It's called for every request, because a filter like "in the last hour" moves with the clock. */
type Path = (paging: Pick<Part, "cursor"> & { readonly limit?: number }) => string;

export function partsAt<P>(path: Path): Load<P> {
  return async (options) => (await fetchApi<P>(path({ cursor: options.cursor }), options)).body;
}

export type List<T> = StableList<T> &
  Omit<Parts<unknown>, "again"> & {
    readonly next: string | undefined;
    /** The filters have changed, but the old rows are still shown. */
    readonly isStale: boolean;
    readonly isEmpty: boolean;
    /** Refetches the rows. They stay in place unless `isReset` is true. */
    readonly again: (isReset?: boolean) => void;
  };

type Options<T> = Readonly<{ firstCursor?: string | undefined; order?: (rows: readonly T[]) => readonly T[] | undefined; pollMs?: number }>;

export function useList<T>(key: string, path: Path, idOf: (row: T) => string, options: Options<T> = {}): List<T> {
  const { firstCursor, order, pollMs = POLL_MS } = options;
  const [early, setEarly] = useState<{ readonly key: string; readonly rows: readonly T[] }>();
  const [resets, setResets] = useState(0);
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
  const held = useStableList(items, [...shownKey, body?.length, resets].join(), idOf, queryClient.getQueryData<readonly T[]>(shownKey));
  const remember = useRef<() => unknown>(() => undefined);
  remember.current = () => queryClient.setQueryData(shownKey, held.rows);
  useEffect(() => () => void remember.current(), []);
  const current = held.rows ?? (early?.key === key ? early.rows : undefined);
  const shown = useRef(current);
  if (current !== undefined || error !== undefined) shown.current = current;
  const next = body?.at(-1)?.cursor;
  return {
    ...parts,
    ...held,
    body: shown.current,
    rows: shown.current,
    next,
    isStale: current === undefined,
    isEmpty: current?.length === 0 && next === undefined,
    again: (isReset) => void parts.again().then(() => isReset && setResets((n) => n + 1)),
  };
}
