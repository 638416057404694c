// Applies changes to cluster-wide settings.

import type { ByteReader } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { checkRoom } from "../capacity.ts";
import { notePause } from "../lineage.ts";
import { refused, type Reply } from "../reply.ts";
import type { StoredHalt } from "../tables/groups.ts";
import type { NodeOffer } from "../tables/nodes.ts";
import { knownTypes, settingNames } from "../tables/settings.ts";
import type { State } from "../state.ts";
import { notifyTroubles } from "../alerts/messages.ts";
import { settingChanged } from "../every-node/copies.ts";
import { submittableTypes } from "../abilities.ts";

function isHalt(name: string): boolean {
  return name === settingNames.halt || name.startsWith(settingNames.queueHalt(""));
}

export function applyPut(state: State, body: ByteReader, index: number): Reply {
  const name = body.string();
  const text = body.string();
  const isMerged = body.u8() === 1;
  const from = body.string();
  if (isMerged && state.settings.get(name) !== from) return refused("changed_meanwhile");
  const { settings } = state;
  const noRoom = text === "" ? undefined : settings.makeRoom(name);
  if (noRoom !== undefined) return { kind: "refused", ...noRoom };
  if (name === settingNames.trouble) notifyTroubles(state, settings.get(name), text);
  if (name === settingNames.halt && text !== "") notePause(state, JSON.parse(text) as StoredHalt);
  const before = settings.get(name);
  if (text === "" && isHalt(name)) settings.resume(name, state.clockMs);
  else settings.put(name, text);
  if (text !== "" && name.startsWith(settingNames.offer(""))) noteTypes(state, (JSON.parse(text) as NodeOffer).types ?? []);
  settingChanged(state, name, before);
  state.groups.keepRates(state.clockMs);
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}

/** Raises the cluster's job limit. If the new limit exceeds this node's capacity, throws to stop the node (capacity.ts, G2). */
export function applyGrow(state: State, body: ByteReader, index: number): Reply {
  const jobs = body.u32();
  if (jobs < state.jobsMax) return refused("shrinking", { max: state.jobsMax });
  checkRoom(state.capacity, jobs);
  state.jobsMax = jobs;
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}

/** Remembers job types, so that jobs of these types are accepted even while no node that runs them is connected. */
export function noteTypes(state: State, offered: readonly string[]): void {
  const { settings } = state;
  const types = submittableTypes(state, offered);
  const known = withRoomFor(state, types);
  const added = types.filter((type) => !known.includes(type)).slice(0, Math.max(0, limits.jobTypesMax - known.length));
  if (added.length > 0) settings.put(settingNames.types, JSON.stringify([...known, ...added].sort()));
}

/** Returns the known types, less as many unused ones as it takes to add `types`. */
function withRoomFor(state: State, types: readonly string[]): readonly string[] {
  const known = knownTypes(state.settings);
  const excess = new Set([...known, ...types]).size - limits.jobTypesMax;
  if (excess <= 0 || !supports(state, "sharedRoom")) return known;
  const used = typesInUse(state);
  const unused = new Set(known.filter((type) => !used.has(type) && !types.includes(type)).slice(0, excess));
  return known.filter((type) => !unused.has(type));
}

/** The types that unfinished jobs have, or that a node offers now. */
export function typesInUse({ groups, nodes }: State): ReadonlySet<string> {
  const offered = nodes.rows.flatMap(({ session, worker, offer }) => (session === 0 && worker !== undefined ? [] : (offer?.types ?? [])));
  return new Set([...offered, ...[...groups.spaces.values()].flatMap(({ types }) => [...types.keys()])]);
}
