// Owns: state versions: which one a command, or an item inside it, needs. What apply does with a kind never changes, so a build either
// knows a kind or does not (H14).
// (V1) A kind is proposed only when the state has the version that it needs; the version is raised by an entry, once every member
//      runs a build that understands it.
//      A new field or value of a kind that is known is refused before it reaches the log or another node: who does not know it would drop
//      it without a word, or end.
// (V2) An entry that needs more than this build understands is never skipped nor applied in part: the node stops and says so.

import { PawlError } from "../base/errors.ts";
import { NEWEST_STATE_VERSION } from "../base/state-versions.ts";
import { hasFarRuleDate, storesSpec } from "./changed-specs.ts";
import { commandKind, commandsOf } from "./command.ts";
import { FIRST_NEW_PLAN_TYPE, planType, planTypesIn, versionOfResults } from "./items.ts";
import { limits } from "../limits.ts";
import type { Change } from "./views.ts";

/** Something that callers can ask for only at the newest state version. `field` names it in the refusal. */
export type NewFeature = { readonly field: string; isUsedBy(change: Change): boolean };

/** `max`: the highest state version that a build understands. Then which version each kind of command and of plan item needs. */
export type Versions = {
  readonly max: number;
  readonly commands: ReadonlyMap<number, number>;
  readonly items: ReadonlyMap<number, number>;
  readonly newFeatures: readonly NewFeature[];
};

/** Kinds by the version that they need. Released kinds count as the first one's, since every state that is served has them. */
const since = (kinds: Readonly<Record<string, number>>): [number, number][] => Object.values(kinds).map((kind) => [kind, 1]);

/** What this build knows. A kind that is added later goes behind the others, and is `set` here to the version that it came with. */
export const ownVersions: Versions = {
  max: NEWEST_STATE_VERSION,
  commands: new Map(since(commandKind)),
  items: new Map(Object.values(planType).map((type) => [type, type < FIRST_NEW_PLAN_TYPE ? 1 : 9])),
  newFeatures: [{ field: "a date before 1900 or after 2299 in rrule", isUsedBy: (change) => storesSpec(change, hasFarRuleDate) }],
};

/** For the handshake: a leader raises the state's version to the lowest of all members'. */
export const maxStateVersion = ownVersions.max;

/** Constants that apply reads, and that a later version has changed. */
export function rulesOf(version: number): { readonly classesMax: number; readonly nodesMax: number } {
  if (version === 1) return { classesMax: limits.classesMax, nodesMax: limits.nodesMax };
  return { classesMax: limits.classesWithKeysMax, nodesMax: limits.nodeNamesMax };
}

/** Why a change cannot be taken at the state's version; undefined when it can be. */
export function upgradePending(state: { readonly versions: Versions; readonly version: number }, change: Change): PawlError | undefined {
  const { max, newFeatures } = state.versions;
  const field = state.version < max ? newFeatures.find((feature) => feature.isUsedBy(change))?.field : undefined;
  if (field === undefined) return undefined;
  const how = "`pawl cluster status` shows each member's version, and any hold. Try again a few seconds after the last upgrade";
  return new PawlError("upgrade_pending", `${field} requires every member to run the same newer version of Pawl; ${how}`, { field });
}

/** The version that a command needs; Infinity when it holds what this build does not know. */
function versionOf(versions: Versions, kind: number, body: Uint8Array): number {
  const needed = versions.commands.get(kind) ?? Number.POSITIVE_INFINITY;
  if (kind === commandKind.plan) return Math.max(needed, versionOfItems(versions, body));
  return kind === commandKind.results ? Math.max(needed, versionOfResults(body)) : needed;
}

function versionOfItems(versions: Versions, items: Uint8Array): number {
  const types = planTypesIn(items);
  if (types === undefined) return Number.POSITIVE_INFINITY;
  let needed = 0;
  for (const [type, version] of versions.items) if ((types & (1 << type)) !== 0) needed = Math.max(needed, version);
  return needed;
}

/** Refuses to propose an encoded command that the state's version does not allow yet (V1). */
export function checkProposable(state: { readonly versions: Versions; readonly version: number }, command: Uint8Array): void {
  const kind = command[0] as number;
  const needed = versionOf(state.versions, kind, command.subarray(5));
  if (needed <= state.version) return;
  const have = `the cluster's state has version ${state.version}, but this requires version ${needed}`;
  throw new PawlError("conflict", `${have}: upgrade every member to the same newer version of Pawl, then try again`);
}

/** Throws before anything of the entry is applied when this build does not understand all of it (V2). */
export function checkUnderstood(versions: Versions, index: number, data: Uint8Array): void {
  for (const { kind, body, length } of commandsOf(data)) {
    const from = body.at;
    const needed = versionOf(versions, kind, body.raw(length));
    if (needed > versions.max) throw tooNew(`log entry ${index} contains a command of kind ${kind}`);
    body.at = from;
    if (kind === commandKind.raiseVersion) checkVersion(versions, body.u32(), `log entry ${index}`);
  }
}

/** Throws when a state has, or is to have, a version that this build does not understand. */
export function checkVersion(versions: Versions, version: number, where: string): void {
  if (version > versions.max) throw tooNew(`${where}: this build supports up to ${versions.max}, but the state has version ${version}`);
}

function tooNew(what: string): PawlError {
  return new PawlError("too_new", `${what}, which a newer Pawl wrote; upgrade Pawl on this node. Its data is intact`);
}
