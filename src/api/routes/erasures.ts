// Routes that erase finished jobs, and that show which members have yet to wipe them (H35). A selection is in the body, because it often
// names a person, and addresses end up in logs.

import Type from "typebox";
import { PawlError, type ErrorCode } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { ErasedJob, ErasurePlan, ErasurePlans, ErasureScope, ErasureView } from "../../jobs/erasures/commands.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import * as schemas from "../../protocol/erasures.ts";
import type { Backend } from "../backend.ts";
import { changes, reads } from "../endpoint.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Call, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";
import { byJob } from "./list-filters.ts";

type Request = Pick<Call<schemas.EraseRequest, unknown>, "origin" | "caller" | "body">;
type Selected = { readonly jobIds: readonly string[]; readonly cursor: string | null } & Pick<ErasureScope, "erasedIds" | "tracesFrom">;

export function erasureRoutes(backend: Backend): readonly Route[] {
  const path = `${PREFIX}/erasures`;
  return [
    route({
      ...changes("POST", path, "jobs:erase", "job"),
      summary: "Erases the data of a finished job, or of the next page of a selection. The ids stay taken",
      body: schemas.eraseRequest,
      answers: { 200: schemas.erased },
      handle: async (call) => ({ body: await erase(backend, call) }),
    }),
    route({
      ...reads("GET", path, "jobs:erase", "any"),
      summary: "Lists the erasures that some member has yet to wipe from its disk",
      query: readQuery,
      answers: { 200: Type.Array(schemas.pendingErasure) },
      handle: async ({ query, caller }) => {
        const { answer, headers } = await read(backend, "itself", { kind: "erasures" }, query.consistency);
        return { body: visibleTo(caller, answer.erasures).map(presentErasure), headers };
      },
    }),
  ];
}

async function erase(backend: Backend, request: Request): Promise<schemas.Erased> {
  const selected = await select(backend, request);
  // A repeated request selects other jobs, so it must not get the first one's reply. Erasing a job twice does no harm.
  const origin = { ...request.origin, key: undefined };
  for (let tries = 1; ; tries++) {
    try {
      return await erasePage(backend, { ...request, origin }, selected);
    } catch (error) {
      const hasChanged = error instanceof PawlError && error.code === "conflict" && error.field !== "job_id";
      if (!hasChanged || tries === erasureLimits.triesMax) throw error;
    }
  }
}

async function erasePage(backend: Backend, request: Request, selected: Selected): Promise<schemas.Erased> {
  const { body, origin } = request;
  const answer = await planPage(backend, request, selected);
  const { jobs, refused: blocked, isCut } = choose(answer.plans, request);
  const ends = ({ job_id: id, reason }: Refusal): boolean =>
    body.cancel === true && (reason !== undefined || answer.unfinished?.includes(id) === true);
  const later = body.dry_run === true ? blocked.filter(ends) : [];
  const refused = blocked.filter((each) => !later.includes(each));
  const refusal = refused.find((each) => each.job_id === body.job_id && !ends(each));
  // A job that has expired can't be found, but may still be in the files.
  if (refusal?.code === "not_found" && body.dry_run !== true) await planWipe(backend, request);
  const reason = refusal?.code === "not_found" ? "no_such_job" : undefined;
  if (refusal !== undefined) throw new PawlError(refusal.code, refusal.message, { field: "job_id", reason });
  const next = answer.tracesFrom === undefined ? selected.cursor : `traces:${answer.tracesFrom}`;
  const cursor = isCut || answer.isCut ? (body.cursor ?? FIRST_PAGE) : next;
  const erased = [...jobs.map(({ jobId }) => jobId), ...later.map(({ job_id: id }) => id)];
  const reply = { status: "erased" as const, erased, refused, ...gapsIn(answer, new Set(erased)), erasure_id: null, cursor };
  if (body.dry_run === true) return { ...reply, dry_run: true };
  if (jobs.length === 0) return cursor === null ? { ...reply, ...(await planWipe(backend, request)) } : reply;
  const traces = answer.traces?.length ? { traces: answer.traces } : {};
  return { ...reply, erasure_id: (await backend.change({ kind: "erase", jobs, isUrgent: body.now === true, ...traces }, origin)).index };
}

