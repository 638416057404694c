// Builds the dependency graph around a job, breadth-first in both directions. Once the size limit is reached, further jobs are counted but
// left out of the graph.

import { findJob } from "../../jobs/apply/applychanges.ts";
import { decodeDefinition, settingsOf } from "../../jobs/definition.ts";
import { endings } from "../../jobs/history.ts";
import { countingEnds, type CountingEnd } from "../../definition/spec.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import { jobStatus } from "../../jobs/views/show.ts";
import { awaitedRunOf, unmetIn, upstreamsOf } from "../../jobs/views/upstreams.ts";
import type { GraphNode, GraphView } from "../../jobs/views/chainviews.ts";
import type { ExecutionViewStatus } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Read } from "./slices.ts";
import { jobState } from "../../jobs/views/job-state.ts";

type Edge = GraphView["edges"][number];

export async function jobGraph(state: State, read: Read, jobId: string, wallMs: number): Promise<GraphView | undefined> {
  const graph = new JobGraph(state, jobId);
  await read.each(graph.steps(wallMs), () => undefined, 1);
  return graph.view;
}

function nodeOf(state: State, jobId: string, wallMs: number): GraphNode | undefined {
  const job = findJob(state, jobId);
  if (job === 0) {
    const ended = findEnded(state, jobId);
    const status = ended?.status as ExecutionViewStatus | undefined;
    return status && { jobId, status, state: "idle", lastStatus: status, runningCount: 0 };
  }
  const lastStatus = endings[state.jobs.lastEnding(job)];
  const runningCount = state.jobs.liveCount[job] as number;
  const sleepingCount = state.live.sleepersOfJob.get(job);
  const awaitedRun = awaitedRunOf(state, job);
  return {
    jobId,
    status: jobStatus(state, job),
    state: jobState(state, job, wallMs),
    ...(lastStatus && { lastStatus }),
    runningCount,
    ...(sleepingCount > 0 && { sleepingCount }),
    ...(awaitedRun && { awaitedRun }),
  };
}

class JobGraph {
  private readonly state: State;
  private readonly nodes = new Map<string, GraphNode>();
  private readonly edges = new Map<string, Edge>();
  private readonly waiting: string[];
  private readonly seen: Set<string>;
  private left = 0;

  constructor(state: State, jobId: string) {
    this.state = state;
    this.waiting = [jobId];
    this.seen = new Set(this.waiting);
  }

  /** Yields after each read of a definition. */
  *steps(wallMs: number): Generator<void, void> {
    for (const jobId of this.waiting) {
      const isFull = this.edges.size >= limits.graphEdgesMax;
      const node = isFull ? undefined : nodeOf(this.state, jobId, wallMs);
      if (isFull) this.left++;
      if (node !== undefined) {
        this.nodes.set(jobId, node);
        this.lookBefore(jobId);
        yield* this.lookAfter(jobId);
      }
      yield;
    }
  }

  private lookBefore(jobId: string): void {
    const { state } = this;
    const job = findJob(state, jobId);
    const ended = job === 0 ? findEnded(state, jobId) : undefined;
    const spec = settingsOf(ended === undefined ? definitionOf(state, job) : decodeDefinition(ended.definition));
    for (const { jobId: from, on, isMet } of upstreamsOf(state, job, spec) ?? []) this.add({ from, to: jobId, on, isMet }, from);
  }

  private *lookAfter(jobId: string): Generator<void, void> {
    const { state } = this;
    const job = findJob(state, jobId);
    const followers = state.links.followersOf(job);
    const shown = followers.first(limits.graphNodesMax);
    this.left += followers.length - shown.length;
    const generation = state.jobs.generation[job];
    for (const each of shown) {
      yield;
      if (state.jobs.generation[job] !== generation) return;
      const edge = state.links.edgesOf(each).find(({ upstream }) => upstream === job);
      if (edge === undefined) continue;
      const to = definitionOf(state, each).jobId;
      this.add({ from: jobId, to, on: countingEnds[edge.on] as CountingEnd, isMet: !unmetIn(state, each)(edge) }, to);
    }
  }

  private add(edge: Edge, other: string): void {
    if (!this.seen.has(other) && this.seen.size >= limits.graphNodesMax) return void this.left++;
    if (!this.seen.has(other)) this.waiting.push(other);
    this.seen.add(other);
    this.edges.set(`${edge.from} ${edge.to}`, edge);
  }

  get view(): GraphView | undefined {
    if (this.nodes.size === 0) return undefined;
    const edges = [...this.edges.values()].filter(({ from, to }) => this.nodes.has(from) && this.nodes.has(to));
    return { nodes: [...this.nodes.values()], edges, more: this.left };
  }
}
