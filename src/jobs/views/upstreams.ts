// Views of a job's upstream dependencies. Job ids come from the definition, which lists them in the same order as the edges.

import { advice } from "../../base/values.ts";
import { executionId } from "../../base/token.ts";
import { findJob } from "../apply/applychanges.ts";
import { isOver } from "../chains/dependencies.ts";
import { lastEndingOf, settingsOf } from "../definition.ts";
import { endings } from "../history.ts";
import { endFor } from "../chains/spans.ts";
import { countingEnds, type JobSpec } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { Edge } from "../chains/table.ts";
import type { ExecutionViewStatus, WaitingFor } from "../views.ts";
import type { AwaitedRunView, UpstreamView } from "./chainviews.ts";

/** Lists the jobs that this job depends on, with the status of each. Pass 0 as `job` if this job has ended. */
export function upstreamsOf(state: State, job: number, { schedule }: Pick<JobSpec, "schedule">): UpstreamView[] | undefined {
  if (schedule.kind !== "after") return undefined;
  const edges = state.links.edgesOf(job);
  const isUnmet = unmetIn(state, job);
  return schedule.upstreams.map(({ jobId, on }, at) => {
    const edge = edges[at];
    // Finding a job by its id reads its definition, and there can be a thousand large ones.
    const upstream = edge?.upstream && !state.jobs.has(edge.upstream, jobFlags.deleted) ? edge.upstream : findJob(state, jobId);
    const status = lastStatusOf(state, upstream, jobId);
    const isDone = upstream === 0 || (state.jobs.liveCount[upstream] === 0 && isOver(state, upstream));
    const isMet = edge === undefined || !isUnmet(edge);
    const isPaused = !isMet && state.jobs.has(upstream, jobFlags.paused) && state.spaceOf(upstream) === state.spaceOf(job);
    return { jobId, on, isMet, isOver: isDone, ...(status && { status }), ...(isPaused && { isPaused }) };
  });
}

function lastStatusOf(state: State, job: number, jobId: string): ExecutionViewStatus | undefined {
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  return endings[ended === undefined ? state.jobs.lastEnding(job) : lastEndingOf(ended)];
}

/** An edge that needs an upstream job to succeed, which has failed and isn't running again. */
export function failedUpstream(state: State, job: number): Edge | undefined {
  const { jobs, links } = state;
  const hasFailed = ({ upstream, on }: Edge): boolean =>
    countingEnds[on] === "success" && jobs.has(upstream, jobFlags.dead) && jobs.liveCount[upstream] === 0;
  return links.edgesOf(job).filter(unmetIn(state, job)).find(hasFailed);
}

/** Explains which upstream job this job is waiting for, and how to unblock it. */
export function waitsForUpstream(state: State, job: number): WaitingFor | undefined {
  const { jobs, links } = state;
  const edges = links.edgesOf(job);
  const failed = failedUpstream(state, job);
  const edge = failed ?? edges.find(unmetIn(state, job));
  if (edge === undefined || jobs.has(job, jobFlags.paused)) return undefined;
  const { schedule } = settingsOf(definitionOf(state, job));
  const jobId = schedule.kind === "after" ? schedule.upstreams[edges.indexOf(edge)]?.jobId : undefined;
  if (jobId === undefined) return undefined;
  const awaited = awaitedRunOf(state, job);
  const run = awaited === undefined ? "" : ` (for run ${awaited.executionId}${awaited.jobId === undefined ? "" : ` of ${awaited.jobId}`})`;
  const hint = failed ? `: ${advice`dead-letter redrive ${jobId}`} runs it again` : "";
  return { reason: "upstream", text: `waits for ${jobId}${failed ? ", which failed" : ""}${run}${hint}` };
}

/** If the job is a waiting join, returns the newest root run that any upstream job has an outcome for. Otherwise returns 0. */
function awaitedNumber({ links }: State, job: number): number {
  if (!links.isJoin(job) || links.isReleased(job)) return 0;
  return Math.max(...links.edgesOf(job).map(({ ends }) => ends.at(-1)?.to ?? 0));
}

export function awaitedRunOf(state: State, job: number): AwaitedRunView | undefined {
  const run = awaitedNumber(state, job);
  if (run === 0) return undefined;
  const first = state.links.followerOf(job)?.chain?.first ?? "";
  const jobId = first.slice(first.indexOf(" ") + 1);
  const number = findJob(state, jobId);
  const isNamed = number !== 0 && state.spaceOf(number) === state.spaceOf(job);
  return { executionId: executionId(state.idSpace, run), jobId: isNamed ? jobId : undefined };
}

export function unmetIn(state: State, job: number): (edge: Edge) => boolean {
  const run = awaitedNumber(state, job);
  return ({ ends }) => (run === 0 ? ends.length === 0 : endFor(ends, run) === undefined);
}