/** Cancels by id, because a bulk operation would put the label into the audit log. Kept keys stop a repeated call from reviving a job. */
async function planPage(backend: Backend, request: Request, selected: Selected): Promise<ErasurePlans> {
  const question = { kind: "erasure_plans", jobIds: selected.jobIds, scope: scopeOf(request, selected) } as const;
  const refusals = new Map<string, NonNullable<ErasurePlan["refusal"]>>();
  for (let tries = 0; ; tries++) {
    const { answer } = await read(backend, "itself", question);
    const unfinished = answer.unfinished?.filter((jobId) => !refusals.has(jobId)) ?? [];
    if (request.body.dry_run === true) return answer;
    if (unfinished.length === 0 || tries === erasureLimits.triesMax) {
      const plans = answer.plans.map((plan) => (plan.refusal ? { ...plan, refusal: refusals.get(plan.jobId) ?? plan.refusal } : plan));
      return { ...answer, plans, unfinished: [] };
    }
    for (const jobId of unfinished) {
      await backend.change({ kind: "cancel", jobId, running: "leave", finished: "leave", final: true }, request.origin).catch((error) => {
        if (!(error instanceof PawlError) || !CANCEL_REFUSALS.includes(error.code)) throw error;
        if (error.code !== "not_found") refusals.set(jobId, { code: error.code, message: `${jobId} can't be cancelled: ${error.message}` });
      });
    }
  }
}

const CANCEL_REFUSALS: readonly ErrorCode[] = ["not_found", "conflict", "has_dependants", "forbidden", "unprocessable"];

function scopeOf({ body, caller }: Request, { erasedIds, tracesFrom }: Selected): ErasureScope {
  const { label, prefix, namespace, job_type: jobType, thorough: isThorough = false, dry_run: isDryRun = false } = body;
  const allowed = caller.rights.where("jobs:erase");
  const namespaces = namespace === undefined ? allowed && [...allowed] : [namespace].filter((name) => allowed?.has(name) !== false);
  return { label, prefix, jobType, namespaces, erasedIds, tracesFrom, isThorough, isDryRun, cancels: body.cancel };
}

function gapsIn({ plans, left = [], warnings = [] }: ErasurePlans, erased: ReadonlySet<string>): Pick<schemas.Erased, "left" | "warnings"> {
  const staying = new Map(left.flatMap(({ jobId, reason }) => (erased.has(jobId) ? [] : [[jobId, { job_id: jobId, reason }] as const])));
  const all = [...warnings, ...new Set(plans.flatMap(({ jobId, warning }) => (erased.has(jobId) ? (warning ?? []) : [])))];
  return { ...(staying.size > 0 && { left: [...staying.values()] }), ...(all.length > 0 && { warnings: all }) };
}

type PlannedWipe = Partial<Pick<schemas.Erased, "erasure_id" | "wipe_id">>;

/** The jobs may match no more because they were erased earlier, or have expired. Callers may repeat this until `erasure_id` is null. */
async function planWipe(backend: Backend, { body, caller, origin }: Request): Promise<PlannedWipe> {
  const allowed = caller.rights.where("jobs:erase");
  // An Idempotency-Key gets a caller this far without the permission.
  if (allowed?.size === 0) return {};
  const pending = visibleTo(caller, (await read(backend, "itself", { kind: "erasures" })).answer.erasures);
  const [last, isUrgent] = [pending.at(-1), body.now === true];
  const change = { kind: "erase", jobs: [], isUrgent } as const;
  const earlier = isUrgent ? pending.findLast(({ jobs }) => jobs > 0) : undefined;
  // A wipe that has begun may have passed what has expired since.
  if (earlier === undefined && (last === undefined || (last.isWiping && !(isUrgent && last.isUrgent === true))))
    return { wipe_id: (await backend.change({ ...change, wipesAlone: true, askedIn: allowed && [...allowed] }, origin)).index };
  if (isUrgent && (earlier?.isWiping === false || last?.isUrgent !== true)) await backend.change(change, origin);
  return earlier === undefined ? { wipe_id: (last as ErasureView).index } : { erasure_id: earlier.index };
}

