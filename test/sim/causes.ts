// Checks that `pawl why` correctly explains what happened at each scheduled time (H23). The expected explanations come from the simulator's
// oracle. The oracle reports each outcome as it happens. It also works out which scheduled times fell during a pause, before the job was
// created, or after the job was deleted.

import { fullHistory } from "../../src/api/why/past-state.ts";
import { causeAt, searchRange } from "../../src/api/why/cause.ts";
import type { Cause, Facts } from "../../src/api/why/facts.ts";
import { TimeFormatter } from "../../src/api/why/moment.ts";
import { awaitsResume } from "../../src/jobs/apply/admission.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { turnsByMany } from "../../src/jobs/views/manychanges.ts";
import { showEnded, showJob, showLive, showRecord } from "../../src/jobs/views/show.ts";
import type { ExecutionView, JobView } from "../../src/jobs/views.ts";
import { demand } from "./oracle.ts";

type Code = Cause["code"];
/** `sequence` identifies the execution created for this time, if any. */
type Expected = { readonly atMs: number; readonly code?: Code; readonly sequence?: number };
type TrackedJob = {
  readonly id: string;
  readonly uid: number;
  readonly expected: Expected[];
  readonly rows: HistoryRow[];
  isWhole: boolean;
};

/** How many scheduled times are checked for each job and each kind of outcome. The most recent times are used. */
const SAMPLES_MAX = 3;
const ended: Readonly<Partial<Record<StoredEvent["type"], Code>>> = {
  "execution.completed": "ran",
  "execution.failed": "ran",
  "execution.cancelled": "cancelled",
  "execution.unknown": "unknown",
};

export class Causes {
  private readonly state: State;
  private readonly jobs = new Map<string, TrackedJob>();
  private readonly ends = new Map<number, Code>();
  /** How many causes were compared. */
  compared = 0;

  constructor(state: State) {
    this.state = state;
  }

  /** Starts tracking a new job. `isWhole` is true if the job's change history is complete, which requires state version 2. */
  made(key: string, id: string, uid: number, atMs: number): void {
    // If a job is created, deleted and recreated within one log entry, both jobs get the same uid. The deleted job can then no longer be
    // queried, so stop tracking it.
    for (const [other, tracked] of this.jobs) if (tracked.uid === uid && tracked.id === id) this.jobs.delete(other);
    const expected = [{ atMs: atMs - 1, code: "not_made" } as const];
    this.jobs.set(key, { id, uid, expected, rows: [], isWhole: this.state.version > 1 });
  }

  expect(key: string, expected: Expected, row?: HistoryRow): void {
    const tracked = this.jobs.get(key);
    // If a run was due during a pause and is later recorded as missed, the expected cause is still the pause.
    const pause = tracked?.expected.findIndex(({ atMs, code }) => code === "paused" && atMs === expected.atMs) ?? -1;
    if (tracked === undefined || (pause >= 0 && expected.code === "missed")) return;
    // After a one-off job is resumed, its run may be skipped because an earlier run hasn't finished. The expected cause is then "skipped"
    // rather than "paused".
    if (pause >= 0 && expected.code === "skipped") tracked.expected.splice(pause, 1);
    const alike = tracked.expected.filter(({ code }) => code === expected.code);
    if (alike.length >= SAMPLES_MAX) tracked.expected.splice(tracked.expected.indexOf(alike[0] as Expected), 1);
    tracked.expected.push(expected);
    if (row !== undefined && tracked.rows.at(-1) !== row) tracked.rows.push(row);
  }

  event({ type, sequence }: StoredEvent): void {
    const code = ended[type];
    if (code !== undefined) this.ends.set(sequence, code);
  }

  /** Runs the final check. `records` is the whole retained history. */
  finished(records: readonly HistoryRow[]): void {
    const bySequence = new Map(records.map((row) => [row.sequence, row]));
    const kept = new Set(records.map(({ ordinal }) => ordinal));
    for (const tracked of this.jobs.values()) {
      const job = tracked.isWhole ? this.view(tracked) : undefined;
      // A job's changes go with its body.
      if (job === undefined || job.removal !== undefined) continue;
      const rows = tracked.rows.filter(({ ordinal }) => kept.has(ordinal));
      for (const expected of tracked.expected) this.compare(job, expected, rows, bySequence);
    }
  }

  /** Returns the job's view, or undefined if the state no longer knows the job or its id now belongs to another job. */
  private view({ id, uid }: TrackedJob): JobView | undefined {
    const { state } = this;
    const job = findJob(state, id);
    const ended = job === 0 ? findEnded(state, id) : undefined;
    const view = job === 0 ? ended && showEnded(state, ended, undefined) : showJob(state, job, undefined);
    return view?.uid === uid ? { ...view, byMany: turnsByMany(state, job, view) } : undefined;
  }

  private compare(
    job: JobView,
    { atMs, sequence, code }: Expected,
    rows: readonly HistoryRow[],
    all: ReadonlyMap<number, HistoryRow>,
  ): void {
    const { state } = this;
    const known = { job, past: fullHistory(job), nowMs: state.clockMs, clock: new TimeFormatter("UTC", atMs) };
    const { fromMs, toMs } = searchRange(known, { fromMs: atMs, toMs: atMs + 1 });
    const own = sequence === undefined ? undefined : all.get(sequence);
    const isIn = (row: HistoryRow): boolean => row.scheduledAtMs < toMs && Math.max(row.scheduledAtMs, row.rangeToMs) >= fromMs;
    const found = [...rows, ...(own ? [own] : [])].filter(isIn);
    const runs: ExecutionView[] = found.map((row) => showRecord(state, row, job.jobId));
    const slot = sequence === undefined ? 0 : state.live.find(sequence);
    if (slot !== 0) runs.push(showLive(state, slot, job.jobId));
    // Skip the check if retention has already dropped this run's history record.
    if (runs.length === 0 && (sequence !== undefined || code === "missed" || code === "skipped" || code === "unknown")) return;
    const facts: Facts = { ...known, runs };
    const cause = causeAt(facts, { fromMs: atMs, toMs: atMs + 1 });
    const live = slot === 0 ? undefined : state.occupies(slot) ? "running" : awaitsResume(state, slot) ? "paused" : "waiting";
    // A one-off job that is moved into its own pause is missed because of that pause.
    const turn = known.past.turns.findLast(({ did, atMs: turnAtMs }) => turnAtMs <= atMs && (did === "pause" || did === "resume"));
    if (code === "missed" && cause.code === "paused" && job.spec.schedule.kind === "at" && turn?.did === "pause") return;
    const wanted = code ?? live ?? this.ends.get(sequence as number);
    this.compared++;
    demand(cause.code === wanted, "H23", `why ${job.jobId} at ${atMs}: ${cause.code}, ${cause.text} It should be: ${wanted}`);
  }
}
