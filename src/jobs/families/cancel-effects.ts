// Predicts what cancelling a run, deleting a job or dropping a dead letter would set off in other jobs (H37, H41). It changes nothing.

import { hookId } from "../../base/abilities.ts";
import { DESCENDANTS_COUNTED_MAX, type CancelEffects } from "../../definition/actions.ts";
import { abilityBit } from "../abilities.ts";
import type { DeadLetterView } from "../followups.ts";
import type { State } from "../state.ts";
import { findDeadLetter, type DeadLetterRow } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findEnded } from "../tables/endedrows.ts";
import { findJob } from "../tables/job-ids.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { runKind } from "../tables/livetable.ts";
import { isWorkflow } from "../workflows/rules.ts";
import { ancestorsOf, familyOf, isGroupItem } from "./relatives.ts";

function add(effects: CancelEffects, name: keyof CancelEffects): void {
  effects[name] = (effects[name] ?? 0) + 1;
}

function unlessEmpty(effects: CancelEffects): CancelEffects | undefined {
  return Object.keys(effects).length === 0 ? undefined : effects;
}

/** `sequence` is a live run, or that of a dead letter. */
export function effectsOfRun(state: State, sequence: number): CancelEffects | undefined {
  const effects: CancelEffects = {};
  const slot = state.live.find(sequence);
  if (slot !== 0) {
    addHook(state, slot, effects, "hooks");
    addWaiters(state, state.live.job[slot] as number, effects);
  }
  if (slot === 0 || state.live.kindOf(slot) !== runKind.plain) addDescendants(state, sequence, effects);
  return unlessEmpty(effects);
}

export function effectsOfDeletion(state: State, jobId: string): CancelEffects | undefined {
  const effects: CancelEffects = {};
  const job = findJob(state, jobId);
  if (job === 0) addDeadLetter(state, jobId, effects);
  else addDeletion(state, job, effects);
  return unlessEmpty(effects);
}

/** Returns false if the job's row was enough to tell that there is nothing to add. */
export function addDeletion(state: State, job: number, effects: CancelEffects): boolean {
  const { jobs, live } = state;
  const [isDead, isFollowed] = [jobs.has(job, jobFlags.dead), jobs.has(job, jobFlags.followed)];
  if (jobs.liveHead[job] === 0 && !isDead && !isFollowed) return false;
  for (const slot of runsOf(state, job)) {
    addHook(state, slot, effects, "hooks");
    if (live.kindOf(slot) !== runKind.plain) addDescendants(state, live.sequence[slot] as number, effects);
  }
  if (isDead) addDeadLetter(state, definitionOf(state, job).jobId, effects);
  addWaiters(state, job, effects);
  return true;
}

/** Adds what a final cancellation of a job that has failed sets off. */
export function addFinalEnd(state: State, jobId: string, effects: CancelEffects): void {
  const letter = findDeadLetter(state, jobId);
  if (letter !== undefined && hasOnCancel(state, letter)) add(effects, "hooks");
  addDeadLetter(state, jobId, effects);
}

/** Only a workflow remembers its hooks once it has failed. */
export function hasOnCancel({ steps }: State, letter: DeadLetterRow): boolean {
  return letter.steps?.isWorkflow === true && ((steps.find(letter.sequence)?.extras?.abilities ?? 0) & abilityBit.onCancel) !== 0;
}

/** The hook that followed a failure, which may already have done what onCancel would. */
export function onFailureOf(state: State, jobId: string, { sequence }: DeadLetterRow): DeadLetterView["onFailure"] {
  const id = hookId(jobId, "onFailure", sequence);
  const job = findJob(state, id);
  if (job !== 0) return { status: [...runsOf(state, job)].some((slot) => state.occupies(slot)) ? "running" : "queued" };
  const ended = findEnded(state, id);
  return ended && { status: ended.status, endedAtMs: ended.endedAtMs };
}

function addDeadLetter(state: State, jobId: string, effects: CancelEffects): void {
  const letter = findDeadLetter(state, jobId);
  if (letter?.steps !== undefined) addDescendants(state, letter.sequence, effects);
}

function* runsOf({ jobs, live }: State, job: number): Iterable<number> {
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) yield slot;
}

/** A plain job's attempt can still complete or fail, and then it gets no onCancel. */
function addHook(state: State, slot: number, effects: CancelEffects, name: "hooks" | "descendant_hooks"): void {
  if ((state.live.abilitiesOf(slot) & abilityBit.onCancel) === 0) return;
  add(effects, state.occupies(slot) && !isWorkflow(state, slot) ? "possible_hooks" : name);
}

function addWaiters(state: State, job: number, effects: CancelEffects): void {
  if (state.jobs.has(job, jobFlags.followed) && isGroupItem(state, job)) add(effects, "group_items");
  if (ancestorsOf(state, job)[0]?.job) add(effects, "parents");
}

function addDescendants(state: State, sequence: number, effects: CancelEffects): void {
  const first = familyOf(state, sequence);
  const roots = first === undefined ? [] : [first.root];
  for (let seen = 0; roots.length > 0 && seen < DESCENDANTS_COUNTED_MAX;) {
    const { children = [], branches = [] } = state.families.find(roots.pop() as number) ?? {};
    roots.push(...branches);
    seen += children.length;
    for (const child of children.filter((each) => !state.jobs.has(each, jobFlags.deleted))) {
      add(effects, "descendants");
      for (const slot of runsOf(state, child)) addHook(state, slot, effects, "descendant_hooks");
    }
  }
}
