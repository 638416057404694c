// Works out which processes belong to which run of a command.
// (F1) A process belongs to a run if it is in the run's OS session, if its parent belongs to the run, or if it is an orphan with the run's
//      environment. Orphans become children of Pawl or one of its ancestors. Only a cgroup catches a process that evades all three checks.
// (F2) Once a process belongs to a run, it always does. If a process belongs to no run, its PID isn't checked again for one second. This is
//      safe because PIDs aren't reused that fast.
// (F3) If a process exits during a scan, the scan may have missed a child of that process, so the scan is repeated. Repeats are limited,
//      since unrelated processes exit all the time. A process in the middle of exec can't be identified, which makes the scan incomplete.

import type { System } from "../../system.ts";
import type { Process, ProcessTable } from "./processes.ts";

export type Run = {
  /** The run's session id, which is its first process's PID. Undefined if that PID may have been reused. */
  readonly session: number | undefined;
  /** The start time of the run's first process. */
  readonly startedAt: string;
  readonly executionId: string;
  readonly token: string;
};

/** The minimum interval between full rescans. The actual interval grows so that rescans take at most a tenth of the time. */
const RESCAN_MS = 1_000;
const RESCAN_FACTOR = 10;
/** How long to keep trying to identify a process. After that, its environment is assumed to be cleared or hidden from us. */
const IDENTIFY_TIMEOUT_MS = 250;
const PASSES_MAX = 4;

export class Families {
  readonly table: ProcessTable;
  private readonly system: System;
  private readonly sought: "here" | "everywhere";
  private readonly bySession = new Map<number, Run>();
  private readonly byIds = new Map<string, Run>();
  /** Keyed by PID. The start time is stored so that we can tell when a PID has been reused. */
  private readonly members = new Map<number, { readonly run: Run; readonly startedAt: string }>();
  private readonly strangers = new Set<number>();
  /** This process and its ancestors, one of which adopts orphans (F1). */
  private readonly forebears = new Set<number>();
  private readonly silentSinceMs = new Map<number, number>();
  private againAtMs = Number.NEGATIVE_INFINITY;
  /** The start time of the oldest run. Older processes can't belong to any run. */
  private oldestAt = 0;
  /** `hasOneEnded`: a process exited during this pass. `isOneUntold`: a process couldn't be identified (F3). */
  private hasOneEnded = false;
  private isOneUntold = false;

  /** `sought` says where to look for orphans. Use "everywhere" after a crash, because any process may have adopted the orphans. */
  constructor(table: ProcessTable, system: System, sought: "here" | "everywhere" = "here") {
    this.table = table;
    this.system = system;
    this.sought = sought;
  }

  add(run: Run): void {
    if (run.session !== undefined) this.bySession.set(run.session, run);
    this.byIds.set(runKey(run), run);
  }

  remove(run: Run): void {
    this.forgetSession(run);
    this.byIds.delete(runKey(run));
  }

  /** Call this after a scan. Once a run's processes have all left its session, another session can get that number. */
  forgetEmptySession(run: Run): void {
    const pids = this.of(run);
    if (pids.length > 0 && pids.every((pid) => (this.table.read(pid)?.session ?? run.session) !== run.session)) this.forgetSession(run);
  }

  private forgetSession(run: Run): void {
    if (run.session !== undefined && this.bySession.get(run.session) === run) this.bySession.delete(run.session);
  }

  /** The run's processes that were alive at the last scan. */
  of(run: Run): number[] {
    return [...this.members].filter(([, member]) => member.run === run).map(([pid]) => pid);
  }

  /** Scans for the processes of these runs. Returns false if it may have missed one (F3). */
  look(runs: ReadonlySet<Run>): boolean {
    for (let passes = 1; ; passes++) {
      this.hasOneEnded = false;
      this.isOneUntold = false;
      this.pass(runs);
      if (!this.hasOneEnded || passes === PASSES_MAX) return !this.isOneUntold;
    }
  }

