// Counts and suggestions. Each uses the same filters as the list that it describes, so they agree.

import type { ExecutionFilter, ExecutionView, Page, Query } from "../../../jobs/views.ts";
import type { SurveyAnswer } from "../../../jobs/views/filters.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { cursorOf } from "../cursor.ts";
import type { Read } from "../slices.ts";
import { countJobs, type JobCountSources } from "./job-counts.ts";
import type { SpecSettings } from "../../../definition/spec.ts";
import type { Traits } from "../../../definition/stored.ts";
import { decodeDefinition, settingsOf, type Ended } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { storedEnded } from "../../../jobs/tables/endedrows.ts";
import { rangeOf } from "../../../jobs/finished/segments.ts";
import { bodiesIncomplete, removalOf } from "../../../jobs/views/bodies.ts";
import { containsText, searchedTexts, searchOf } from "../../../jobs/views/searchtext.ts";
import type { JobList, JobSink } from "../joblist.ts";
import { mayHaveTraits, traitsOf } from "./namefilter.ts";
import { ascending, Shortlist } from "./shortlist.ts";
import { everything, type Rights } from "../../../jobs/access.ts";
import { findJob } from "../../../jobs/apply/applychanges.ts";
import { copiesReached, copyRefusal, stepsRefusal } from "../../../jobs/operations/apply.ts";
import type { RedriveStepItem } from "../../../jobs/operations/items.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { decodeDeadLetter } from "../../../jobs/dead-letters/table.ts";
import { jobFlags } from "../../../jobs/tables/jobtable.ts";
import { managerOf, setCount } from "../../../jobs/managed/table.ts";
import { selectsDeadLetters, type OperationAction } from "../../../jobs/operations/table.ts";
import { selectsByWords } from "../../../planner/operations.ts";
import { findDefinition, namespaceOf, rightsOf } from "../namespaces/visibility.ts";
import type { ColdPages } from "../stores.ts";
import { Allowance } from "./allowance.ts";
import { JobSelector } from "./jobselector.ts";
import { triggerRefusal } from "../../../jobs/workflows/restarts.ts";
import type { CancelEffects } from "../../../definition/actions.ts";
import { addDeletion, addFinalEnd } from "../../../jobs/families/cancel-effects.ts";

const RUNS_PER_PAGE = 256;

type Survey<Kind = SurveyAnswer["kind"]> = Extract<Query, { kind: Kind }>;
export type Lists = PreviewSources &
  JobCountSources & {
    readonly system: Pick<System, "monotonicMs">;
    readonly runs: (read: Read, filter: ExecutionFilter, limit: number, cursor: string | undefined) => Promise<Page<ExecutionView>>;
  };

export function survey(lists: Lists, read: Read, query: Survey): Promise<SurveyAnswer> {
  if (query.kind === "job_counts") return countJobs(lists, read, query);
  if (query.kind === "execution_counts") return countRuns(lists, read, query);
  return query.kind === "suggestions" ? suggest(lists, read, query) : previewOperation(lists, read, query);
}

async function countRuns({ state, runs, system }: Lists, read: Read, query: Survey<"execution_counts">): Promise<SurveyAnswer> {
  const { kind, filter, cursor } = query;
  const counts = { total: 0, failed: 0 };
  // Ignore newer records, or a run that ends during the count would be counted twice.
  const [ordinal = state.lastOrdinal, first] = cursorOf(cursor, "c")[1]?.split("/") ?? [];
  // A page can also wait for the disk, which its read doesn't measure.
  const untilMs = system.monotonicMs() + limits.surveySpendMs;
  let next: string | undefined = first;
  do {
    const page = await runs(read, { ...filter, countUpTo: Number(ordinal) }, RUNS_PER_PAGE, next);
    for (const { rangeCount = 1 } of page.items) counts.total += Math.max(1, rangeCount);
    counts.failed += page.items.filter(({ status }) => status === "failed").length;
    next = page.cursor;
  } while (next !== undefined && read.leftMs > 0 && system.monotonicMs() < untilMs);
  return { kind, counts, cursor: next && `c:${ordinal}/${next}` };
}

// Completes labels and owners. Archived jobs are read in the order of their places, so that each frame is unpacked once. A body may be
// that of a job which was since erased or replaced, so the job's row confirms each value before it is offered (H54).

type Sources = { readonly state: State; readonly jobs: JobList };

