// Finds the summary of a group's item. An item loses its link when it finishes, so this goes by what lasts: a summary lists its items,
// its id has their key, and it shares a label with the first.

import { GROUP_LABEL, mayBeItemId, readableSummaryId } from "../../../base/derived-ids.ts";
import { segmentOf, termOf } from "../../../jobs/bodies.ts";
import { decodeDefinition, settingsOf, type Definition } from "../../../jobs/definition.ts";
import { isGroupItem, itemsOf } from "../../../jobs/families/relatives.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { findJob } from "../../../jobs/tables/job-ids.ts";
import { bodiesIncomplete, wholeDefinition } from "../../../jobs/views/bodies.ts";
import { limits } from "../../../limits.ts";
import type { ErasureSources } from "../erasure-plans.ts";
import { placesWith } from "../search/endedindex.ts";
import { lookUp, type Job } from "./stored-jobs.ts";

/** Serves one read. */
export class GroupSummaries {
  private readonly sources: ErasureSources;
  private readonly groupJobsMax: number;
  /** By the item's id, from the table and from the index terms that were `searched`. */
  private readonly found = new Map<string, Set<string>>();
  private readonly searched = new Set<number>();
  /** Only their summaries are remembered, because there can be millions of items. */
  private readonly wanted: Set<string>;

  constructor(sources: ErasureSources, jobs: readonly { readonly jobId: string }[], groupJobsMax: number) {
    this.sources = sources;
    this.groupJobsMax = groupJobsMax;
    this.wanted = new Set(jobs.map(({ jobId }) => jobId));
  }

  /** The summary of the group that this job is in now. It searches only if the ids are too long to derive. */
  async of(itemId: string): Promise<string | undefined> {
    const { state, read } = this.sources;
    const row = findJob(state, itemId);
    if (row !== 0 && isGroupItem(state, row)) return definitionOf(state, state.links.followersOf(row).last() as number).jobId;
    const item = mayBeItemId(itemId, limits.upstreamsMax) ? lookUp(state, itemId) : undefined;
    if (item === undefined) return undefined;
    const { namespace } = item.spec;
    const types = new Set([...(state.groups.spaces.get(namespace)?.types.keys() ?? []), ...state.endedCounts.typesIn(namespace)]);
    const derived = [...types].map((type) => readableSummaryId(itemId, type));
    // Any job with a long key comes here, so the search must be small.
    const isSearched = derived.includes(undefined) && state.links.size + state.segments.size <= this.groupJobsMax;
    const left = isSearched ? [...(await this.all(itemId))] : derived;
    let newest: Definition | undefined;
    await read.runToEnd(() => {
      const id = left.pop();
      const summary = id === undefined ? undefined : lookUp(state, id);
      const isOwn = summary?.spec.namespace === namespace && itemIdsOf(summary.definition).includes(itemId) && !hasLeftGroup(item, summary);
      if (isOwn && summary.definition.uid > (newest?.uid ?? 0)) newest = summary.definition;
      return left.length === 0;
    });
    return newest?.jobId;
  }

  /** Every summary that lists this id, of any type and from any release. It may read every job that waits for others. */
  async all(itemId: string): Promise<Iterable<string>> {
    const { state, read } = this.sources;
    if (!mayBeItemId(itemId, limits.upstreamsMax)) return [];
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
      await this.learn(found?.places ?? [], (place) => {
        const jobId = state.bodies.body(place)?.jobId ?? "";
        if (jobId === "" && state.segments.get(segmentOf(place)) !== undefined) throw bodiesIncomplete();
        // A summary that is being redriven has no links.
        const job = findJob(state, jobId);
        const ended = job === 0 ? findEnded(state, jobId) : undefined;
        return job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job);
      });
    }
    return this.found.get(itemId) ?? [];
  }

  private async learn(left: number[], definitionAt: (at: number) => Definition | undefined): Promise<void> {
    if (left.length === 0) return;
    await this.sources.read.runToEnd(() => {
      const definition = definitionAt(left.pop() as number);
      if (definition === undefined) return left.length === 0;
      for (const jobId of SUMMARY_ID.test(definition.jobId) ? itemIdsOf(definition) : [])
        if (this.wanted.has(jobId)) this.found.set(jobId, (this.found.get(jobId) ?? new Set<string>()).add(definition.jobId));
      return left.length === 0;
    });
  }
}

const SUMMARY_ID = /:of:|::/;

/** Before state version 6, a summary lost its label with its body. Its id still says what it is. */
export function itemIdsOf(definition: Definition): string[] {
  const spec = settingsOf(definition);
  const ids = itemsOf(spec, true)?.map(({ jobId }) => jobId) ?? [];
  const hasGroupIds = SUMMARY_ID.test(definition.jobId) && ids.every((id) => mayBeItemId(id, limits.upstreamsMax));
  return hasGroupIds || itemsOf(spec) !== undefined ? ids : [];
}

/** Whether the item's id was used again after its summary had finished. */
export function hasLeftGroup(item: Job | undefined, summary: Job | undefined): boolean {
  if (item === undefined || summary?.ended === undefined) return false;
  const isChanged = item.revision > 1 || item.definition.createdAtMs > summary.definition.createdAtMs;
  return isChanged && (item.ended === undefined || item.ended.ordinal > summary.ended.ordinal);
}
