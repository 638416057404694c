// Counts and names the jobs that a bulk operation would change. Unlike a dry run, it writes nothing to the log.

import { everything, type Rights } from "../../../jobs/access.ts";
import { findJob } from "../../../jobs/apply/applychanges.ts";
import { stepsRefusal } from "../../../jobs/apply/applyoperations.ts";
import { copiesReached, copyRefusal } from "../../../jobs/apply/operationcopies.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { decodeDeadLetter } from "../../../jobs/tables/deadletters.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { managerOf, setCount } from "../../../jobs/tables/managedrows.ts";
import { selectsDeadLetters, type OperationAction } from "../../../jobs/tables/operations.ts";
import type { Query } from "../../../jobs/views.ts";
import type { SurveyAnswer } from "../../../jobs/views/surveys.ts";
import { limits } from "../../../limits.ts";
import { selectsByWords } from "../../../planner/operations.ts";
import { cursorOf } from "../cursor.ts";
import type { JobList } from "../joblist.ts";
import { findDefinition, namespaceOf, rightsOf } from "../namespaces/visibility.ts";
import type { Read } from "../slices.ts";
import type { ColdPages } from "../stores.ts";
import { JobSelector } from "./jobselector.ts";
import { triggerRefusal } from "../../../jobs/apply/restarts.ts";
import type { System } from "../../../system.ts";
import type { CancelEffects } from "../../../definition/actions.ts";
import { addDeletion, addFinalEnd } from "../../../jobs/families/cancel-effects.ts";

export type PreviewSources = {
  readonly state: State;
  readonly jobs: JobList;
  readonly cold: ColdPages;
  readonly system: Pick<System, "wallMs">;
};
type PreviewQuery = Extract<Query, { kind: "operation_preview" }>;
type Preview = {
  readonly query: PreviewQuery;
  readonly rights: Rights;
  readonly counts: Record<"total" | "refused" | "paused" | "managed", number>;
  readonly effects: CancelEffects;
  readonly selector: () => JobSelector;
  /** Adds a job to the sample and to the managed jobs, where it belongs there. */
  readonly name: (jobId: string, uid: number) => void;
  readonly needsNames: () => boolean;
};

const PAST_TABLE = "z:";

export async function previewOperation(sources: PreviewSources, read: Read, query: PreviewQuery): Promise<SurveyAnswer> {
  const { state } = sources;
  const { kind, action, select, dependants, final, reader = 0 } = query;
  const rights = reader === 0 ? everything : rightsOf(state, reader);
  const operation = { action, select, dependants, final, byWords: selectsByWords(query), index: state.appliedIndex };
  const counts = { total: 0, refused: 0, paused: 0, managed: 0 };
  const effects: CancelEffects = {};
  const sample: string[] = [];
  const mayBeManaged = setCount(state) > 0;
  let [selector, madeAtIndex] = [new JobSelector(state, operation, rights), state.appliedIndex];
  const cursor = await (selectsDeadLetters(action) ? scanLetters : final ? scanBoth : scanJobs)(sources, read, {
    query,
    rights,
    counts,
    effects,
    selector: () => {
      // A selector caches definitions, which any entry can change.
      if (madeAtIndex !== state.appliedIndex) [selector, madeAtIndex] = [new JobSelector(state, operation, rights), state.appliedIndex];
      return selector;
    },
    name: (jobId, uid) => {
      if (sample.length < limits.previewSampleMax) sample.push(jobId);
      if (mayBeManaged && managerOf(state, jobId, uid) !== undefined) counts.managed++;
    },
    needsNames: () => mayBeManaged || sample.length < limits.previewSampleMax,
  });
  return { kind, cursor, counts, sample, ...(Object.keys(effects).length > 0 && { effects }) };
}

