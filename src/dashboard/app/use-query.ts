// Fetches a page's data, polls while the tab is visible, and reports the data's age. Polled data is cached, so that Back shows a page at
// once. It is kept if a request fails.

import { computed } from "@preact/signals";
import { QueryObserver, type QueryFunctionContext } from "@tanstack/query-core";
import { useEffect, useRef, useState } from "preact/hooks";
import { Problem, fetchApi, errorMessage, queryClient, refresh, type FetchOptions, type FetchResult } from "./api.ts";
import { useSource } from "./freshness.ts";
import { erasureCount } from "./live-stats.ts";
import { visit } from "./router.ts";
import { me } from "./session.ts";

export type QueryResult<T> = {
  readonly body: T | undefined;
  readonly next: string | undefined;
  readonly etag: string | undefined;
  /** Why there is no body. A failure to update a body is the banner's to report. */
  readonly error: string | undefined;
  readonly status: number | undefined;
};
export type Aged<T> = T & { readonly asOfMs: number };
type Verdict = Pick<QueryResult<unknown>, "error" | "status"> & { readonly isShown: boolean };
/** It must pass `options` on to each of its requests. */
type Load<T> = (options: FetchOptions) => Promise<Pick<FetchResult<T>, "body"> & Partial<FetchResult<T>>>;

export const POLL_MS = 5_000;
/** The maximum cache age, as a fraction of the poll interval. It is below 1 so that each poll gets newer data than the last. */
const MAX_AGE_RATIO = 0.8;
/** The time that a poll may take. */
const PATIENCE_MS = 5_000;
/** The node reuses even the smallest forecast for this long. */
const FORECAST_KEPT_MS = 30_000;

// Never show what was fetched for another user, or with other grants.
const viewer = computed(() => JSON.stringify([me.value?.name, me.value?.grants]));
viewer.subscribe(() => queryClient.clear());
// Back must not show what was erased meanwhile.
erasureCount.subscribe(() => queryClient.removeQueries({ type: "inactive" }));

/** Only a poll may be answered from the node's cache, and never with something older than what the page has. */
export async function loadAged<T>(
  load: (options: FetchOptions) => Promise<T>,
  { queryKey, signal }: Pick<QueryFunctionContext, "queryKey" | "signal">,
  pollMs: number,
): Promise<Aged<T>> {
  const { dataUpdatedAt = 0, isInvalidated } = queryClient.getQueryState(queryKey) ?? {};
  const maxAgeS = dataUpdatedAt === 0 || isInvalidated ? 0 : Math.min(MAX_AGE_RATIO * pollMs, Date.now() - dataUpdatedAt) / 1_000;
  let asOfMs = Infinity;
  const onAge = (ageMs: number): void => void (asOfMs = Math.min(asOfMs, Date.now() - ageMs));
  const loaded = await load({ signal, onAge, headers: maxAgeS < 1 ? {} : { "cache-control": `max-age=${Math.floor(maxAgeS)}` } });
  return { ...loaded, asOfMs: Math.min(asOfMs, Date.now()) };
}

/** Reports an answer's age and failure. Returns whether it may still be shown, and if there is nothing to show, why. */
export function useAnswer(asOfMs: number | undefined, failure: Error | undefined, pollMs: number, keptMs = 0): Verdict {
  const status = failure instanceof Problem ? failure.status : undefined;
  const isShown = asOfMs !== undefined && status !== 403 && status !== 404;
  // An answer may have spent one interval in the node's cache, and then waits one for the next poll.
  useSource({ asOfMs: isShown ? asOfMs : undefined, maxAgeMs: pollMs === 0 ? Infinity : keptMs + 2 * pollMs + PATIENCE_MS, failure });
  return { isShown, status, error: isShown ? undefined : failure && errorMessage(failure) };
}

/** An undefined `path` disables the query. `pollMs` 0 is for what can't change. `keepPrevious` shows the old path's data while loading. */
export function useQuery<T>(path: string | undefined, pollMs = POLL_MS, keepPrevious = false): QueryResult<T> {
  return useLoader(path, (options) => fetchApi<T>(path ?? "", options), pollMs, keepPrevious);
}

/** Like `useQuery`, for data that takes several requests. `key` identifies what `load` fetches. */
export function useLoader<T>(key: string | undefined, load: Load<T>, pollMs = POLL_MS, keepPrevious = false): QueryResult<T> {
  type Answer = Aged<Awaited<ReturnType<Load<T>>>>;
  const [state, setState] = useState<{ key: string | undefined; answer?: Answer | undefined; failure?: Error | undefined }>({ key });
  // Only Back finds cached data. A page that you open anew must show the change that you just made.
  const queryKey = [key, pollMs, visit.peek()];
  useEffect(() => {
    if (key === undefined) return undefined;
    const queryFn = (context: QueryFunctionContext): Promise<Answer> => loadAged(load, context, pollMs);
    const once = pollMs === 0 ? { gcTime: 0, refetchOnWindowFocus: false } : {};
    const observer = new QueryObserver(queryClient, { queryKey, queryFn, refetchInterval: pollMs, ...once });
    return observer.subscribe(({ data, error, isFetching, isPending }) => {
      // A first request that `refresh` has cancelled is pending again, and must not wipe out the answer that is shown.
      if (isFetching || isPending) return;
      setState((previous) => ({ key, answer: data ?? (keepPrevious ? previous.answer : undefined), failure: error ?? undefined }));
    });
  }, [key, pollMs, viewer.value]);
  const own = state.key === key ? state : undefined;
  const previous = keepPrevious && key !== undefined ? state.answer : undefined;
  const answer = own?.answer ?? queryClient.getQueryData<Answer>(queryKey) ?? previous;
  const { isShown, ...refusal } = useAnswer(answer?.asOfMs, own?.failure, pollMs, key?.startsWith("/forecast") ? FORECAST_KEPT_MS : 0);
  const { body, next, etag } = (isShown ? answer : undefined) ?? {};
  return { body, next, etag, ...refusal };
}

/** Refreshes the page when one of its answers has news that the others must reflect too. `news` is undefined until it is known. */
export function useRefreshOn(news: unknown): void {
  const before = useRef(news);
  useEffect(() => {
    if (before.current !== undefined && before.current !== news) void refresh();
    before.current = news;
  }, [news]);
}

/** Starts `work` after a delay. Returns a cleanup function for useEffect, which cancels the timer and aborts the work. */
export function abortableAfter(delayMs: number, work: (signal: AbortSignal) => void): () => void {
  const stop = new AbortController();
  const timer = setTimeout(() => work(stop.signal), delayMs);
  return () => {
    stop.abort();
    clearTimeout(timer);
  };
}
