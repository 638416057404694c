// Finds the relatives of finished jobs, for an erasure (H50). The links that families/relatives.ts follows go when a job finishes, so this
// goes by what lasts: a child's id begins with its parent's run, and a summary lists its items and shares a label with the first.

import { hookedJobId } from "../../base/abilities.ts";
import { GROUP_LABEL, mayBeItemId } from "../../base/derived-ids.ts";
import { executionId, parseExecutionId } from "../../base/token.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";
import type { SpecSettings } from "../../definition/spec.ts";
import { segmentOf, termOf } from "../../jobs/bodies.ts";
import { decodeDefinition, settingsOf, type Definition, type Ended } from "../../jobs/definition.ts";
import type { Relation } from "../../jobs/erasure-commands.ts";
import { ancestorsFrom, itemsOf } from "../../jobs/families/relatives.ts";
import type { HistoryRow } from "../../jobs/history.ts";
import { mayHaveLostRecord } from "../../jobs/lost-runs.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { findDeadLetter } from "../../jobs/tables/deadletters.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { decodeEarlier } from "../../jobs/tables/placing.ts";
import { bodiesIncomplete, wholeDefinition } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { planJob, recordOfRun, rowsUnder, type ErasureSources } from "./erasure-plans.ts";
import { LostParents, redriveChain } from "./lost-parents.ts";
import { Owners } from "./owners.ts";
import { placesWith } from "./search/endedindex.ts";
import { findJob } from "../../jobs/tables/job-ids.ts";

/** A job without a `relation` was selected itself. */
export type Kin = { readonly jobId: string; readonly relation?: Relation | undefined };

/** If it `isReused`, one of the two jobs was set again since they were related, so it may be somebody else's. */
type Found = Kin & { readonly isReused?: boolean };
/** It `isSure` if its own row names the run. */
type Parent = { readonly jobId: string; readonly record?: HistoryRow; readonly isSure?: boolean };
export type Job = {
  readonly definition: Definition;
  readonly spec: SpecSettings;
  readonly revision: number;
  readonly ended: Ended | undefined;
};

export function lookUp(state: State, jobId: string): Job | undefined {
  const row = findJob(state, jobId);
  const ended = row === 0 ? findEnded(state, jobId) : undefined;
  const definition = row === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, row);
  const revision = ended?.revision ?? (state.jobs.revision[row] as number);
  return definition && { definition, spec: settingsOf(definition), revision, ended };
}

export class RelativeSearch {
  /** A lost record hid some job's parent. */
  hasLostParent = false;
  /** There were too many groups to look through for some job's summary. */
  hasSkippedGroups = false;
  private readonly groupJobsMax: number;
  private readonly sources: ErasureSources;
  private readonly lostParents: LostParents;
  /** By the item's id, from the table and from the index terms that were `searched`. */
  private readonly summaries = new Map<string, Set<string>>();
  private readonly searched = new Set<number>();
  private parked: string[] | undefined;
  /** Only their summaries are remembered, because there can be millions of items. */
  private readonly wanted: Set<string>;

