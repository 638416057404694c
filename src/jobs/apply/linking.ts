// Owns: how a new job is tied to those that it runs after, or to the events that it tells. One that has ended before counts as if the new
// job had been there: who is quicker makes no difference.
// - Only jobs that are there can be named, and nobody comes to run after others later: so there are no circles.

import { KEPT, type EndRef } from "../about.ts";
import { lastEndingOf, type Ended } from "../definition.ts";
import { endings } from "../history.ts";
import { refused, refusedField, type Reply } from "../reply.ts";
import { countingEnds, type AfterSpec, type AlertSpec, type UpstreamSpec } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { findDeadLetter } from "../tables/deadletters.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { noEnds, type Edge } from "../tables/linkrows.ts";
import { limits } from "../../limits.ts";
import { newChain } from "./chains.ts";
import { closeIfOver } from "./executions.ts";
import { edgeAfter, isOver, release } from "./dependencies.ts";
import { revive, reviveProblem } from "./revive.ts";

/** The number of the job with this id, 0 when the table has none. */
export type Find = (jobId: string) => number;

/** Ties of the same batch that are made when all of its jobs are there: how many, and how many to each job. */
export type Ahead = { readonly edges: number; readonly followers: ReadonlyMap<number, number> };
const nobody: Ahead = { edges: 0, followers: new Map() };

/** Why a new job cannot be tied to what it names. */
export function tieProblem(
  state: State,
  jobId: string,
  when: AfterSpec | AlertSpec | undefined,
  find: Find,
  ahead = nobody,
): Reply | undefined {
  if (when === undefined) return undefined;
  if (when.kind === "alert") {
    const isFull = state.alerts.rows.size >= limits.alertsMax;
    return isFull ? refused("capacity", `there are ${limits.alertsMax} alerts, which is all that fit; delete one`) : undefined;
  }
  const { upstreams } = when;
  if (new Set(upstreams.map((each) => each.jobId)).size < upstreams.length) return wrong("names a job twice");
  if (upstreams.length === 0 || upstreams.length > limits.upstreamsMax) return wrong(`names 1 to ${limits.upstreamsMax} jobs`);
  if (state.links.count + ahead.edges + upstreams.length > limits.dependenciesMax) {
    return refused("capacity", `all ${limits.dependenciesMax} dependencies between jobs are in use`);
  }
  for (const each of upstreams) {
    const problem = each.jobId === jobId ? wrong("a job cannot run after itself") : upstreamProblem(state, each, find, ahead);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function upstreamProblem(state: State, { jobId }: UpstreamSpec, find: Find, ahead: Ahead): Reply | undefined {
  const job = find(jobId);
  if (job !== 0) {
    if (state.classOf(job).spec.everyNode === true) return wrong(`${jobId} runs on every node, so no job can run after it`);
    const isFull = state.links.followersOf(job).length + (ahead.followers.get(job) ?? 0) >= limits.dependantsMax;
    return isFull ? refused("capacity", `${limits.dependantsMax} jobs run after ${jobId}, which is all that can`) : undefined;
  }
  const ended = findEnded(state, jobId);
  if (ended === undefined || ended.status === "cancelled") return wrong(`there is no job ${jobId}; make it first`);
  return findDeadLetter(state, jobId) === undefined ? undefined : reviveProblem(state, ended);
}

function wrong(why: string): Reply {
  return refusedField("depends_on", why);
}

/** Its row is filled, and nothing makes it due yet. */
export function tie(state: State, job: number, when: AfterSpec | AlertSpec | undefined, find: Find): void {
  if (when === undefined) return;
  const { jobs, links, alerts, clockMs } = state;
  jobs.mark(job, jobFlags.follows, true);
  if (when.kind === "alert") return alerts.define(job, when, clockMs);
  const edges = when.upstreams.map((each) => edgeTo(state, each, find));
  links.add(job, { edges, chain: state.version < 3 ? undefined : newChain(state, edges) });
  for (const { upstream } of edges) {
    if (upstream === 0 || jobs.has(upstream, jobFlags.followed)) continue;
    if (jobs.liveCount[upstream] !== 0) links.unnotedSequence = state.lastSequence;
    jobs.mark(upstream, jobFlags.followed, true);
  }
  if (links.isReleased(job)) release(state, job);
  closeIfOver(state, job);
}

function edgeTo(state: State, { jobId, on }: UpstreamSpec, find: Find): Edge {
  const { jobs } = state;
  const code = countingEnds.indexOf(on);
  const job = find(jobId);
  if (job === 0) return edgeToEnded(state, jobId, code);
  if (jobs.liveCount[job] !== 0 || !isOver(state, job)) return { upstream: job, on: code, ends: noEnds };
  const end = lastEnd(state, jobId, jobs.history(job), Math.max(0, jobs.lastEnding(job)));
  return edgeAfter(job, code, end, jobs.has(job, jobFlags.dead));
}

/** The end that a job that is over has left for a new follower. The arguments are those of its last record, which may be no run. */
function lastEnd(state: State, jobId: string, ordinal: number, ending: number): EndRef {
  if (state.version < 3) return [ordinal, ending];
  const letter = findDeadLetter(state, jobId);
  if (letter !== undefined) return [letter.ordinal, letter.ending];
  // Whether a result was kept is no longer known here: whoever starts the run looks.
  return [ordinal, endings[ending] === "completed" ? ending + KEPT : ending];
}

/** One that failed comes back into the table, where somebody waits for it from now on. */
function edgeToEnded(state: State, jobId: string, on: number): Edge {
  const ended = findEnded(state, jobId) as Ended;
  const ordinal = state.version < 3 ? Math.max(1, ended.ordinal) : ended.ordinal;
  const isRedrivable = findDeadLetter(state, jobId) !== undefined;
  const edge = edgeAfter(0, on, lastEnd(state, jobId, ordinal, lastEndingOf(ended)), false);
  if (edge.ends.length > 0 || !isRedrivable) return edge;
  // The new job, its batch or another upstream job may have taken the room that tieProblem() saw. Then nobody waits for a redrive.
  if (reviveProblem(state, ended) !== undefined) return edge;
  edge.upstream = revive(state, ended);
  state.jobs.mark(edge.upstream, jobFlags.held, true);
  return edge;
}
