// Merges a run's steps, waits, children and hook into one timeline, and folds the long stretches in which nothing is wrong.

import { orElse } from "../base/values.ts";
import { count } from "./humanize.ts";
import type { DescribedRun } from "./responses.ts";

export type StepRow = {
  readonly key: string;
  /** What it was made from. An `attempt` is the step that failed the newest one. */
  readonly source: "step" | "attempt" | "wait" | "child" | "hook";
  readonly name: string;
  readonly state: string;
  /** The child or hook. */
  readonly jobId?: string | undefined;
  readonly mark?: string | undefined;
  readonly note?: string | undefined;
  readonly error?: string | undefined;
  readonly value?: string | undefined;
  readonly start?: string | undefined;
  readonly end?: string | undefined;
  /** How often an attempt or a wait has failed. */
  readonly failures?: number | undefined;
  /** When a wait or a backoff ends. */
  readonly until?: string | undefined;
};
type Item<Name extends "steps" | "waits" | "children"> = NonNullable<DescribedRun[Name]>[number];

const STEP_STATES = { step: "completed", failure: "failed", sleep: "slept" };
const WAIT_STATES = { sleep: "sleeping", retry: "retrying", signal: "waiting", call: "waiting" };
const QUIET_STATES = ["completed", "queued", "running", "sleeping", "waiting"];
const UNFOLDED_MAX = 12;
/** How many rows make a stretch that is worth folding. */
const [COMPLETED_MIN, UNFINISHED_MIN] = [2, 25];

/** What the run itself has recorded, in the order in which it was stored. */
export function recordedRows(run: DescribedRun): readonly StepRow[] {
  const { steps = [], waits = [], failed_step: failed } = run;
  const rows = steps.map((step) => storedRow(step, run));
  // The step that failed the newest attempt isn't stored, unless its error was replayed or the run is a workflow.
  if (failed !== undefined && !steps.some(({ name, kind }) => kind === "failure" && name === failed.name)) {
    rows.push({ ...storedRow({ ...failed, kind: "failure", attempt: run.attempt }, run), source: "attempt", failures: failed.attempts });
  }
  return [...rows, ...waits.map(waitRow)];
}

export function stepRows(run: DescribedRun): readonly StepRow[] {
  const { waits = [], children = [], current_step: current, hook } = run;
  const isRetrying = (row: StepRow): boolean =>
    row.source === "attempt" && waits.some(({ name, kind }) => kind === "retry" && name === row.name);
  const rows = new Map(recordedRows(run).flatMap((row) => (isRetrying(row) ? [] : [[row.key, row] as const])));
  for (const child of children) rows.set(child.job_id, childRow(child, rows.get(child.job_id)));
  if (current !== undefined && !rows.has(`step ${current.name}`)) {
    const key = `retry ${current.name}`;
    rows.set(key, { key, source: "wait", name: current.name, state: "running", start: current.started_at });
  }
  const startMs = ({ start }: StepRow): number => (start === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(start));
  const sorted = [...rows.values()].sort((one, other) => startMs(one) - startMs(other));
  if (hook === undefined) return sorted;
  const { job_id: jobId, name, status: state, error, waiting_for: wait } = hook;
  return [...sorted, { key: jobId, source: "hook", jobId, name, state, mark: "hook", error, note: wait?.text }];
}

function storedRow(step: Item<"steps">, { sleep, waits, failed_step: failed }: DescribedRun): StepRow {
  const { name, kind, wait, value, job_id: jobId, start_time: start, end_time: end } = step;
  const row = { key: jobId ?? `${wait ?? kind} ${name}`, source: "step", name, jobId, start } as const;
  if (kind === "sleep" && wait === undefined && name === sleep && !waits?.length) return { ...row, state: "sleeping", until: end };
  const attempts = kind === "failure" && failed?.name === name && failed.attempts > 1 ? `${failed.attempts} attempts` : undefined;
  const mark = wait === "signal" ? (kind === "sleep" ? "timed out" : "signal") : attempts;
  const error = kind === "failure" ? orElse(() => String(JSON.parse(value ?? "").message ?? ""), "") : undefined;
  return { ...row, state: STEP_STATES[kind], mark, error, value, end };
}

function waitRow({ name, kind, topics, job_id: jobId, tries = 0, error, start_time: start, until }: Item<"waits">): StepRow {
  const row = { key: jobId ?? `${kind} ${name}`, source: "wait", name, state: WAIT_STATES[kind], start, until, failures: tries } as const;
  if (kind === "retry") return { ...row, error, mark: tries > 0 ? count(tries, "failure") : undefined };
  if (error !== undefined) return { ...row, error, mark: "no child yet" };
  if (kind === "call" && jobId === undefined) return { ...row, note: "for its descendants to stop" };
  return { ...row, jobId, note: topics && `for the signal ${topics.join(" or ")}` };
}

function childRow(child: Item<"children">, call: StepRow | undefined): StepRow {
  const { job_id: jobId, name, state, error, held_back: note, start_time: start, next_attempt_at: until } = child;
  // The value of a failed call is only its error again.
  const value = call?.state === "failed" ? undefined : call?.value;
  // It was redriven, or its attempt outlasted the call.
  const hasGoneOn = call?.state === "failed" && !["failed", "unknown", "cancelled"].includes(state);
  const own = hasGoneOn ? { mark: "after this call failed", error } : { error: error ?? call?.error };
  return {
    key: jobId,
    jobId,
    name,
    start,
    ...call,
    source: "child",
    value,
    state,
    note,
    until: until ?? (hasEnded(state) ? undefined : call?.until),
    ...own,
  };
}

function hasEnded(state: string): boolean {
  return ["completed", "failed", "unknown", "cancelled"].includes(state);
}

/** The run doesn't know when a child ended, if it had stopped waiting for it by then. */
export function hasDuration({ state, start, end }: StepRow): boolean {
  return start !== undefined && (end !== undefined || !hasEnded(state));
}

/** A sleep that is over counts as completed. */
export function countedState({ state, mark }: StepRow): string {
  if (mark === "timed out") return mark;
  return state === "slept" ? "completed" : state;
}

/** Like "37 completed, 2 failed, 1 retrying". */
export function tallyText(rows: readonly StepRow[]): string {
  const tally = new Map([["completed", 0]]);
  for (const state of rows.map(countedState)) tally.set(state, (tally.get(state) ?? 0) + 1);
  return [...tally].flatMap(([state, number]) => (number === 0 ? [] : count(number, state, state))).join(", ");
}

/** A stretch with several rows is shown as one line. The last row, and any row with an error, stands alone. */
export function stretchesOf(rows: readonly StepRow[]): readonly (readonly [StepRow, ...StepRow[]])[] {
  const isQuiet = (row: StepRow): boolean => QUIET_STATES.includes(countedState(row)) && !row.error && !row.mark && row !== rows.at(-1);
  const stretches: [StepRow, ...StepRow[]][] = [];
  for (const row of rows) {
    const last = rows.length > UNFOLDED_MAX ? stretches.at(-1) : undefined;
    if (last !== undefined && isQuiet(last[0]) && isQuiet(row) && countedState(last[0]) === countedState(row)) last.push(row);
    else stretches.push([row]);
  }
  return stretches.flatMap((own) =>
    own.length >= (countedState(own[0]) === "completed" ? COMPLETED_MIN : UNFINISHED_MIN) ? [own] : own.map((row): [StepRow] => [row]),
  );
}
