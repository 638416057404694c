// Cancels and redrives the workflows of workflows.ts in bulk. It finds relatives by their ids, without the state's own links.
// - I75: a bulk cancel takes a parent that it selects before its child.
// - I76: an unforced bulk redrive runs a child only if all its ancestors are dead letters without a hook.
// - I77: a parent hears that its child was cancelled only after that child's descendants have ended.
// - I142: onFailure doesn't start beside an attempt of a child that was running when the workflow failed.

import { supports } from "../../src/base/state-versions.ts";
import { parseExecutionId } from "../../src/base/token.ts";
import { commandKind, commandsOf } from "../../src/jobs/command.ts";
import type { State } from "../../src/jobs/state.ts";
import { logOf } from "../../src/jobs/workflows/rules.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { decodeLetters, decodeRanges } from "../../src/jobs/operations/items.ts";
import type { Change } from "../../src/jobs/views.ts";
import { liveSlots } from "../jobs/stepplay.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import { FLOW_TYPE } from "./workflow-programs.ts";
import type { World } from "./world.ts";
import { hookedSequence } from "../../src/base/abilities.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";

type Run = { readonly jobId: string; readonly job: number; readonly sequence: number; readonly root: number; readonly isRedrive: boolean };

export class Families {
  readonly counts = { cancelledChildren: 0, takenAhead: 0, judgedChildren: 0, heldOutcomes: 0, awaitedAttempts: 0 };
  private readonly state: State;
  /** The job of each run so far. */
  private readonly owners = new Map<number, string>();
  private runs: Run[] = [];
  /** For each failed run, the running children that its hook must wait for. */
  private readonly awaited = new Map<number, Set<number>>();

  constructor(state: State) {
    this.state = state;
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    if (isOver()) return;
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    const hasChildren = this.runs.some(({ jobId }) => this.rootsAbove(jobId).length > 0);
    const how = hasChildren && world.chance(0.3) ? ({ action: "cancel" } as const) : ({ action: "redrive", steps: "resume" } as const);
    const change: Change = { kind: "operate", select: { namespace: FLOW_TYPE }, ...how };
    const isReady = up.length > 0 && supports(this.state, "families") && this.state.operations.running < 2;
    if (isReady) world.pick(up).assembled?.replica.submit(change, undefined, 200, () => undefined);
    world.at(world.between(100, 1_500), () => this.begin(world, nodes, isOver));
  }

  /** A child's id starts with the run that began its parent's steps. */
  private rootsAbove(jobId: string): number[] {
    const root = jobId.includes("~") ? undefined : parseExecutionId(this.state.idSpace, jobId.split(":")[0] as string);
    return root === undefined ? [] : [root, ...this.rootsAbove(this.owners.get(root) ?? "")];
  }

  /** Called after each entry is applied. */
  entry(data: Uint8Array, events: readonly StoredEvent[]): void {
    const { state, runs: before } = this;
    if (events.length > 0) this.runs = this.liveRuns();
    for (const { sequence, jobId } of this.runs) this.owners.set(sequence, jobId);
    for (const { type, sequence } of events) {
      const run = type === "execution.cancelled" ? before.find((each) => each.sequence === sequence) : undefined;
      if (run !== undefined) this.checkOutcome(run);
    }
    this.checkHooks(before, events);
    // Other commands cancel and redrive too, and events don't say which one did.
    const others: readonly number[] = [commandKind.cancel, commandKind.tend, commandKind.redrive, commandKind.storeSteps];
    for (const { kind } of commandsOf(data)) if (others.includes(kind)) return;
    for (const { kind, body, length } of commandsOf(data)) {
      if (kind !== commandKind.step) continue;
      const end = body.at + length;
      const [number] = [body.f64(), body.string(), body.string(), body.u8(), body.f64()];
      const { action, select, index = 0 } = state.operations.rows.get(number) ?? {};
      if (select?.namespace !== FLOW_TYPE) continue;
      if (action === "cancel") this.checkCancel(body.raw(end - body.at), index, before, events);
      else for (const { jobId } of decodeLetters(body.raw(end - body.at))) this.checkRedrive(jobId, before);
    }
  }

