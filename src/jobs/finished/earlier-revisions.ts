// The revisions of a finished job that was set again. Apply had only the job's outline then (H34), so it couldn't compute what changed. It
// leaves a pointer to the old body instead, and readers join the two histories.

import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import type { Definition, Ended } from "../definition.ts";
import {
  applyUndo,
  onlyRevision,
  pruned,
  readChanges,
  undoOf,
  withoutChanges,
  withoutOldest,
  type ChangeHistory,
  type EarlierBody,
} from "../past.ts";

/**
 * Returns the definition that the next revision builds on. Without `keepsAll`, a job with many revisions keeps only the last, because each
 * may cost its readers a body. A definition that was removed gets a pointer to no place, so that its stand-in never passes for a
 * revision.
 */
export function withEarlierBody(version: number, definition: Definition, ended: Ended, keepsAll: boolean): Definition {
  const { outline, removal, revision, endedAtMs } = ended;
  const keepsFew = supports(version, "oneOffRevisions");
  const hasPast = keepsAll || (keepsFew && revision <= limits.fewRevisionsMax);
  if (outline === undefined && removal === undefined) {
    return hasPast || !keepsFew ? definition : { ...definition, past: withoutChanges(definition, revision) };
  }
  const earlier = { body: removal === undefined ? (outline?.body ?? 0) : 0, revision, hasPast };
  const sinceMs = revision === 1 ? definition.createdAtMs : endedAtMs;
  return { ...definition, past: JSON.stringify({ sinceMs, turns: [], earlier } satisfies ChangeHistory) };
}

export function earlierBodyOf({ past }: Definition): EarlierBody | undefined {
  return past?.includes('"earlier":') ? (JSON.parse(past) as ChangeHistory).earlier : undefined;
}

/** Replaces the pointer with the revisions of `before`. If that is gone, the history begins with the set. */
export function joinedPast(definition: Definition, before: Definition | undefined): string {
  const { earlier, ...own } = JSON.parse(definition.past as string) as ChangeHistory;
  const [first, ...later] = own.turns;
  if (earlier === undefined || first === undefined) return JSON.stringify(own);
  if (before === undefined) return JSON.stringify(withoutOldest(own));
  const afterSet = later.reduceRight((spec, { undo }) => (undo === undefined ? spec : applyUndo(spec, undo)), definition.specJson);
  const kept = earlier.hasPast ? before : { ...before, past: withoutChanges(before, earlier.revision) };
  const older = readChanges(kept, earlier.revision) ?? { sinceMs: first.atMs, turns: [] };
  const turns = [...older.turns, { ...first, undo: undoOf(before.specJson, afterSet) }, ...later];
  return JSON.stringify(pruned({ sinceMs: older.sinceMs, turns, oldest: older.oldest ?? onlyRevision(before, earlier.revision) }));
}
