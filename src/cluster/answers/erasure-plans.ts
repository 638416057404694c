// Finds everything that belongs to a finished job, for its erasure (H35), and hides the notes that are erased but not yet wiped.

import { hookedJobId, hookId, hookNames } from "../../base/abilities.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { erasureProblem, scrubbedRow } from "../../jobs/erasures/apply.ts";
import { decodeDefinition, settingsOf } from "../../jobs/definition.ts";
import type { ErasedJob, ErasurePlan, ScrubPlan } from "../../jobs/erasures/commands.ts";
import type { HistoryRow } from "../../jobs/history.ts";
import { isLostRecord, possiblyLostRun } from "../../jobs/finished/lost-runs.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { findDeadLetter } from "../../jobs/dead-letters/table.ts";
import { definitionOf, withoutDeparted } from "../../jobs/tables/definitionrows.ts";
import { findDeleted } from "../../jobs/tables/job-ids.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { decodeEarlier } from "../../jobs/finished/placing.ts";
import { removalOf } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { Read } from "./slices.ts";
import type { ColdPages, HistoryReader } from "./stores.ts";

export type ErasureSources = { readonly state: State; readonly history: HistoryReader; readonly cold: ColdPages; readonly read: Read };

export function withoutErased({ erasures }: State, history: HistoryReader): HistoryReader {
  return {
    record: (ordinal) => {
      const row = history.record(ordinal);
      return row && erasures.shown(row);
    },
    find: (sequence, from) => {
      const found = history.find(sequence, from);
      return found !== undefined && "row" in found ? { ...found, row: erasures.shown(found.row) } : found;
    },
    scan: (question) => {
      const page = history.scan(question);
      return erasures.size === 0 ? page : { ...page, rows: page.rows.map((row) => erasures.shown(row)) };
    },
  };
}

/** Throws PawlError("history_incomplete") if this node lacks one of the records. */
export async function planErasure(sources: ErasureSources, jobId: string): Promise<ErasurePlan> {
  const { state, cold } = sources;
  const namespace = namespaceOf(state, jobId);
  const refuse = (message: string, cause = jobId): ErasurePlan => {
    const reason = endsByItself(state, cause) && ({ reason: "still_running" } as const);
    return { jobId, namespace, jobs: [], refusal: { code: "conflict", message, ...reason } };
  };
  if (namespace === undefined) return { jobId, namespace, jobs: [] };
  const broken = new Set<string>();
  const own = undecidedWork(state, jobId) ?? (await planJob(sources, jobId, namespace, broken));
  if (typeof own === "string") return refuse(own);
  // A hook that isn't archived has no row to list, and one that outlives its run's record has no run to name it.
  const named = own.runs.flatMap(([, sequence]) => hookNames.map((name) => hookId(jobId, name, sequence)));
  const listed = (await rowsUnder(cold, coldKeys.ended(`${jobId}~`))).map(([key]) => key.slice(coldKeys.ended("").length));
  const jobs = [own];
  for (const id of new Set([...named, ...listed])) {
    if (namespaceOf(state, id) !== namespace) continue;
    const hook = undecidedWork(state, id) ?? (await planJob(sources, id, namespace, broken));
    if (typeof hook === "string") return refuse(`its hook ${hook}`, id);
    jobs.push(hook);
  }
  const isTooLong = jobs.reduce((sum, { runs }) => sum + runs.length, 0) > erasureLimits.runsMax;
  if (isTooLong) return refuse(`${jobId} has more than the ${erasureLimits.runsMax} runs that can be erased`);
  return { jobId, namespace, jobs, ...(broken.size > 0 && { warning: GAP }) };
}

/** A cancelled job's last attempt does, and so does a hook. */
function endsByItself(state: State, jobId: string): boolean {
  return findJob(state, jobId) === 0 ? findDeleted(state, jobId) !== 0 : hookedJobId(jobId) !== undefined;
}

/** An erasure takes the dead letter, and with it the only way to finish or undo what the run has done. */
function undecidedWork(state: State, jobId: string): string | undefined {
  const letter = erasureProblem(state, jobId) === undefined ? findDeadLetter(state, jobId) : undefined;
  if (letter !== undefined && hookedJobId(jobId) !== undefined) return `${jobId} has failed; redrive it or set it aside first`;
  if (!letter?.steps?.count) return undefined;
  return `${jobId} failed with stored steps, whose work may have to be undone; resume it, cancel it permanently, or set it aside first`;
}

