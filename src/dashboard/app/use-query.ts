// Fetches a page's data and polls while the tab is visible. Existing data is kept if a request fails, and is refetched on reconnect.

import { useEffect, useRef, useState } from "preact/hooks";
import { fetchApi, isNetworkError, allowCached, errorMessage, type FetchResult } from "./api.ts";
import { refreshCount } from "./live-stats.ts";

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

type QueryState<T> = { path: string | undefined; answer?: FetchResult<T>; error?: string; status?: number };

/** An undefined `path` disables the query, and `pollMs` 0 disables polling. `keepPrevious` shows the old path's data while loading. */
export function useQuery<T>(path: string | undefined, pollMs = POLL_MS, keepPrevious = false): QueryResult<T> {
  const [state, setState] = useState<QueryState<T>>({ path });
  const refetch = useRef<() => void>(() => undefined);
  useEffect(() => {
    if (path === undefined) return undefined;
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const shared = allowCached(Math.floor((MAX_AGE_RATIO * pollMs) / 1_000));
    const load = async (isPoll = false): Promise<void> => {
      clearTimeout(timer);
      try {
        if (!document.hidden) {
          const answer = await fetchApi<T>(path, { signal: stop.signal, ...(isPoll ? shared : {}) });
          setState({ path, answer });
        }
      } catch (error) {
        if (stop.signal.aborted) return;
        const status = error !== null && typeof error === "object" && "status" in error ? Number(error.status) : undefined;
        setState((previous) => {
          const base: QueryState<T> = keepPrevious || previous.path === path ? previous : { path };
          // The connection banner reports network errors, so leave the page as it is.
          if (isNetworkError(error) && base.answer !== undefined) return { ...base, path };
          return { ...base, path, error: errorMessage(error), ...(status === undefined ? {} : { status }) };
        });
      }
      if (pollMs > 0 && !stop.signal.aborted) timer = setTimeout(() => void load(true), pollMs);
    };
    refetch.current = () => void load();
    void load();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [path, pollMs, refreshCount.value]);
  const current = keepPrevious || state.path === path ? state : undefined;
  const { body, next, etag } = current?.answer ?? {};
  return { body, next, etag, error: current?.error, status: current?.status, again: () => refetch.current() };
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
