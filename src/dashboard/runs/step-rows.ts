// Merges a run's steps, waits, children and hook into one timeline, and folds the long stretches in which nothing is wrong.

import { orElse } from "../../base/values.ts";
import type { Execution } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";

export type StepRow = {
  readonly key: string;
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
  /** When a wait or a backoff ends. */
  readonly until?: string | undefined;
};
type Item<Name extends "steps" | "waits" | "children"> = NonNullable<Execution[Name]>[number];

const STEP_STATES = { step: "completed", failure: "failed", sleep: "slept" };
const WAIT_STATES = { sleep: "sleeping", retry: "retrying", signal: "waiting", call: "waiting" };
const QUIET_STATES = ["completed", "queued", "running", "sleeping", "waiting"];
const UNFOLDED_MAX = 12;
/** How many rows make a stretch that is worth folding. */
const [COMPLETED_MIN, UNFINISHED_MIN] = [2, 25];

export function stepRows(run: Execution): readonly StepRow[] {
  const { steps = [], waits = [], children = [], failed_step: failed, current_step: current, hook } = run;
  const rows = new Map([...steps.map((step) => storedRow(step, run)), ...waits.map(waitRow)].map((row) => [row.key, row]));
  // The step that failed the newest attempt isn't stored, unless its error was replayed or the run is a workflow.
  if (failed !== undefined && ![...rows.values()].some(({ name, state }) => name === failed.name && /failed|retrying/.test(state))) {
    const row = storedRow({ ...failed, kind: "failure", attempt: run.attempt }, run);
    rows.set(row.key, row);
  }
  for (const child of children) rows.set(child.job_id, childRow(child, rows.get(child.job_id)));
  if (current !== undefined && !rows.has(`step ${current.name}`)) {
    const key = `retry ${current.name}`;
    rows.set(key, { key, name: current.name, state: "running", start: current.started_at });
  }
  const startMs = ({ start }: StepRow): number => (start === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(start));
  const sorted = [...rows.values()].sort((one, other) => startMs(one) - startMs(other));
  if (hook === undefined) return sorted;
  const { job_id: jobId, name, status: state, error, waiting_for: wait } = hook;
  return [...sorted, { key: jobId, jobId, name, state, mark: "hook", error, note: wait?.text }];
}

function storedRow(step: Item<"steps">, { sleep, waits, failed_step: failed }: Execution): StepRow {
  const { name, kind, wait, value, job_id: jobId, start_time: start, end_time: end } = step;
  const row = { key: jobId ?? `${wait ?? kind} ${name}`, name, jobId, start };
  if (kind === "sleep" && name === sleep && waits === undefined) return { ...row, state: "sleeping", until: end };
  const attempts = kind === "failure" && failed?.name === name && failed.attempts > 1 ? `${failed.attempts} attempts` : undefined;
  const mark = wait === "signal" ? (kind === "sleep" ? "timed out" : "signal") : attempts;
  const error = kind === "failure" ? orElse(() => String(JSON.parse(value ?? "").message ?? ""), "") : undefined;
  return { ...row, state: STEP_STATES[kind], mark, error, value: jobId === undefined || kind === "step" ? value : undefined, end };
}

function waitRow({ name, kind, topics, job_id: jobId, tries = 0, error, start_time: start, until }: Item<"waits">): StepRow {
  const row = { key: jobId ?? `${kind} ${name}`, name, state: WAIT_STATES[kind], start, until };
  if (kind === "retry") return { ...row, error, mark: tries > 0 ? count(tries, "failure") : undefined };
  if (error !== undefined) return { ...row, error: `Has no child yet: ${error}` };
  if (kind === "call" && jobId === undefined) return { ...row, note: "for its descendants to stop" };
  return { ...row, jobId, note: topics && `for the signal ${topics.join(" or ")}` };
}

function childRow(child: Item<"children">, call: StepRow | undefined): StepRow {
  const { job_id: jobId, name, state, error, held_back: note, start_time: start, next_attempt_at: until } = child;
  // It was redriven, or its attempt outlasted the call.
  const hasGoneOn = call?.state === "failed" && !["failed", "unknown", "cancelled"].includes(state);
  const own = hasGoneOn ? { mark: "after this call failed", error } : { error: error ?? call?.error };
  return { key: jobId, jobId, name, start, ...call, state, note, until: until ?? (hasEnded(state) ? undefined : call?.until), ...own };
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
