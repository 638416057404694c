// Streams an execution's output, grouped by attempt. The node resends all retained output on every connection.

import { useEffect, useMemo, useState } from "preact/hooks";
import { Problem, errorMessage, fetchApi, readUrl } from "../app/api.ts";
import { erasureCount } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import type { Execution } from "../app/types.ts";
import { Empty } from "../ui/page-layout.tsx";
import type { OutputPiece } from "./describe.ts";
import { appendOutput, logLines, type KeptOutput } from "./log-lines.ts";
import { LogViewer } from "./log-viewer.tsx";
import { attemptNumber } from "./attempts.tsx";

type Output = KeptOutput & { readonly isWhole?: boolean; readonly error?: string };

const RETRY_MS = 3_000;
/** Output is rendered in batches, so that a flood of it leaves time for the user's input. */
const BATCH_MS = 200;
const EMPTY: Output = { pieces: [], dropped: {} };

/** Streams a run's output, or fetches it once if EventSource is unavailable. A finished run's output arrives all at once. */
function useOutput(path: string): Output {
  const [output, setOutput] = useState(EMPTY);
  useEffect(() => {
    let [kept, batch] = [EMPTY, [] as OutputPiece[]];
    let stream: EventSource | undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const flush = (isWhole: boolean): void => {
      clearTimeout(timer);
      kept = { ...appendOutput(kept, batch.splice(0)), isWhole };
      setOutput(kept);
    };
    const explain = (error: unknown): void => {
      // A 404 is retried, because it may only mean that there is no output yet.
      if (error instanceof Problem && error.status === 403) clearTimeout(timer);
      setOutput({ ...kept, error: `The output can't be shown: ${errorMessage(error)}.` });
    };
    const open = (): void => {
      stream = new EventSource(readUrl(`${path}?follow=true`));
      stream.addEventListener("open", () => ([kept, batch] = [EMPTY, []]));
      stream.addEventListener("output", ({ data }: MessageEvent<string>) => {
        if (batch.push(JSON.parse(data) as OutputPiece) === 1) timer = setTimeout(() => flush(false), BATCH_MS);
      });
      stream.addEventListener("end", () => {
        stream?.close();
        flush(true);
      });
      // Reopen the stream after an HTTP error, since EventSource only reconnects by itself after a dropped connection.
      stream.addEventListener("error", () => {
        if (batch.length > 0) flush(false);
        if (stream?.readyState !== EventSource.CLOSED) return;
        timer = setTimeout(open, RETRY_MS);
        // EventSource doesn't reveal the error.
        if (kept.pieces.length === 0) fetchApi(path).catch(explain);
      });
    };
    const showAll = (pieces: OutputPiece[]): void => setOutput({ ...appendOutput(EMPTY, pieces), isWhole: true });
    if (typeof EventSource !== "undefined") open();
    else fetchApi<OutputPiece[]>(path).then(({ body }) => showAll(body), explain);
    return () => {
      clearTimeout(timer);
      stream?.close();
    };
  }, [path, erasureCount.value]);
  return output;
}

/** A run can have tens of thousands of attempts. The download includes them all. */
const ATTEMPTS_MAX = 100;

/** Render with the execution id as `key`, so the state resets for each run. */
export function Outputs({ run }: { readonly run: Execution }) {
  const path = `/executions/${encodeURIComponent(run.execution_id ?? "")}/logs`;
  const { pieces, dropped, isWhole, error } = useOutput(path);
  const [chosen = 0, choose] = useState<number>();
  const attempts = [...new Set(pieces.map(({ attempt }) => attempt))].sort((a, b) => b - a).slice(0, ATTEMPTS_MAX);
  const shown = attempts.includes(chosen) ? chosen : attempts[0];
  const lines = useMemo(() => logLines(pieces.filter(({ attempt }) => attempt === shown)), [pieces, shown]);
  const hasFailed = run.status === "failed" || run.detail === "retrying" || (shown ?? 0) < run.attempt;
  if (shown === undefined)
    return (
      <div class="output">
        <Empty>{error ?? (isWhole ? "No output. The run wrote nothing, or its output is no longer kept." : "No output yet.")}</Empty>
      </div>
    );
  return (
    <LogViewer lines={lines} dropped={dropped[shown] ?? 0} label={`Output of attempt ${shown}`} isLive={!isWhole} hasFailed={hasFailed}>
      {Object.keys(dropped).length > 0 ? "Earlier output is no longer shown." : null}
      {Math.max(run.attempt, ...attempts) < 2 ? null : (
        <select aria-label="Attempt" value={shown} onChange={({ currentTarget }) => choose(Number(currentTarget.value))}>
          {attempts.map((attempt) => (
            <option key={attempt} value={attempt}>
              {attemptLabel(run, attempt)}
            </option>
          ))}
        </select>
      )}
      <a href={readUrl(path)} download={`${run.execution_id}.txt`}>
        Download
      </a>
    </LogViewer>
  );
}

/** An attempt that slept has written its output in several parts. */
function attemptLabel(run: Execution, start: number): string {
  const number = attemptNumber(run, start);
  let part = 1;
  while (attemptNumber(run, start - part) === number) part++;
  return part === 1 ? `Attempt ${number}` : `Attempt ${number}, part ${part}`;
}

export function LinkToRun({ run, text }: { readonly run: Execution; readonly text: string }) {
  return (
    <a class="soft" href={to(["executions", run.execution_id ?? ""])}>
      {text}
    </a>
  );
}
