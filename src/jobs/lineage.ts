// A restored or recovered cluster reuses the log indexes of the entries that it lost. So a receipt also names the cluster that issued it,
// and the state records where the log of each earlier cluster was cut off (H28h).

import { hashText } from "../base/checksum.ts";
import { tokenText } from "../base/token.ts";
import { RESTORED_PREFIX } from "./loginstate.ts";
import type { Receipt } from "./results.ts";
import type { State } from "./state.ts";
import type { StoredHalt } from "./tables/groups.ts";
import { settingNames } from "./tables/settings.ts";

/** Identifies this cluster among those that descend from the same original, which is 0. */
export function branchOf({ clusterId }: State): number {
  return clusterId.startsWith(RESTORED_PREFIX) ? 1 + (hashText(clusterId) >>> 0) : 0;
}

/** Call this before the cluster gets its new id. `index` is the first entry of the new cluster. */
export function endBranch(state: State, index: number): void {
  if (state.version > 3) state.settings.put(settingNames.branches, JSON.stringify({ ...branchEnds(state), [branchOf(state)]: index }));
}

/** Call this once a restore or recovery has raised the token counter. */
export function noteInheritedTokens(state: State): void {
  if (state.version > 3) state.settings.put(settingNames.inheritedTokens, String(state.tokenCounter));
}

/** The highest token that an earlier cluster may have issued. If the restore didn't record it, that goes for every token. */
export function lastInheritedToken(state: State): string | undefined {
  if (branchOf(state) === 0) return undefined;
  return tokenText(Number(state.settings.get(settingNames.inheritedTokens) || state.tokenCounter), state.shard);
}

/** Whether the request with this receipt is missing from the cluster's state. */
export function wasLost(state: State, { branch = 0, index }: Receipt): boolean {
  return branch !== branchOf(state) && index >= (branchEnds(state)[branch] ?? 0);
}

/** Who a restore's own pause is attributed to. */
export const PAUSED_BY_RESTORE = "restore";

/** Whether this is a restored cluster that has never run. It may be only a copy, beside an original that still does. */
export function isPausedSinceRestore(state: State): boolean {
  const branch = branchOf(state);
  return state.settings.halt !== undefined && branch !== 0 && state.settings.get(settingNames.activeBranch) !== String(branch);
}

/** Call this before the cluster is paused. */
export function notePause(state: State, { by }: StoredHalt): void {
  const hasRun = state.settings.halt === undefined && by !== PAUSED_BY_RESTORE;
  if (hasRun && state.version > 3 && branchOf(state) !== 0) state.settings.put(settingNames.activeBranch, String(branchOf(state)));
}

function branchEnds({ settings }: State): Record<number, number> {
  return JSON.parse(settings.get(settingNames.branches) || "{}") as Record<number, number>;
}
