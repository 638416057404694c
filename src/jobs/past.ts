// Records a job's most recent changes and who made them. Past pauses and schedules are used to explain why the job didn't run (H23). Since
// state version 3, revisions and their undo data are recorded too.
// The records are stored inside the job's definition, which every change rewrites anyway. As a result, they need no extra row or disk read,
// and they are deleted with the job.

import { utf8Bytes, utf8Text } from "../base/bytes.ts";
import { supports } from "../base/state-versions.ts";
import type { Definition } from "./definition.ts";
import { limits } from "../limits.ts";
import type { WhenSpec } from "../definition/spec.ts";
import { withoutSamePayload, settingsFrom } from "../definition/stored.ts";

export type AppliedBy = { readonly name: string; readonly commit?: string | undefined };

/** One change to a job. */
export type Turn = {
  readonly atMs: number;
  /** "edit" is any change of the definition that leaves the schedule alone. */
  readonly did: "pause" | "resume" | "reschedule" | "delete" | "edit";
  /** Absent if no user requested the change. */
  readonly by?: string | undefined;
  readonly apply?: AppliedBy | undefined;
  /** The revision that this change created. Cleared when that revision is pruned. */
  readonly revision?: number | undefined;
  /** The data that turns this revision back into the previous one. Absent if the two revisions have identical fields. */
  readonly undo?: Undo | undefined;
  /** The job's schedule before this change. */
  readonly schedule?: WhenSpec | undefined;
  /** Whether the same bulk operation changed other jobs too. Set only for bulk changes, which aren't stored in the definition. */
  readonly withOthers?: boolean | undefined;
};
/** `turns` holds every change since `sinceMs`, oldest first. */
export type ChangeHistory = {
  readonly sinceMs: number;
  readonly turns: readonly Turn[];
  readonly oldest?: OldestRevision | undefined;
  readonly earlier?: EarlierBody | undefined;
};
/** The place of the body that has the revision before the first turn (earlier-revisions.ts). */
export type EarlierBody = { readonly body: number; readonly revision: number; readonly hasPast: boolean };
/** The revision that results from undoing all recorded changes. `atMs` is absent if the revision predates revision tracking. */
export type OldestRevision = Partial<Pick<Turn, "atMs" | "did" | "by" | "apply">> & { readonly revision: number };

export type Remembered = {
  readonly createdAtMs: number;
  /** The JSON-encoded `ChangeHistory`. */
  readonly past?: string | undefined;
  /** The spec exactly as stored, which is the starting point for undoing revisions. Set together with `past`. */
  readonly storedSpec?: string | undefined;
  /** If old records were dropped, this is when the remaining history starts. Only set when the query is about a single job. */
  readonly keptFromMs?: number | undefined;
  /** The changes that bulk operations made to the job. Set only when a single job is queried. */
  readonly byMany?: readonly Turn[] | undefined;
};

type HistorySource = Pick<Definition, "createdAtMs" | "past">;

/** Parses a job's change history, or returns undefined if the job was last changed before changes were tracked. */
export function readChanges({ createdAtMs, past }: HistorySource, revision: number): ChangeHistory | undefined {
  if (past !== undefined) return JSON.parse(past) as ChangeHistory;
  return revision === 1 ? { sinceMs: createdAtMs, turns: [] } : undefined;
}

/** If a job has no recorded revisions, its current revision counts as the oldest. */
export function onlyRevision({ createdAtMs }: HistorySource, revision: number): OldestRevision {
  return revision === 1 ? { revision, atMs: createdAtMs } : { revision };
}

/** The history that a set of a one-off job builds on. A debounce drops it, or would rewrite a long one many times a second. */
export function pastBeforeSet(
  state: { readonly version: number; readonly clockMs: number },
  definition: HistorySource,
  revision: number,
): string | undefined {
  if (!supports(state, "oneOffRevisions")) return withoutChanges(definition, revision);
  if (revision <= limits.fewRevisionsMax) return definition.past;
  return withoutChanges(definition, revision, state.clockMs - (revision - limits.fewRevisionsMax) * limits.debouncedWithinMs);
}

/** Returns a change history that begins with the job's current revision, if the last change was after `afterMs`. */
export function withoutChanges(definition: HistorySource, revision: number, afterMs = -1): string | undefined {
  const last = readChanges(definition, revision)?.turns.at(-1);
  if (last === undefined || last.atMs <= afterMs) return definition.past;
  const { atMs, did, by } = last;
  return JSON.stringify({
    sinceMs: atMs,
    turns: [],
    oldest: { revision: last.revision ?? revision, atMs, did, by },
  } satisfies ChangeHistory);
}

