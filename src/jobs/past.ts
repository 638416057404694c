// Owns: how a job was before its changes, and who made them: pauses and former schedules, which explain why it didn't run (H23), and
// from state version 3 on its revisions, each with what it takes to undo it (undo.ts).
// - It stands in the definition, which each of these changes writes anew: it costs no row and no read, is in no list of executions, and
//   goes with the job.
// - Only the newest changes are kept. Of the time before the oldest of them nothing is known.

import { utf8Bytes } from "../base/bytes.ts";
import type { Definition } from "./definition.ts";
import { limits } from "../limits.ts";
import type { WhenSpec } from "../definition/spec.ts";
import { specFrom } from "../definition/stored.ts";
import type { Undo } from "./undo.ts";

/** The name of a `pawl apply`, and the commit that its files came from. */
export type AppliedBy = { readonly name: string; readonly commit?: string | undefined };

/** What somebody did to a job. */
export type Turn = {
  readonly atMs: number;
  /** "edit" is any change of the definition that leaves the schedule alone. */
  readonly did: "pause" | "resume" | "reschedule" | "delete" | "edit";
  /** Absent where nobody asked for it. */
  readonly by?: string | undefined;
  readonly apply?: AppliedBy | undefined;
  /** The revision that it made, for as long as that is kept. */
  readonly revision?: number | undefined;
  /** Leads from that revision to the one before. Absent if they have the same fields. */
  readonly undo?: Undo | undefined;
  /** What its schedule was until then. */
  readonly schedule?: WhenSpec | undefined;
  /** Only where an operation on many jobs did it, which writes no definition: whether it changed others, too. */
  readonly withOthers?: boolean | undefined;
};
/** `sinceMs`: from when on all changes are in it, which are in their order. */
export type Past = { readonly sinceMs: number; readonly turns: readonly Turn[]; readonly oldest?: OldestRevision | undefined };
/** The revision that remains when all turns are undone. Its time is unknown if it was made before revisions were kept. */
export type OldestRevision = Partial<Pick<Turn, "atMs" | "did" | "by" | "apply">> & { readonly revision: number };

/** What a view of a job has of it. */
export type Remembered = {
  readonly createdAtMs: number;
  /** In its stored form. */
  readonly past?: string | undefined;
  /** With `past`: the spec exactly as it is stored, which is what the newest undo applies to. */
  readonly storedSpec?: string | undefined;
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

/** For a job that has no revisions on record: the one that it has now. */
export function onlyRevision({ createdAtMs }: Changed, revision: number): OldestRevision {
  return revision === 1 ? { revision, atMs: createdAtMs } : { revision };
}

/** The stored form with one more change, or with none, where nothing is to be remembered. */
export function pastWith(
  definition: Changed,
  revision: number,
  nowMs: number,
  turn: Omit<Turn, "atMs"> | undefined,
  keepsRevisions = false,
): string {
  const { sinceMs, turns, oldest } = pastOf(definition, revision) ?? { sinceMs: nowMs, turns: [] };
  const all = turn === undefined ? turns : [...turns, { atMs: nowMs, ...turn }];
  const whole = { sinceMs, turns: all, oldest: oldest ?? (keepsRevisions ? onlyRevision(definition, revision) : undefined) };
  return JSON.stringify(withFewTurns(withFewRevisions(whole)));
}

/** The newest revision can always be undone, however large that is. A turn that explains due times outlives its revision. */
function withFewRevisions(past: Past): Past {
  const first = past.turns.findIndex(({ revision }) => revision !== undefined);
  if (first < 0) return past;
  const since = past.turns.slice(first);
  const undos = since.flatMap(({ undo }) => (undo === undefined ? [] : [utf8Bytes(JSON.stringify(undo)).length]));
  const isLarge = undos.length > 1 && undos.reduce((sum, bytes) => sum + bytes) > limits.revisionsKeptMaxBytes;
  if (since.length <= limits.revisionsKeptMax && !isLarge) return past;
  const { atMs, did, by, apply, schedule, revision = 0 } = since[0] as Turn;
  const turns = past.turns.toSpliced(first, 1, ...(did === "edit" ? [] : [{ atMs, did, by, schedule }]));
  return withFewRevisions({ ...past, turns, oldest: { revision, atMs, did, by, apply } });
}

/** Edits don't count, so they never push out a pause. What goes here has no revision any more: both have the same limit. */
function withFewTurns(past: Past): Past {
  const [first, ...others] = past.turns.filter(({ did }) => did !== "edit");
  if (first === undefined || others.length < limits.turnsKeptMax) return past;
  return { ...past, sinceMs: first.atMs, turns: past.turns.filter((turn) => turn !== first) };
}

/** What a job was due by until it was given another definition; undefined when that says the same. */
export function scheduleBefore(specJson: Uint8Array, next: Uint8Array): WhenSpec | undefined {
  const { schedule } = specFrom(specJson);
  return JSON.stringify(schedule) === JSON.stringify(specFrom(next).schedule) ? undefined : schedule;
}
