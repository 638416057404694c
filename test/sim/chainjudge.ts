// Checks the invariants of a chain that has one root job (I17). It uses only the log's events and the dependency graph. Each run of the
// root job starts a new round of the chain.
// - The upstream runs that trigger a run all belong to the same round.
// - A job with several upstream jobs runs once for the newest round that all of them have finished. It never goes back to an older round.
// - If a job skipped runs while it was busy, it catches up afterward.
// - After every log entry, each job that could run is due.

import { KEPT } from "../../src/jobs/about.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { endings, origins, type HistoryRow } from "../../src/jobs/history.ts";
import type { DueSpan } from "../../src/jobs/chains/spans.ts";
import type { UpstreamSpec } from "../../src/definition/spec.ts";
import type { State } from "../../src/jobs/state.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import { limits } from "../../src/limits.ts";
import type { Graph } from "./chaingraph.ts";
import { matchingOutcomes } from "./followers.ts";
import { demand } from "./oracle.ts";

type RunOutcome = DueSpan & { readonly ordinal: number; readonly how: string };
type Input = UpstreamSpec & { unused: RunOutcome[] };
type Job = { readonly id: string; readonly inputs: readonly Input[]; done: number; last: DueSpan; skippedFrom: number };

export class ChainJudge {
  /** The number of join runs checked so far. A join is a job with several upstream jobs. */
  joinRuns = 0;
  private readonly state: State;
  private readonly graph: Graph;
  /** The chain's jobs by job number. The numbers are never reused, because these jobs are never deleted. */
  private readonly jobs = new Map<number, Job>();
  private readonly spans = new Map<number, DueSpan>();
  /** The execution numbers of the root job's runs. */
  private readonly firstRuns: number[] = [];

  constructor(state: State, graph: Graph) {
    this.state = state;
    this.graph = graph;
  }

  /** Called after each log entry. `recordOf` maps an event to its history record, if the run ended, was skipped or was missed. */
  entry(events: readonly StoredEvent[], recordOf: (event: StoredEvent) => HistoryRow | undefined): void {
    if (events.some(({ type }) => type === "job.submitted")) this.findJobs();
    for (const event of events) {
      const job = this.jobs.get(event.job);
      if (job === undefined || event.generation !== this.state.jobs.generation[event.job]) continue;
      const record = recordOf(event);
      if (event.type === "execution.queued") this.made(job, event.sequence);
      else if (record !== undefined && record.sequence !== 0) this.ended(job, record);
      else if (record !== undefined && job.inputs.length > 0) this.skipped(job);
    }
    for (const [number, job] of this.jobs) this.isNotLeftWaiting(number, job);
  }

  private findJobs(): void {
    for (const [id, { schedule }] of this.graph) {
      const number = findJob(this.state, id);
      if (number === 0 || this.jobs.has(number)) continue;
      const inputs = schedule.kind === "after" ? schedule.upstreams.map((each) => ({ ...each, unused: [] })) : [];
      this.jobs.set(number, { id, inputs, done: 0, last: { from: 0, to: 0 }, skippedFrom: 0 });
    }
  }

  private made(job: Job, sequence: number): void {
    const { after = [], spans, redriveOf } = extrasOf(this.state, sequence) ?? {};
    if (job.inputs.length === 0) this.firstRuns.push(sequence);
    const span = spans?.[0] ?? { from: sequence, to: sequence };
    const expected =
      job.inputs.length === 0
        ? { from: sequence, to: sequence }
        : redriveOf !== undefined
          ? this.redrivenSpan(redriveOf)
          : after.length === 0
            ? manualSpan(job)
            : this.caused(job, after);
    const [is, should] = [span, expected].map((each) => `${each?.from}-${each?.to}`);
    demand(is === should, "I17", `run ${sequence} of ${job.id} is for ${is}, and should be for ${should}`);
    this.spans.set(sequence, span);
  }

  /** A dead letter can outlast the history, which takes its run's round with it. */
  private redrivenSpan(sequence: number): DueSpan | undefined {
    const hasExpired = this.state.historyFromDay > 0 && extrasOf(this.state, sequence) === undefined;
    return hasExpired ? { from: 0, to: 0 } : this.spans.get(sequence);
  }