function visibleTo({ rights }: Request["caller"], erasures: readonly ErasureView[]): readonly ErasureView[] {
  const allowed = rights.where("jobs:erase");
  if (allowed === undefined) return erasures;
  return erasures.flatMap((erasure) => {
    const jobs = erasure.namespaces.filter((name) => allowed.has(name)).length;
    return jobs === 0 && !erasure.askedIn?.some((name) => allowed.has(name)) ? [] : [{ ...erasure, jobs }];
  });
}

/** The cursor for a first page that has more runs or relatives than one entry takes, and so is read again. */
const FIRST_PAGE = "first";

async function select(backend: Backend, { body, origin }: Request): Promise<Selected> {
  const { job_id: jobId, label, prefix, namespace, job_type: jobType } = body;
  const cursor = body.cursor === FIRST_PAGE ? undefined : body.cursor;
  if (jobId !== undefined && (label ?? prefix ?? namespace ?? jobType ?? cursor) === undefined)
    return { jobIds: [jobId], erasedIds: [], cursor: null };
  if (jobId !== undefined || (label ?? prefix) === undefined)
    throw new PawlError("invalid", "give either job_id, or a selection with label or prefix", { field: "job_id" });
  if (label?.includes("=") === false) throw new PawlError("invalid", "label: give a name and a value, like user=42", { field: "label" });
  const [, place] = /^traces:(\d{1,16})$/.exec(cursor ?? "") ?? [];
  if (place !== undefined) return { jobIds: [], erasedIds: [], tracesFrom: Number(place), cursor: null };
  const filter = { ...byJob({ ...(label && { label }), ...(namespace && { namespace }) }), prefix, jobType };
  const query = { kind: "jobs", filter, limit: erasureLimits.jobsPerRequest, cursor } as const;
  const { page } = (await read(backend, origin, query)).answer;
  const idsOf = (isErased: boolean): string[] => page.items.flatMap((job) => ((job.removal === "erased") === isErased ? [job.jobId] : []));
  // Traces come last, so a job whose `keep` passes between two pages is still found.
  return {
    jobIds: idsOf(false),
    erasedIds: idsOf(true),
    tracesFrom: page.cursor === undefined ? 0 : undefined,
    cursor: page.cursor ?? null,
  };
}

type Refusal = NonNullable<ErasurePlan["refusal"]> & { readonly job_id: string };

function choose(plans: readonly ErasurePlan[], request: Request): { jobs: ErasedJob[]; refused: Refusal[]; isCut: boolean } {
  const [jobs, refused] = [new Map<string, ErasedJob>(), [] as Refusal[]];
  let runs = 0;
  for (const plan of plans) {
    const refusal = refusalOf(plan, request);
    if (refusal !== undefined) refused.push({ job_id: plan.jobId, ...refusal });
    else if (request.body.dry_run !== true) runs += plan.jobs.reduce((sum, job) => sum + job.runs.length, 0);
    if (runs > erasureLimits.runsMax) break;
    if (refusal === undefined) for (const job of plan.jobs) jobs.set(job.jobId, job);
  }
  // A hook can finish between the look at it and the look at its job.
  return { jobs: [...jobs.values()], refused: refused.filter(({ job_id: id }) => !jobs.has(id)), isCut: runs > erasureLimits.runsMax };
}

function refusalOf({ jobId, namespace, refusal }: ErasurePlan, { caller: { rights, name } }: Request): ErasurePlan["refusal"] {
  if (namespace !== undefined && rights.may("jobs:erase", namespace)) return refusal;
  if (namespace === undefined || !rights.may("jobs:read", namespace)) return { code: "not_found", message: `no such job: ${jobId}` };
  return { code: "forbidden", message: `${name} lacks jobs:erase in ${namespace}, the namespace of ${jobId}` };
}

function presentErasure({ index, atMs, jobs, isWiping, waitingFor }: ErasureView): schemas.PendingErasure {
  const times = { erased_at: formatInstant(atMs), wiped_by: formatInstant(atMs + erasureLimits.promisedMs) };
  return { erasure_id: index, ...times, jobs, status: isWiping ? "wiping" : "gathering", waiting_for: [...waitingFor] };
}