  private liveRuns(): Run[] {
    const { state } = this;
    return liveSlots(state).flatMap((slot) => {
      const [job, sequence] = [state.live.job[slot] as number, state.live.sequence[slot] as number];
      if (state.spaceOf(job).name !== FLOW_TYPE) return [];
      return {
        job,
        sequence,
        jobId: definitionOf(state, job).jobId,
        root: logOf(state, slot)?.root ?? sequence,
        isRedrive: state.jobs.has(job, jobFlags.revived),
      };
    });
  }

  private checkCancel(items: Uint8Array, index: number, before: readonly Run[], events: readonly StoredEvent[]): void {
    const { state } = this;
    this.counts.takenAhead += [...decodeRanges(items)].filter(({ value }) => value !== 0).length;
    const order = events.flatMap(({ type, job }) => (type === "job.cancelled" ? job : []));
    for (const [at, job] of order.entries()) {
      const child = before.find((each) => each.job === job);
      const parent = child && before.find(({ root }) => root === this.rootsAbove(child.jobId)[0]);
      // A redrive may have brought the parent back after the leader had looked.
      if (parent === undefined || parent.isRedrive) continue;
      this.counts.cancelledChildren++;
      const isLive = state.live.find(parent.sequence) !== 0 && !state.jobs.has(parent.job, jobFlags.deleted);
      const isLeft = isLive && definitionOf(state, parent.job).uid <= index;
      demand(!isLeft && order.indexOf(parent.job) < at, "I75", `${child?.jobId} was cancelled before its parent ${parent.jobId}`);
    }
  }

  private checkRedrive(jobId: string, before: readonly Run[]): void {
    const roots = this.rootsAbove(jobId);
    this.counts.judgedChildren += Number(roots.length > 0);
    const run = this.runs.find((each) => each.jobId === jobId && !before.some(({ sequence }) => sequence === each.sequence));
    // A forced redrive can leave a child without its parent for good.
    for (const root of run !== undefined && this.state.ties.has(run.job, "parent") ? roots : []) {
      if (this.runs.some((each) => each.root === root && each.sequence > (run as Run).sequence)) return;
      const letter = findDeadLetter(this.state, this.owners.get(root) ?? "");
      const isSafe = letter?.steps?.hasHook === false && this.state.steps.find(letter.sequence)?.root === root;
      demand(isSafe, "I76", `${jobId} was redriven, although ${this.owners.get(root)} may have undone its work`);
      if (letter?.parent === undefined) return;
    }
  }

  private checkHooks(before: readonly Run[], events: readonly StoredEvent[]): void {
    const { live, ties } = this.state;
    const isRunning = (sequence: number): boolean => live.state[live.find(sequence)] === liveState.running;
    for (const sequences of this.awaited.values()) for (const sequence of sequences) if (!isRunning(sequence)) sequences.delete(sequence);
    for (const { type, sequence } of supports(this.state, "heldDescendants") ? events : []) {
      const failed = type === "execution.failed" ? before.find((each) => each.sequence === sequence) : undefined;
      const children = failed && this.runs.filter(({ jobId, job }) => this.rootsAbove(jobId)[0] === failed.root && ties.has(job, "parent"));
      const running = children?.map((child) => child.sequence).filter(isRunning);
      if (running !== undefined) this.awaited.set(sequence, new Set(running));
      this.counts.awaitedAttempts += running?.length ?? 0;
      const started = type === "execution.started" ? this.owners.get(sequence) : undefined;
      const ahead = started?.includes("~onFailure") ? this.awaited.get(hookedSequence(started)) : undefined;
      demand(!ahead?.size, "I142", `${started} starts beside a child of its workflow`);
    }
  }

  private checkOutcome(child: Run): void {
    const { state, runs } = this;
    const isBusy = runs.some(({ jobId, job }) => this.rootsAbove(jobId)[0] === child.root && state.ties.has(job, "parent"));
    const parent = isBusy ? runs.find(({ root }) => root === this.rootsAbove(child.jobId)[0]) : undefined;
    const log = parent && state.steps.find(parent.sequence);
    if (log === undefined || !supports(state, "families")) return;
    this.counts.heldOutcomes++;
    const isHeard = state.steps.stepsOf(log).some(({ value }) => value.startsWith(`{"status":"cancelled","job_id":"${child.jobId}"`));
    demand(!isHeard, "I77", `the parent of ${child.jobId} heard of its end before its children had ended`);
  }
}
