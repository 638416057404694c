// Owns: the row of a new job, whether the job comes alone (applychanges.ts) or in a batch (applybulk.ts): why there can be none, and what
// it holds. Its definition is stored by whoever makes it.

import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { findEnded } from "../tables/endedrows.ts";
import { eventCode } from "../tables/eventlog.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { refused } from "../reply.ts";
import type { Reply } from "../reply.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { setAnew } from "../unsure.ts";
import { parseClass } from "../../definition/stored.ts";
import { undecidedProblem } from "../families/kept-ids.ts";

export type NewRow = {
  readonly idHash: number;
  /** The first due time; of a paused job nothing comes of it. */
  readonly dueMs: number;
  readonly oneShot: boolean;
  readonly paused: boolean;
  /** References that are acquired for this row. */
  readonly class: number;
  readonly schedule: number;
};

/**
 * Why a new job cannot have this id, of which the table holds job `found`. An id is not used again before its job was deleted: a caller
 * that repeats a submit must not make the job run again (H2e).
 */
export function isTaken(state: State, found: number, jobId: string): Reply | undefined {
  const isInTable = found !== 0 && state.jobs.pool.has(found);
  if (isInTable) return undecidedProblem(state, found, jobId) ?? refused("job_exists", { jobId });
  const ended = findEnded(state, jobId);
  if (ended?.keepsId === true) {
    const isFinal = !supports(state, "begunJobsKeepIds");
    return undecidedProblem(state, 0, jobId) ?? (isFinal ? refused("cancelled_for_good", { jobId }) : refused("id_kept", { jobId }));
  }
  if (!ended || ended.status === "cancelled") return undefined;
  if (state.version < 3) return refused("id_used", { jobId });
  return refused("job_finished", { jobId, status: ended.status });
}

type Identity = { readonly namespace: string; readonly class: Pick<ClassSpec, "jobType"> };

/** `if_exists` applies only to a job of the same namespace and type. The refusal reveals neither. */
export function identityProblem(jobId: string, found: Identity, wanted: Identity): Reply | undefined {
  if (found.namespace === wanted.namespace && found.class.jobType === wanted.class.jobType) return undefined;
  return refused("other_namespace_or_type", { jobId });
}

/** Why a namespace can't have a job of a type that the caller declares. */
export function typeProblem({ groups }: State, { namespace = "default", jobType }: ClassSpec): Reply | undefined {
  const types = groups.spaces.get(namespace)?.types;
  if (types === undefined || types.has(jobType) || types.size < limits.declaredTypesMax) return undefined;
  return refused("too_many_types", { namespace, max: limits.declaredTypesMax });
}

/** Why the texts that a definition shares with others cannot be held. */
export function roomFor({ version }: State, classFits: boolean, scheduleFits: boolean): Reply | undefined {
  if (!classFits && version > 3 && !supports(version, "perCustomer")) {
    return refused("too_many_keyed_classes");
  }
  if (!classFits) return refused("too_many_classes");
  if (!scheduleFits) return refused("too_many_schedules");
  return undefined;
}

/** Why a namespace can have no further job. Its name stands in the class, which may be a new one. */
export function quotaProblem({ groups }: State, classText: string): Reply | undefined {
  if (groups.quotas === 0) return undefined;
  const { namespace = "default" } = parseClass(classText);
  const { jobs, most } = groups.space(namespace);
  return jobs < most ? undefined : refused("namespace_full", { namespace, max: most });
}

/** Why there is no number for one more job. The cluster's limit counts, not this node's room (capacity.ts, G1). */
export function tableIsFull({ jobs, jobsMax }: State): Reply | undefined {
  if (jobs.pool.count < jobsMax) return undefined;
  if (jobsMax < limits.jobsGrownMax) return refused("too_many_jobs", { max: jobsMax });
  return refused("too_many_jobs_to_grow", { max: jobsMax });
}

/** Fills and arms the row of a number that was just taken. */
export function fillRow(state: State, job: number, row: NewRow): void {
  layRow(state, job, row);
  const { jobs } = state;
  if (row.oneShot && row.dueMs <= state.clockMs) jobs.createdDue.push(job);
  state.events.add(eventCode["job.submitted"], job, jobs.generation[job] as number, 0, 0, 0, 0, jobs.dueAtMs[job] as number);
}

export function layRow(state: State, job: number, row: NewRow): void {
  const { jobs } = state;
  const { oneShot, paused } = row;
  jobs.generation[job] = ((jobs.generation[job] as number) + 1) & 0xffff;
  jobs.revision[job] = 1;
  jobs.idHash[job] = row.idHash;
  jobs.flags[job] = jobFlags.used | (oneShot ? jobFlags.oneShot : 0) | (paused ? jobFlags.paused : 0);
  jobs.dueAtMs[job] = paused ? 0 : row.dueMs;
  setAnew(state, job);
  jobs.lastAtMs[job] = 0;
  jobs.class[job] = row.class;
  jobs.schedule[job] = row.schedule;
  jobs.ids.add(job);
  state.operations.noteCreated(job, state.clockMs);
  state.armJob(job);
  jobs.rows.touch(job);
}
