// Shows a job's ancestors and a run's children. The links go when a job finishes, so this goes by what lasts: a child's id begins with its
// parent's first run. Anybody can choose such an id, so a job in another namespace is never taken for a relative.

import { PawlError } from "../../base/errors.ts";
import { executionId, parseExecutionId } from "../../base/token.ts";
import type { AncestorView } from "../../definition/actions.ts";
import { splitChildId } from "../../definition/job-names.ts";
import { decodeDefinition, settingsOf } from "../../jobs/definition.ts";
import { isAwaited } from "../../jobs/families/redrives.ts";
import { ancestorsFrom, type Ancestor } from "../../jobs/families/relatives.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { findDeadLetter } from "../../jobs/tables/deadletters.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { findJob } from "../../jobs/tables/job-ids.ts";
import type { ExecutionView, JobView } from "../../jobs/views.ts";
import { extrasOf } from "../../jobs/views/abouts.ts";
import type { ChildView } from "../../jobs/views/attemptviews.ts";
import { deletedRowOf, showLive } from "../../jobs/views/show.ts";
import { childId, timelineStep, waitsOf } from "../../jobs/waits.ts";
import { limits } from "../../limits.ts";
import { recordOfRun } from "./erasure-plans.ts";
import { lookUp } from "./erasure-relatives.ts";
import { redriveChain } from "./lost-parents.ts";
import type { Owners } from "./owners.ts";
import type { Read } from "./slices.ts";
import type { ColdPages, HistoryReader } from "./stores.ts";
import { orElse } from "../../base/values.ts";

type Sources = { readonly state: State; readonly history: HistoryReader; readonly cold: ColdPages; readonly owners: Owners };
type Call = Pick<ChildView, "jobId" | "name" | "startAtMs">;

/** A member that is still copying history must answer for the job itself. */
function ignoreMissingHistory(error: unknown): undefined {
  if (!(error instanceof PawlError) || error.code !== "history_incomplete") throw error;
}

/** Serves one read, in which siblings share what is found out about their parent. */
export class FamilyViews {
  private readonly sources: Sources;
  private readonly read: Read;
  private readonly parentIds = new Map<number, string>();
  private readonly callNames = new Map<number, ReadonlyMap<string | undefined, string>>();

  constructor(sources: Sources, read: Read) {
    this.sources = sources;
    this.read = read;
  }

  async withAncestors(job: JobView): Promise<JobView> {
    const ancestors: AncestorView[] = [];
    while (ancestors.length < limits.childDepthMax) {
      const parent = await this.parentOf(ancestors.at(-1)?.jobId ?? job.jobId, job.spec.namespace).catch(ignoreMissingHistory);
      if (parent === undefined) break;
      ancestors.push(parent);
    }
    return ancestors.length === 0 ? job : { ...job, ancestors };
  }

  async parentOf(id: string, namespace: string): Promise<AncestorView | undefined> {
    const { state } = this.sources;
    const parts = splitChildId(id);
    const root = parts && parseExecutionId(state.idSpace, parts.runId);
    if (parts === undefined || !root) return undefined;
    await this.read.runToEnd(() => true);
    const jobId = this.parentIds.get(root) ?? (await this.jobOfRun(root));
    this.parentIds.set(root, jobId);
    const spec = jobId === "" ? undefined : lookUp(state, jobId)?.spec;
    if (spec?.namespace !== namespace) return undefined;
    const failed = findDeadLetter(state, id)?.parent;
    const link = failed ?? state.ties.of(findJob(state, id)).parent;
    const call = link?.name ?? (parts.isHashed ? this.callsOf(root, jobId).get(id) : undefined) ?? parts.call;
    return { jobId, jobType: spec.class.jobType, call, resumes: failed !== undefined && isAwaited(state, failed) };
  }

  /** Returns "" if the run has left the history. */
  private async jobOfRun(root: number): Promise<string> {
    const { state, history, owners } = this.sources;
    const { job, sequence } = ancestorsFrom(state, root)[0] as Ancestor;
    if (job !== 0) return owners.now(job);
    const record = recordOfRun(history, sequence || root);
    return record === undefined ? "" : (owners.known(record) ?? (await owners.at(record)));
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
    await this.read.runToEnd(() => {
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
