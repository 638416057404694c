// Owns: ending all that runs of commands have started: wherever it went, whoever its parents are.
// (E1) A run has ended when its control group was used and is empty. Without one, when a look that missed nobody finds none of its
//      processes.
// - Only what belongs to the run is signalled, a moment after it was seen to.
// - Looks are shared by all runs that end: there is a pause between two, ten times as long as the first took, but never long.

import type { System, Timer } from "../../system.ts";
import { limits } from "../../limits.ts";
import { killCgroup } from "./cgroups.ts";
import type { Families, Run } from "./process-tree.ts";

/** A run, and the control group that it is in, if any. */
export type Endable = Run & { readonly cgroup: string | undefined };

type Waiting = { readonly untilMs: number; readonly resolve: (hasEnded: boolean) => void };

const REST_TIMES = 10;
const REST_MAX_MS = 50;
/** After a kill the kernel takes this long, or longer on a busy machine. */
const LOOK_AGAIN_MS = 1;

export class Endings {
  private readonly families: Families;
  private readonly system: System;
  private readonly waiting = new Map<Endable, Waiting>();
  private restUntilMs = Number.NEGATIVE_INFINITY;
  private timer: Timer | undefined;

  constructor(families: Families, system: System) {
    this.families = families;
    this.system = system;
  }

  /** Kills all that is left of a run. False when something of it does not end within limits.killGraceMs. */
  end(run: Endable): Promise<boolean> {
    return new Promise((resolve) => {
      this.waiting.set(run, { untilMs: this.system.monotonicMs() + limits.killGraceMs, resolve });
      this.plan(0);
    });
  }

  /** The same without giving way, for the end of this process and before its work begins. Returns those of which something still lives. */
  endAtOnce(runs: readonly Endable[]): readonly Endable[] {
    const untilMs = this.system.monotonicMs() + limits.killAtOnceMs;
    let left = runs;
    while (left.length > 0 && this.system.monotonicMs() < untilMs) left = killed(left, this.families);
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
    const living = new Set(killed([...this.waiting.keys()], this.families));
    const nowMs = this.system.monotonicMs();
    this.restUntilMs = nowMs + Math.min(REST_MAX_MS, REST_TIMES * (nowMs - beganMs));
    for (const [run, { untilMs, resolve }] of this.waiting) {
      if (living.has(run) && nowMs < untilMs) continue;
      this.waiting.delete(run);
      resolve(!living.has(run) || this.families.of(run).length === 0);
    }
    if (this.waiting.size > 0) this.plan(LOOK_AGAIN_MS);
  }
}

/** Tells every process of a run to end: its first group as one, the others one by one. */
export function terminate(run: Run, families: Families): void {
  families.look(new Set([run]));
  if (run.session !== undefined) signal(-run.session, "SIGTERM");
  for (const pid of families.of(run)) if (families.table.read(pid)?.group !== run.session) signal(pid, "SIGTERM");
}

/** Kills what is found of these runs. Returns those that have not surely ended (E1). */
function killed(runs: readonly Endable[], families: Families): readonly Endable[] {
  const states = new Map(runs.map((run) => [run, run.cgroup === undefined ? "unused" : killCgroup(run.cgroup)]));
  const sought = runs.filter((run) => states.get(run) !== "ended");
  if (sought.length === 0) return [];
  const isSure = families.look(new Set(sought));
  return sought.filter((run) => {
    const pids = families.of(run);
    for (const pid of pids) signal(pid, "SIGKILL");
    return !isSure || pids.length > 0 || states.get(run) === "killed";
  });
}

/** Signals a process, or a group by its negative number. False when there is none, or none that this user may signal. */
export function signal(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}
