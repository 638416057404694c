// Tracks a cluster's descent through restores and recoveries, each of which starts a new "branch". The new cluster reuses the log indexes
// of the entries that were lost, so an index alone doesn't identify a request. A request's receipt (results.ts) therefore also names the
// branch that issued it, and the state records where each earlier branch's log was cut off (H28h).

import { hashText } from "../base/checksum.ts";
import { supports } from "../base/state-versions.ts";
import { tokenText } from "../base/token.ts";
import type { Predecessor } from "./backups.ts";
import { RESTORED_PREFIX } from "./access/logins.ts";
import type { Receipt } from "./results.ts";
import type { State } from "./state.ts";
import type { StoredHalt } from "./tables/groups.ts";
import { settingNames } from "./tables/settings.ts";

/** Returns 0 for an original cluster. A restored or recovered cluster gets a nonzero number, derived from its id. */
export function branchOf({ clusterId }: State): number {
  return clusterId.startsWith(RESTORED_PREFIX) ? 1 + (hashText(clusterId) >>> 0) : 0;
}

/** Records where the old cluster's log ends. `index` is the new cluster's first log index. Call this before the cluster id changes. */
export function endBranch(state: State, index: number): void {
  if (supports(state, "lineage"))
    state.settings.put(settingNames.branches, JSON.stringify({ ...branchEnds(state), [branchOf(state)]: index }));
}

/** Oldest first. Restores and recoveries by 0.7.0 and earlier recorded none. */
export function predecessorsOf({ settings }: Pick<State, "settings">): readonly Predecessor[] {
  return JSON.parse(settings.get(settingNames.predecessors) || "[]") as Predecessor[];
}

/** Call this once a restore or recovery has raised the token counter. */
export function noteInheritedTokens(state: State): void {
  if (supports(state, "lineage")) state.settings.put(settingNames.inheritedTokens, String(state.tokenCounter));
}

/**
 * The highest fencing token that may have been issued before the last restore or recovery. If that token wasn't recorded, assume that any
 * token so far may have come from the earlier cluster.
 */
export function lastInheritedToken(state: State): string | undefined {
  if (branchOf(state) === 0) return undefined;
  return tokenText(Number(state.settings.get(settingNames.inheritedTokens) || state.tokenCounter), state.shard);
}

/** Whether the request with this receipt was lost in a restore or recovery. */
export function wasLost(state: State, { branch = 0, index }: Receipt): boolean {
  return branch !== branchOf(state) && index >= (branchEnds(state)[branch] ?? 0);
}

/** The name recorded as the requester when a restore pauses the cluster. */
export const PAUSED_BY_RESTORE = "restore";

/** Whether this cluster has been paused ever since it was restored. If so, it may be just a copy, and the original may still be running. */
export function isPausedSinceRestore(state: State): boolean {
  const branch = branchOf(state);
  return state.settings.halt !== undefined && branch !== 0 && state.settings.get(settingNames.activeBranch) !== String(branch);
}

/**
 * Records that a restored cluster has been active, so that this pause isn't mistaken for the pause that follows a restore. Call this before
 * the cluster is paused.
 */
export function notePause(state: State, { by }: StoredHalt): void {
  const hasRun = state.settings.halt === undefined && by !== PAUSED_BY_RESTORE;
  if (hasRun && supports(state, "lineage") && branchOf(state) !== 0) state.settings.put(settingNames.activeBranch, String(branchOf(state)));
}

function branchEnds({ settings }: State): Record<number, number> {
  return JSON.parse(settings.get(settingNames.branches) || "{}") as Record<number, number>;
}
