// Waits for the processes that a command leaves behind, and ends them when their time is up.
// (B1) A job that keeps its background processes leaves them alone until its timeout. Neither the run nor later runs wait for them.
// (B2) Other jobs may rely on the kill, as for a port or a lock. So their leftovers get a short grace, which never costs the job a run.

import { hashText } from "../../base/checksum.ts";
import { limits } from "../../limits.ts";
import { scheduleOfJob } from "../../schedule/schedule.ts";
import type { System } from "../../system.ts";
import type { RunContext } from "../executor.ts";
import { signal, type Endable, type Endings } from "./kill.ts";
import type { Families } from "./process-tree.ts";

export type BackgroundEnd = { readonly wasKilled: boolean; readonly hasEnded: boolean };

type JobRun = Endable & { readonly jobId: string };
type Wait = { readonly cut: AbortController; readonly end: Promise<BackgroundEnd> };
type WaitsByJob = Map<string, Set<Wait>>;

const BY_ITSELF: BackgroundEnd = { wasKilled: false, hasEnded: true };
const FIRST_POLL_MS = 10;
const GRACE_POLL_MAX_MS = 160;
const KEPT_POLL_MAX_MS = 2_560;
/** The time that a result needs to reach the leader before the job's next run is due. */
const REPORT_MS = 750;

export class Background {
  private readonly families: Families;
  private readonly endings: Endings;
  private readonly system: System;
  private readonly kept: WaitsByJob = new Map();
  private readonly inGrace: WaitsByJob = new Map();

  constructor(families: Families, endings: Endings, system: System) {
    this.families = families;
    this.endings = endings;
    this.system = system;
  }

  /** (B1) `untilMs` is monotonic. A job that leaks a process in every run loses its oldest ones. */
  keep(run: JobRun, untilMs: number): Promise<BackgroundEnd> {
    const earlier = this.kept.get(run.jobId) ?? new Set();
    if (earlier.size >= limits.backgroundRunsMax) [...earlier].at(-limits.backgroundRunsMax)?.cut.abort();
    return track(this.kept, run.jobId, async (cut) => {
      if (await this.endsBy(run, untilMs, KEPT_POLL_MAX_MS, cut)) return BY_ITSELF;
      // The number of its process group may have been reused by now, so only known processes are signalled.
      for (const pid of this.families.of(run)) signal(pid, "SIGTERM");
      const hasStopped = await this.endsBy(run, this.system.monotonicMs() + limits.killGraceMs, GRACE_POLL_MAX_MS);
      return { wasKilled: true, hasEnded: hasStopped || (await this.endings.end(run)) };
    });
  }

  /** (B2) */
  killAfterGrace(run: JobRun, context: RunContext): Promise<BackgroundEnd> {
    const untilMs = this.system.monotonicMs() + graceMsOf(context, this.system.wallMs());
    return track(this.inGrace, run.jobId, async (cut) => {
      if (await this.endsBy(run, untilMs, GRACE_POLL_MAX_MS, AbortSignal.any([cut, context.signal]))) return BY_ITSELF;
      return { wasKilled: true, hasEnded: await this.endings.end(run) };
    });
  }

  /** Ends the grace of a job's earlier runs (B2). Returns undefined if there is nothing to wait for. */
  endGrace(jobId: string): Promise<unknown> | undefined {
    return cutShort([...(this.inGrace.get(jobId) ?? [])]);
  }

  /** Returns undefined if there is nothing to wait for. */
  endAll(): Promise<unknown> | undefined {
    return cutShort([...this.kept.values(), ...this.inGrace.values()].flatMap((waits) => [...waits]));
  }

  private async endsBy(run: JobRun, untilMs: number, pollMaxMs: number, cut?: AbortSignal): Promise<boolean> {
    for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(2 * pollMs, pollMaxMs)) {
      const nowMs = this.system.monotonicMs();
      // All runs poll at the same moments, so that they share their scans.
      await this.pause(Math.min(pollMs - (nowMs % pollMs), untilMs - nowMs), cut);
      if (!(await this.endings.remains(run))) return true;
      this.families.forgetEmptySession(run);
      if (cut?.aborted === true || this.system.monotonicMs() >= untilMs) return false;
    }
  }

  private pause(delayMs: number, cut: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      if (delayMs <= 0 || cut?.aborted === true) return resolve();
      const end = (): void => {
        timer.cancel();
        cut?.removeEventListener("abort", end);
        resolve();
      };
      const timer = this.system.after(delayMs, end);
      cut?.addEventListener("abort", end);
    });
  }
}

async function track(byJob: WaitsByJob, jobId: string, waitFor: (cut: AbortSignal) => Promise<BackgroundEnd>): Promise<BackgroundEnd> {
  const cut = new AbortController();
  const wait = { cut, end: waitFor(cut.signal) };
  const waits = byJob.get(jobId) ?? new Set();
  byJob.set(jobId, waits.add(wait));
  try {
    return await wait.end;
  } finally {
    waits.delete(wait);
    if (waits.size === 0) byJob.delete(jobId);
  }
}

function cutShort(waits: readonly Wait[]): Promise<unknown> | undefined {
  for (const { cut } of waits) cut.abort();
  return waits.length === 0 ? undefined : Promise.all(waits.map(({ end }) => end));
}

/** The leader would skip or delay a run that falls due during the grace, so the grace ends before that (B2). */
export function graceMsOf(
  { jobId, settings, scheduledAtMs }: Pick<RunContext, "jobId" | "settings" | "scheduledAtMs">,
  nowMs: number,
): number {
  const schedule = settings?.schedule;
  if (schedule === undefined || schedule.kind === "after" || schedule.kind === "alert" || schedule.kind === "boot")
    return limits.killGraceMs;
  // A queued run that fell due earlier is waiting already.
  const afterMs = settings?.class.overlap === "queue" ? scheduledAtMs : nowMs;
  // A worker doesn't know the days off.
  const dueAtMs = scheduleOfJob(schedule.kind === "any" ? { ...schedule, calendar: undefined } : schedule, hashText(jobId)).nextAfter(
    afterMs,
  );
  return Math.max(0, Math.min(limits.killGraceMs, (dueAtMs ?? Infinity) - nowMs - REPORT_MS));
}
