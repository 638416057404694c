// Finds the jobs that an erasure's selection misses: relatives, and jobs whose labels went with their `keep` (H50). A thorough erasure
// takes them, and any other reports them. An erased job matches no label, so the relatives that stay get a trace of that label.

import { supports } from "../../base/state-versions.ts";
import type { SpecSettings } from "../../definition/spec.ts";
import { segmentOf, termOf } from "../../jobs/bodies.ts";
import { decodeDefinition, settingsOf, type Definition, type Ended } from "../../jobs/definition.ts";
import { relations, type ErasurePlan, type ErasurePlans, type ErasureScope, type Relation } from "../../jobs/erasure-commands.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { findJob } from "../../jobs/tables/job-ids.ts";
import { digestsIn, leftOfDropped, traceDigest, traceTerm, type Trace } from "../../jobs/traces.ts";
import { bodiesIncomplete, removalOf, wholeDefinition } from "../../jobs/views/bodies.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { planErasure, type ErasureSources } from "./erasure-plans.ts";
import { RelativeSearch, type Kin } from "./erasure-relatives.ts";

type Job = { readonly definition: Definition; readonly spec: SpecSettings; readonly revision: number; readonly ended: Ended | undefined };
type Traced = Kin & { readonly place: number };
type Relative = Kin & { readonly plan?: ErasurePlan };

const LOST = "some finished jobs have lost their bodies, so no label finds them; erase those by id or prefix";
const TOO_MANY = "these jobs have more relatives than can be listed; a thorough erasure of their ids takes them all";

/** Throws PawlError("history_incomplete") if this node lacks one of the records or bodies. */
export async function planErasures(sources: ErasureSources, jobIds: readonly string[], scope?: ErasureScope): Promise<ErasurePlans> {
  const { state } = sources;
  const plans: ErasurePlan[] = [];
  for (const jobId of jobIds) plans.push(await planErasure(sources, jobId));
  if (scope === undefined) return { plans };
  const { traced, tracesFrom } = await findTraced(sources, scope);
  if (scope.isThorough) for (const each of traced) plans.push(withTrace(await planErasure(sources, each.jobId), each));
  const kin = new Map<string, Kin>(traced.map((each) => [each.jobId, each]));
  const starts = [...plans.flatMap(({ jobId, jobs }) => (jobs.length > 0 ? [jobId] : [])), ...scope.erasedIds];
  const { relatives, isCut } = await findRelatives(
    sources,
    scope,
    starts.map((jobId) => kin.get(jobId) ?? { jobId }),
  );
  const theirs = relatives.flatMap(({ plan }) => plan ?? []);
  // The selected jobs go last, because only they lead to the others.
  if (isCut && !scope.isDryRun && theirs.some(({ jobs }) => jobs.length > 0)) return { plans: theirs, isCut };
  const isUpgraded = supports(state, "oneRemoval");
  const staying = relatives.filter(({ plan }) => !plan?.jobs.length);
  const hasLost = scope.label !== undefined && state.segments.list().some(({ lost }) => lost.length > 0);
  return {
    plans: [...theirs, ...plans],
    left: scope.isThorough ? [] : [...traced, ...staying].map(({ jobId, relation }) => ({ jobId, reason: relation ?? "past_keep" })),
    traces: isUpgraded ? staying.flatMap((each) => traceOfRelative(state, each, scope) ?? []) : [],
    warnings: [...(hasLost ? [LOST] : []), ...(isCut ? [TOO_MANY] : [])],
    tracesFrom,
    canWipeAlone: isUpgraded,
  };
}

function lookUp(state: State, jobId: string): Job | undefined {
  const row = findJob(state, jobId);
  const ended = row === 0 ? findEnded(state, jobId) : undefined;
  const definition = row === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, row);
  const revision = ended?.revision ?? (state.jobs.revision[row] as number);
  return definition && { definition, spec: settingsOf(definition), revision, ended };
}

async function findRelatives(
  sources: ErasureSources,
  scope: ErasureScope,
  starts: Kin[],
): Promise<{ relatives: Relative[]; isCut: boolean }> {
  const { state, read } = sources;
  const search = new RelativeSearch(sources, starts);
  const [seen, relatives] = [new Set(starts.map(({ jobId }) => jobId)), [] as Relative[]];
  let room = scope.isDryRun ? Number.POSITIVE_INFINITY : erasureLimits.relativesPerEntry;
  for (const from of starts) {
    const namespace = lookUp(state, from.jobId)?.spec.namespace;
    if (namespace === undefined || scope.namespaces?.includes(namespace) === false) continue;
    for (const each of await search.next(from)) {
      if (seen.has(each.jobId)) continue;
      if (seen.add(each.jobId).size % JOBS_PER_STEP === 0) await read.runToEnd(() => true);
      const job = lookUp(state, each.jobId);
      // A relative that the selection matches has its own turn, on this page or another.
      if (job?.spec.namespace !== namespace || isSelected(state, job, scope)) continue;
      starts.push(each);
      if (job.ended?.removal === "erased") continue;
      if (room === 0 || relatives.length === erasureLimits.relativesMax) return { relatives, isCut: true };
      const plan = scope.isThorough ? await planErasure(sources, each.jobId) : undefined;
      relatives.push(plan ? { ...each, plan } : each);
      if (plan?.jobs.length) room--;
    }
  }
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
  if (label === undefined || from === undefined || !supports(state, "oneRemoval")) return { traced };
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
  if (job.ended?.place === place) {
    const isMissed = removalOf(state, job.ended) !== undefined && fitsOutline(job, scope);
    return isMissed && digests.includes(traceDigest(state, jobId, label)) ? [{ jobId, place }] : [];
  }
  const relation = relations.find((each) => digests.includes(relativeDigest(state, job, each, scope)));
  return relation === undefined ? [] : [{ jobId, place, relation }];
}
