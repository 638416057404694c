// Owns: how a job was before its changes: when it was paused and resumed, and what its schedule was, with who ended that. So that somebody
// who asks later why it did not run is told the cause.
// - It stands in the definition, which each of these changes writes anew: it costs no row and no read, is in no list of executions, and
//   goes with the job.
// - Only the newest changes are kept. Of the time before the oldest of them nothing is known.

import type { Definition } from "./definition.ts";
import { limits } from "../limits.ts";
import type { WhenSpec } from "../definition/spec.ts";
import { specFrom } from "../definition/stored.ts";

/** What somebody did to a job. */
export type Turn = {
  readonly atMs: number;
  readonly did: "pause" | "resume" | "reschedule" | "delete";
  /** Absent where nobody asked for it. */
  readonly by?: string | undefined;
  /** What its schedule was until then. */
  readonly schedule?: WhenSpec | undefined;
  /** Only where an operation on many jobs did it, which writes no definition: whether it changed others, too. */
  readonly withOthers?: boolean | undefined;
};
/** `sinceMs`: from when on all changes are in it, which are in their order. */
export type Past = { readonly sinceMs: number; readonly turns: readonly Turn[] };

/** What a view of a job has of it. */
export type Remembered = {
  readonly createdAtMs: number;
  /** In its stored form. */
  readonly past?: string | undefined;
  /** Where one job was asked for: since when history is kept, if some of it has gone. */
  readonly keptFromMs?: number | undefined;
  /** The same: what operations on many jobs did to it (views/manychanges.ts). */
  readonly byMany?: readonly Turn[] | undefined;
};

type Changed = Pick<Definition, "createdAtMs" | "past">;

/** `revision`: of the definition. Undefined where the job was changed before changes were kept, and not since. */
export function pastOf({ createdAtMs, past }: Changed, revision: number): Past | undefined {
  if (past !== undefined) return JSON.parse(past) as Past;
  return revision === 1 ? { sinceMs: createdAtMs, turns: [] } : undefined;
}

/** The stored form with one more change, or with none, where another part of the job was changed. */
export function pastWith(definition: Changed, revision: number, nowMs: number, turn: Omit<Turn, "atMs"> | undefined): string {
  const { sinceMs, turns } = pastOf(definition, revision) ?? { sinceMs: nowMs, turns: [] };
  if (turn === undefined) return JSON.stringify({ sinceMs, turns });
  const all = [...turns, { atMs: nowMs, ...turn }];
  const kept = all.slice(-limits.turnsKeptMax);
  return JSON.stringify({ sinceMs: kept.length < all.length ? all[0]?.atMs : sinceMs, turns: kept });
}

/** What a job was due by until it was given another definition; undefined when that says the same. */
export function scheduleBefore(specJson: Uint8Array, next: Uint8Array): WhenSpec | undefined {
  const { schedule } = specFrom(specJson);
  return JSON.stringify(schedule) === JSON.stringify(specFrom(next).schedule) ? undefined : schedule;
}
