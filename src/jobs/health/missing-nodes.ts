// Groups the due runs that no node can take by what is missing, so that one forgotten job doesn't hide the loss of other workers.

import { healthLimits } from "../../limits/health.ts";
import { acceptsJob, matchesTags, mayRun, lacksLargeValues } from "../apply/admission.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { leftoverAdvice } from "../views/leftovers.ts";
import { blockersOf, jobWaitsFor } from "../views/waiting.ts";
import type { RunsWithoutNode } from "./facts.ts";

type Group = { readonly job: number; readonly need: string; readonly isPlanned: boolean; count: number };

export class MissingNodes {
  private readonly state: State;
  private readonly up: readonly NodeRow[];
  private readonly resumed: readonly NodeRow[];
  private readonly groups = new Map<string, Group>();
  /** Thousands of classes can differ only in policies that don't matter here, so the nodes are searched once for all of them. */
  private readonly byNeeds = new Map<string, Group>();

  constructor(state: State) {
    this.state = state;
    this.up = state.nodes.rows.filter(({ session }) => session !== 0);
    this.resumed = this.up.filter(({ halt }) => halt !== undefined).map((node) => ({ ...node, halt: undefined }));
  }

  /** Adds `count` runs like that of `job`. */
  add(job: number, count: number): void {
    const { state, byNeeds } = this;
    if (!state.jobs.pool.has(job)) return;
    const { jobType, placement, everyNode, hasLargeValues, isUntrusted } = state.classOf(job).spec;
    const needs = [state.spaceOf(job).name, jobType, everyNode, hasLargeValues, isUntrusted, placement.mode, placement.tags].join(" ");
    const group = byNeeds.get(needs) ?? this.groupOf(job);
    byNeeds.set(needs, group);
    group.count += count;
  }

  /** The largest group comes first. */
  list(): RunsWithoutNode[] {
    const { state } = this;
    return [...this.groups.values()]
      .sort((a, b) => b.count - a.count)
      .map(({ job, need, isPlanned, count }, at) => ({
        namespace: state.spaceOf(job).name,
        need,
        isPlanned,
        count: Math.round(count),
        example: at < healthLimits.examplesMax ? exampleOf(state, job) : undefined,
      }));
  }

  private groupOf(job: number): Group {
    const { state, groups } = this;
    // A copy waits only for its own node. If that is a member, its absence is already a problem, and workers come and go.
    const isPlanned = state.everyNode.copies.has(job) || this.resumed.some((node) => mayRun(node, state.classOf(job).spec));
    const need = isPlanned ? "a node that is drained or away" : this.needOf(job);
    const key = `${state.spaceOf(job).name} ${need}`;
    const group = groups.get(key) ?? { job, need, isPlanned, count: 0 };
    groups.set(key, group);
    return group;
  }

  private needOf(job: number): string {
    const { spec } = this.state.classOf(job);
    const { tags, mode } = spec.placement;
    const accepting = this.up.filter((node) => acceptsJob(node, spec));
    if (accepting.length === 0) return `the type ${spec.jobType}`;
    if (accepting.every((node) => lacksLargeValues(node, spec))) return `large_values for the type ${spec.jobType}`;
    if (accepting.some((node) => matchesTags(node, spec.placement))) return `a suitable node for the type ${spec.jobType}`;
    return tags.length === 1 ? `the tag ${tags[0]}` : `${mode} of the tags ${tags.toSorted().join(", ")}`;
  }
}

function exampleOf(state: State, job: number): RunsWithoutNode["example"] {
  const reason = (blockersOf(state, job).find(({ kind }) => kind === "placement") ?? jobWaitsFor(state, job))?.text;
  if (reason === undefined) return undefined;
  const { jobId } = definitionOf(state, job);
  const advice = leftoverAdvice(jobId, reason);
  return { jobId, reason, ...(advice && { advice }) };
}
