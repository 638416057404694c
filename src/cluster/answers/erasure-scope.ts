// Finds the jobs that an erasure's selection misses: relatives, and jobs whose labels went with their `keep` (H50). It takes those that
// belong to the selection alone, and names the others. An erased job matches no label, so the relatives that stay get a trace of it.

import { mayHaveUnlabeled } from "../../jobs/finished/apply-leftovers.ts";
import { segmentOf, termOf } from "../../jobs/finished/bodies.ts";
import { settingsOf } from "../../jobs/definition.ts";
import { relations, type ErasurePlan, type ErasurePlans, type ErasureScope, type Relation } from "../../jobs/erasures/commands.ts";
import { ancestorsOf } from "../../jobs/families/relatives.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findJob } from "../../jobs/tables/job-ids.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { findItem } from "../../jobs/managed/table.ts";
import { digestsIn, leftOfDropped, traceDigest, traceTerm, type Trace } from "../../jobs/erasures/traces.ts";
import { bodiesIncomplete, removalOf, wholeDefinition } from "../../jobs/views/bodies.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { planErasure, planJob, rowsUnder, type ErasureSources } from "./erasure-plans.ts";
import { GroupSummaries, hasLeftGroup, itemIdsOf, lookUp, LostParents, Parents, redriveChain, type Job } from "./families/parents.ts";
import { DeletionOrder } from "./search/jobselector.ts";
import { hookedJobId } from "../../base/abilities.ts";
import { executionId } from "../../base/token.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { findDeadLetter } from "../../jobs/dead-letters/table.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";

type Traced = Kin & { readonly place: number; readonly isReused?: true };
type Relative = Kin & { readonly plan?: ErasurePlan };
type Relatives = { readonly relatives: Relative[]; readonly reused: Set<string>; readonly isCut: boolean; readonly hasLostParent: boolean };

const LOST = "some finished jobs have lost their bodies, so no label finds them; erase those by id or prefix";
const NO_PARENT = "the history that leads to some jobs' parents was lost, or left out by a restore; erase those parents by id";
const UNLABELED = "a label can't find jobs whose keep passed while a member ran 0.5.0, and there may be some; erase those by id or prefix";
const TOO_MANY = "these jobs have more relatives than can be listed";

/** Throws PawlError("history_incomplete") if this node lacks one of the records or bodies. */
export async function planErasures(sources: ErasureSources, jobIds: readonly string[], scope?: ErasureScope): Promise<ErasurePlans> {
  const { state } = sources;
  const plans: ErasurePlan[] = [];
  for (const jobId of jobIds) plans.push(await planErasure(sources, jobId));
  if (scope === undefined) return { plans };
  const { traced, tracesFrom } = await findTraced(sources, scope);
  const taken = traced.filter((each) => !each.isReused && isTaken(each, scope));
  for (const each of taken) plans.push(withTrace(await planErasure(sources, each.jobId), each));
  const kin = new Map<string, Kin>(taken.map((each) => [each.jobId, each]));
  const starts = [...plans.flatMap(({ jobId, jobs }) => (jobs.length > 0 ? [jobId] : [])), ...scope.erasedIds];
  const from = starts.map((jobId) => kin.get(jobId) ?? { jobId });
  const { relatives, reused, isCut, hasLostParent } = await findRelatives(sources, scope, from);
  const theirs = relatives.flatMap(({ plan }) => plan ?? []);
  // The selected jobs go last, because only they lead to the others.
  if (isCut && !scope.isDryRun && theirs.some(({ jobs }) => jobs.length > 0)) return { plans: theirs, isCut };
  for (const { jobId, isReused } of traced) if (isReused) reused.add(jobId);
  const shared = [...traced, ...relatives].filter((each) => !isTaken(each, scope));
  const isLabelsLastPage = scope.label !== undefined && scope.tracesFrom !== undefined && tracesFrom === undefined;
  const warnings = [
    hasLostParent && NO_PARENT,
    isLabelsLastPage && mayHaveUnlabeled(state) && UNLABELED,
    isLabelsLastPage && (await hasLostLabels(sources, scope)) && LOST,
    isCut && TOO_MANY,
  ];
  return {
    plans: [...theirs, ...plans],
    unfinished: scope.cancels === true ? cancelOrder(state, [...plans, ...theirs], scope) : [],
    left: [
      ...[...reused].map((jobId) => ({ jobId, reason: "reused" as const })),
      ...shared.map(({ jobId, relation }) => ({ jobId, reason: relation as Relation })),
    ],
    traces: relatives.flatMap((each) => (each.plan?.jobs.length ? [] : (traceOfRelative(state, each, scope) ?? []))),
    warnings: warnings.filter((each) => each !== false),
    tracesFrom,
  };
}

