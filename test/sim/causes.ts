// Owns: that whoever asks later why a due time did or did not run is told its cause (H23). What became of each, the oracle has told as it
// happened; of what was due while a job was paused, before it was made and after it was deleted it knows by plain arithmetic.

import { wholePast } from "../../src/api/why/past-state.ts";
import { causeAt, soughtIn } from "../../src/api/why/cause.ts";
import type { Cause, Facts } from "../../src/api/why/facts.ts";
import { Clock } from "../../src/api/why/moment.ts";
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
/** `sequence`: of the execution that it became. */
type Expected = { readonly atMs: number; readonly code?: Code; readonly sequence?: number };
type Told = { readonly id: string; readonly uid: number; readonly expected: Expected[]; readonly rows: HistoryRow[]; isWhole: boolean };

/** So many of the newest of each job that became the same are asked for. */
const ASKED = 3;
const ended: Readonly<Partial<Record<StoredEvent["type"], Code>>> = {
  "execution.completed": "ran",
  "execution.failed": "ran",
  "execution.cancelled": "cancelled",
  "execution.unknown": "unknown",
};

export class Causes {
  private readonly state: State;
  private readonly jobs = new Map<string, Told>();
  private readonly ends = new Map<number, Code>();
  /** How many causes were compared. */
  compared = 0;

  constructor(state: State) {
    this.state = state;
  }

  /** A job was made; `isWhole`: all that will be done to it is written down. */
  made(key: string, id: string, uid: number, atMs: number): void {
    // A job that was created, deleted and created again in one entry has the same uid twice. Only the last can be asked about.
    for (const [other, told] of this.jobs) if (told.uid === uid && told.id === id) this.jobs.delete(other);
    const expected = [{ atMs: atMs - 1, code: "not_made" } as const];
    this.jobs.set(key, { id, uid, expected, rows: [], isWhole: this.state.version > 1 });
  }

  expect(key: string, expected: Expected, row?: HistoryRow): void {
    const told = this.jobs.get(key);
    // What is missed after a pause did not run because of that.
    const pause = told?.expected.findIndex(({ atMs, code }) => code === "paused" && atMs === expected.atMs) ?? -1;
    if (told === undefined || (pause >= 0 && expected.code === "missed")) return;
    // A one-shot that was resumed could have run then, but for a run that was not over.
    if (pause >= 0 && expected.code === "skipped") told.expected.splice(pause, 1);
    const alike = told.expected.filter(({ code }) => code === expected.code);
    if (alike.length >= ASKED) told.expected.splice(told.expected.indexOf(alike[0] as Expected), 1);
    told.expected.push(expected);
    if (row !== undefined && told.rows.at(-1) !== row) told.rows.push(row);
  }

  event({ type, sequence }: StoredEvent): void {
    const code = ended[type];
    if (code !== undefined) this.ends.set(sequence, code);
  }

  /** `records`: all that are kept. */
  finished(records: readonly HistoryRow[]): void {
    const bySequence = new Map(records.map((row) => [row.sequence, row]));
    const kept = new Set(records.map(({ ordinal }) => ordinal));
    for (const told of this.jobs.values()) {
      const job = told.isWhole ? this.view(told) : undefined;
      if (job === undefined) continue;
      const rows = told.rows.filter(({ ordinal }) => kept.has(ordinal));
      for (const expected of told.expected) this.compare(job, expected, rows, bySequence);
    }
  }

  /** Undefined when its id is another job's by now, or forgotten. */
  private view({ id, uid }: Told): JobView | undefined {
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
    const known = { job, past: wholePast(job), nowMs: state.clockMs, clock: new Clock("UTC", atMs) };
    const { fromMs, toMs } = soughtIn(known, { fromMs: atMs, toMs: atMs + 1 });
    const own = sequence === undefined ? undefined : all.get(sequence);
    const isIn = (row: HistoryRow): boolean => row.scheduledAtMs < toMs && Math.max(row.scheduledAtMs, row.rangeToMs) >= fromMs;
    const found = [...rows, ...(own ? [own] : [])].filter(isIn);
    const runs: ExecutionView[] = found.map((row) => showRecord(state, row, job.jobId));
    const slot = sequence === undefined ? 0 : state.live.find(sequence);
    if (slot !== 0) runs.push(showLive(state, slot, job.jobId));
    // Its day of history has gone.
    if (runs.length === 0 && (sequence !== undefined || code === "missed" || code === "skipped" || code === "unknown")) return;
    const facts: Facts = { ...known, runs };
    const cause = causeAt(facts, { fromMs: atMs, toMs: atMs + 1 });
    const live = slot === 0 ? undefined : state.occupies(slot) ? "running" : "waiting";
    const wanted = code ?? live ?? this.ends.get(sequence as number);
    this.compared++;
    demand(cause.code === wanted, "H23", `why ${job.jobId} at ${atMs}: ${cause.code}, ${cause.text} It should be: ${wanted}`);
  }
}