  private pass(runs: ReadonlySet<Run>): void {
    const { members, strangers, system } = this;
    const nowMs = system.monotonicMs();
    const listed = new Set(this.table.list());
    for (const pid of members.keys()) if (!listed.has(pid)) members.delete(pid);
    const isFullScan = nowMs >= this.againAtMs;
    if (isFullScan) this.forget(listed);
    this.oldestAt = Math.min(...[...this.byIds.values()].map(({ startedAt }) => Number(startedAt)));
    for (const pid of listed) {
      const run = members.get(pid)?.run;
      if (!strangers.has(pid) && (run === undefined || isFullScan || runs.has(run))) this.judge(pid);
    }
    if (isFullScan) this.againAtMs = nowMs + Math.max(RESCAN_MS, RESCAN_FACTOR * (system.monotonicMs() - nowMs));
  }

  private forget(listed: ReadonlySet<number>): void {
    const { forebears, strangers, silentSinceMs } = this;
    for (const pid of silentSinceMs.keys()) if (!listed.has(pid)) silentSinceMs.delete(pid);
    strangers.clear();
    forebears.clear();
    for (let pid = process.pid; pid > 0 && !forebears.has(pid); pid = this.table.read(pid)?.parent ?? 0) forebears.add(pid);
    // Never kill this process or its ancestors, even if the node was started by one of its own jobs.
    for (const pid of forebears) strangers.add(pid);
  }

  /** Classifies a process, and returns its run if the process is still alive. */
  private judge(pid: number): Run | undefined {
    const seen = this.table.read(pid);
    const known = this.members.get(pid);
    this.members.delete(pid);
    const owner = seen && (known?.startedAt === seen.startedAt ? known.run : this.ownerOf(pid, seen));
    if (seen !== undefined && !seen.hasEnded && typeof owner === "object") {
      this.members.set(pid, { run: owner, startedAt: seen.startedAt });
      return owner;
    }
    if (seen === undefined || (seen.hasEnded && owner !== undefined)) this.hasOneEnded = true;
    const isUndecided = seen === undefined || (owner === "untold" && !seen.hasEnded);
    if (!isUndecided || this.isSilent(pid)) this.strangers.add(pid);
    else if (seen !== undefined) this.isOneUntold = true;
    return undefined;
  }

  /**
   * Finds the run that owns a process. Checks its session, parent and environment, in that order (F1). Returns "untold" if it is too early
   * to tell.
   */
  private ownerOf(pid: number, seen: Process): Run | undefined | "untold" {
    if (Number(seen.startedAt) < this.oldestAt) return undefined;
    const inherited = this.sessionOf(pid, seen) ?? this.runOfParent(seen.parent);
    if (inherited !== undefined) return inherited;
    if (this.sought === "here" && !this.forebears.has(seen.parent)) {
      // If the parent belongs to no run, neither does the child. If the parent just exited, decide once the child has a new parent.
      return seen.parent === 0 || this.strangers.has(seen.parent) ? undefined : "untold";
    }
    const ids = seen.hasEnded ? "untold" : this.table.idsOf(pid);
    return typeof ids === "object" ? this.byIds.get(runKey(ids)) : ids;
  }

  /**
   * Finds the run that owns a process's session. If the session leader's start time doesn't match, the PID was reused, so no run owns it.
   */
  private sessionOf(pid: number, { session, startedAt }: Process): Run | undefined {
    const run = this.bySession.get(session);
    if (run === undefined || pid !== session || startedAt === run.startedAt) return run;
    this.bySession.delete(session);
    return undefined;
  }

  private runOfParent(pid: number): Run | undefined {
    if (pid === 0 || this.strangers.has(pid)) return undefined;
    return this.members.get(pid)?.run ?? this.judge(pid);
  }

  private isSilent(pid: number): boolean {
    const nowMs = this.system.monotonicMs();
    const sinceMs = this.silentSinceMs.get(pid) ?? nowMs;
    this.silentSinceMs.set(pid, sinceMs);
    return nowMs - sinceMs >= IDENTIFY_TIMEOUT_MS;
  }
}

function runKey({ executionId, token }: { readonly executionId: string; readonly token: string }): string {
  return `${executionId} ${token}`;
}