  constructor(sources: ErasureSources, starts: readonly Kin[], isThorough: boolean) {
    this.groupJobsMax = isThorough ? Number.POSITIVE_INFINITY : erasureLimits.groupJobsSearchedMax;
    this.sources = sources;
    this.lostParents = new LostParents(sources);
    this.wanted = new Set(starts.map(({ jobId }) => jobId));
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
    const parent = await this.parentOf(jobId, job.ended);
    if (parent) found.push({ jobId: parent.jobId, relation: "parent", isReused: await this.wasSetAgain(parent, definition) });
    if (mayBeItemId(jobId, limits.upstreamsMax))
      add("summary", await this.summariesOf(jobId), (id) => hasLeftGroup(job, lookUp(state, id)));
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

  private async parentOf(jobId: string, { place }: Ended): Promise<Parent | undefined> {
    const { state, history, cold } = this.sources;
    const owner = hookedJobId(jobId);
    if (owner !== undefined) return { jobId: owner };
    const root = parseExecutionId(state.idSpace, /^([^:]+):/.exec(jobId)?.[1] ?? "");
    if (root === undefined) return undefined;
    const [parent] = ancestorsFrom(state, root);
    if (parent?.job) return { jobId: definitionOf(state, parent.job).jobId };
    const [record, owners] = [recordOfRun(history, root), new Owners(state, cold)];
    if (record !== undefined) return { jobId: owners.known(record) ?? (await owners.at(record)), record };
    if (!mayHaveLostRecord(state, root)) return undefined;
    const found = await this.lostParents.find(root, parent?.sequence || root, place);
    this.hasLostParent ||= found === undefined;
    return found === undefined ? undefined : { jobId: found, isSure: true };
  }

  private async wasSetAgain({ jobId, record, isSure }: Parent, child: Definition): Promise<boolean> {
    const parent = lookUp(this.sources.state, jobId);
    if (parent === undefined || (isSure === true && parent.ended !== undefined)) return false;
    if (parent.definition.createdAtMs > child.createdAtMs) return true;
    // A job that is set again before its definition has left the state gets no "earlier" row.
    const { schedule } = parent.spec;
    if (parent.revision > 1 && schedule.kind === "at" && schedule.atMs > (record?.scheduledAtMs ?? child.createdAtMs)) return true;
    if (record === undefined) return false;
    const earlier = await rowsUnder(this.sources.cold, coldKeys.earlier(jobId));
    return earlier.some(([, value]) => decodeEarlier(value).ordinal >= record.ordinal);
  }

  private async summariesOf(itemId: string): Promise<Iterable<string>> {
    const { state, read } = this.sources;
    if (!this.wanted.has(itemId)) this.searched.clear();
    this.wanted.add(itemId);
    // The table comes first, so that a summary that finishes meanwhile is in the index.
    const waiting = this.searched.size === 0 ? [...state.links.jobs()] : [];
    await this.learn(waiting, (job) => (state.links.followerOf(job) ? definitionOf(state, job) : undefined));
    const first = findEnded(state, itemId.replace(/:\d+$/, ":0"));
    const hash = first && settingsOf(wholeDefinition(state, first)).labels[GROUP_LABEL];
    const term = termOf("label", hash === undefined ? GROUP_LABEL : `${GROUP_LABEL}=${hash}`);
    if (!this.searched.has(term)) {
      this.searched.add(term);
      const found = await placesWith(state, read, [term], this.groupJobsMax);
      if (found?.isWhole === false) throw bodiesIncomplete();
      this.hasSkippedGroups ||= found === undefined;
      await this.learn(found?.places ?? [], (place) => {
        const jobId = state.bodies.body(place)?.jobId ?? "";
        if (jobId === "" && state.segments.get(segmentOf(place)) !== undefined) throw bodiesIncomplete();
        // A summary that is being redriven has no links.
        const job = findJob(state, jobId);
        const ended = job === 0 ? findEnded(state, jobId) : undefined;
        return job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job);
      });
    }
    return this.summaries.get(itemId) ?? [];
  }

  private async learn(left: number[], definitionAt: (at: number) => Definition | undefined): Promise<void> {
    if (left.length === 0) return;
    await this.sources.read.runToEnd(() => {
      const definition = definitionAt(left.pop() as number);
      if (definition === undefined) return left.length === 0;
      for (const jobId of SUMMARY_ID.test(definition.jobId) ? itemIdsOf(definition) : [])
        if (this.wanted.has(jobId)) this.summaries.set(jobId, (this.summaries.get(jobId) ?? new Set<string>()).add(definition.jobId));
      return left.length === 0;
    });
  }
}

const ROWS_PER_STEP = 256;
const SUMMARY_ID = /:of:|::/;

/** Before state version 6, a summary lost its label with its body. Its id still says what it is. */
function itemIdsOf(definition: Definition): string[] {
  const spec = settingsOf(definition);
  const ids = itemsOf(spec, true)?.map(({ jobId }) => jobId) ?? [];
  const hasGroupIds = SUMMARY_ID.test(definition.jobId) && ids.every((id) => mayBeItemId(id, limits.upstreamsMax));
  return hasGroupIds || itemsOf(spec) !== undefined ? ids : [];
}

/** Whether the item's id was used again after its summary had finished. */
function hasLeftGroup(item: Job | undefined, summary: Job | undefined): boolean {
  if (item === undefined || summary?.ended === undefined) return false;
  const isChanged = item.revision > 1 || item.definition.createdAtMs > summary.definition.createdAtMs;
  return isChanged && (item.ended === undefined || item.ended.ordinal > summary.ended.ordinal);
}
