// Fetches a page's data and polls while the tab is visible. Polled data is cached, so that Back shows a page at once. It is kept if a
// request fails, and is refetched on reconnect.

import { computed } from "@preact/signals";
import { QueryClient, QueryObserver } from "@tanstack/query-core";
import { useEffect, useRef, useState } from "preact/hooks";
import { Problem, fetchApi, isNetworkError, allowCached, errorMessage, type FetchResult } from "./api.ts";
import { erasureCount, refreshCount } from "./live-stats.ts";
import { visit } from "./router.ts";
import { me } from "./session.ts";

export type QueryResult<T> = {
  readonly body: T | undefined;
  readonly next: string | undefined;
  readonly etag: string | undefined;
  readonly error: string | undefined;
  readonly status: number | undefined;
  readonly again: () => void;
};

const POLL_MS = 5_000;
/** The maximum cache age, as a fraction of the poll interval. It is below 1 so that each poll gets newer data than the last. */
const MAX_AGE_RATIO = 0.8;

// The node may be reachable even when the browser thinks that it is offline. Polling takes the place of retries.
export const queryClient = new QueryClient({ defaultOptions: { queries: { networkMode: "always", retry: false } } });
queryClient.mount();

// Never show what was fetched for another user, or with other grants.
const viewer = computed(() => JSON.stringify([me.value?.name, me.value?.grants]));
viewer.subscribe(() => queryClient.clear());
// Back must not show what was erased meanwhile.
erasureCount.subscribe(() => queryClient.removeQueries({ type: "inactive" }));

type QueryState<T> = {
  readonly path: string | undefined;
  readonly answer?: FetchResult<T> | undefined;
  readonly failure?: Error | undefined;
};

/** An undefined `path` disables the query, and `pollMs` 0 disables polling. `keepPrevious` shows the old path's data while loading. */
export function useQuery<T>(path: string | undefined, pollMs = POLL_MS, keepPrevious = false): QueryResult<T> {
  const [state, setState] = useState<QueryState<T>>({ path });
  const refetch = useRef<() => void>(() => undefined);
  // Only Back finds cached data. A page that you open anew must show the change that you just made.
  const queryKey = [path, pollMs, visit.peek()];
  useEffect(() => {
    if (path === undefined) return undefined;
    let isPoll = false;
    const queryFn = ({ signal }: { readonly signal: AbortSignal }): Promise<FetchResult<T>> =>
      fetchApi<T>(path, { signal, ...(isPoll ? allowCached(Math.floor((MAX_AGE_RATIO * pollMs) / 1_000)) : {}) });
    // What isn't polled may be the basis of a change, like a diff, so it is neither cached nor replaced while the user reads it.
    const once = pollMs === 0 ? { gcTime: 0, refetchOnWindowFocus: false } : {};
    const observer = new QueryObserver(queryClient, { queryKey, queryFn, refetchInterval: pollMs, ...once });
    refetch.current = () => {
      isPoll = false;
      void observer.refetch();
    };
    return observer.subscribe(({ data, error, isFetching }) => {
      if (isFetching) return;
      isPoll = true;
      setState((previous) => ({ path, answer: data ?? (keepPrevious ? previous.answer : undefined), failure: error ?? undefined }));
    });
  }, [path, pollMs, refreshCount.value, viewer.value]);
  const own = state.path === path ? state : undefined;
  const answer = own?.answer ?? queryClient.getQueryData<FetchResult<T>>(queryKey) ?? (keepPrevious ? state.answer : undefined);
  // The connection banner reports network errors, so leave the page as it is.
  const failure = answer !== undefined && isNetworkError(own?.failure) ? undefined : own?.failure;
  const status = failure instanceof Problem ? failure.status : undefined;
  const { body, next, etag } = (status === 403 || status === 404 ? undefined : answer) ?? {};
  return { body, next, etag, error: failure && errorMessage(failure), status, again: () => refetch.current() };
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