const PLACES_PER_STEP = 8;
/** Every job has a term for its namespace and one for its type. */
const PLAIN_TERMS = 2;

async function suggest({ state, jobs }: Sources, read: Read, query: Extract<Query, { kind: "suggestions" }>): Promise<SurveyAnswer> {
  const { kind, field, limit, cursor } = query;
  const values = new Shortlist<string>(limit, ascending);
  const filter = { ...query.filter, byWords: true };
  const search = searchOf(filter);
  const newsIn = ({ labels, owner = "" }: Traits): string[] => {
    const texts = field === "owner" ? [owner] : Object.entries(labels).map(([key, value]) => `${key}=${value}`);
    return texts.filter((text) => text !== "" && values.isNews(text) && containsText(searchedTexts(text, {}), search, {}));
  };
  const offer = (spec: Traits): void => newsIn(spec).forEach((text) => values.add(text));
  const [part, place] = cursorOf(cursor, "n", "f", "g", "e", "p");
  const hasFiles = state.segments.unplaced <= 0 && !state.bodies.hasHoles;
  const sink: JobSink = {
    active: (job, table) => offer(traitsOf(table.definitionOf(job))),
    ended: ({ spec }) => offer(spec),
    needsSpec: true,
    skipsArchived: part === "p" || (hasFiles && part !== "g" && part !== "e"),
  };
  let next = part === "p" ? undefined : await jobs.scan(read, filter, cursor, sink);
  if (next === undefined && sink.skipsArchived === true) {
    const hasNews = (spec: SpecSettings): boolean => filter.namespaces?.includes(spec.namespace) !== false && newsIn(spec).length > 0;
    next = await eachPlace(state, read, part === "p" ? Number(place) : 0, (at) => {
      const ended = candidateAt(state, at, hasNews);
      if (ended !== undefined) jobs.addIfFits(ended, filter, sink);
      return ended !== undefined;
    });
  }
  return { kind, values: values.items, isMore: values.isMore, cursor: next };
}

/** Returns the cursor to continue with, or undefined at the end. `visit` returns true if it has read a whole job, which ends the step. */
async function eachPlace({ segments }: State, read: Read, from: number, visit: (place: number) => boolean): Promise<string | undefined> {
  const left = segments
    .list()
    .filter((segment) => rangeOf(segment).to > from)
    .reverse();
  let place = from;
  const isDone = await read.run(() => {
    const segment = left.at(-1);
    if (segment === undefined) return true;
    const range = rangeOf(segment);
    place = segments.get(segment.number) === undefined ? range.to : Math.max(place, range.from);
    for (const end = Math.min(range.to, place + PLACES_PER_STEP); place < end;) if (visit(place++)) break;
    if (place >= range.to) left.pop();
    return left.length === 0;
  });
  return isDone ? undefined : `p:${place}`;
}

function candidateAt(state: State, place: number, hasNews: (spec: SpecSettings) => boolean): Ended | undefined {
  const body = state.bodies.body(place);
  if (body === undefined) throw bodiesIncomplete();
  if (body.definition.length === 0) {
    const ended = body.terms.length > PLAIN_TERMS ? storedEnded(state, body.jobId) : undefined;
    // If its body is elsewhere, it comes with that frame.
    return ended?.outline !== undefined && removalOf(state, ended) === undefined ? undefined : ended;
  }
  const definition = decodeDefinition(body.definition);
  const ended = mayHaveTraits(definition) && hasNews(settingsOf(definition)) ? storedEnded(state, body.jobId) : undefined;
  return ended?.outline?.body === place ? ended : undefined;
}

// Counts and names the jobs that a bulk operation would change. Unlike a dry run, it writes nothing to the log.

type PreviewSources = {
  readonly state: State;
  readonly jobs: JobList;
  readonly cold: ColdPages;
  readonly system: Pick<System, "wallMs" | "monotonicMs">;
};
type PreviewQuery = Extract<Query, { kind: "operation_preview" }>;
type Preview = {
  readonly query: PreviewQuery;
  readonly rights: Rights;
  readonly counts: Record<"total" | "refused" | "paused" | "managed", number>;
  readonly effects: CancelEffects;
  readonly selector: () => JobSelector;
  /** Asks the selector within one step's time. */
  readonly ask: <T>(question: () => T) => T | "later";
  /** Adds a job to the sample and to the managed jobs, where it belongs there. */
  readonly name: (jobId: string, uid: number) => void;
  readonly needsNames: () => boolean;
};

