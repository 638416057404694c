// Owns: what the leader proposes so that nothing is kept for ever: which days of history go, and which rows of jobs that are gone (H10f).
// What goes is decided again by apply (applyretention.ts); when to ask, and reading the rows, is the business of src/cluster.
// (T1) Retention runs on leaders' monotonic time (H13): once a day, and at most a few days of history at a time. A wrong wall clock
//      of years ahead costs no more than that before somebody sees it.
// (T2) Ids that Pawl makes of the time are in the order in which their jobs were made, and none has ended before: those since the first day
//      that is kept need no look, which may be thirty times as many as those that are too old. Who named a job like one of them keeps
//      what is left of it until its name lies behind that day.

import { isAged } from "../jobs/apply/applyretention.ts";
import { coldKeys, dayAndPlaceIn } from "../jobs/tables/cold.ts";
import type { Command } from "../jobs/command.ts";
import type { State } from "../jobs/state.ts";
import { limits } from "../limits.ts";
import { utf8Text } from "../base/bytes.ts";
import { neededRevision } from "../jobs/views/bodies.ts";
import { segmentOf } from "../jobs/finished/bodies.ts";
import type { RetentionLag } from "../jobs/finished/space.ts";
import { rowsSearchedFor } from "../jobs/erasures/commands.ts";
import { decodeEarlier } from "../jobs/finished/placing.ts";
import { withoutDeparted } from "../jobs/tables/definitionrows.ts";
import type { MemberSettings } from "../jobs/tables/nodes.ts";
import { settingNames } from "../jobs/tables/settings.ts";

const DAY_MS = 86_400_000;

export type AgingRange = { readonly gt: string; readonly lt: string; readonly limit: number };
type Row = readonly [key: string, value: Uint8Array];

function under(prefix: string): AgingRange {
  return { gt: prefix, lt: `${prefix.slice(0, -1)}0`, limit: limits.forgetKeysMax };
}

export const endedRange: AgingRange = under(coldKeys.ended(""));

/** The ranges of cold rows that are to be looked through for agedRows(), a page at a time. Lists name the finished jobs of each day. */
export function agingRangesOf(state: State): AgingRange[] {
  const day = state.historyFromDay;
  const replaced = { gt: coldKeys.replacements, lt: coldKeys.replaced(day, 0), limit: limits.forgetKeysMax / 4 };
  const listed = { gt: coldKeys.idLists, lt: coldKeys.idList(day, 0), limit: Math.floor(limits.forgetKeysMax / 2 / limits.segmentListIds) };
  return [replaced, listed, ...[coldKeys.lefts, coldKeys.leftovers, ...rowsSearchedFor("expiry")].map(under)];
}

/** The command that takes departed jobs out of the blocks among these rows (H50). */
export function blockScrub(state: State, rows: readonly Row[]): Command | undefined {
  const keys = rows.flatMap(([key, row]) => (key.startsWith(coldKeys.definitionBlocks) && withoutDeparted(state, key, row) ? [key] : []));
  return keys.length === 0 ? undefined : { kind: "scrubRows", keys, lostRuns: [] };
}

type ForgetCommand = Extract<Command, { kind: "forget" }>;

/** The longest retention that any member sets, even one that is down. The default counts only if none sets one. */
export function retentionDaysOf({ settings }: State, others: readonly string[], ownDays: number | undefined): number {
  const theirs = others.map((id) => (JSON.parse(settings.get(settingNames.offer(id)) || "{}") as MemberSettings).retentionDays);
  const days = [ownDays, ...theirs].filter((each) => each !== undefined);
  return days.length === 0 ? limits.historyRetentionDefaultDays : Math.max(...days);
}

/** How many days are kept, and how often days may go. */
export type Retention = { readonly days: number; readonly everyMs: number };

