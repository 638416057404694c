// Owns: what goes when it has been kept long enough: history by days, and what is left of jobs that ended or left the table (H10f).
// How long things are kept, and when to ask, is decided by the leader (src/planner/retention.ts); it is all by entries, so that no
// replica drops anything by its own clock.
// (D1) Nothing goes that is younger than the first day kept, whatever an entry names.

import type { ByteReader } from "../../base/bytes.ts";
import { decodeAbout } from "../about.ts";
import { coldKeys, dayAndPlaceIn } from "../tables/cold.ts";
import { decodeDefinition, decodeEnded, decodeLeft, decodeRow, encodeDefinition } from "../definition.ts";
import { dropDeadLetter } from "../dead-letters/table.ts";
import { changeEnded, removeEnded, storedEnded } from "../tables/endedrows.ts";
import { rememberEnd } from "../managed/table.ts";
import type { State } from "../state.ts";
import { utf8Text } from "../../base/bytes.ts";
import type { Ended, EndedFacts } from "../definition.ts";
import { idsIn } from "../finished/segments.ts";
import type { Removal } from "../finished/bodies.ts";
import { withoutBody } from "../finished/keep.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { dropKeep } from "../finished/placing.ts";
import { decodeLeftovers } from "../finished/leftovers.ts";

const DAY_MS = 86_400_000;

export function applyDropHistory(state: State, beforeDay: number): void {
  state.historyDroppedAtMs = state.elapsedMs;
  if (beforeDay <= state.historyFromDay) return;
  state.historyFromDay = beforeDay;
  state.historySink.dropBefore(beforeDay);
  state.onIdList?.(coldKeys.idLists);
}

export function applyForget(state: State, body: ByteReader): void {
  for (let left = body.u32(); left > 0; left--) {
    const key = body.string();
    const value = state.cold.get(key);
    if (value && key.startsWith(coldKeys.keeps)) endKeep(state, key.slice(coldKeys.keep(0, "").length));
    if (!value || !isAged(state, key, value)) continue;
    if (key.startsWith(coldKeys.ended(""))) {
      const jobId = key.slice(coldKeys.ended("").length);
      expireEnded(state, jobId, decodeEnded(value, jobId));
      continue;
    }
    if (key.startsWith(coldKeys.idLists)) expireListed(state, key, idsIn(value));
    if (key.startsWith(coldKeys.replacements) && state.cold.get(utf8Text(value)) !== undefined) state.cold.del(utf8Text(value));
    state.cold.del(key);
  }
}

/** A deleted job whose last attempt still runs gets a new time when that has ended. */
function endKeep(state: State, jobId: string): void {
  const ended = storedEnded(state, jobId);
  if (ended?.keptUntilMs === undefined || ended.keptUntilMs > state.clockMs) return;
  if (findDeleted(state, jobId) === 0) return removeBody(state, jobId, ended, "expired");
  dropKeep(state, jobId, ended);
  changeEnded(state, jobId, ended, { ...ended, keptUntilMs: undefined });
}

/** Takes the definition out of an archived job's row. Its dead letter goes too, because nothing is left to run again (H35). */
export function removeBody(state: State, jobId: string, ended: Ended, removal: Removal): void {
  dropKeep(state, jobId, ended);
  dropDeadLetter(state, jobId);
  const definition = encodeDefinition(withoutBody(decodeDefinition(ended.definition), state.version));
  const outline = ended.outline?.other ? { ...ended.outline, other: { schedule: ended.outline.other.schedule } } : ended.outline;
  changeEnded(state, jobId, ended, { ...ended, definition, outline, keptUntilMs: undefined, removal });
  if (state.cold.get(coldKeys.carried(jobId)) !== undefined) state.cold.del(coldKeys.carried(jobId));
}

/** A row with another place belongs to a later job with that id, or was moved. It is on another list. */
function expireListed(state: State, list: string, jobIds: readonly string[]): void {
  const first = dayAndPlaceIn(list).place;
  state.onIdList?.(list);
  for (const [at, jobId] of jobIds.entries()) {
    const ended = storedEnded(state, jobId);
    if (ended?.place === first + at) expireEnded(state, jobId, ended);
  }
}

export function expireEnded(state: State, jobId: string, ended: Ended): void {
  removeEnded(state, jobId, ended);
  rememberEnd(state, jobId, ended);
  // A schedule that has run out is "completed" even if its last run failed. A job with an outline has no dead letter.
  const mayBeDead = ended.outline === undefined && (state.version > 2 || ended.status === "failed" || ended.status === "unknown");
  if (mayBeDead) dropDeadLetter(state, jobId);
}

export function hasAged({ historyFromDay }: State, { endedAtMs }: EndedFacts): boolean {
  return endedAtMs < historyFromDay * DAY_MS;
}

/** Whether a cold row tells of a job that ended, or left the table, before the first day kept (D1): all its history has aged out. */
export function isAged(state: State, key: string, value: Uint8Array): boolean {
  const keptFromMs = state.historyFromDay * DAY_MS;
  if (key.startsWith(coldKeys.ended(""))) return hasAged(state, decodeRow(value));
  if (key.startsWith(coldKeys.idLists) || key.startsWith(coldKeys.replacements)) return dayAndPlaceIn(key).day < state.historyFromDay;
  if (key.startsWith(coldKeys.abouts)) return decodeAbout(value).atMs < keptFromMs && !isOfLive(state, key);
  if (key.startsWith(coldKeys.leftovers)) return decodeLeftovers(value).atMs < keptFromMs;
  return key.startsWith(coldKeys.lefts) && decodeLeft(value).leftAtMs < keptFromMs;
}

/** An execution that outlives the history still needs to know what it follows. */
function isOfLive(state: State, aboutKey: string): boolean {
  return state.version > 2 && state.live.find(Number.parseInt(aboutKey.slice(coldKeys.abouts.length), 16)) !== 0;
}
