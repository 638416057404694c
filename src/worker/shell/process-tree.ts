// Owns: which processes belong to which run of a command. Ending them is the business of kill.ts.
// (F1) A process is a run's when it is in the session that the run began, or its parent is the run's. When its parent ends, a process gets
//      another: one of those that this node descends from, or the node itself. Of a child of these its environment tells whose it is.
//      What has left session, parents and environment is known only by its control group (cgroups.ts).
// (F2) What was a run's once stays its. What is nobody's is not looked at again for a second: within that no number is given out anew.
// (F3) What ended while it was looked at may have left a child behind that is not on the list: then there is another pass, up to a bound,
//      as strangers come and go all the time. What is about to become another program tells nobody whose it is: such a look is not sure.

import type { System } from "../../system.ts";
import type { Process, ProcessTable } from "./processes.ts";

/** One run of a command, by what tells its processes from all others. */
export type Run = {
  /** Number of the session that it began, which is that of its first process; undefined when that may be somebody else's by now. */
  readonly session: number | undefined;
  /** Of its first process. */
  readonly startedAt: string;
  readonly executionId: string;
  readonly token: string;
};

/** What is nobody's, or another run's, is looked at again after so long, or later: it may take a tenth of the time. */
const AGAIN_MS = 1_000;
const AGAIN_TIMES = 10;
/** What does not tell who it is for so long never will: it is hidden from this user, or has wiped its environment. */
const SILENT_MS = 250;
const PASSES_MAX = 4;

export class Families {
  readonly table: ProcessTable;
  private readonly system: System;
  private readonly sought: "here" | "everywhere";
  private readonly bySession = new Map<number, Run>();
  private readonly byIds = new Map<string, Run>();
  /** By number, with the start time, as numbers are given out anew. */
  private readonly members = new Map<number, { readonly run: Run; readonly startedAt: string }>();
  private readonly strangers = new Set<number>();
  /** This process and those that it descends from: who takes over orphans is among them (F1). */
  private readonly forebears = new Set<number>();
  private readonly silentSinceMs = new Map<number, number>();
  private againAtMs = Number.NEGATIVE_INFINITY;
  /** When the first process of the oldest run started: what is older is nobody's. */
  private oldestAt = 0;
  /** Of this pass (F3). */
  private hasOneEnded = false;
  private isOneUntold = false;

  /** `sought` says where orphans may be: those of an earlier node may have gone to whom that descended from, hence to anybody. */
  constructor(table: ProcessTable, system: System, sought: "here" | "everywhere" = "here") {
    this.table = table;
    this.system = system;
    this.sought = sought;
  }

  add(run: Run): void {
    if (run.session !== undefined) this.bySession.set(run.session, run);
    this.byIds.set(idsText(run), run);
  }

  remove(run: Run): void {
    if (run.session !== undefined) this.bySession.delete(run.session);
    this.byIds.delete(idsText(run));
  }

  /** The processes of a run that lived at the last look. */
  of(run: Run): number[] {
    return [...this.members].filter(([, member]) => member.run === run).map(([pid]) => pid);
  }

  /** Looks for the processes of these runs. False when it may have missed one (F3). */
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
    const isWhole = nowMs >= this.againAtMs;
    if (isWhole) this.forget(listed);
    this.oldestAt = Math.min(...[...this.byIds.values()].map(({ startedAt }) => Number(startedAt)));
    for (const pid of listed) {
      const run = members.get(pid)?.run;
      if (!strangers.has(pid) && (run === undefined || isWhole || runs.has(run))) this.judge(pid);
    }
    if (isWhole) this.againAtMs = nowMs + Math.max(AGAIN_MS, AGAIN_TIMES * (system.monotonicMs() - nowMs));
  }

  private forget(listed: ReadonlySet<number>): void {
    const { forebears, strangers, silentSinceMs } = this;
    for (const pid of silentSinceMs.keys()) if (!listed.has(pid)) silentSinceMs.delete(pid);
    strangers.clear();
    forebears.clear();
    for (let pid = process.pid; pid > 0 && !forebears.has(pid); pid = this.table.read(pid)?.parent ?? 0) forebears.add(pid);
    // Whoever began this node is nobody's to end, even if that was one of its commands.
    for (const pid of forebears) strangers.add(pid);
  }

  /** Finds out whose a process is. Returns that while it lives. */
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
    const mayTell = seen === undefined || (owner === "untold" && !seen.hasEnded);
    if (!mayTell || this.isSilent(pid)) this.strangers.add(pid);
    else if (seen !== undefined) this.isOneUntold = true;
    return undefined;
  }

  /** (F1) */
  private ownerOf(pid: number, seen: Process): Run | undefined | "untold" {
    if (Number(seen.startedAt) < this.oldestAt) return undefined;
    const kin = this.sessionOf(pid, seen) ?? this.runOfParent(seen.parent);
    if (kin !== undefined) return kin;
    if (this.sought === "here" && !this.forebears.has(seen.parent)) {
      // A parent that is nobody's says so; one that ended a moment ago leaves its child to another, which tells more.
      return seen.parent === 0 || this.strangers.has(seen.parent) ? undefined : "untold";
    }
    const ids = seen.hasEnded ? "untold" : this.table.idsOf(pid);
    return typeof ids === "object" ? this.byIds.get(idsText(ids)) : ids;
  }

  /** A first process with another start time has begun a session of its own, under a number that was free again. */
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
    return nowMs - sinceMs >= SILENT_MS;
  }
}

function idsText({ executionId, token }: { readonly executionId: string; readonly token: string }): string {
  return `${executionId} ${token}`;
}