/** As in a bulk cancellation, a selected workflow goes before its descendants (H44), and a dependent before its upstream job (H33). */
function cancelOrder(state: State, plans: readonly ErasurePlan[], scope: ErasureScope): string[] {
  const idOf = (row: number): string => definitionOf(state, row).jobId;
  const isChosen = (row: number): boolean => {
    const job = row === 0 ? undefined : lookUp(state, idOf(row));
    return job !== undefined && isWithin(job, scope) && isSelected(state, job, scope);
  };
  const order = new DeletionOrder(state, isChosen);
  const rows = plans.flatMap(({ jobId, namespace = "" }) => {
    const row = scope.namespaces?.includes(namespace) === false ? 0 : findJob(state, jobId);
    const ancestors = row === 0 ? [] : ancestorsOf(state, row).flatMap(({ job }) => (isChosen(job) ? job : []));
    return row === 0 ? [] : [...ancestors.toReversed(), row];
  });
  const all = new Set(rows.flatMap((row) => [...(order.dependentsOf(row, erasureLimits.relativesPerEntry) ?? []), row]));
  const unfinished = [...all].filter((row) => !state.jobs.has(row, jobFlags.held) && !state.hooks.has(row)).map(idOf);
  // `pawl apply` would only create its job again.
  return unfinished.filter((id) => findItem(state, { kind: "job", id }) === undefined);
}

/** A parent or summary may serve other people too. */
function isTaken({ relation }: Kin, { isThorough }: ErasureScope): boolean {
  return isThorough || (relation !== "parent" && relation !== "summary");
}

async function findRelatives(sources: ErasureSources, scope: ErasureScope, starts: Kin[]): Promise<Relatives> {
  const { state, read } = sources;
  const search = new RelativeSearch(sources, starts);
  const [seen, relatives, reused] = [new Set(starts.map(({ jobId }) => jobId)), [] as Relative[], new Set<string>()];
  const found = (isCut: boolean): Relatives => ({
    relatives,
    reused: new Set([...reused].filter((id) => !seen.has(id))),
    isCut,
    hasLostParent: search.hasLostParent,
  });
  let looked = 0;
  let room = scope.isDryRun ? Number.POSITIVE_INFINITY : erasureLimits.relativesPerEntry;
  for (const from of starts) {
    const own = lookUp(state, from.jobId);
    if (own === undefined || !isWithin(own, scope)) continue;
    const keepsChildren = !isTaken(from, scope) && own.ended?.removal !== "erased";
    for (const each of await search.next(from)) {
      if (seen.has(each.jobId) || (keepsChildren && each.relation === "child")) continue;
      if (++looked % JOBS_PER_STEP === 0) await read.runToEnd(() => true);
      if (!each.isReused) seen.add(each.jobId);
      const job = lookUp(state, each.jobId);
      // A relative that the selection matches has its own turn, on this page or another.
      if (job?.spec.namespace !== own.spec.namespace || isSelected(state, job, scope)) continue;
      if (!each.isReused) starts.push(each);
      if (job.ended?.removal === "erased") continue;
      if (each.isReused && reused.size < erasureLimits.relativesMax) reused.add(each.jobId);
      if (each.isReused) continue;
      if (room === 0 || relatives.length === erasureLimits.relativesMax) return found(true);
      const plan = isTaken(each, scope) ? await planErasure(sources, each.jobId) : undefined;
      relatives.push(plan ? { ...each, plan } : each);
      if (plan?.jobs.length) room--;
    }
  }
  return found(false);
}

/** Whether a job that the selection could match has lost its labels with its body, and isn't erased yet. */
async function hasLostLabels({ state, read }: ErasureSources, scope: ErasureScope): Promise<boolean> {
  const ranges = state.segments.list().flatMap(({ lost }) => lost);
  const mayMatch = (job: Job | undefined): boolean =>
    job?.ended !== undefined && removalOf(state, job.ended) === "lost" && isWithin(job, scope) && fitsOutline(job, scope);
  let isFound = false;
  await read.runToEnd(() => {
    const range = ranges.pop();
    if (range === undefined) return true;
    const jobIds = state.segments.idsFrom(range.from).slice(0, range.to - range.from);
    const from = range.from + Math.max(1, jobIds.length);
    if (from < range.to) ranges.push({ ...range, from });
    return (isFound = jobIds.some((jobId) => mayMatch(lookUp(state, jobId))));
  });
  return isFound;
}

