// Finds the job that another belongs to, for explanations, details, erasures and alerts. The links in jobs/families/relatives.ts go when a
// job finishes, so this goes by what lasts: a hook's id begins with its job's id, and a child's with its parent's first run.
// Anybody can choose such an id, so a caller must not take a job in another namespace for a relative.

import { hookedJobId } from "../../../base/abilities.ts";
import { parseExecutionId } from "../../../base/token.ts";
import { splitChildId } from "../../../definition/job-names.ts";
import { decodeDefinition, decodeRow, settingsOf, type Definition, type Ended, type EndedFacts } from "../../../jobs/definition.ts";
import { ancestorsFrom, isGroupItem, itemsOf, type Ancestor } from "../../../jobs/families/relatives.ts";
import type { HistoryRow } from "../../../jobs/history.ts";
import { mayHaveLostRecord } from "../../../jobs/finished/lost-runs.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { findEnded, storedEnded } from "../../../jobs/tables/endedrows.ts";
import { decodeEarlier } from "../../../jobs/finished/placing.ts";
import { recordOfRun, rowsUnder, type ErasureSources } from "../erasure-plans.ts";
import { Owners } from "../owners.ts";
import { GROUP_LABEL, mayBeItemId, readableSummaryId } from "../../../base/derived-ids.ts";
import { segmentOf, termOf } from "../../../jobs/finished/bodies.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { findJob } from "../../../jobs/tables/job-ids.ts";
import { bodiesIncomplete, wholeDefinition } from "../../../jobs/views/bodies.ts";
import { limits } from "../../../limits.ts";
import { placesWith } from "../search/endedindex.ts";
import type { State } from "../../../jobs/state.ts";
import { decodeDeadLetter } from "../../../jobs/dead-letters/table.ts";
import { extrasOf } from "../../../jobs/views/abouts.ts";
import { erasureLimits } from "../../../limits/erasure.ts";
import type { SpecSettings } from "../../../definition/spec.ts";

export type Parent = {
  /** What the other job is to this one. */
  readonly role: "child" | "hook";
  /** Undefined if the run has left the history. */
  readonly jobId: string | undefined;
  /** A workflow's first run. */
  readonly root?: number;
  readonly record?: HistoryRow;
  /** Its own row names the run. */
  readonly isSure?: boolean;
  /** A restore or damage took the run's record, and nothing else leads to the job. */
  readonly isLost?: boolean;
};

/** Serves one read, in which siblings share what is found out about their parent. */
export class Parents {
  private readonly sources: ErasureSources;
  private readonly lost: LostParents | undefined;
  private readonly byRoot = new Map<number, Parent>();

  /** `lost` reads many rows, which only an erasure can afford. */
  constructor(sources: ErasureSources, lost?: LostParents) {
    this.sources = sources;
    this.lost = lost;
  }

  /** Throws PawlError("history_incomplete") if this member lacks the run's record. */
  async of(jobId: string): Promise<Parent | undefined> {
    const { state, read } = this.sources;
    const hooked = hookedJobId(jobId);
    if (hooked !== undefined) return { role: "hook", jobId: hooked };
    const root = parseExecutionId(state.idSpace, splitChildId(jobId)?.runId ?? "");
    if (!root) return undefined;
    await read.runToEnd(() => true);
    const parent = this.byRoot.get(root) ?? (await this.workflowOf(root, jobId));
    // A sibling may have finished closer to its parent.
    if (parent.isLost !== true) this.byRoot.set(root, parent);
    return parent;
  }

