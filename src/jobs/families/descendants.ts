// Cancels the children that are overdue or no longer wanted, a batch in each entry, and releases the hooks that waited for them (H41).

import type { HookPayload } from "../../base/abilities.ts";
import type { ByteReader } from "../../base/bytes.ts";
import { specBytes } from "../../definition/stored.ts";
import type { CallOutcome } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import { specOf } from "../definition.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { hasDescendants, type Family } from "./family-table.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { cancelNamed, namedOf, owe, revise } from "../apply/applychanges.ts";
import { endCall, reportChild } from "./children.ts";
import { cancelLive, dropVersion } from "../apply/executions.ts";
import { rearm } from "../apply/holding.ts";
import { ancestorsFrom } from "./relatives.ts";
import { finishStopping } from "./stops.ts";
import { attendHolding } from "./holds.ts";
import { awaitOutcome } from "../apply/late-outcomes.ts";

/** What the leader has found: children past their deadline, and the roots of unattended families. */
export type Tending = { readonly jobs: readonly number[]; readonly roots: readonly number[] };

export function applyTend(state: State, body: ByteReader): void {
  const { families, ties } = state;
  const { jobs, roots } = JSON.parse(body.string()) as Tending;
  for (const job of jobs) {
    if ((ties.of(job).deadlineMs ?? Number.POSITIVE_INFINITY) > state.clockMs) continue;
    ties.change(job, { deadlineMs: undefined });
    cancelChild(state, job);
  }
  let left = limits.childrenPerEntryMax - jobs.length;
  for (const root of roots) {
    if (left <= 0) return;
    if (!families.unattended.has(root)) continue;
    const family = families.find(root) as Family;
    const batch = family.doomed?.splice(0, left) ?? [];
    families.write(family);
    for (const job of batch) if (ties.of(job).parent?.root === root) cancelChild(state, job);
    left -= 1 + batch.length + family.branches.length;
    const after = families.find(root);
    if (after === undefined || after.doomed?.length) continue;
    settleFamily(state, after);
    const held = after.holding && families.find(root);
    if (held !== undefined) left -= attendHolding(state, held, Math.max(1, left), (hook) => releaseHook(state, held, hook));
  }
}

function settleFamily(state: State, family: Family): void {
  const { families } = state;
  families.setUnattended(family.root, false);
  families.write({ ...family, doomed: undefined });
  for (const root of family.doomed === undefined ? [] : family.branches) families.doom(families.find(root) as Family);
  if (hasDescendants(family)) return;
  for (const hook of [...(family.stopping?.hooks ?? []), ...(family.holding?.hooks ?? []), family.hook]) {
    if (hook !== undefined && state.ties.of(hook).awaitedRoot === family.root) releaseHook(state, family, hook);
  }
  if (family.stopping !== undefined) finishStopping(state, family);
  if (family.sequence !== 0) return;
  const above = family.report && families.find(family.parent);
  if (family.report && above) endCall(state, above, family.report.name, family.report.outcome);
  families.drop(family);
}

/**
 * Called when a bulk deletion has taken a child of this family. The workflows between that child and a cancelled ancestor would be
 * cancelled later anyway. Until then, they could take the child's end for a failure (H44).
 */
export function cancelDoomedAncestors(state: State, root: number): void {
  const { jobs, ties } = state;
  let isDoomed = false;
  for (const { sequence, job } of ancestorsFrom(state, root).toReversed()) {
    if (job !== 0 && !ties.has(job, "parent")) isDoomed = false;
    if (isDoomed && job !== 0) cancelChild(state, job);
    isDoomed ||= sequence === 0 || jobs.has(job, jobFlags.deleted);
  }
}

/**
 * Deletes the child, which lets a running attempt end by itself. An aborted one would count as cancelled even if it did its work, and the
 * parent would compensate for it.
 */
function cancelChild(state: State, job: number): void {
  const { jobs, live } = state;
  if (jobs.has(job, jobFlags.deleted)) return;
  if (!jobs.has(job, jobFlags.followed)) {
    owe(state, job);
    awaitOutcome(state, job);
    return cancelNamed(state, namedOf(state, job), false);
  }
  // Other jobs run after it, so it has to stay.
  if (jobs.liveCount[job] === 0) return reportChild(state, job, { status: "cancelled", error: "cancelled before it ran" });
  for (let slot = jobs.liveHead[job] as number, next = 0; slot !== 0; slot = next) {
    next = live.nextOfJob[slot] as number;
    cancelLive(state, slot);
  }
}

/** The hook also gets the results of the children that have completed since its run ended. */
function releaseHook(state: State, family: Family, hook: number): void {
  const { jobs, live } = state;
  const slot = jobs.liveHead[hook] as number;
  const late = family.late.map((name) => {
    return { name, value: (JSON.parse(state.families.lateOutcome(family, name)) as CallOutcome).result ?? "" };
  });
  if (late.length > 0 && slot !== 0) {
    const spec = specOf(definitionOf(state, hook));
    const payload = spec.payload as HookPayload;
    const version = live.version[slot] as number;
    revise(state, hook, specBytes({ ...spec, payload: { ...payload, steps: [...payload.steps, ...late] } }), undefined);
    live.version[slot] = jobs.revision[hook] as number;
    live.rows.touch(slot);
    dropVersion(state, hook, version);
  }
  state.ties.change(hook, { awaitedRoot: undefined });
  rearm(state, hook);
}