export function pastWith(
  definition: HistorySource,
  revision: number,
  nowMs: number,
  turn: Omit<Turn, "atMs"> | undefined,
  keepsRevisions = false,
): string {
  const { sinceMs, turns, oldest, earlier } = readChanges(definition, revision) ?? { sinceMs: nowMs, turns: [] };
  const all = turn === undefined ? turns : [...turns, { atMs: nowMs, ...turn }];
  const whole = { sinceMs, turns: all, oldest: oldest ?? (keepsRevisions ? onlyRevision(definition, revision) : undefined), earlier };
  return JSON.stringify(pruned(whole));
}

export function pruned(past: ChangeHistory): ChangeHistory {
  return pruneChanges(pruneRevisions(past));
}

/**
 * Prunes old revisions, but always keeps the newest undo data. If a pruned revision came from an edit, the edit is removed from the list.
 * Other changes, such as pauses, stay in the list because they explain the job's due times.
 */
function pruneRevisions(past: ChangeHistory): ChangeHistory {
  const first = past.turns.findIndex(({ revision }) => revision !== undefined);
  if (first < 0) return past;
  const since = past.turns.slice(first);
  const undos = since.flatMap(({ undo }) => (undo === undefined ? [] : [utf8Bytes(JSON.stringify(undo)).length]));
  const isLarge = undos.length > 1 && undos.reduce((sum, bytes) => sum + bytes) > limits.revisionsKeptMaxBytes;
  if (since.length <= limits.revisionsKeptMax && !isLarge) return past;
  return pruneRevisions(withoutOldest(past, first));
}

/** Drops the revision before the turn at `first`. */
export function withoutOldest(past: ChangeHistory, first = 0): ChangeHistory {
  const { atMs, did, by, apply, schedule, revision = 0 } = past.turns[first] as Turn;
  const turns = past.turns.toSpliced(first, 1, ...(did === "edit" ? [] : [{ atMs, did, by, schedule }]));
  return { ...past, turns, oldest: { revision, atMs, did, by, apply }, earlier: undefined };
}

/**
 * Drops the oldest change if there are too many. Edits don't count toward the limit, so a series of edits can't push out the record of a
 * pause. No revision is lost here. Revisions have the same limit, so the dropped change's revision is already gone.
 */
function pruneChanges(past: ChangeHistory): ChangeHistory {
  const [first, ...others] = past.turns.filter(({ did }) => did !== "edit");
  if (first === undefined || others.length < limits.turnsKeptMax) return past;
  return pruneChanges({ ...past, sinceMs: first.atMs, turns: past.turns.filter((turn) => turn !== first) });
}

/** Returns the old schedule, or undefined if the new definition doesn't change it. */
export function scheduleBefore(specJson: Uint8Array, next: Uint8Array): WhenSpec | undefined {
  const { schedule } = settingsFrom(specJson);
  return JSON.stringify(schedule) === JSON.stringify(settingsFrom(next).schedule) ? undefined : schedule;
}

// Builds and applies the diffs that turn a stored spec back into its previous version. A diff holds only the changed part of each field's
// JSON, so adding a line to a long script takes about one line to store. `paused` is ignored, because bulk operations change it without
// creating a revision.

/**
 * To undo a field's change, keep the first `head` and last `tail` characters of its JSON, and replace the middle with `text`. A missing
 * field is treated as "".
 */
type FieldUndo = readonly [key: string, head: number, tail: number, text: string];
type Undo = readonly FieldUndo[];

function fieldTexts(specJson: Uint8Array): Map<string, string> {
  return new Map(Object.entries(JSON.parse(utf8Text(specJson)) as object).map(([key, value]) => [key, JSON.stringify(value)]));
}

export function undoOf(older: Uint8Array, newer: Uint8Array): Undo | undefined {
  const [before, after] = withoutSamePayload(older, newer).map(fieldTexts) as [Map<string, string>, Map<string, string>];
  const undo: FieldUndo[] = [];
  for (const key of new Set([...before.keys(), ...after.keys()])) {
    const [from = "", to = ""] = [before.get(key), after.get(key)];
    if (from === to || key === "paused") continue;
    const most = Math.min(from.length, to.length);
    let [head, tail] = [0, 0];
    while (head < most && from[head] === to[head]) head++;
    while (head + tail < most && from[from.length - 1 - tail] === to[to.length - 1 - tail]) tail++;
    undo.push([key, head, tail, from.slice(head, from.length - tail)]);
  }
  return undo.length === 0 ? undefined : undo;
}

/** Rebuilds the older spec, though not necessarily in its original field order. */
export function applyUndo(newer: Uint8Array, undo: Undo): Uint8Array {
  const texts = fieldTexts(newer);
  for (const [key, head, tail, text] of undo) {
    const to = texts.get(key) ?? "";
    texts.set(key, to.slice(0, head) + text + to.slice(to.length - tail));
  }
  return utf8Bytes(`{${[...texts].flatMap(([key, text]) => (text === "" ? [] : [`${JSON.stringify(key)}:${text}`])).join(",")}}`);
}