  /** Whether the job that has the parent's id now is a later one. */
  async wasSetAgain({ jobId = "", record, isSure }: Parent, child: Definition): Promise<boolean> {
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

  private async workflowOf(root: number, childId: string): Promise<Parent> {
    const { state, history, cold } = this.sources;
    const [own, owners] = [{ role: "child", root } as const, new Owners(state, cold)];
    const { job, sequence } = ancestorsFrom(state, root)[0] as Ancestor;
    if (job !== 0) return { ...own, jobId: owners.now(job) };
    const last = sequence || root;
    const record = recordOfRun(history, root) ?? (last === root ? undefined : recordOfRun(history, last));
    if (record !== undefined) return { ...own, jobId: (owners.known(record) ?? (await owners.at(record))) || undefined, record };
    if (this.lost === undefined || !mayHaveLostRecord(state, root)) return { ...own, jobId: undefined };
    const jobId = await this.lost.find(root, last, findEnded(state, childId)?.place);
    return { ...own, jobId, isSure: true, isLost: jobId === undefined };
  }
}

// Finds the summary of a group's item. An item loses its link when it finishes, so this goes by what lasts: a summary lists its items,
// its id has their key, and it shares a label with the first.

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

// Finds the finished workflow that a run belonged to, when a restore or damage has taken the run's record (H50e). A job's row names its
// last run, but nothing leads back from there. So this reads a bounded number of rows, and of the jobs that finished after the child.

/** A run, and those that it redrives. */
export function redriveChain(state: State, jobId: string, last: number | undefined): number[] {
  const runs: number[] = [];
  for (let run = last; run; run = extrasOf(state, run, jobId)?.redriveOf) runs.push(run);
  return runs;
}

export class LostParents {
  private readonly sources: ErasureSources;
  private readonly jobIds = new Map<number, string>();
  private hasScanned = false;
  private lookupsLeft: number = erasureLimits.parentRowsMax;

  constructor(sources: ErasureSources) {
    this.sources = sources;
  }

  /** `root` is the workflow's first run, and `last` is its last as far as the caller knows. `place` is the child's. */
  async find(root: number, last: number, place: number | undefined): Promise<string | undefined> {
    const found = (): string | undefined => this.jobIds.get(root) ?? this.jobIds.get(last);
    if (found() === undefined && place !== undefined) await this.readNeighbors(place, last);
    if (found() === undefined && !this.hasScanned) {
      this.hasScanned = true;
      await this.scan(coldKeys.deadLetters, (jobId, row) => this.jobIds.set(decodeDeadLetter(row).sequence, jobId));
      await this.scan(coldKeys.ended(""), (jobId, row) => this.note(jobId, decodeRow(row)));
    }
    if (found() === undefined) await this.followRedrives(root);
    return found();
  }

  private note(jobId: string, ended: EndedFacts | undefined): void {
    const run = ended?.outline?.detailsOf ?? ended?.lastRun;
    if (run) this.jobIds.set(run, jobId);
  }

  private readNeighbors(from: number, run: number): Promise<void> {
    const { state, read } = this.sources;
    let place = from;
    return read.runToEnd(() => {
      const ids = this.lookupsLeft > 0 ? state.segments.idsFrom(place) : [];
      for (const jobId of ids) this.note(jobId, storedEnded(state, jobId));
      place += ids.length;
      this.lookupsLeft -= ids.length;
      return ids.length === 0 || this.jobIds.has(run) || place - from >= erasureLimits.parentNeighborsMax;
    });
  }

  private async scan(prefix: string, visit: (jobId: string, row: Uint8Array) => void): Promise<void> {
    const bounds = { lt: `${prefix}\u007f`, limit: limits.copyPageRows, maxBytes: limits.agingPageBytes };
    for (let after = prefix, seen = 0; seen < erasureLimits.parentRowsMax; seen += bounds.limit) {
      const rows = await this.sources.cold.page({ gt: after, ...bounds });
      if (rows.length === 0) return;
      for (const [key, row] of rows) visit((after = key).slice(prefix.length), row);
    }
  }

  /** Only the body of a workflow that was resumed names its first run. */
  private followRedrives(root: number): Promise<void> {
    const { state, read } = this.sources;
    const later = this.lookupsLeft > 0 ? [...this.jobIds].filter(([run]) => run > root).sort(([a], [b]) => a - b) : [];
    const left = later.slice(0, erasureLimits.parentNeighborsMax).reverse();
    return read.runToEnd(() => {
      const [last, jobId = ""] = left.pop() ?? [];
      for (const run of redriveChain(state, jobId, last)) this.jobIds.set(run, jobId);
      this.lookupsLeft--;
      return left.length === 0 || this.jobIds.has(root);
    });
  }
}

// Reads a job by its id, whether it has finished or not.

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