  private caused(job: Job, after: readonly (readonly [number, number])[]): DueSpan {
    const ready = this.readyRuns(job);
    const run = ready.at(-1) ?? -1;
    demand(ready.length > 0, "I17", `${job.id} runs although its upstream jobs have no run in common after ${job.done}`);
    for (const [at, { jobId, unused }] of job.inputs.entries()) {
      const [ordinal, ending = 0] = after[at] ?? [];
      const named = unused.find((end) => end.ordinal === ordinal && end.how === endings[ending % KEPT]);
      demand(named !== undefined && covers(named, run), "I17", `${job.id} runs for ${run} and names end ${ordinal} of ${jobId}`);
    }
    if (job.inputs.length > 1) this.joinRuns++;
    job.last = this.used(job, ready);
    job.skippedFrom = 0;
    return job.last;
  }

  private skipped(job: Job): void {
    job.skippedFrom = this.used(job, this.readyRuns(job)).from;
  }

  private used(job: Job, ready: readonly number[]): DueSpan {
    const to = ready.at(-1) ?? 0;
    const isJoin = job.inputs.length > 1;
    // Find where this run's range of execution numbers begins. The root job's runs aren't numbered consecutively. So for a job with several
    // upstream jobs, the range may begin at a number between two runs of the root job.
    const begins = job.inputs.map(({ unused }) => Math.min(...unused.filter((end) => covers(end, ready[0] ?? 0)).map(({ from }) => from)));
    const from = to === 0 ? 0 : Math.max(...begins, isJoin ? job.done + 1 : 0);
    for (const input of job.inputs) input.unused = isJoin ? input.unused.filter((end) => end.to > to) : [];
    job.done = Math.max(job.done, to);
    return { from: job.skippedFrom === 0 ? from : Math.min(from, job.skippedFrom), to };
  }

  /**
   * Returns the runs of the root job for which this job's dependencies are met, oldest first. The value 0 stands for a run that was started
   * manually in the middle of the chain.
   */
  private readyRuns({ inputs, done }: Job): number[] {
    if (inputs.length === 0 || inputs.some(({ unused }) => unused.length === 0)) return [];
    const runs = [0, ...this.firstRuns].filter((run) => inputs.length === 1 || run > done || done === 0);
    const ready = runs.filter((run) => inputs.every(({ unused }) => unused.some((end) => covers(end, run))));
    return ready.length > 1 ? ready.filter((run) => run !== 0) : ready;
  }

  private ended({ id }: Job, { sequence, ordinal, ending, origin }: HistoryRow): void {
    const span = this.spans.get(sequence);
    demand(span !== undefined, "I17", `nobody saw ${origins[origin]} run ${sequence} of ${id} begin`);
    const end = { ...(span as DueSpan), ordinal, how: endings[ending] as string };
    for (const job of this.jobs.values()) {
      const input = job.inputs.find(({ jobId }) => jobId === id);
      if (input !== undefined && matchingOutcomes[input.on].has(end.how)) this.keep(job, input, end);
    }
  }

  private keep(job: Job, input: Input, end: RunOutcome): void {
    const isJoin = job.inputs.length > 1;
    const isDue = this.readyRuns(job).length > 0;
    if (isJoin && (job.done === 0 ? end.to === 0 && input.unused.some(({ to }) => to !== 0) : end.to <= job.done)) return;
    const bare = isJoin && isDue && end.to !== 0 ? input.unused.filter(({ to }) => to === 0) : [];
    const all = [...input.unused.filter(({ to }) => to !== 0), end].sort((one, other) => one.to - other.to);
    const kept: RunOutcome[] = [];
    // Go through the outcomes from newest to oldest. Merge an outcome into the one we just kept if they belong to the same run of the root
    // job, or if `kept` is full.
    for (const each of all.toReversed()) {
      const newer = kept[0];
      const isFolded = newer !== undefined && (newer.to === each.to || kept.length === (isJoin ? limits.endsPerDependencyMax : 1));
      if (!isFolded) kept.unshift(each);
      else if (each.to !== 0) kept[0] = { ...newer, from: Math.min(newer.from, each.from) };
    }
    input.unused = [...bare, ...kept];
  }

  private isNotLeftWaiting(number: number, job: Job): void {
    const { jobs } = this.state;
    if (job.inputs.length === 0 || jobs.has(number, jobFlags.paused)) return;
    const run = this.readyRuns(job).at(-1);
    const isDue = jobs.dueAtMs[number] !== 0;
    demand(isDue === (run !== undefined), "I17", isDue ? `${job.id} is due too early` : `${job.id} could run for ${run}, and is idle`);
  }
}

function manualSpan({ last, skippedFrom, done }: Job): DueSpan {
  return skippedFrom === 0 ? last : { from: skippedFrom, to: done };
}

function covers({ from, to }: DueSpan, run: number): boolean {
  return from <= run && run <= to;
}
