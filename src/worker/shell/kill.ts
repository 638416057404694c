// Finds and kills every process that a run started, including detached and reparented processes.
// (E1) A run that used a cgroup has ended when the cgroup is empty. Any other run has ended when a complete scan of the process table finds
//      none of the run's processes.
// - A process is signalled only right after a scan has shown that it belongs to the run.
// - One scan serves all runs. The pause after each scan is ten times as long as the scan took, up to a cap.

import { orElse } from "../../base/values.ts";
import type { System, Timer } from "../../system.ts";
import { limits } from "../../limits.ts";
import { cgroupState, killCgroup, removeCgroup } from "./cgroups.ts";
import { Families, type Run } from "./process-tree.ts";
import path from "node:path";
import type { RunLogFields } from "../executor.ts";
import type { CommandRecord, Journal } from "../journal.ts";
import type { ProcessTable } from "./processes.ts";

export type Endable = Run & { readonly cgroup: string | undefined };

type Pending = { readonly untilMs: number; readonly resolve: (answer: boolean) => void };

const PAUSE_FACTOR = 10;
const PAUSE_MAX_MS = 50;
/** The minimum delay between scans. It is roughly how long the kernel takes to kill a process on an idle machine. */
const RESCAN_MS = 1;

export class Endings {
  private readonly families: Families;
  private readonly system: System;
  private readonly waiting = new Map<Endable, Pending>();
  private readonly asked = new Map<Endable, Pending>();
  private restUntilMs = Number.NEGATIVE_INFINITY;
  private timer: Timer | undefined;

  constructor(families: Families, system: System) {
    this.families = families;
    this.system = system;
  }

  /** Kills a run's remaining processes. Resolves to false if any are still alive after `limits.killGraceMs`. */
  end(run: Endable): Promise<boolean> {
    return new Promise((resolve) => {
      this.waiting.set(run, { untilMs: this.system.monotonicMs() + limits.killGraceMs, resolve });
      this.plan(0);
    });
  }

  /** Whether a run still has processes. They are left alone. */
  remains(run: Endable): Promise<boolean> {
    return new Promise((resolve) => {
      this.asked.set(run, { untilMs: this.system.monotonicMs() + limits.killGraceMs, resolve });
      this.plan(0);
    });
  }

  /** A blocking version of `end`, for startup and exit. Returns the runs that still have live processes. */
  endAtOnce(runs: readonly Endable[]): readonly Endable[] {
    const untilMs = this.system.monotonicMs() + limits.killAtOnceMs;
    let left = runs;
    while (left.length > 0 && this.system.monotonicMs() < untilMs) left = killRuns(left, this.families);
    return left;
  }

  private plan(delayMs: number): void {
    if (this.timer !== undefined) return;
    const waitMs = Math.max(delayMs, this.restUntilMs - this.system.monotonicMs());
    if (waitMs <= 0) this.round();
    else {
      this.timer = this.system.after(waitMs, () => {
        this.timer = undefined;
        this.round();
      });
    }
  }

  private round(): void {
    const beganMs = this.system.monotonicMs();
    const living = new Set(killRuns([...this.waiting.keys()], this.families));
    this.answer();
    const nowMs = this.system.monotonicMs();
    this.restUntilMs = nowMs + Math.min(PAUSE_MAX_MS, PAUSE_FACTOR * (nowMs - beganMs));
    for (const [run, { untilMs, resolve }] of this.waiting) {
      if (living.has(run) && nowMs < untilMs) continue;
      this.waiting.delete(run);
      resolve(!living.has(run) || this.families.of(run).length === 0);
    }
    if (this.waiting.size + this.asked.size > 0) this.plan(RESCAN_MS);
  }

  /** Answers `remains`, except for runs whose processes the scan may have missed (E1). */
  private answer(): void {
    const states = new Map([...this.asked.keys()].map((run) => [run, run.cgroup === undefined ? "unused" : cgroupState(run.cgroup)]));
    const sought = new Set([...states.keys()].filter((run) => states.get(run) !== "ended"));
    const isComplete = sought.size === 0 || this.families.look(sought);
    for (const [run, { untilMs, resolve }] of this.asked) {
      const isAlive = sought.has(run) && (states.get(run) === "populated" || this.families.of(run).length > 0 || hasHiddenGroup(run));
      if (sought.has(run) && !isAlive && !isComplete && this.system.monotonicMs() < untilMs) continue;
      this.asked.delete(run);
      resolve(isAlive);
    }
  }
}