/** It names no job, so that a request and its pages say it once. */
const GAP = "some history of the erased jobs was lost, so the data of their runs in and before the gap may stay until it expires";

function namespaceOf(state: State, jobId: string): string | undefined {
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  const definition = job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job);
  return definition && settingsOf(definition).namespace;
}

/** Returns why not, if it can't be erased. It joins `broken` if a lost record hides its earlier ones (H48g). */
export async function planJob(
  { state, history, cold, read }: ErasureSources,
  jobId: string,
  namespace: string,
  broken?: Set<string>,
): Promise<ErasedJob | string> {
  const [problem, ended] = [erasureProblem(state, jobId), findEnded(state, jobId)];
  if (problem !== undefined || ended === undefined) return problem ?? `${jobId} has just expired`;
  // Another team may have had this id before.
  const rows = await rowsUnder(cold, coldKeys.earlier(jobId));
  const earlier = rows.map(([, value]) => decodeEarlier(value)).filter((each) => each.namespace === namespace);
  const left = [ended.ordinal, ...earlier.map(({ ordinal }) => ordinal)];
  const runs = new Map<number, ErasedJob["runs"][number]>();
  await read.runToEnd(() => {
    const ordinal = left.pop() ?? 0;
    const record = ordinal === 0 || runs.has(ordinal) ? undefined : history.record(ordinal);
    if (record !== undefined) {
      runs.set(ordinal, [ordinal, record.sequence, record.sequence !== 0 && record.note !== "" ? 1 : 0]);
      left.push(record.previous);
    } else if (!runs.has(ordinal) && isLostRecord(state, ordinal)) broken?.add(jobId);
    return left.length === 0 || runs.size > erasureLimits.runsMax;
  });
  const { revision, ordinal } = ended;
  const bodies = earlier.flatMap(({ body }) => (body === 0 ? [] : [body]));
  return { jobId, uid: decodeDefinition(ended.definition).uid, revision, ordinal, runs: [...runs.values()], earlier: bodies };
}

/** What an erasure takes from these rows. Returns undefined if this node must first fetch history. */
export function planScrub(
  state: State,
  history: Pick<HistoryReader, "find">,
  rows: readonly [string, Uint8Array][],
): ScrubPlan | undefined {
  const doubtful = rows.flatMap(([key, value]) => possiblyLostRun(state, key, value) ?? []);
  if (doubtful.length > 0 && state.historySink.hole !== undefined) return undefined;
  const keys = rows.filter(([key, value]) => hasRemoved(state, key, value)).map(([key]) => key);
  return { keys, lostRuns: doubtful.filter((sequence) => recordOfRun(history, sequence) === undefined) };
}

/** Jobs leave blocks all the time, so a search for all that have left might never end. */
function hasRemoved(state: State, key: string, value: Uint8Array): boolean {
  if (!key.startsWith(coldKeys.definitionBlocks)) return scrubbedRow(state, key, value) !== undefined;
  const isRemoved = (jobId: string): boolean => {
    const ended = findEnded(state, jobId);
    return ended === undefined ? findJob(state, jobId) === 0 : removalOf(state, ended) !== undefined;
  };
  return withoutDeparted(state, key, value, (jobId) => state.erasures.hasJob(jobId) || isRemoved(jobId)) !== undefined;
}

export function recordOfRun(history: Pick<HistoryReader, "find">, sequence: number): HistoryRow | undefined {
  let found = history.find(sequence);
  while (found !== undefined && "goOn" in found) found = history.find(sequence, found.goOn);
  return found?.row;
}

export async function rowsUnder(cold: ColdPages, prefix: string): Promise<[string, Uint8Array][]> {
  const rows: [string, Uint8Array][] = [];
  for (;;) {
    const page = await cold.page({ gt: rows.at(-1)?.[0] ?? prefix, lt: `${prefix}\u007f`, limit: limits.storagePageRows });
    if (page.length === 0) return rows;
    rows.push(...page);
  }
}
