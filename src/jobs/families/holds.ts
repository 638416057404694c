// Keeps an onFailure hook from refunding while a descendant can still ship (H41). The hook waits until none is at work. Those that sleep or
// wait are then held, rather than cancelled, so that a resume can go on with them.

import { limits } from "../../limits.ts";
import { rearm } from "../apply/holding.ts";
import type { State } from "../state.ts";
import { hasDescendants, type Family } from "./family-table.ts";
import { supports } from "../../base/state-versions.ts";
import { makeDue } from "../workflows/waits.ts";
import { liveState } from "../tables/livetable.ts";
import type { StepLog } from "../workflows/step-logs.ts";
import { waitsOf } from "../workflows/rules.ts";
import { ancestorsFrom } from "./relatives.ts";

/** Called when a workflow has failed, and its dead letter has its family. */
export function awaitRest({ families, ties }: State, family: Family, hook: number): void {
  if (!hasDescendants(family)) return;
  families.write({ ...family, holding: { hooks: [...(family.holding?.hooks ?? []), hook] } });
  ties.change(hook, { awaitedRoot: family.root, heldRoot: family.root });
  families.setUnattended(family.root, true);
}

/** The first `most` descendants that fit. */
function descendantsOf(state: State, family: Family, fits: (job: number) => boolean, most: number): number[] {
  const found = family.children.filter(fits).slice(0, most);
  for (const root of family.branches) {
    if (found.length < most) found.push(...descendantsOf(state, state.families.find(root) as Family, fits, most - found.length));
  }
  return found;
}

export function heldIn(state: State, family: Family, most: number): number[] {
  const isHeld = (job: number): boolean => state.ties.has(job, "heldBy");
  return family.holding === undefined ? [] : descendantsOf(state, family, isHeld, most);
}

/** Holds or releases up to `most` descendants, and returns how many. `start` gets each hook that need wait no longer. */
export function attendHolding(state: State, family: Family, most: number, start: (hook: number) => void): number {
  const { ties, families } = state;
  const waiting = family.holding?.hooks.filter((hook) => ties.has(hook, "awaitedRoot")) ?? [];
  if (waiting.length === 0) return releaseIfResumed(state, family, most);
  if (isAtWork(state, family)) return 0;
  const isFree = (job: number): boolean => !ties.has(job, "heldBy");
  const batch = descendantsOf(state, family, isFree, most);
  for (const job of batch) ties.change(job, { heldBy: family.root });
  if (batch.length === most) families.setUnattended(family.root, true);
  else for (const hook of waiting) start(hook);
  return batch.length;
}

/** Releases up to `most` descendants, if the workflow was resumed and its hooks have ended. Later entries release the rest. */
export function releaseIfResumed(state: State, family: Family | undefined, most: number = limits.childrenPerEntryMax): number {
  const { ties, families, live } = state;
  if (family?.holding?.hooks.length !== 0 || family.sequence === 0 || live.find(family.sequence) === 0) return 0;
  const isOwn = (job: number): boolean => ties.has(job, "heldBy") && ties.of(job).heldBy === family.root;
  const batch = descendantsOf(state, family, isOwn, most);
  for (const job of batch) releaseHeld(state, job);
  if (batch.length === most) families.setUnattended(family.root, true);
  else families.write({ ...family, holding: undefined });
  return batch.length;
}

/** Returns whether the job was held. */
export function releaseHeld(state: State, job: number): boolean {
  if (!state.ties.has(job, "heldBy")) return false;
  state.ties.change(job, { heldBy: undefined });
  rearm(state, job);
  return true;
}

/** Called when a hook that holds the family `root` leaves the table. */
export function endHook(state: State, root: number, hook: number): void {
  const family = state.families.find(root);
  if (family?.holding === undefined) return;
  const after = { ...family, holding: { hooks: family.holding.hooks.filter((each) => each !== hook) } };
  state.families.write(after);
  releaseIfResumed(state, after);
}

// Tells whether a workflow's descendants are at work, and wakes a run or hook that waits until none is (H39g). One that sleeps or waits for
// a signal may do so for a year, so it holds nothing back.

/** Whether a descendant is running, due or in a backoff. */
function isAtWork(state: State, family: Family | undefined): boolean {
  if (family === undefined) return false;
  return (
    family.children.some((job) => hasActiveRun(state, job)) || family.branches.some((root) => isAtWork(state, state.families.find(root)))
  );
}

function hasActiveRun({ jobs, live, ties, clockMs }: State, job: number): boolean {
  if (ties.has(job, "heldBy")) return false;
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (live.state[slot] !== liveState.sleeping || (live.timerAtMs[slot] as number) <= clockMs) return true;
  }
  return false;
}

/** A call that is blocked counts, because its child starts as soon as it can. */
export function hasWorkBelow(state: State, log: StepLog): boolean {
  if (log.extras?.hasFamily !== true) return false;
  return waitsOf(log).some(({ blocked }) => blocked !== undefined) || isAtWork(state, state.families.find(log.root));
}

/** Called when a child of the family `root` has gone to sleep or ended. */
export function wakeRested(state: State, root: number | undefined): void {
  if (root === undefined || !supports(state, "oneSetOfRules")) return;
  for (const { root: own, sequence, job } of ancestorsFrom(state, root)) {
    const hooks = state.hooks.count === 0 ? undefined : state.families.find(own)?.holding?.hooks;
    if (hooks?.some((hook) => state.ties.has(hook, "awaitedRoot"))) state.families.setUnattended(own, true);
    const log = job === 0 ? undefined : state.steps.find(sequence);
    if (log?.extras?.awaitsRest === true && !hasWorkBelow(state, log)) makeDue(state, state.live.find(sequence));
  }
}
