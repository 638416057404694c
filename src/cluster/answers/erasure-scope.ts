// Finds the jobs that an erasure's selection misses: relatives, and jobs whose labels went with their `keep` (H50). A thorough erasure
// takes them, and any other reports them. An erased job matches no label, so the relatives that stay get a trace of that label.

import { PawlError } from "../../base/errors.ts";
import { mayHaveUnlabeled } from "../../jobs/apply/applyleftovers.ts";
import { segmentOf, termOf } from "../../jobs/bodies.ts";
import { settingsOf } from "../../jobs/definition.ts";
import { relations, type ErasurePlan, type ErasurePlans, type ErasureScope, type Relation } from "../../jobs/erasure-commands.ts";
import type { State } from "../../jobs/state.ts";
import { digestsIn, leftOfDropped, traceDigest, traceTerm, type Trace } from "../../jobs/traces.ts";
import { bodiesIncomplete, removalOf, wholeDefinition } from "../../jobs/views/bodies.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { planErasure, type ErasureSources } from "./erasure-plans.ts";
import { RelativeSearch, type Kin } from "./families/erasure-relatives.ts";
import { lookUp, type Job } from "./families/stored-jobs.ts";

type Traced = Kin & { readonly place: number };
type Relative = Kin & { readonly plan?: ErasurePlan };

const LOST = "some finished jobs have lost their bodies, so no label finds them; erase those by id or prefix";
const UNSEARCHED =
  "this member lacks some bodies or history, so it may have missed relatives and jobs past their keep; see `pawl cluster bodies`";
const NO_PARENT = "the history that leads to some jobs' parents was lost, or left out by a restore; erase those parents by id";
const UNLABELED = "a label can't find jobs whose keep passed while a member ran 0.5.0, and there may be some; erase those by id or prefix";
const UNSEARCHED_GROUPS =
  "if these jobs are items of groups, their summaries may not be listed; a thorough erasure of their ids takes them";
const TOO_MANY = "these jobs have more relatives than can be listed; a thorough erasure of their ids takes them all";

/** Throws PawlError("history_incomplete") if this node lacks one of the records or bodies. */
export async function planErasures(sources: ErasureSources, jobIds: readonly string[], scope?: ErasureScope): Promise<ErasurePlans> {
  const { state } = sources;
  const plans: ErasurePlan[] = [];
  for (const jobId of jobIds) plans.push(await planErasure(sources, jobId));
  if (scope === undefined) return { plans };
  const warnings = new Set<string>();
  // A search that only fills `left` must not hold up the erasure.
  const warnIfMissing = (error: unknown): undefined => {
    if (scope.isThorough || !(error instanceof PawlError) || error.code !== "history_incomplete") throw error;
    warnings.add(UNSEARCHED);
  };
  const { traced = [], tracesFrom } = (await findTraced(sources, scope).catch(warnIfMissing)) ?? {};
  if (scope.isThorough) for (const each of traced) plans.push(withTrace(await planErasure(sources, each.jobId), each));
  const kin = new Map<string, Kin>(traced.map((each) => [each.jobId, each]));
  const starts = [...plans.flatMap(({ jobId, jobs }) => (jobs.length > 0 ? [jobId] : [])), ...scope.erasedIds];
  const from = starts.map((jobId) => kin.get(jobId) ?? { jobId });
  const { relatives = [], isCut = false } = (await findRelatives(sources, scope, from, warnings).catch(warnIfMissing)) ?? {};
  const theirs = relatives.flatMap(({ plan }) => plan ?? []);
  // The selected jobs go last, because only they lead to the others.
  if (isCut && !scope.isDryRun && theirs.some(({ jobs }) => jobs.length > 0)) return { plans: theirs, isCut };
  const staying = relatives.filter(({ plan }) => !plan?.jobs.length);
  if (scope.label !== undefined && mayHaveUnlabeled(state)) warnings.add(UNLABELED);
  const hasLost = scope.label !== undefined && state.segments.list().some(({ lost }) => lost.length > 0);
  return {
    plans: [...theirs, ...plans],
    left: scope.isThorough ? [] : [...traced, ...staying].map(({ jobId, relation }) => ({ jobId, reason: relation ?? "past_keep" })),
    traces: staying.flatMap((each) => traceOfRelative(state, each, scope) ?? []),
    warnings: [...warnings, ...(hasLost ? [LOST] : []), ...(isCut ? [TOO_MANY] : [])],
    tracesFrom,
  };
}

