// Decides which jobs can be replaced in one step, and checks the plan against namespace and cluster limits.

import type { RoomUse } from "../../protocol/apply.ts";
import type { PlanEntry } from "./requests.ts";

const clusterLimits = {
  jobs: "jobs; delete some, or use `pawl cluster grow`",
  every_node_jobs: "jobs that run on every node",
  alerts: "alerts",
  dependencies: "dependencies between jobs",
} as const;

/** The job limit that the files set for each namespace. These limits take effect before any job is changed. */
export type NewLimits = ReadonlyMap<string, number>;

function sumOf(uses: readonly (RoomUse | undefined)[], what: keyof typeof clusterLimits): number {
  return uses.reduce((sum, use) => sum + (use?.[what] ?? 0), 0);
}

function freeIn({ plan: { needs } }: PlanEntry, limits: NewLimits): number {
  const max = needs && (limits.get(needs.namespace) ?? needs.room.namespace_jobs_max);
  return needs === undefined || max === undefined || max === null ? Number.POSITIVE_INFINITY : max - needs.room.namespace_jobs;
}

function jobsIn(uses: readonly (RoomUse | undefined)[]): Map<string, number> {
  const sums = new Map<string, number>();
  for (const use of uses) if (use !== undefined) sums.set(use.namespace, (sums.get(use.namespace) ?? 0) + use.jobs);
  return sums;
}

/**
 * Returns the jobs that can be replaced in one step. A job must instead be deleted first and recreated later if one of its upstream jobs is
 * changing, or if other jobs need the capacity that it frees.
 */
export function atomicReplacements(wanted: readonly PlanEntry[], deleted: readonly PlanEntry[], limits: NewLimits): Set<PlanEntry> {
  const changing = new Set([...deleted, ...wanted.filter(({ plan }) => plan.followers !== undefined)].map(({ name }) => name));
  const needed = jobsIn(wanted.map(({ plan }) => plan.needs));
  const tight = new Set(
    wanted.flatMap((item) => {
      const { namespace = "" } = item.plan.needs ?? {};
      return (needed.get(namespace) ?? 0) > freeIn(item, limits) ? namespace : [];
    }),
  );
  return new Set(
    deleted.filter(({ plan: { action, after = [], is_follower: isFollower, frees, needs } }) => {
      const leavesTightRoom = frees !== undefined && frees.namespace !== needs?.namespace && tight.has(frees.namespace);
      return action === "replace" && !leavesTightRoom && !(isFollower === true && after.some((name) => changing.has(name)));
    }),
  );
}

/** Reports a problem for each limit that the plan would exceed. The problem is attached to the last job that needs the capacity. */
export function capacityProblems(wanted: readonly PlanEntry[], deleted: readonly PlanEntry[], limits: NewLimits): [PlanEntry, string][] {
  const growing = wanted.filter(({ plan }) => plan.needs !== undefined);
  const [needs, frees] = [growing.map(({ plan }) => plan.needs), deleted.map(({ plan }) => plan.frees)];
  const [needed, freed] = [jobsIn(needs), jobsIn(frees)];
  const problems: [PlanEntry, string][] = [];
  for (const [namespace, item] of new Map(growing.map((each) => [each.plan.needs?.namespace ?? "", each]))) {
    const more = (needed.get(namespace) ?? 0) - (freed.get(namespace) ?? 0);
    const free = Math.max(0, freeIn(item, limits));
    if (more <= free) continue;
    const lack = `the namespace ${namespace} has room for ${free} more jobs, and this plan adds ${more}, counting per-node copies`;
    problems.push([item, `${lack}; delete some, or raise its jobs_max`]);
  }
  const last = growing.at(-1);
  for (const what of Object.keys(clusterLimits) as (keyof typeof clusterLimits)[]) {
    const [more, free = Number.POSITIVE_INFINITY] = [sumOf(needs, what) - sumOf(frees, what), last?.plan.needs?.room[what]];
    if (last === undefined || more <= free) continue;
    problems.push([last, `this plan adds ${more}, but the cluster has room for ${free} more ${clusterLimits[what]}`]);
  }
  return problems;
}
