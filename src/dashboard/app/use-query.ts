// Fetches a page's data and polls while the tab is visible. Existing data is kept if a request fails, and is refetched on reconnect.

import { useEffect, useRef, useState } from "preact/hooks";
import { ask, isSilence, sharing, textOf, type Answer } from "./api.ts";
import { returns } from "./live-stats.ts";

export type Asked<T> = {
  readonly body: T | undefined;
  readonly next: string | undefined;
  readonly etag: string | undefined;
  readonly error: string | undefined;
  readonly status: number | undefined;
  readonly again: () => void;
};

const EVERY_MS = 5_000;
/** The maximum cache age as a fraction of the poll interval, so a cached response is still newer than the previous one. */
const AGE_SHARE = 0.8;

type Kept<T> = { path: string | undefined; answer?: Answer<T>; error?: string; status?: number };

/** An undefined `path` disables the query, and `everyMs` 0 disables polling. `keeps` shows the old path's data while loading. */
export function useAnswer<T>(path: string | undefined, everyMs = EVERY_MS, keeps = false): Asked<T> {
  const [kept, keep] = useState<Kept<T>>({ path });
  const again = useRef<() => void>(() => undefined);
  useEffect(() => {
    if (path === undefined) return undefined;
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const shared = sharing(Math.floor((AGE_SHARE * everyMs) / 1_000));
    const once = async (isLookingOn = false): Promise<void> => {
      clearTimeout(timer);
      try {
        if (!document.hidden) {
          const answer = await ask<T>(path, { signal: stop.signal, ...(isLookingOn ? shared : {}) });
          keep({ path, answer });
        }
      } catch (error) {
        if (stop.signal.aborted) return;
        const status = error !== null && typeof error === "object" && "status" in error ? Number(error.status) : undefined;
        keep((was) => {
          const there: Kept<T> = keeps || was.path === path ? was : { path };
          // The connection banner reports network errors, so leave the page as it is.
          if (isSilence(error) && there.answer !== undefined) return { ...there, path };
          return { ...there, path, error: textOf(error), ...(status === undefined ? {} : { status }) };
        });
      }
      if (everyMs > 0 && !stop.signal.aborted) timer = setTimeout(() => void once(true), everyMs);
    };
    again.current = () => void once();
    void once();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [path, everyMs, returns.value]);
  const own = keeps || kept.path === path ? kept : undefined;
  const { body, next, etag } = own?.answer ?? {};
  return { body, next, etag, error: own?.error, status: own?.status, again: () => again.current() };
}

/** Starts `work` after a delay. Returns an effect's cleanup, which cancels or aborts it. */
export function abortableAfter(delayMs: number, work: (signal: AbortSignal) => void): () => void {
  const stop = new AbortController();
  const timer = setTimeout(() => work(stop.signal), delayMs);
  return () => {
    stop.abort();
    clearTimeout(timer);
  };
}
