// Shows whom a job belongs to, what it is called, and a run's children.

import { splitAbilityType } from "../../../base/abilities.ts";
import { PawlError } from "../../../base/errors.ts";
import { executionId } from "../../../base/token.ts";
import { orElse } from "../../../base/values.ts";
import type { AncestorView, ParentView, Relatives } from "../../../definition/actions.ts";
import { fullJobName, hookName, jobName, splitChildId, type NamedJob } from "../../../definition/job-names.ts";
import type { JobSpec } from "../../../definition/spec.ts";
import { decodeDefinition, settingsOf } from "../../../jobs/definition.ts";
import { isAwaited } from "../../../jobs/families/redrives.ts";
import { unfinishedChildren } from "../../../jobs/families/relatives.ts";
import type { State } from "../../../jobs/state.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { findDeadLetter } from "../../../jobs/dead-letters/table.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { findJob } from "../../../jobs/tables/job-ids.ts";
import type { ParentLink } from "../../../jobs/families/ties.ts";
import type { ExecutionView, JobView } from "../../../jobs/views.ts";
import { extrasOf } from "../../../jobs/views/abouts.ts";
import type { ChildView } from "../../../jobs/views/attemptviews.ts";
import { deletedRowOf, showLive } from "../../../jobs/views/show.ts";
import { childId, timelineStep, waitsOf } from "../../../jobs/workflows/rules.ts";
import { limits } from "../../../limits.ts";
import { erasureLimits } from "../../../limits/erasure.ts";
import type { ErasureSources } from "../erasure-plans.ts";
import { GroupSummaries, lookUp, Parents, redriveChain, type Job } from "./parents.ts";

type Call = Pick<ChildView, "jobId" | "name" | "startAtMs">;

/** A member that is still copying history or bodies must answer for the job itself. */
function ignoreMissingHistory(error: unknown): undefined {
  if (!(error instanceof PawlError) || error.code !== "history_incomplete") throw error;
}

/** Serves one read, which is about `jobs`. */
export class FamilyViews {
  private readonly sources: ErasureSources;
  private readonly parents: Parents;
  private readonly summaries: GroupSummaries;
  private readonly callNames = new Map<number, ReadonlyMap<string | undefined, string>>();

  constructor(sources: ErasureSources, jobs: readonly JobView[] = []) {
    this.sources = sources;
    this.parents = new Parents(sources);
    this.summaries = new GroupSummaries(sources, jobs, erasureLimits.groupJobsShownMax);
  }

  async relativesOf({ jobId, spec }: JobView): Promise<Relatives> {
    const { state } = this.sources;
    const ancestors = await this.ancestorsOf(jobId, spec.namespace);
    const parent = await this.parentView(jobId, spec).catch(ignoreMissingHistory);
    return {
      name: parent?.role === "hook" ? hookName(jobId, parent.name) : fullJobName(named(jobId, spec.class.jobType, ancestors)),
      ...(ancestors.length > 0 && { ancestors }),
      ...(parent && { parent }),
      unfinishedChildren: unfinishedChildren(state, jobId),
    };
  }

  /** A child's workflow, or a hook's job. */
  async parentIdOf(jobId: string, namespace: string): Promise<string | undefined> {
    const parent = await this.parents.of(jobId);
    return parent?.role === "hook" || this.jobIn(namespace, parent?.jobId) ? parent?.jobId : undefined;
  }

  private jobIn(namespace: string, jobId: string | undefined): Job | undefined {
    const job = jobId === undefined ? undefined : lookUp(this.sources.state, jobId);
    return job?.spec.namespace === namespace ? job : undefined;
  }

  private async parentView(id: string, { namespace, class: own }: JobSpec): Promise<ParentView | undefined> {
    const parent = await this.parents.of(id);
    const [role, jobId] = [parent?.role ?? "item", parent ? parent.jobId : await this.summaries.of(id)] as const;
    const job = this.jobIn(namespace, jobId);
    if (jobId !== undefined && job !== undefined) {
      const name = fullJobName(named(jobId, job.spec.class.jobType, await this.ancestorsOf(jobId, namespace)));
      const isOneOff = job.spec.schedule.kind === "at" || role === "item";
      const child = parent?.record && lookUp(this.sources.state, id);
      const isLater = parent !== undefined && child !== undefined && (await this.parents.wasSetAgain(parent, child.definition));
      return { role, jobId, name, status: isOneOff && !isLater ? (job.ended?.status ?? "unfinished") : undefined };
    }
    if (role === "hook") return { role, jobId, name: jobName(jobId ?? "", splitAbilityType(own.jobType)?.jobType ?? "") };
    return this.linkOf(id) && { role, name: `the run ${splitChildId(id)?.runId}` };
  }

  private linkOf(jobId: string): ParentLink | undefined {
    const { state } = this.sources;
    return findDeadLetter(state, jobId)?.parent ?? state.ties.of(findJob(state, jobId)).parent;
  }