/** The next command about days of history, undefined when none is due. `oldestDay`: the oldest one that the leader has records of. */
export function historyDrop(state: State, { days, everyMs }: Retention, oldestDay: number | undefined): Command | undefined {
  if (oldestDay === undefined || state.elapsedMs - state.historyDroppedAtMs < everyMs) return undefined;
  const oldMs = state.clockMs - days * DAY_MS;
  const beforeDay = Math.min(Math.floor(oldMs / DAY_MS), Math.max(oldestDay, state.historyFromDay) + limits.historyDaysPerDropMax);
  return beforeDay > oldestDay ? { kind: "dropHistory", beforeDay } : undefined;
}

/** How far that pace has fallen behind the clock. Only an operator catches up, because the clock may be wrong (T1). */
export function retentionLag(state: State, retentionDays: number, oldestRecordDay: number | undefined): RetentionLag {
  const keptFromDay = Math.floor(state.clockMs / DAY_MS) - retentionDays;
  const oldestDay = Math.max(state.historyFromDay, Math.min(oldestRecordDay ?? keptFromDay, state.segments.oldestDay ?? keptFromDay));
  return { retentionDays, throughDay: keptFromDay - 1, overdueDays: Math.max(0, keptFromDay - oldestDay) };
}

/** The key behind which rows are to be looked through next, after this row. It passes over rows whose keys show them to be young. */
export function lookFrom(state: State, key: string, value?: Uint8Array): string {
  const keptFromMs = state.historyFromDay * DAY_MS;
  // The rows of one job number are in order of time.
  if (key.startsWith(coldKeys.lefts) && value !== undefined) {
    return isAged(state, key, value) ? key : `${key.slice(0, key.lastIndexOf("/"))}0`;
  }
  if (key.startsWith(coldKeys.abouts) && key < coldKeys.aboutRecord(0)) {
    const kept = state.segments.list().find(({ openedAtMs }) => openedAtMs >= keptFromMs);
    return kept !== undefined && key > coldKeys.about(kept.sequence) ? coldKeys.aboutRecord(0) : key;
  }
  // (T2)
  const now = endedSince(state.clockMs);
  return key >= endedSince(keptFromMs) && key < now ? now : key;
}

/** Sorts before what is left of each job whose id was made at that time (src/api/jobid.ts), and behind all of earlier ones. */
function endedSince(atMs: number): string {
  const digits = Math.floor(atMs).toString(16).padStart(12, "0");
  return coldKeys.ended(`${digits.slice(0, 8)}-${digits.slice(8)}`);
}

/** The command that removes those of these rows that are older than the history that is kept; undefined when none is. */
export function agedRows(state: State, rows: readonly (readonly [string, Uint8Array])[]): ForgetCommand | undefined {
  const keys = rows.filter(([key, value]) => isAged(state, key, value)).map(([key]) => key);
  return keys.length === 0 ? undefined : { kind: "forget", keys: keys.slice(0, limits.forgetKeysMax) };
}

/** About how many rows the command removes. */
export function rowsIn({ keys }: ForgetCommand): number {
  return keys.reduce((sum, key) => sum + (key.startsWith(coldKeys.idLists) ? limits.segmentListIds : 1), 0);
}

/** `rows` were dealt with, up to `last`. The `blocked` segments hold revisions that this node lacks a body to carry. */
type Carried = { readonly commands: Command[]; readonly rows: Row[]; readonly blocked: number[]; last?: Row };

/** For some "replaced" rows whose day has aged out, as many commands as fill an entry. They save the revisions that jobs still need. */
export function carriedBodies(state: State, replaced: readonly Row[]): Carried {
  const done: Carried = { commands: [], rows: [], blocked: [] };
  let bytes = 0;
  for (const row of replaced) {
    if (bytes >= limits.agingPageBytes) break;
    const needed = neededRevision(state, utf8Text(row[1]));
    done.last = row;
    if (needed === "missing") {
      // A body that was filed later is in another segment than its job's place.
      const earlier = state.cold.get(utf8Text(row[1]));
      done.blocked.push(...new Set([dayAndPlaceIn(row[0]).place, ...(earlier ? [decodeEarlier(earlier).body] : [])].map(segmentOf)));
      continue;
    }
    if (needed !== undefined) done.commands.push({ kind: "carryBody", ...needed });
    bytes += needed?.definition.length ?? 0;
    done.rows.push(row);
  }
  return done;
}
