// Says from outside which runs could have started (P13). It shares no code with the planner, and knows only what the callers submitted,
// what the nodes' executors did, and which nodes the scenario has made sick.

import { demand } from "./oracle.ts";

export type RateRule = { readonly count: number; readonly perMs: number; readonly burst: number };
export type WatchedJob = {
  readonly id: string;
  /** Only the members or only the workers can run it. */
  readonly pool: "members" | "workers";
  readonly key?: string | undefined;
  readonly queue?: string | undefined;
  readonly isUrgent?: boolean;
  readonly dueAtMs: number;
};
export type Rules = { readonly slots: number; readonly queues: Readonly<Record<string, { max?: number; rate?: RateRule }>> };

type Run = WatchedJob & { startedAtMs?: number; node?: string | undefined; freeSinceMs?: number | undefined };

/** How long a run may wait while nothing holds it back, and how long an urgent one may wait at all. */
const FREE_MAX_MS = 1_000;
const URGENT_MAX_MS = 10_000;

export class ProgressOracle {
  /** The healthy nodes of each pool. */
  readonly healthy = { members: new Set<string>(), workers: new Set<string>() };
  /** Runs that are due in this span may have gone to a sick node before anybody could know. */
  window = { fromMs: Number.POSITIVE_INFINITY, toMs: Number.POSITIVE_INFINITY };
  /** The start times in each queue. */
  readonly starts = new Map<string, number[]>();
  judged = 0;
  private readonly rules: Rules;
  private readonly runs = new Map<string, Run>();

  constructor(rules: Rules) {
    this.rules = rules;
  }

  submitted(job: WatchedJob): void {
    this.runs.set(job.id, { ...job });
  }

  refused(id: string): void {
    this.runs.delete(id);
  }

  started(id: string, node: string, nowMs: number): void {
    const run = this.runs.get(id);
    if (run === undefined) return;
    if (run.startedAtMs === undefined && !this.isExposed(run)) this.judged++;
    run.startedAtMs ??= nowMs;
    run.node = node;
    if (run.queue !== undefined) this.starts.set(run.queue, [...(this.starts.get(run.queue) ?? []), nowMs]);
  }

  ended(id: string, isOver: boolean): void {
    const run = this.runs.get(id);
    if (run !== undefined) run.node = undefined;
    if (isOver) this.runs.delete(id);
  }

  private isExposed({ dueAtMs }: Run): boolean {
    return dueAtMs >= this.window.fromMs && dueAtMs < this.window.toMs;
  }

  /** A run may hold its key and its place in the queue from the moment that it is handed to a node. */
  private mayHold(run: Run): boolean {
    return run.startedAtMs !== undefined || this.isExposed(run);
  }

  private isHeld(run: Run, all: readonly Run[], nowMs: number): boolean {
    const holding = all.filter((other) => other !== run && this.mayHold(other));
    if (run.key !== undefined && holding.some(({ key }) => key === run.key)) return true;
    const { max = Number.POSITIVE_INFINITY, rate } = this.rules.queues[run.queue ?? ""] ?? {};
    if (holding.filter(({ queue }) => queue === run.queue).length >= max) return true;
    if (rate !== undefined && nowMs - (this.starts.get(run.queue ?? "")?.at(-1) ?? 0) < (1.5 * rate.perMs) / rate.count) return true;
    return [...this.healthy[run.pool]].every((id) => all.filter(({ node }) => node === id).length >= this.rules.slots);
  }

  /** Called ten times a second. */
  look(nowMs: number): void {
    const all = [...this.runs.values()];
    for (const run of all.filter((each) => each.startedAtMs === undefined && !this.isExposed(each))) {
      const waitedMs = Math.round(nowMs - run.dueAtMs);
      run.freeSinceMs = this.isHeld(run, all, nowMs) || this.isExposed({ ...run, dueAtMs: nowMs }) ? undefined : (run.freeSinceMs ?? nowMs);
      demand(nowMs - (run.freeSinceMs ?? nowMs) <= FREE_MAX_MS, "P13", `${run.id} has waited ${waitedMs} ms, although it could start`);
      demand(run.isUrgent !== true || waitedMs <= URGENT_MAX_MS, "P13", `the urgent job ${run.id} has waited ${waitedMs} ms`);
    }
  }
}

/** The most starts in any span of one period. `times` is in ascending order. */
export function mostInPeriod(times: readonly number[], perMs: number): number {
  let [most, from] = [0, 0];
  for (const [at, time] of times.entries()) {
    while ((times[from] as number) <= time - perMs) from++;
    most = Math.max(most, at - from + 1);
  }
  return most;
}
