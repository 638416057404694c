// Links a group's summary to its items afresh (H33). It then waits for those that are unfinished, and runs once with their newest outcomes.

import type { ByteReader } from "../../base/bytes.ts";
import { countingEnds, type ClassSpec, type UpstreamSpec } from "../../definition/spec.ts";
import { classText } from "../../definition/stored.ts";
import { limits } from "../../limits.ts";
import { takeRef } from "../command.ts";
import { decodeDefinition, lastEndingOf, specOf, type Ended } from "../definition.ts";
import { refused, stale, type Reply } from "../reply.ts";
import { unnumbered } from "../chains/spans.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { noEnds, type Edge } from "../chains/table.ts";
import { findJob, isSameJob } from "../apply/applychanges.ts";
import { isOver } from "../chains/dependencies.ts";
import { deletedEnd } from "./group-items.ts";
import { itemsOf } from "./relatives.ts";
import { follow, lastEnd } from "../chains/linking.ts";
import { quotaProblem } from "../apply/newjob.ts";
import { revive, reviveProblem } from "../dead-letters/revive.ts";
import { addReader } from "../finished/apply-leftovers.ts";

const COMPLETION = countingEnds.indexOf("completion");

/** `job` is 0 if the summary has finished. */
type Summary = {
  readonly job: number;
  readonly ended: Ended | undefined;
  readonly namespace: string;
  readonly class: ClassSpec;
  readonly items: readonly UpstreamSpec[];
};

function findSummary(state: State, jobId: string): Summary | Reply {
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  if (job === 0 && ended === undefined) return refused("no_such_job");
  const spec = specOf(ended === undefined ? definitionOf(state, job) : decodeDefinition(ended.definition));
  const items = itemsOf(spec);
  if (items === undefined) return refused("no_items", { jobId });
  if (ended?.removal !== undefined) return refused("payload_removed", { jobId });
  if (ended?.status === "cancelled") return refused("group_cancelled", { jobId });
  if (state.jobs.liveCount[job] !== 0) return refused("summary_unfinished", { jobId });
  return { job, ended, namespace: spec.namespace, class: spec.class, items };
}

/** Doesn't look for expired items, because a list would have to read a thousand jobs for each summary. */
export function canSummarize(state: State, jobId: string): boolean {
  return !("kind" in findSummary(state, jobId));
}

export function applySummarize(state: State, body: ByteReader, index: number): Reply {
  const { jobs, links } = state;
  const ref = takeRef(body);
  const jobId = body.string();
  if (!isSameJob(state, jobId, ref)) return stale;
  const summary = findSummary(state, jobId);
  if ("kind" in summary) return summary;
  const edges: Edge[] = [];
  for (const [at, item] of summary.items.entries()) {
    const linked = links.edgesOf(summary.job)[at];
    const edge = linked !== undefined && linked.upstream !== 0 ? { ...linked } : edgeToItem(state, item.jobId, summary.namespace);
    if (edge === undefined) return refused("item_gone", { jobId: item.jobId });
    edges.push(edge);
  }
  if (links.count - links.edgesOf(summary.job).length + edges.length > limits.dependenciesMax) {
    return refused("too_many_dependencies", { max: limits.dependenciesMax });
  }
  const problem = summary.ended && (quotaProblem(state, classText(summary.class)) ?? reviveProblem(state, summary.ended));
  if (problem !== undefined) return problem;
  const job = summary.ended === undefined ? summary.job : revive(state, summary.ended);
  for (const [at, item] of summary.items.entries()) if (edges[at]?.upstream === 0) addReader(state, item.jobId, job);
  links.remove(job);
  jobs.mark(job, jobFlags.oneShot, false);
  jobs.mark(job, jobFlags.held, false);
  jobs.mark(job, jobFlags.follows, true);
  if (edges.some(({ ends }) => ends.length === 0)) jobs.dueAtMs[job] = 0;
  jobs.rows.touch(job);
  state.armJob(job);
  follow(state, job, edges);
  return { kind: "done", status: "summarizing", jobId, sequence: undefined, index };
}

/** An id can be reused. Accepting only one-off jobs of the same namespace rules out cycles, and keeps other teams' results private. */
function edgeToItem(state: State, jobId: string, namespace: string): Edge | undefined {
  const { jobs } = state;
  const ended = findEnded(state, jobId);
  const job = findJob(state, jobId) || (ended?.status === "cancelled" ? findDeleted(state, jobId) : 0);
  const definition = job === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, job);
  const spec = definition && specOf(definition);
  if (spec?.namespace !== namespace || spec.schedule.kind !== "at" || spec.class.everyNode === true) return undefined;
  if (job !== 0 && (jobs.liveCount[job] !== 0 || !isOver(state, job))) return { upstream: job, on: COMPLETION, ends: noEnds };
  if (job === 0 && ended?.status === "cancelled" && ended.lastEnding === undefined)
    return { upstream: 0, on: COMPLETION, ends: [deletedEnd] };
  const [ordinal, ending] =
    job === 0 && ended !== undefined
      ? lastEnd(state, jobId, ended.ordinal, lastEndingOf(ended))
      : lastEnd(state, jobId, jobs.history(job), Math.max(0, jobs.lastEnding(job)));
  return { upstream: 0, on: COMPLETION, ends: [{ ordinal, ending, ...unnumbered }] };
}
