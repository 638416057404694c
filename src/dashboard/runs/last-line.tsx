// Shows a failed command's last output line next to its exit code. Lines are fetched as they become visible, two at a time, and cached.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Problem, fetchApi } from "../app/api.ts";
import { lastLineOf, type OutputPiece } from "./describe.ts";
import { erasureCount } from "../app/live-stats.ts";
import { me, rights } from "../app/session.ts";

const CACHE_MAX = 200;
const cache = new Map<string, string>();
/** Two request queues. Each one sends a single request at a time. */
const lanes: Promise<unknown>[] = [Promise.resolve(), Promise.resolve()];

type LastLineProps = {
  /** The id of a finished execution. */
  readonly id: string | null | undefined;
  readonly error: string | null | undefined;
  /** The number of the execution's last attempt, if known. */
  readonly attempt?: number;
  /** A prefix that is only rendered if there is a line to show. */
  readonly lead?: ComponentChildren;
};

/** Whether to add the last output line to an error. Only a bare exit code needs it, since other errors explain themselves. */
export function wantsLine(error: string | null | undefined): boolean {
  return /^exit code \d+$/.test(error ?? "") && rights.value.mayAnywhere("logs:read");
}

export function LastLine({ id, error, attempt, lead }: LastLineProps): ComponentChildren {
  return id && wantsLine(error) ? <Line key={`${id} ${erasureCount.value}`} id={id} attempt={attempt} lead={lead} /> : null;
}

type LineProps = { readonly id: string; readonly attempt: number | undefined; readonly lead: ComponentChildren };

function Line({ id, attempt, lead }: LineProps): ComponentChildren {
  // Cache per user, since the next user of this tab may not be allowed to read the output.
  const key = `${me.value?.name} ${erasureCount.value} ${id} ${attempt}`;
  const [line, setLine] = useState(cache.get(key));
  const span = useRef<HTMLSpanElement>(null);
  useEffect(() => {
    const parent = span.current?.parentElement;
    if (line !== undefined || !parent) return undefined;
    let isVisible = false;
    let isQueued = false;
    const load = async (): Promise<void> => {
      if (isVisible) setLine(cache.get(key) ?? (await fetchLine(key, id, attempt)));
      isQueued = false;
    };
    const observer = new IntersectionObserver((entries) => {
      isVisible = entries.at(-1)?.isIntersecting === true;
      if (!isVisible || isQueued) return;
      isQueued = true;
      lanes.push((lanes.shift() ?? Promise.resolve()).then(load));
    });
    observer.observe(parent);
    return () => {
      isVisible = false;
      observer.disconnect();
    };
  }, [key, id, attempt, line]);
  return (
    <span ref={span} title={line}>
      {line ? lead : null}
      {line ? `: ${line}` : ""}
    </span>
  );
}

/** Returns undefined if the output is unavailable, in which case only the error is shown. */
async function fetchLine(key: string, id: string, attempt: number | undefined): Promise<string | undefined> {
  const line = await fetchApi<OutputPiece[]>(`/executions/${encodeURIComponent(id)}/logs`).then(
    ({ body }) => lastLineOf(body, attempt),
    (error: unknown) => (error instanceof Problem && error.status === 404 ? "" : undefined),
  );
  if (line !== undefined) cache.set(key, line);
  if (cache.size > CACHE_MAX) cache.delete(cache.keys().next().value ?? "");
  return line;
}