const JOBS_PER_STEP = 32;

function isWithin({ spec }: Job, { namespaces }: ErasureScope): boolean {
  return namespaces?.includes(spec.namespace) !== false;
}

function fitsOutline({ definition, spec }: Job, { prefix = "", jobType = spec.class.jobType }: ErasureScope): boolean {
  return definition.jobId.startsWith(prefix) && spec.class.jobType === jobType;
}

function isSelected(state: State, job: Job, scope: ErasureScope): boolean {
  if ((scope.label ?? scope.prefix) === undefined || !fitsOutline(job, scope)) return false;
  if (scope.label === undefined) return true;
  const { labels } = job.ended ? settingsOf(wholeDefinition(state, job.ended)) : job.spec;
  return Object.entries(labels).some(([key, value]) => `${key}=${value}` === scope.label);
}

/** It names the job's revision, because a job that is set again may be somebody else's. */
function relativeDigest(state: State, job: Job, relation: Relation, { label, prefix, jobType }: Partial<ErasureScope>): string {
  return traceDigest(state, job.definition.jobId, JSON.stringify([job.definition.uid, job.revision, relation, label, prefix, jobType]));
}

/** The same selection finds it again, and so does its label alone. */
function traceOfRelative(state: State, { jobId, relation }: Kin, scope: ErasureScope): Trace | undefined {
  const [job, { label }] = [lookUp(state, jobId), scope];
  if (job === undefined || label === undefined || relation === undefined) return undefined;
  const digests = new Set([scope, { label }].map((selection) => relativeDigest(state, job, relation, selection)));
  return { jobId, terms: [traceTerm(state, label)], digests: [...digests].join(" ") };
}

/** A relative's trace is wiped like the body of an earlier job with its id. */
function withTrace(plan: ErasurePlan, { relation, place }: Traced): ErasurePlan {
  const [own, ...hooks] = plan.jobs;
  return own === undefined || relation === undefined ? plan : { ...plan, jobs: [{ ...own, earlier: [...own.earlier, place] }, ...hooks] };
}

/** One page of the jobs that have a trace of the label, and the place at which the next page begins. */
async function findTraced(
  { state, read }: ErasureSources,
  scope: ErasureScope,
): Promise<{ traced: Traced[]; tracesFrom?: number | undefined }> {
  const { label, tracesFrom: from } = scope;
  const traced: Traced[] = [];
  if (label === undefined || from === undefined) return { traced };
  const segments = state.segments.list().filter(({ number, untilMs }) => untilMs === undefined && number >= segmentOf(from));
  let places: number[] = [];
  let tracesFrom: number | undefined;
  let looked = 0;
  await read.runToEnd(() => {
    const place = places.pop();
    if (place === undefined) {
      const number = segments.shift()?.number;
      if (number === undefined) return true;
      places = tracedPlaces(state, number, label).filter((each) => each >= from);
    } else if (traced.length === erasureLimits.jobsPerRequest || looked++ === erasureLimits.relativesMax) tracesFrom = place;
    else traced.push(...confirmed(state, place, label, scope));
    return tracesFrom !== undefined;
  });
  return { traced, tracesFrom };
}

/** Last first. The label itself finds a dropped body that has no trace yet (H49), and that of an earlier job with some id. */
function tracedPlaces(state: State, number: number, label: string): number[] {
  const terms = state.segments.get(number) === undefined ? [] : [traceTerm(state, label), termOf("label", label)];
  const places = terms.flatMap((term) => {
    const found = state.bodies.placesWith(number, term);
    if (found === undefined) throw bodiesIncomplete();
    return Array.from(found);
  });
  return [...new Set(places)].sort((a, b) => b - a);
}

function confirmed(state: State, place: number, label: string, scope: ErasureScope): Traced[] {
  if (state.segments.get(segmentOf(place)) === undefined || state.erasures.hasPlace(place)) return [];
  const entry = state.bodies.body(place);
  if (entry === undefined) throw bodiesIncomplete();
  const [{ jobId }, digests] = [entry, digestsIn(leftOfDropped(state, entry))];
  const job = lookUp(state, jobId);
  if (job === undefined || job.ended?.removal === "erased" || !isWithin(job, scope)) return [];
  const hadLabel = fitsOutline(job, scope) && digests.includes(traceDigest(state, jobId, label));
  if (job.ended?.place === place || job.ended?.outline?.body === place)
    return hadLabel && removalOf(state, job.ended) !== undefined ? [{ jobId, place }] : [];
  if (hadLabel) return isSelected(state, job, scope) ? [] : [{ jobId, place, isReused: true }];
  const relation = relations.find((each) => digests.includes(relativeDigest(state, job, each, scope)));
  return relation === undefined ? [] : [{ jobId, place, relation }];
}

