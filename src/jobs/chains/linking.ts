// Links a new job to its upstream jobs, or a new alert to its events. An upstream job's outcome counts even if it ends just before the link
// is made. Cycles are impossible, because a job can only depend on existing jobs and can't gain dependencies later.

import { supports } from "../../base/state-versions.ts";
import { KEPT, type EndRef } from "../about.ts";
import { decodeDefinition, lastEndingOf, settingsOf, type Ended } from "../definition.ts";
import { endings } from "../history.ts";
import { refused, type Reply } from "../reply.ts";
import { countingEnds, type AfterSpec, type AlertSpec, type UpstreamSpec } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { noEnds, type Edge } from "./table.ts";
import { limits } from "../../limits.ts";
import { edgeAfter, endsIfMissed, isOver, newChain, release } from "./dependencies.ts";
import { closeIfOver } from "../apply/executions.ts";
import { revive, reviveProblem } from "../dead-letters/revive.ts";
import { addReader } from "../finished/apply-leftovers.ts";

/** Returns a job's number, or 0 if it isn't in the table. */
export type JobFinder = (jobId: string) => number;

/** Counts the links that the current batch will add once all its jobs exist, both in total and per upstream job. */
export type PendingLinks = { readonly edges: number; readonly followers: ReadonlyMap<number, number> };
const noLinks: PendingLinks = { edges: 0, followers: new Map() };

export function tieProblem(
  state: State,
  jobId: string,
  when: AfterSpec | AlertSpec | undefined,
  find: JobFinder,
  pending = noLinks,
): Reply | undefined {
  if (when === undefined) return undefined;
  if (when.kind === "alert") {
    const isFull = state.alerts.rows.size >= limits.alertsMax;
    return isFull ? refused("too_many_alerts", { max: limits.alertsMax }) : undefined;
  }
  const { upstreams } = when;
  if (new Set(upstreams.map((each) => each.jobId)).size < upstreams.length) return refused("upstream_twice");
  if (upstreams.length === 0 || upstreams.length > limits.upstreamsMax) return refused("upstream_count", { max: limits.upstreamsMax });
  if (state.links.count + pending.edges + upstreams.length > limits.dependenciesMax) {
    return refused("too_many_dependencies", { max: limits.dependenciesMax });
  }
  for (const each of upstreams) {
    const problem = each.jobId === jobId ? refused("own_upstream") : upstreamProblem(state, each, find, pending);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function upstreamProblem(state: State, { jobId }: UpstreamSpec, find: JobFinder, pending: PendingLinks): Reply | undefined {
  const job = find(jobId);
  if (job !== 0) {
    if (state.classOf(job).spec.everyNode === true) return refused("every_node_upstream", { jobId });
    const isFull = state.links.followersOf(job).length + (pending.followers.get(job) ?? 0) >= limits.dependantsMax;
    return isFull ? refused("too_many_dependants", { max: limits.dependantsMax, jobId }) : undefined;
  }
  const ended = findEnded(state, jobId);
  if (ended === undefined || ended.status === "cancelled") return refused("no_such_upstream", { jobId });
  return findDeadLetter(state, jobId) === undefined ? undefined : reviveProblem(state, ended);
}

/** Links a job to its upstream jobs, or an alert to its events. Call it after filling in the row and before setting a due time. */
export function tie(state: State, job: number, when: AfterSpec | AlertSpec | undefined, find: JobFinder): void {
  if (when === undefined) return;
  const { jobs, alerts, clockMs } = state;
  jobs.mark(job, jobFlags.follows, true);
  if (when.kind === "alert") return alerts.define(job, when, clockMs);
  const edges = when.upstreams.map((each) => edgeTo(state, each, find));
  for (const [at, { jobId }] of when.upstreams.entries()) if (edges[at]?.upstream === 0) addReader(state, jobId, job);
  follow(state, job, edges);
}

/** Gives a job its dependencies, and releases it if they are already met. */
export function follow(state: State, job: number, edges: readonly Edge[]): void {
  const { jobs, links } = state;
  links.add(job, { edges, chain: !supports(state, "numberedChainRuns") ? undefined : newChain(state, edges) });
  for (const { upstream } of edges) {
    if (upstream === 0 || jobs.has(upstream, jobFlags.followed)) continue;
    if (jobs.liveCount[upstream] !== 0) links.unnotedSequence = state.lastSequence;
    jobs.mark(upstream, jobFlags.followed, true);
  }
  if (links.isReleased(job)) release(state, job);
  closeIfOver(state, job);
}

function edgeTo(state: State, { jobId, on }: UpstreamSpec, find: JobFinder): Edge {
  const { jobs } = state;
  const code = countingEnds.indexOf(on);
  const job = find(jobId);
  if (job === 0) return edgeToEnded(state, jobId, code);
  if (jobs.liveCount[job] !== 0 || !isOver(state, job)) return { upstream: job, on: code, ends: noEnds };
  const end = lastEnd(state, jobId, jobs.history(job), Math.max(0, jobs.lastEnding(job)));
  return edgeAfter(job, code, end, jobs.has(job, jobFlags.dead), endsIfMissed(state, job));
}

/** Returns a finished job's outcome. Prefers the dead letter, because the job's last history record may not describe a run. */
export function lastEnd(state: State, jobId: string, ordinal: number, ending: number): EndRef {
  if (!supports(state, "numberedChainRuns")) return [ordinal, ending];
  const letter = findDeadLetter(state, jobId);
  if (letter !== undefined) return [letter.ordinal, letter.ending];
  // We can't tell here whether a result was kept, so assume it was. The node that starts the run will check.
  return [ordinal, endings[ending] === "completed" ? ending + KEPT : ending];
}

/** Builds an edge to a finished job. If the edge must wait for a redrive, brings the finished job back into the table. */
function edgeToEnded(state: State, jobId: string, on: number): Edge {
  const ended = findEnded(state, jobId) as Ended;
  const ordinal = !supports(state, "numberedChainRuns") ? Math.max(1, ended.ordinal) : ended.ordinal;
  const isRedrivable = findDeadLetter(state, jobId) !== undefined;
  const isOneOff = supports(state, "missedItems") && settingsOf(decodeDefinition(ended.definition)).schedule.kind === "at";
  const edge = edgeAfter(0, on, lastEnd(state, jobId, ordinal, lastEndingOf(ended)), false, isOneOff);
  if (edge.ends.length > 0 || !isRedrivable) return edge;
  // Check the capacity again, as other jobs may have used it up since `tieProblem` ran. If none is left, don't wait for a redrive.
  if (reviveProblem(state, ended) !== undefined) return edge;
  edge.upstream = revive(state, ended);
  state.jobs.mark(edge.upstream, jobFlags.held, true);
  return edge;
}