/** A final cancellation goes through the table, and then through the dead letters, whose cursor is marked. */
async function scanBoth(sources: PreviewSources, read: Read, preview: Preview): Promise<string | undefined> {
  const { query } = preview;
  const isPastTable = query.cursor?.startsWith(PAST_TABLE) === true;
  const inTable = isPastTable ? undefined : await scanJobs(sources, read, preview);
  if (inTable !== undefined) return inTable;
  const cursor = isPastTable ? query.cursor?.slice(PAST_TABLE.length) : undefined;
  const next = await scanLetters(sources, read, { ...preview, query: { ...query, cursor } });
  return next && PAST_TABLE + next;
}

function scanJobs({ state, jobs, system }: PreviewSources, read: Read, preview: Preview): Promise<string | undefined> {
  const { query, counts, selector } = preview;
  const { action } = query;
  return jobs.scan(read, { ...selector().filter, nowMs: system.wallMs() }, query.cursor, {
    active: (job, table) => {
      if (!selector().fits(job)) return undefined;
      const refusal = action === "trigger" ? triggerRefusal(state, job) : copyRefusal(state, job, action);
      const isKept = refusal !== undefined || selector().isKeptForFollowers(job);
      if (isKept || !selector().mayChange(job)) return void counts.refused++;
      counts.total += 1 + copiesReached(state, job, action);
      counts.paused += pausedReached(state, job, action);
      // A descendant's effects are counted with the ancestor that takes it along.
      const isCovered = action === "cancel" && state.ties.has(job, "parent") && selector().deletedAncestors(job).length > 0;
      const isCostly = isCovered || (action === "cancel" && addDeletion(state, job, preview.effects));
      // The selector reads the definition of a job in a reused row.
      if (!preview.needsNames())
        return !isCostly && state.jobs.generation[job] === 1 && !state.everyNode.isParent(job) ? "quick" : undefined;
      const { jobId, uid } = table.definitionOf(job);
      return void preview.name(jobId, uid);
    },
  });
}

/** How many paused jobs the action reaches through this one. Only a deletion reaches the paused copies of a job that isn't paused. */
function pausedReached({ jobs, everyNode }: State, job: number, action: OperationAction): number {
  const isPaused = jobs.has(job, jobFlags.paused);
  if (!everyNode.isParent(job) || (!isPaused && action !== "cancel")) return Number(isPaused);
  return Number(isPaused) + everyNode.copiesOf(job).filter((copy) => jobs.has(copy, jobFlags.paused)).length;
}

async function scanLetters({ state, cold }: PreviewSources, read: Read, preview: Preview): Promise<string | undefined> {
  let [, after = ""] = cursorOf(preview.query.cursor, "e");
  do {
    const rows = await cold.page({ gt: coldKeys.deadLetter(after), lt: coldKeys.deadLetter("\u{10ffff}"), limit: limits.pageMax });
    let at = 0;
    const step = (): boolean => {
      const [key, value] = rows[at++] as [string, Uint8Array];
      after = key.slice(coldKeys.deadLetters.length);
      addLetter(state, after, value, preview);
      return at === rows.length;
    };
    if (rows.length === 0 || ((await read.run(step)) && rows.length < limits.pageMax)) return undefined;
  } while (read.leftMs > 0);
  return `e:${after}`;
}

function addLetter(state: State, jobId: string, stored: Uint8Array, { query, rights, counts, effects, selector, name }: Preview): void {
  const item = selector().letter(jobId, decodeDeadLetter(stored));
  if (item === undefined || (item.isForbidden && !rights.may("executions:read", namespaceOf(state, jobId) ?? ""))) return;
  if (item.isForbidden || (query.action === "redrive" && stepsRefusal(state, jobId, query) !== undefined)) return void counts.refused++;
  if (query.final === true && findJob(state, jobId) !== 0 && item.isFreed !== true) return void counts.refused++;
  if (query.final === true) addFinalEnd(state, jobId, effects);
  counts.total++;
  if (state.jobs.has(findJob(state, jobId), jobFlags.paused)) counts.paused++;
  name(jobId, findDefinition(state, jobId)?.uid ?? 0);
}
