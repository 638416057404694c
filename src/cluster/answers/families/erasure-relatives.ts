// Finds the relatives of finished jobs, for an erasure (H50), and whether one of their ids was used again since.

import { hookedJobId } from "../../../base/abilities.ts";
import { executionId } from "../../../base/token.ts";
import { BUILT_IN_TYPES } from "../../../definition/job-types.ts";
import type { Relation } from "../../../jobs/erasure-commands.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { findDeadLetter } from "../../../jobs/tables/deadletters.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { planJob, rowsUnder, type ErasureSources } from "../erasure-plans.ts";
import { LostParents, redriveChain } from "./lost-parents.ts";
import { Parents } from "./parents.ts";
import { lookUp } from "./stored-jobs.ts";
import { hasLeftGroup, itemIdsOf, GroupSummaries } from "./summaries.ts";

/** A job without a `relation` was selected itself. */
export type Kin = { readonly jobId: string; readonly relation?: Relation | undefined };

/** If it `isReused`, one of the two jobs was set again since they were related, so it may be somebody else's. */
type Found = Kin & { readonly isReused?: boolean };

export class RelativeSearch {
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
