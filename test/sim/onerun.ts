// Skips, triggers, pauses and redrives two jobs by sending requests to random nodes of a simulated cluster. Checks two invariants:
// (I25) A run is recorded as "skipped on request" if and only if the log contains a request to skip it. Its history record is never merged
//       with other records.
// (I26) This applies to a job whose interval is measured from the end of each run. While a run is unfinished, the job has no due time.
//       Otherwise, the job is due exactly one interval after its timer last restarted.

import type { ClassSpec, JobSpec, WhenSpec } from "../../src/definition/spec.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { endings, type HistoryRow } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import type { Change } from "../../src/jobs/views.ts";
import { seeded } from "../../src/testing/clock.ts";
import { pick } from "./chaingraph.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";
import { textMeans } from "../../src/migrations/old-errors.ts";

const FIXED = "one-fixed";
const AFTER_END = "one-after-end";
const EVERY_MS = 1_500;
const ACTION_GAP_MS = 900;
/** The probability that a simulation includes the two jobs defined here. */
const SHARE = 0.2;
const SKIPPED = endings.indexOf("skipped");

function specOf(schedule: WhenSpec): JobSpec {
  const policy: ClassSpec = {
    jobType: "noop",
    priority: "medium",
    overlap: "skip",
    misfire: { policy: "skip", withinMs: 2_000, max: 2 },
    retry: { maxAttempts: 2, backoff: "fixed", initialMs: 200, maxMs: 200, multiplier: 1, jitter: 0 },
    timeoutMs: 5_000,
    delivery: "at_least_once",
    placement: { tags: [], mode: "all" },
    hasPayload: false,
  };
  return { schedule, class: policy, payload: null, namespace: "default", description: "", labels: {}, paused: false, inputs: { n: "" } };
}

const specs = new Map([
  [FIXED, specOf({ kind: "every", everyMs: EVERY_MS, anchorMs: 0 })],
  [AFTER_END, specOf({ kind: "every", everyMs: EVERY_MS, anchorMs: 0, afterEnd: true })],
]);

export class OneRun {
  /** The number of runs that were skipped on request. */
  skipped = 0;
  private readonly state: State;
  /** The scheduled times that the fixed-interval job has been asked to skip. This list doesn't yet reflect the latest log entry. */
  private standing: readonly number[] = [];
  private dueMs = 0;

  constructor(state: State) {
    this.state = state;
  }

  begin(seed: number, world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    const random = seeded(seed ^ 0x2545f491);
    const play = (): void => {
      if (isOver()) return;
      const up = nodes.filter((node) => node.up && node.assembled !== undefined);
      const change = this.state.version > 2 && up.length > 0 ? this.next(random) : undefined;
      if (change !== undefined) pick(random, up).assembled?.replica.submit(change, undefined, 200, () => undefined);
      world.at(random() * ACTION_GAP_MS, play);
    };
    if (random() < SHARE) world.at(400, play);
  }

  private next(random: () => number): Change {
    const [jobId, spec] = pick(random, [...specs]);
    if (findJob(this.state, jobId) === 0) return { kind: "create", jobId, spec };
    const fromMs = this.state.clockMs + Math.floor(random() * 4 * EVERY_MS);
    const skips: Change[] = [
      { kind: "skip", jobId },
      { kind: "skip", jobId, isUndo: true },
    ];
    const later: Change = { kind: "skip", jobId, window: { fromMs, toMs: fromMs + EVERY_MS } };
    if (jobId === FIXED) return pick(random, [...skips, later, later]);
    const others = (["pause", "resume", "resume", "redrive"] as const).map((kind) => ({ kind, jobId }));
    return pick(random, [...skips, ...others, { kind: "trigger", jobId, inputs: { n: "1" } }]);
  }

  /** Called after each entry is applied, with its events and history records. */
  entry(events: readonly StoredEvent[], records: readonly HistoryRow[]): void {
    const { state } = this;
    if (state.afterEndSchedules > 0) this.checkInterval(findJob(state, AFTER_END), events, records);
    const job = findJob(state, FIXED);
    if (job === 0) return;
    for (const record of records) if (record.job === job && record.sequence === 0) this.checkRecord(record);
    for (const { job: of, type, scheduledAtMs } of events) {
      const isRun = of === job && type === "execution.queued";
      demand(!isRun || !this.standing.includes(scheduledAtMs), "I25", `${FIXED} ran for ${scheduledAtMs}, which was to be skipped`);
    }
    this.standing = state.skips.of(job).map(({ atMs }) => atMs);
  }

  /**
   * Checks a history record against the skip requests from earlier log entries. Requests in the current entry don't matter here, because
   * they can only affect future runs.
   */
  private checkRecord({ scheduledAtMs: fromMs, rangeToMs: toMs, ending, note }: HistoryRow): void {
    const isRequested = this.standing.some((atMs) => atMs >= fromMs && atMs <= toMs);
    const isSkip = ending === SKIPPED && textMeans("skipped_by_hand", note) && fromMs === toMs;
    demand(isRequested === isSkip, "I25", `${FIXED} has "${note}" for ${fromMs} to ${toMs}, and skips for ${this.standing.join(", ")}`);
    if (isSkip) this.skipped++;
  }

  private checkInterval(job: number, events: readonly StoredEvent[], records: readonly HistoryRow[]): void {
    const { jobs, clockMs } = this.state;
    if (job === 0) return;
    const [dueMs, before] = [jobs.dueAtMs[job] as number, this.dueMs];
    this.dueMs = dueMs;
    const message = `${AFTER_END} is due at ${dueMs}, at ${clockMs} with ${jobs.liveCount[job]} live; before it was ${before}`;
    // After a redrive, the job may keep a due time that has already passed. This is allowed because the run for that time still needs a
    // history record.
    const isOwed = dueMs === before && dueMs !== 0 && dueMs <= clockMs;
    if (!jobs.enabled(job) || jobs.liveCount[job] !== 0) return demand(dueMs === 0 || isOwed, "I26", message);
    const hasRecord = records.some((record) => record.job === job);
    const isBegun = events.some((event) => event.job === job && (event.type === "job.submitted" || event.type === "job.resumed"));
    const isFresh = dueMs === clockMs + EVERY_MS;
    const isRight = hasRecord ? isFresh || isOwed : (isBegun && isFresh) || (dueMs !== 0 && dueMs <= before);
    demand(isRight, "I26", message);
  }
}