function hasHiddenGroup({ startedAt, session }: Run): boolean {
  return startedAt === "" && session !== undefined && signal(-session, 0);
}

/** Sends SIGTERM to the run's original process group, then to each of its processes outside that group. */
export function terminate(run: Run, families: Families): void {
  families.look(new Set([run]));
  if (run.session !== undefined) signal(-run.session, "SIGTERM");
  for (const pid of families.of(run)) if (families.table.read(pid)?.group !== run.session) signal(pid, "SIGTERM");
}

/** Kills the processes found for these runs. Returns the runs that may still be alive (E1). */
function killRuns(runs: readonly Endable[], families: Families): readonly Endable[] {
  const states = new Map(runs.map((run) => [run, run.cgroup === undefined ? "unused" : killCgroup(run.cgroup)]));
  const remaining = runs.filter((run) => states.get(run) !== "ended");
  if (remaining.length === 0) return [];
  const isComplete = families.look(new Set(remaining));
  return remaining.filter((run) => {
    const pids = families.of(run);
    for (const pid of pids) signal(pid, "SIGKILL");
    // If /proc doesn't show the command, its process group is all that we can reach.
    if (run.startedAt === "" && run.session !== undefined) signal(-run.session, "SIGKILL");
    return !isComplete || pids.length > 0 || states.get(run) === "killed";
  });
}

/** Signals a process, or a group if `pid` is negative. Returns false if it doesn't exist or permission is denied. */
export function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  return orElse(() => process.kill(pid, name), false);
}

// Kills the commands that this node's previous process left running. A journal records the OS session of each command (H6h).
// (L1) An unrelated process that reused a PID must be left alone. So a session is killed only if its leader has the recorded start time. If
//      the leader is gone, the session is killed only if one of its processes has the recorded ids in its environment.

type Leftovers = { readonly killed: readonly RunLogFields[]; readonly living: readonly RunLogFields[] };

/** Kills the commands listed in the journal, and removes each command's record once it has ended. */
export function killLeftovers(journal: Journal, table: ProcessTable, system: System): Leftovers {
  const records = journal.records();
  if (records.length === 0) return { killed: [], living: [] };
  const sessions = Map.groupBy(table.list(), (pid) => table.read(pid)?.session);
  const runs = records.map((record) => ({ record, run: runOf(record, sessions.get(record.group) ?? [], table) }));
  const families = new Families(table, system, "everywhere");
  for (const { run } of runs) families.add(run);
  families.look(new Set(runs.map(({ run }) => run)));
  const found = runs.filter(({ record, run }) => {
    const wasInGroup = record.cgroup !== undefined && killCgroup(record.cgroup) === "killed";
    return wasInGroup || families.of(run).length > 0;
  });
  const living = new Set(new Endings(families, system).endAtOnce(runs.map(({ run }) => run)));
  for (const { record } of runs.filter(({ run }) => !living.has(run))) {
    journal.remove(record.group);
    // Remove the parent cgroup that the old Pawl process created. This removes the command's cgroup too.
    if (record.cgroup !== undefined) removeCgroup(path.dirname(record.cgroup));
  }
  const idsOf = (isLiving: boolean): RunLogFields[] =>
    found.filter(({ run }) => living.has(run) === isLiving).map(({ record: { jobId, executionId } }) => ({ jobId, executionId }));
  return { killed: idsOf(false), living: idsOf(true) };
}

/** Checks a journal record against the live processes (L1). `members` lists the PIDs that are now in the recorded session. */
function runOf(record: CommandRecord, members: readonly number[], table: ProcessTable): Endable {
  const { group, executionId, startedAt } = record;
  const tokens = members
    .map((pid) => table.idsOf(pid))
    .flatMap((ids) => {
      return typeof ids === "object" && ids.executionId === executionId ? [ids.token] : [];
    });
  const token = record.token === "" ? (tokens[0] ?? "") : record.token;
  const first = table.read(group);
  const isOurs = first === undefined ? tokens.includes(token) : first.startedAt === startedAt;
  // Leave out the cgroup, which is killed separately. We can't use it to tell whether the run has ended, because processes may have escaped
  // from it.
  return { session: isOurs ? group : undefined, startedAt, executionId, token, cgroup: undefined };
}