async function findRelatives(
  sources: ErasureSources,
  scope: ErasureScope,
  starts: Kin[],
  warnings: Set<string>,
): Promise<{ relatives: Relative[]; isCut: boolean }> {
  const { state, read } = sources;
  const search = new RelativeSearch(sources, starts, scope.isThorough);
  const [seen, relatives] = [new Set(starts.map(({ jobId }) => jobId)), [] as Relative[]];
  const reused = new Set<string>();
  let looked = 0;
  let room = scope.isDryRun ? Number.POSITIVE_INFINITY : erasureLimits.relativesPerEntry;
  for (const from of starts) {
    const namespace = lookUp(state, from.jobId)?.spec.namespace;
    if (namespace === undefined || scope.namespaces?.includes(namespace) === false) continue;
    for (const each of await search.next(from)) {
      if (seen.has(each.jobId)) continue;
      if (++looked % JOBS_PER_STEP === 0) await read.runToEnd(() => true);
      if (!each.isReused) seen.add(each.jobId);
      const job = lookUp(state, each.jobId);
      // A relative that the selection matches has its own turn, on this page or another.
      if (job?.spec.namespace !== namespace || isSelected(state, job, scope)) continue;
      if (!each.isReused) starts.push(each);
      if (job.ended?.removal === "erased") continue;
      if (each.isReused && reused.size < erasureLimits.relativesMax) reused.add(each.jobId);
      if (each.isReused) continue;
      if (room === 0 || relatives.length === erasureLimits.relativesMax) return { relatives, isCut: true };
      const plan = scope.isThorough ? await planErasure(sources, each.jobId) : undefined;
      relatives.push(plan ? { ...each, plan } : each);
      if (plan?.jobs.length) room--;
    }
  }
  if (search.hasLostParent) warnings.add(NO_PARENT);
  if (search.summaries.hasSkippedGroups) warnings.add(UNSEARCHED_GROUPS);
  for (const id of reused)
    if (!seen.has(id)) warnings.add(`${id} is related only through an id that was used again, so it stays; check it, and erase it by id`);
  return { relatives, isCut: false };
}

const JOBS_PER_STEP = 32;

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

/** Last first. A dropped body has no trace until this member has rewritten its file (H49). */
function tracedPlaces(state: State, number: number, label: string): number[] {
  const segment = state.segments.get(number);
  const terms = segment === undefined ? [] : [traceTerm(state, label), ...(segment.dropped ? [termOf("label", label)] : [])];
  const places = terms.flatMap((term) => {
    const found = state.bodies.placesWith(number, term);
    if (found === undefined) throw bodiesIncomplete();
    return Array.from(found);
  });
  return [...new Set(places)].sort((a, b) => b - a);
}

function confirmed(state: State, place: number, label: string, scope: ErasureScope): Traced[] {
  if (state.segments.get(segmentOf(place)) === undefined) return [];
  const entry = state.bodies.body(place);
  if (entry === undefined) throw bodiesIncomplete();
  const [{ jobId }, digests] = [entry, digestsIn(leftOfDropped(state, entry))];
  const job = lookUp(state, jobId);
  if (job === undefined || job.ended?.removal === "erased" || scope.namespaces?.includes(job.spec.namespace) === false) return [];
  if (job.ended?.place === place || job.ended?.outline?.body === place) {
    const isMissed = removalOf(state, job.ended) !== undefined && fitsOutline(job, scope);
    return isMissed && digests.includes(traceDigest(state, jobId, label)) ? [{ jobId, place }] : [];
  }
  const relation = relations.find((each) => digests.includes(relativeDigest(state, job, each, scope)));
  return relation === undefined ? [] : [{ jobId, place, relation }];
}
