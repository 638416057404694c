// Invariant I41: the kept counts equal a scan of the tables, the dead letters and the history (H42).

import { isDeepStrictEqual } from "node:util";
import { MINUTE_MS } from "../../src/base/duration.ts";
import { supports } from "../../src/base/state-versions.ts";
import { findSpec } from "../../src/cluster/answers/namespaces/visibility.ts";
import { Slices } from "../../src/cluster/answers/slices.ts";
import { DeadLetterCounts, errorPattern } from "../../src/cluster/answers/stats/dead-letter-counts.ts";
import { standsAlone, TableCounts, troubleOf, waitingSinceMs } from "../../src/cluster/answers/stats/table-counts.ts";
import { bucketOf } from "../../src/jobs/durations.ts";
import { endings, type HistoryRow } from "../../src/jobs/history.ts";
import { placeKey, placeOfKey } from "../../src/jobs/places.ts";
import type { State } from "../../src/jobs/state.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { COUNTED_MINUTES } from "../../src/jobs/tables/completions.ts";
import { decodeDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { isFailure, jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { countOfJob, countOfRun } from "../../src/jobs/counted.ts";
import type { MemoryRows } from "../../src/testing/cluster.ts";
import { demand } from "./oracle.ts";

/** Several entries pass between two comparisons, as they do between two queries. */
const EVERY_ENTRIES = 7;
const KINDS = ["scheduled", "due", "paused", "queued", "running", "retrying", "sleeping"] as const;

/** By place and name. Zeros are left out. */
class Figures extends Map<string, number> {
  add(name: string, count = 1): void {
    if (count !== 0) this.set(name, (this.get(name) ?? 0) + count);
  }

  least(name: string, value: number | undefined): void {
    if (value !== undefined) this.set(name, Math.min(value, this.get(name) ?? value));
  }
}

function agree(kept: Figures, scanned: Figures, where: string): void {
  if (isDeepStrictEqual(kept, scanned)) return;
  const names = [...new Set([...kept.keys(), ...scanned.keys()])].filter((name) => kept.get(name) !== scanned.get(name));
  demand(false, "I41", `${where}: ${names.map((name) => `${name} is kept as ${kept.get(name)}, but is ${scanned.get(name)}`).join("; ")}`);
}

/** It never waits for a turn, so it adds no events to a simulation. */
const slices = new Slices({ monotonicMs: () => 0, soon: () => undefined });
const tablesByState = new WeakMap<State, TableCounts>();

export function tablesAreCounted(state: State, where: string): void {
  if (state.appliedIndex % EVERY_ENTRIES !== 0) return;
  // The wall clock is a little ahead of the state's, by a varying amount.
  const tables =
    tablesByState.get(state) ?? new TableCounts(state, slices, { wallMs: () => state.clockMs + (state.appliedIndex % 5) * 100 });
  tablesByState.set(state, tables);
  const kept = new Figures();
  for (const tally of tables.tallies()) {
    const key = placeKey(tally.place);
    for (const kind of KINDS) kept.add(`${key} ${kind}`, tally.count(kind));
    for (const name of ["jobs", "failing", "pausedLetters"] as const) kept.add(`${key} ${name}`, tally[name]);
    for (const name of ["waitingSince", "retryingSince", "latestRetries"] as const) kept.least(`${key} ${name}`, tally[name].first()?.key);
  }
  agree(kept, scanTables(state, tables.nowMs()), where);
  jobsArePartitioned(state, tables, where);
}

/** The census looks only at the jobs in `others`, so all the rest must be ordinary, and counted under their class. */
function jobsArePartitioned(state: State, tables: TableCounts, where: string): void {
  const [ordinary, others] = [tables.tallies().flatMap((tally) => [...tally.ordinary.values()]), tables.others()];
  const [kept, scanned] = [new Figures(), new Figures()];
  const numbers = new Map(ordinary.map(({ shared }, at) => [shared, at]));
  for (const group of ordinary) {
    for (const kind of ["scheduled", "paused"] as const) kept.add(`class ${numbers.get(group.shared)} ${kind}`, group[kind]);
  }
  for (let job = 1; job < state.jobs.rows.rowCount(); job++) {
    if (!state.jobs.pool.has(job) || ((others[job >>> 5] as number) & (1 << job)) !== 0) continue;
    scanned.add(`class ${numbers.get(state.classOf(job))} ${standsAlone(state, job) ? countOfJob(state, job, tables.nowMs()) : "unusual"}`);
  }
  agree(kept, scanned, where);
}

function scanTables(state: State, nowMs: number): Figures {
  const { jobs, live } = state;
  const found = new Figures();
  const keyOf = (job: number, jobType: string): string =>
    placeKey({ namespace: state.spaceOf(job).name, jobType, queue: state.classOf(job).queue.name });
  for (let job = 1; job < jobs.rows.rowCount(); job++) {
    if (!jobs.pool.has(job)) continue;
    const [key, kind] = [keyOf(job, state.classOf(job).spec.jobType), countOfJob(state, job, nowMs)];
    found.add(`${key} jobs`);
    if (kind !== undefined) found.add(`${key} ${kind}`);
    if (kind === "due") found.least(`${key} waitingSince`, jobs.dueAtMs[job]);
    if (isFailure(jobs.lastEnding(job)) && !jobs.has(job, jobFlags.deleted)) found.add(`${key} failing`);
    if (jobs.has(job, jobFlags.dead) && !jobs.enabled(job)) found.add(`${key} pausedLetters`);
  }
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    const [key, kind] = [keyOf(live.job[slot] as number, state.classOfLive(slot).jobType), countOfRun(state, slot, nowMs)];
    if (kind !== undefined) found.add(`${key} ${kind}`);
    if (kind === "queued") found.least(`${key} waitingSince`, waitingSinceMs(state, slot));
    if (kind !== "retrying") continue;
    const { sinceMs, hasOwnError } = troubleOf(state, slot);
    found.least(`${key} retryingSince`, sinceMs);
    if (hasOwnError) found.least(`${key} latestRetries`, -(live.token[slot] as number));
  }
  return found;
}

/** Checks the reference replica, whose cold rows and history can be read at once. */
export class Counts {
  private readonly state: State;
  private readonly rows: MemoryRows;
  private readonly letters: DeadLetterCounts;
  private completed: { readonly minute: number; readonly jobType: string; readonly bucket: number | undefined }[] = [];

  constructor(state: State, rows: MemoryRows) {
    this.state = state;
    this.rows = rows;
    this.letters = new DeadLetterCounts(state, rows);
    void this.letters.catchUp(slices.begin());
  }

  entry(records: readonly HistoryRow[]): void {
    const { state } = this;
    const { uncountedOrdinal = Number.POSITIVE_INFINITY, minute } = state.completions;
    if (this.completed.some((each) => each.minute > minute || each.minute <= minute - COUNTED_MINUTES)) {
      this.completed = this.completed.filter((each) => each.minute <= minute && each.minute > minute - COUNTED_MINUTES);
    }
    for (const { ending, ordinal, jobType, startAtMs, endAtMs } of records) {
      const bucket = supports(state, "keptDurations") ? bucketOf(endAtMs - startAtMs) : undefined;
      if (endings[ending] === "completed" && ordinal > uncountedOrdinal)
        this.completed.push({ minute: Math.floor(state.clockMs / MINUTE_MS), jobType, bucket });
    }
    if (state.appliedIndex % (4 * EVERY_ENTRIES) !== 0) return;
    this.compareCompleted();
    // State version 2 could forget a job and leave its dead letter.
    if (state.version > 2) this.compareLetters();
  }

  private compareCompleted(): void {
    const { completions } = this.state;
    const [kept, scanned] = [new Figures(), new Figures()];
    for (const minute of [...completions.stored, completions.minute]) {
      for (const [key, { count, durations }] of completions.countsIn(minute)) {
        const name = `${placeOfKey(key).jobType} completed in ${minute}`;
        kept.add(name, count);
        for (const [bucket, runs] of durations) kept.add(`${name}, bucket ${bucket}`, runs);
      }
    }
    for (const { minute, jobType, bucket } of this.completed) {
      scanned.add(`${jobType} completed in ${minute}`);
      if (bucket !== undefined) scanned.add(`${jobType} completed in ${minute}, bucket ${bucket}`);
    }
    agree(kept, scanned, "the reference");
  }

  private compareLetters(): void {
    const [kept, scanned] = [new Figures(), new Figures()];
    for (const { place, count, groups } of this.letters.places()) {
      kept.add(`${placeKey(place)} failed`, count);
      for (const { pattern, endedAtMs } of groups.values()) {
        kept.add(`${placeKey(place)} "${pattern}"`, endedAtMs.length);
        kept.least(`${placeKey(place)} "${pattern}" since`, endedAtMs.from(0));
      }
    }
    for (const key of this.rows.under(coldKeys.deadLetters)) {
      const { jobType, error, endedAtMs } = decodeDeadLetter(this.rows.get(key) as Uint8Array);
      const spec = findSpec(this.state, key.slice(coldKeys.deadLetters.length));
      if (spec === undefined) continue;
      const place = placeKey({ namespace: spec.namespace, jobType, queue: spec.class.queue ?? "default" });
      scanned.add(`${place} failed`);
      scanned.add(`${place} "${errorPattern(error)}"`);
      scanned.least(`${place} "${errorPattern(error)}" since`, endedAtMs);
    }
    agree(kept, scanned, "the reference");
  }
}
