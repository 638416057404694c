// Streams an execution's output, grouped by attempt. The node resends all retained output on every connection.

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { fetchApi } from "../app/api.ts";
import { to } from "../app/router.ts";
import type { Execution } from "../app/types.ts";
import { Empty } from "../ui/page-layout.tsx";

type Chunk = { readonly attempt: number; readonly stream: string; readonly text: string };
type Output = { readonly pieces: readonly Chunk[]; readonly isWhole: boolean; readonly isCut: boolean };

const CHARS_MAX = 1_000_000;
const RETRY_MS = 3_000;
const COLOURS = new RegExp(`${String.fromCharCode(27)}\\[[\\d;]*m`, "g");

/** Merges consecutive chunks of the same stream, and drops the oldest chunks beyond `CHARS_MAX`. */
function append({ pieces, isWhole, isCut }: Output, { attempt, stream, text }: Chunk): Output {
  const last = pieces.at(-1);
  const isSame = last !== undefined && last.attempt === attempt && last.stream === stream;
  const all = isSame ? [...pieces.slice(0, -1), { ...last, text: last.text + text }] : [...pieces, { attempt, stream, text }];
  let chars = all.reduce((sum, piece) => sum + piece.text.length, 0);
  let first = 0;
  while (chars > CHARS_MAX && first < all.length - 1) chars -= all[first++]?.text.length ?? 0;
  return { pieces: all.slice(first), isWhole, isCut: isCut || first > 0 };
}

const EMPTY: Output = { pieces: [], isWhole: false, isCut: false };

/** Streams a run's output, or fetches it once if EventSource is unavailable. A finished run's output arrives all at once. */
function useOutput(id: string): Output {
  const [output, setOutput] = useState(EMPTY);
  const canStream = typeof EventSource !== "undefined";
  useEffect(() => {
    if (canStream) return undefined;
    const stop = new AbortController();
    fetchApi<readonly Chunk[]>(`/executions/${encodeURIComponent(id)}/logs`, { signal: stop.signal }).then(
      ({ body }) => setOutput({ pieces: body.filter(({ text }) => text !== ""), isWhole: true, isCut: false }),
      () => stop.signal.aborted || setOutput({ ...EMPTY, isWhole: true }),
    );
    return () => stop.abort();
  }, [id, canStream]);
  useEffect(() => {
    if (!canStream) return undefined;
    let stream: EventSource;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const open = (): void => {
      let isFirst = true;
      stream = new EventSource(`/api/v1/executions/${encodeURIComponent(id)}/logs?follow=true`);
      stream.addEventListener("open", () => (isFirst = true));
      stream.addEventListener("output", (event) => {
        const piece = JSON.parse((event as MessageEvent<string>).data) as Chunk;
        const isReplay = isFirst;
        isFirst = false;
        setOutput((previous) => append(isReplay ? EMPTY : previous, piece));
      });
      stream.addEventListener("end", () => {
        stream.close();
        setOutput((previous) => ({ ...previous, isWhole: true }));
      });
      // Reopen the stream after an HTTP error, since EventSource only reconnects by itself after a dropped connection.
      stream.addEventListener("error", () => {
        if (stream.readyState === EventSource.CLOSED) timer = setTimeout(open, RETRY_MS);
      });
    };
    open();
    return () => {
      clearTimeout(timer);
      stream?.close();
    };
  }, [id, canStream]);
  return output;
}

const TABS_MAX = 20;

/** Render with the execution id as `key`, so the state resets for each run. */
export function Outputs({ run }: { readonly run: Execution }) {
  const id = run.execution_id ?? "";
  const { pieces, isWhole, isCut } = useOutput(id);
  const [chosen, choose] = useState<number>();
  const written = new Set(pieces.map(({ attempt }) => attempt));
  const newest = Math.max(run.attempt, ...written, 0);
  // Limit the number of tabs, because a run can have tens of thousands of attempts. The download still includes every attempt.
  const offered = newest > TABS_MAX ? [...written] : Array.from({ length: newest }, (_, i) => i + 1);
  const attempts = offered.sort((a, b) => b - a).slice(0, TABS_MAX);
  const shown = chosen ?? Math.max(...written, isWhole ? 0 : run.attempt);
  const own = pieces.filter(({ attempt }) => attempt === shown);
  return (
    <div class="output">
      <p class="span">
        {attempts.length < 2 || pieces.length === 0
          ? "Output"
          : attempts.map((attempt) => (
              <button
                key={attempt}
                type="button"
                class="link"
                aria-current={attempt === shown ? "true" : undefined}
                onClick={() => choose(attempt)}
              >
                Attempt {attempt}
              </button>
            ))}
        {pieces.length === 0 ? null : (
          <a class="end" href={`/api/v1/executions/${encodeURIComponent(id)}/logs`} download={`${id}.txt`}>
            Download
          </a>
        )}
      </p>
      {isCut ? <p class="soft">Earlier output is no longer shown.</p> : null}
      {own.length === 0 ? (
        <Empty>{isWhole ? "No output. The run wrote nothing, or its node has restarted since." : "No output yet."}</Empty>
      ) : (
        <Text key={shown} pieces={own} attempt={shown} />
      )}
    </div>
  );
}

const END_PX = 24;

/** Scrolls to show new output as it arrives, unless the user has scrolled up. */
function Text({ pieces, attempt }: { readonly pieces: readonly Chunk[]; readonly attempt: number }) {
  const box = useRef<HTMLPreElement>(null);
  const [isAtEnd, setAtEnd] = useState(true);
  const goToEnd = (): void => {
    if (box.current !== null) box.current.scrollTop = box.current.scrollHeight;
  };
  useLayoutEffect(() => {
    if (isAtEnd) goToEnd();
  }, [pieces, isAtEnd]);
  const onScroll = ({ currentTarget: { scrollHeight, scrollTop, clientHeight } }: { readonly currentTarget: HTMLPreElement }): void =>
    setAtEnd(scrollHeight - scrollTop - clientHeight < END_PX);
  return (
    <>
      <pre ref={box} tabIndex={0} aria-label={`Output of attempt ${attempt}`} onScroll={onScroll}>
        {pieces.map(({ stream, text }, i) => (
          <span key={i} class={stream === "stderr" ? "failed" : ""}>
            {text.replace(COLOURS, "")}
          </span>
        ))}
      </pre>
      {isAtEnd ? null : (
        <p>
          <button type="button" class="link" onClick={() => setAtEnd(true)}>
            Jump to the end
          </button>
        </p>
      )}
    </>
  );
}

export function LinkToRun({ run, text }: { readonly run: Execution; readonly text: string }) {
  return (
    <a class="soft" href={to(["executions", run.execution_id ?? ""])}>
      {text}
    </a>
  );
}