const PAST_TABLE = "z:";

async function previewOperation(sources: PreviewSources, read: Read, query: PreviewQuery): Promise<SurveyAnswer> {
  const { state, system } = sources;
  const { kind, action, select, dependants, final, reader = 0 } = query;
  const rights = reader === 0 ? everything : rightsOf(state, reader);
  const operation = { action, select, dependants, final, byWords: selectsByWords(query), index: state.appliedIndex };
  const counts = { total: 0, refused: 0, paused: 0, managed: 0 };
  const effects: CancelEffects = {};
  const sample: string[] = [];
  const mayBeManaged = setCount(state) > 0;
  const allowance = new Allowance(() => system.monotonicMs());
  let [selector, madeAtIndex] = [new JobSelector(state, operation, rights, allowance), state.appliedIndex];
  const cursor = await (selectsDeadLetters(action) ? scanLetters : final ? scanBoth : scanJobs)(sources, read, {
    query,
    rights,
    counts,
    effects,
    selector: () => {
      // A selector caches definitions, which any entry can change.
      if (madeAtIndex !== state.appliedIndex)
        [selector, madeAtIndex] = [new JobSelector(state, operation, rights, allowance), state.appliedIndex];
      return selector;
    },
    ask: (question) => allowance.ask(system.monotonicMs() + limits.readSliceMs, question),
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
  const { query, counts, selector, ask } = preview;
  const { action } = query;
  return jobs.scan(read, { ...selector().filter, nowMs: system.wallMs() }, query.cursor, {
    active: (job, table) => {
      if (!selector().fits(job)) return undefined;
      const refusal = action === "trigger" ? triggerRefusal(state, job) : copyRefusal(state, job, action);
      const hasRelatives = action === "cancel" && (state.jobs.has(job, jobFlags.followed) || state.ties.has(job, "parent"));
      const relatives = hasRelatives ? ask(() => relativesOf(selector(), job)) : undefined;
      if (relatives === "later") return relatives;
      const isKept = refusal !== undefined || relatives?.isKept === true;
      if (isKept || !selector().mayChange(job)) return void counts.refused++;
      counts.total += 1 + copiesReached(state, job, action);
      counts.paused += pausedReached(state, job, action);
      // A descendant's effects are counted with the ancestor that takes it along.
      const isCovered = relatives?.isCovered === true;
      const isCostly = isCovered || (action === "cancel" && addDeletion(state, job, preview.effects));
      // The selector reads the definition of a job in a reused row.
      if (!preview.needsNames())
        return !isCostly && state.jobs.generation[job] === 1 && !state.everyNode.isParent(job) ? "quick" : undefined;
      const { jobId, uid } = table.definitionOf(job);
      return void preview.name(jobId, uid);
    },
  });
}

function relativesOf(selector: JobSelector, job: number): { readonly isKept: boolean; readonly isCovered: boolean } {
  return { isKept: selector.isKeptForFollowers(job), isCovered: selector.deletedAncestors(job).length > 0 };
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
      const [key, value] = rows[at] as [string, Uint8Array];
      const jobId = key.slice(coldKeys.deadLetters.length);
      const item = preview.ask(() => preview.selector().letter(jobId, decodeDeadLetter(value)));
      if (item === "later") return false;
      after = jobId;
      if (item !== undefined) addLetter(state, item, preview);
      return ++at === rows.length;
    };
    // A request that ended before its first dead letter would be repeated forever.
    let isDone = rows.length === 0;
    while (!isDone && at === 0) isDone = await read.run(step);
    if (isDone && rows.length < limits.pageMax) return undefined;
  } while (read.leftMs > 0);
  return `e:${after}`;
}

function addLetter(state: State, item: RedriveStepItem, { query, rights, counts, effects, name }: Preview): void {
  const { jobId } = item;
  if (item.isForbidden && !rights.may("executions:read", namespaceOf(state, jobId) ?? "")) return;
  if (item.isForbidden || (query.action === "redrive" && stepsRefusal(state, jobId, query) !== undefined)) return void counts.refused++;
  if (query.final === true && findJob(state, jobId) !== 0 && item.isFreed !== true) return void counts.refused++;
  if (query.final === true) addFinalEnd(state, jobId, effects);
  counts.total++;
  if (state.jobs.has(findJob(state, jobId), jobFlags.paused)) counts.paused++;
  name(jobId, findDefinition(state, jobId)?.uid ?? 0);
}
