// The database rows of `pawl apply`: one per set, one per managed item, and an index of each set's items. These rows are separate from job
// definitions, so cloning or exporting a managed job gives an unmanaged job. A setting holds the number of sets, so that item lookups can
// be skipped when there are no sets.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { hashText } from "../../base/checksum.ts";
import { runsOnce } from "../../definition/spec.ts";
import { specFrom } from "../../definition/stored.ts";
import { decodeDefinition, type Ended } from "../definition.ts";
import type { ItemRow, JobMark, ManagedItem, SetRow } from "./types.ts";
import type { State } from "../state.ts";
import { jobFlags } from "../tables/jobtable.ts";

const SETS = "applied";
const OUTDATED = "outdated-sets";
const OUTDATED_MAX = 20;
/** These flags can change without creating a new revision, so a JobMark has to record them. */
const MARKED = jobFlags.paused | jobFlags.held | jobFlags.deleted;

const setKey = (set: string): string => `set/${set}`;
const itemKey = ({ kind, id }: ManagedItem): string => `managed/${kind}/${id}`;
const listKey = (set: string, { kind, id }: ManagedItem): string => `${listPrefix(set)}${kind}/${id}`;

export function listPrefix(set: string): string {
  return `in/${set}/`;
}

export function setCount({ settings }: State): number {
  return Number(settings.get(SETS));
}

export function findSet({ cold }: State, set: string): SetRow | undefined {
  const stored = cold.get(setKey(set));
  return stored && (JSON.parse(utf8Text(stored)) as SetRow);
}

export function putSet(state: State, set: string, row: SetRow, isNew = false): void {
  if (isNew) state.settings.put(SETS, String(setCount(state) + 1));
  state.cold.put(setKey(set), utf8Bytes(JSON.stringify(row)));
}

/** The sets that have most recently become outdated. The health check can't search the rows for them. */
export function outdatedSets({ settings }: State): string[] {
  return JSON.parse(settings.get(OUTDATED) || "[]") as string[];
}

export function listAsOutdated(state: State, set: string, isOutdated: boolean): void {
  const sets = [...outdatedSets(state).filter((each) => each !== set), ...(isOutdated ? [set] : [])].slice(-OUTDATED_MAX);
  state.settings.put(OUTDATED, sets.length === 0 ? "" : JSON.stringify(sets));
}

export function findItem(state: State, item: ManagedItem): ItemRow | undefined {
  const stored = state.settings.get(SETS) === "" ? undefined : state.cold.get(itemKey(item), "once");
  return stored && (JSON.parse(utf8Text(stored)) as ItemRow);
}

export function putItem({ cold }: State, item: ManagedItem, row: ItemRow, source: string, isNew: boolean): void {
  const write = isNew ? "add" : "put";
  cold[write](itemKey(item), utf8Bytes(JSON.stringify(row)));
  cold[write](listKey(row.set, item), utf8Bytes(row.mark === undefined ? "" : JSON.stringify([source, row.mark])));
}

/** Fingerprints the job's row. Returns undefined if the job is gone or has ended, or if its pause state doesn't match `text`. */
export function markOf({ jobs }: State, job: number, text: string): JobMark | undefined {
  if (job === 0 || jobs.has(job, jobFlags.held)) return undefined;
  if (jobs.has(job, jobFlags.paused) !== (text.includes('"paused":true') && specFrom(utf8Bytes(text)).paused)) return undefined;
  return [job, jobs.generation[job] as number, jobs.revision[job] as number, (jobs.flags[job] as number) & MARKED];
}

/** Whether the job's row still matches its mark. Also compares the id's hash, because generation numbers wrap around. */
export function isUntouched({ jobs }: State, jobId: string, [job, generation, revision, flags]: JobMark): boolean {
  return jobs.is(job, generation, revision) && ((jobs.flags[job] as number) & MARKED) === flags && jobs.idHash[job] === hashText(jobId);
}

/** Returns the job's source digest, unless the job has changed since `pawl apply`. `listed` is the job's entry in the set's index. */
export function sourceIn(state: State, jobId: string, listed: Uint8Array): string | undefined {
  if (listed.length === 0) return undefined;
  const [source, mark] = JSON.parse(utf8Text(listed)) as [string, JobMark];
  return isUntouched(state, jobId, mark) ? source : undefined;
}

export function dropItem({ cold }: State, item: ManagedItem, set: string): void {
  cold.del(itemKey(item));
  cold.del(listKey(set, item));
}

/** The name of the set that manages this job, if any. Compares the uid too, because a job id can be reused. */
export function managerOf(state: State, jobId: string, uid: number): string | undefined {
  const row = findItem(state, { kind: "job", id: jobId });
  return row?.uid === uid ? row.set : undefined;
}

/** Whether an ended job counts as done, so `pawl apply` won't rerun it. A one-off job that was deleted after its due time counts too. */
export function hasRunOut({ status, lastScheduledAtMs, endedAtMs }: Ended, specJson: Uint8Array): boolean {
  if (status !== "cancelled") return true;
  const {
    schedule,
    class: { everyNode },
    paused,
  } = specFrom(specJson);
  if (schedule.kind !== "at") return runsOnce(schedule) && lastScheduledAtMs !== 0;
  // Every-node jobs never become due themselves (only their copies do), so check whether the job ended after its scheduled time.
  return everyNode === true ? !paused && schedule.atMs <= endedAtMs : lastScheduledAtMs !== 0;
}

/** Called when retention drops a finished job. Marks its item row as ended, so that `pawl apply` doesn't rerun the job (H25d). */
export function rememberEnd(state: State, jobId: string, ended: Ended): void {
  const item = { kind: "job", id: jobId } as const;
  const row = findItem(state, item);
  if (row === undefined) return;
  const { uid, specJson } = decodeDefinition(ended.definition);
  if (row.uid !== uid || !hasRunOut(ended, specJson)) return;
  // A job that was adopted after it had finished has only an outline.
  putItem(state, item, { ...row, mark: undefined, ended: ended.outline === undefined ? utf8Text(specJson) : row.text }, "", false);
}
