// Submits jobs that each run a "program", which is a random sequence of durable steps and sleeps. Also wakes, cancels and redrives the
// runs. HTTP workers execute the programs (stepface.ts), and a ledger checks them (stepledger.ts). At the end, every run must have finished
// and left nothing behind.

import { supports } from "../../src/base/state-versions.ts";
import { executionId } from "../../src/base/token.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, spec } from "../jobs/machine.ts";
import { checkStepRows } from "../jobs/stepplay.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { Reference } from "./reference.ts";
import { QUOTA_RUNS, StepLedger, type LedgerAttempt } from "./stepledger.ts";
import type { World } from "./world.ts";

export const STEP_TYPE = "stepped";
const LIMITED = "limited";
const UNFINISHED_MAX = 16;
/**
 * How long to keep submitting jobs and making them fail after the cluster faults have stopped. This is needed because, with some seeds, few
 * jobs get to run during the faults.
 */
const AFTERMATH_MS = 8_000;
const actions = ["step", "step", "parallel", "caught", "caught", "sleep", "sleep until"] as const;

export type Action = (typeof actions)[number];
type Program = {
  readonly actions: readonly Action[];
  readonly resumes: boolean;
  readonly isOnce: boolean;
  readonly hasQuota: boolean;
  firstSequence?: number;
  mayBeCancelled?: true;
};

export class StepPrograms {
  readonly ledger = new StepLedger();
  readonly counts = { completed: 0, loadsWithSteps: 0 };
  isCalm = false;
  private stormEndMs = 0;
  private readonly reference: Reference;
  private readonly programs = new Map<string, Program>();

  constructor(reference: Reference) {
    this.reference = reference;
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    const { state, rows } = this.reference;
    checkStepRows(state, rows.rows);
    if (!isOver()) this.stormEndMs = world.nowMs;
    this.isCalm = world.nowMs > this.stormEndMs + AFTERMATH_MS;
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    const change = !supports(state, "steps") || up.length === 0 ? undefined : this.next(world);
    if (change !== undefined) world.pick(up).assembled?.replica.submit(change, undefined, 200, () => undefined);
    world.at(world.between(0, this.isCalm ? 600 : 200), () => this.begin(world, nodes, isOver));
  }

  private next(world: World): Change | undefined {
    const { state } = this.reference;
    const name = settingNames.namespace(LIMITED);
    if (state.settings.get(name) === "") return { kind: "set", name, value: { stepRuns: QUOTA_RUNS }, what: "quota" };
    const dead = [...this.programs].find(([jobId]) => findDeadLetter(state, jobId) !== undefined);
    if (dead !== undefined && (this.isCalm || world.chance(0.5)))
      return { kind: "redrive", jobId: dead[0], steps: dead[1].resumes ? "resume" : "fresh" };
    if (this.isCalm) return undefined;
    const unfinished = [...this.programs].filter(([jobId]) => findJob(state, jobId) !== 0);
    if (unfinished.length < UNFINISHED_MAX) return this.create(world);
    const [jobId, program] = world.pick(unfinished);
    const slot = state.jobs.liveHead[findJob(state, jobId)] as number;
    const id = executionId(state.idSpace, state.live.sequence[slot] as number);
    if (world.chance(state.live.state[slot] === liveState.sleeping ? 0.6 : 0.95)) return { kind: "wake", executionId: id };
    program.mayBeCancelled = true;
    return world.chance(0.5) ? { kind: "cancel_execution", executionId: id } : { kind: "cancel", jobId, running: "leave" };
  }

  private create(world: World): Change {
    const jobId = `${STEP_TYPE}-${this.programs.size}`;
    const [resumes, isOnce, hasQuota] = [world.chance(0.7), world.chance(0.2), world.chance(0.4)];
    this.programs.set(jobId, {
      actions: Array.from({ length: world.between(1, 7) }, () => world.pick(actions)),
      resumes,
      isOnce,
      hasQuota,
    });
    const namespace = hasQuota ? LIMITED : STEP_TYPE;
    const retry = { maxAttempts: world.pick([1, 2, 3]), backoff: "fixed", initialMs: 500, maxMs: 500, multiplier: 1, jitter: 0 } as const;
    const delivery = isOnce ? "at_most_once" : "at_least_once";
    const policy = { jobType: STEP_TYPE, namespace, retry, delivery, timeoutMs: world.pick([1_500, 5_000]) } as const;
    return { kind: "create", jobId, spec: spec(at(this.reference.state.clockMs), policy, { namespace }) };
  }

  /** Records the start of an attempt. Returns the attempt and the actions that it should perform. */
  began(jobId: string, sequence: number, token: number): readonly [LedgerAttempt, readonly Action[]] {
    const program = this.programs.get(jobId) as Program;
    const { resumes, isOnce } = program;
    // A redrive that resumes a failed run is exempt from the quota, because the run is already partly done.
    const hasQuota = program.hasQuota && (!resumes || (program.firstSequence ??= sequence) === sequence);
    const attempt = { run: resumes ? jobId : `${jobId} ${sequence}`, sequence, token, isOnce, hasQuota };
    this.ledger.began(attempt);
    return [attempt, program.actions];
  }

  finished(): void {
    const { state, rows } = this.reference;
    for (const [jobId, { mayBeCancelled }] of this.programs) {
      const status = findJob(state, jobId) === 0 ? findEnded(state, jobId)?.status : "unfinished";
      demand([undefined, "completed", mayBeCancelled && "cancelled"].includes(status), "I33", `${jobId} is ${status}`);
      this.counts.completed += Number(status === "completed");
    }
    checkStepRows(state, rows.rows);
    demand(
      [STEP_TYPE, LIMITED].every((namespace) => state.steps.usageOf(namespace).bytes === 0),
      "I33",
      "steps are left behind",
    );
  }
}