// Finds the relatives of finished jobs, for an erasure (H50), and whether one of their ids was used again since.

/** A job without a `relation` was selected itself. */
type Kin = { readonly jobId: string; readonly relation?: Relation | undefined };

/** If it `isReused`, one of the two jobs was set again since they were related, so it may be somebody else's. */
type Found = Kin & { readonly isReused?: boolean };

class RelativeSearch {
  /** A lost record hid some job's parent. */
  hasLostParent = false;
  private readonly summaries: GroupSummaries;
  private readonly sources: ErasureSources;
  private readonly parents: Parents;
  private parked: string[] | undefined;

  constructor(sources: ErasureSources, starts: readonly Kin[]) {
    this.sources = sources;
    this.parents = new Parents(sources, new LostParents(sources));
    this.summaries = new GroupSummaries(sources, starts, Infinity);
  }

  /** It never turns around, because a parent's other children and a summary's other items may be other people's. */
  async next({ jobId, relation }: Kin): Promise<Found[]> {
    const { state } = this.sources;
    const job = lookUp(state, jobId);
    if (job?.ended === undefined) return [];
    const { spec, definition } = job;
    const found: Found[] = [];
    const add = (as: Relation, ids: Iterable<string>, isReused?: (id: string) => boolean): void => {
      for (const id of ids) found.push({ jobId: id, relation: as, isReused: isReused?.(id) === true });
    };
    if (relation === undefined) add("item", itemIdsOf(definition), (id) => hasLeftGroup(lookUp(state, id), job));
    if (relation !== "parent" && !BUILT_IN_TYPES.has(spec.class.jobType)) add("child", await this.childrenOf(jobId, spec.namespace));
    if (relation === "child" || relation === "item") return found;
    const parent = await this.parents.of(jobId);
    this.hasLostParent ||= parent?.isLost === true;
    if (parent?.jobId)
      found.push({ jobId: parent.jobId, relation: "parent", isReused: await this.parents.wasSetAgain(parent, definition) });
    add("summary", await this.summaries.all(jobId), (id) => hasLeftGroup(job, lookUp(state, id)));
    return found;
  }

  private async childrenOf(jobId: string, namespace: string): Promise<string[]> {
    const { state, cold } = this.sources;
    const children: string[] = [];
    for (const root of await this.runsOf(jobId, namespace)) {
      const prefix = `${executionId(state.idSpace, root)}:`;
      for (const child of state.families.find(root)?.children ?? []) children.push(definitionOf(state, child).jobId);
      for (const id of await this.parkedChildren()) if (id.startsWith(prefix)) children.push(id);
      for (const [key] of await rowsUnder(cold, coldKeys.ended(prefix))) children.push(key.slice(coldKeys.ended("").length));
    }
    // A hook is erased with its job.
    return children.filter((id) => hookedJobId(id) === undefined);
  }

  /** A child that has only just completed may have no row by id yet. */
  private async parkedChildren(): Promise<string[]> {
    const { state, read } = this.sources;
    const { pool, flags } = state.jobs;
    if (this.parked !== undefined || pool.parkedCount === 0) return this.parked ?? [];
    const parked: string[] = [];
    let job = 1;
    await read.runToEnd(() => {
      for (const end = Math.min(flags.length, job + ROWS_PER_STEP); job < end; job++) {
        const id = pool.isParked(job) ? definitionOf(state, job).jobId : "";
        if (id.startsWith(`${state.idSpace}-`)) parked.push(id);
      }
      return job >= flags.length;
    });
    return (this.parked = parked);
  }

  /** After a restore, only the last run and those that it redrives are known. */
  private async runsOf(jobId: string, namespace: string): Promise<Set<number>> {
    const { state } = this.sources;
    const [plan, ended] = [await planJob(this.sources, jobId, namespace), findEnded(state, jobId)];
    const runs = new Set(typeof plan === "string" ? [] : plan.runs.map(([, sequence]) => sequence));
    const last = ended?.outline?.detailsOf ?? ended?.lastRun ?? findDeadLetter(state, jobId)?.sequence;
    if (last && !runs.has(last)) for (const run of redriveChain(state, jobId, last)) runs.add(run);
    runs.delete(0);
    return runs;
  }
}

const ROWS_PER_STEP = 256;