  private async ancestorsOf(jobId: string, namespace: string): Promise<AncestorView[]> {
    const ancestors: AncestorView[] = [];
    while (ancestors.length < limits.childDepthMax) {
      const caller = await this.callerOf(ancestors.at(-1)?.jobId ?? jobId, namespace).catch(ignoreMissingHistory);
      if (caller === undefined) break;
      ancestors.push(caller);
    }
    return ancestors;
  }

  private async callerOf(id: string, namespace: string): Promise<AncestorView | undefined> {
    const { state } = this.sources;
    const { jobId, root } = (await this.parents.of(id)) ?? {};
    const [job, parts] = [this.jobIn(namespace, jobId), splitChildId(id)];
    if (jobId === undefined || root === undefined || job === undefined || parts === undefined) return undefined;
    const failed = findDeadLetter(state, id)?.parent;
    const call = this.linkOf(id)?.name ?? (parts.isHashed ? this.callsOf(root, jobId).get(id) : undefined) ?? parts.call;
    return { jobId, jobType: job.spec.class.jobType, call, resumes: failed !== undefined && isAwaited(state, failed) };
  }

  /** The names of a workflow's finished calls, by their child's id. A body that this node lacks costs only those names. */
  private callsOf(root: number, jobId: string): ReadonlyMap<string | undefined, string> {
    const { state } = this.sources;
    const known = this.callNames.get(root);
    if (known !== undefined) return known;
    const log = state.steps.find(state.families.find(root)?.sequence || root);
    const ended = findEnded(state, jobId);
    const runs = new Set([root, ended?.outline?.detailsOf || ended?.lastRun || root]);
    const steps = log
      ? state.steps.stepsOf(log).map((step) => timelineStep(state, log, step))
      : [...runs].flatMap((run) => orElse(() => extrasOf(state, run, jobId)?.timeline ?? [], []));
    const names = new Map(steps.map((step) => [step.jobId, step.name]));
    this.callNames.set(root, names);
    return names;
  }

  /** The children whose state the run's steps don't tell: those without an outcome, and those that failed and may have run again. */
  async childrenOf(run: ExecutionView, sequence: number): Promise<readonly ChildView[]> {
    const { state } = this.sources;
    const failed = (run.steps ?? []).flatMap(({ jobId, name, isFruitless }) => (jobId && isFruitless ? { jobId, name } : []));
    const left: Call[] = [...failed, ...(await this.openCalls(run, sequence))].reverse();
    if (left.length === 0) return [];
    const namespace = lookUp(state, run.jobId)?.spec.namespace;
    const children: ChildView[] = [];
    await this.sources.read.runToEnd(() => {
      const child = showChild(state, left.pop() as Call, namespace);
      if (child !== undefined) children.push(child);
      return left.length === 0;
    });
    return children;
  }

  private async openCalls({ jobId, status, steps = [], aside }: ExecutionView, sequence: number): Promise<readonly Call[]> {
    const { state, cold } = this.sources;
    const log = state.steps.find(sequence);
    if (log !== undefined) {
      const calls = waitsOf(log).filter(({ kind, blocked }) => kind === "call" && blocked === undefined);
      return calls.map(({ name, startAtMs }) => ({ jobId: childId(state, log.root, name), name, startAtMs }));
    }
    if (status !== "cancelled" && aside === undefined) return [];
    // The open waits went with the run, and their children were cancelled.
    const stored = new Set(steps.map((step) => step.jobId));
    for (const root of orElse(() => redriveChain(state, jobId, sequence), [sequence])) {
      const prefix = coldKeys.ended(`${executionId(state.idSpace, root)}:`);
      const rows = await cold.page({ gt: prefix, lt: `${prefix}\u007f`, limit: 2 * limits.stepsMax });
      const ids = rows.map(([key]) => key.slice(coldKeys.ended("").length)).filter((id) => !stored.has(id));
      if (rows.length > 0) return ids.map((id) => ({ jobId: id, name: splitChildId(id)?.call ?? "" })).filter(({ name }) => name !== "");
    }
    return [];
  }
}

function named(jobId: string, jobType: string, ancestors: readonly AncestorView[]): NamedJob {
  return {
    job_id: jobId,
    job_type: jobType,
    ancestors: ancestors.map((each) => ({ ...named(each.jobId, each.jobType, []), call: each.call })),
  };
}

function showChild(state: State, call: Call, namespace: string | undefined): ChildView | undefined {
  const found = findJob(state, call.jobId);
  const ended = found === 0 ? findEnded(state, call.jobId) : undefined;
  const job = ended === undefined ? found : deletedRowOf(state, ended);
  const slot = state.jobs.liveHead[job] as number;
  if (slot !== 0 && state.spaceOf(job).name === namespace) {
    const { status, error, nextAttemptAtMs, waitingFor } = showLive(state, slot, call.jobId);
    return { ...call, status, error, nextAttemptAtMs, waitingFor };
  }
  if (ended === undefined || settingsOf(decodeDefinition(ended.definition)).namespace !== namespace) return undefined;
  return { ...call, status: ended.status, error: findDeadLetter(state, call.jobId)?.error };
}
