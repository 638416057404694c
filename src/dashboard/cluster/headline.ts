// The Cluster page's headline: which members are unhealthy, and how many more the cluster can lose.

import { joinWithAnd } from "../../base/values.ts";
import type { Cluster } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";

type Member = Pick<Cluster["members"][number], "id" | "role" | "healthy">;

export function clusterHeadline(members: readonly Member[], leader: string | null): readonly [fact: string, consequence: string] {
  const voters = members.filter(({ role }) => role !== "learner");
  const healthy = voters.filter((member) => member.healthy).length;
  const spare = healthy - (Math.floor(voters.length / 2) + 1);
  const reachable = `${healthy} of ${count(voters.length, "voter")} ${healthy === 1 ? "is" : "are"} reachable`;
  if (spare < 0) return ["No majority.", `${reachable}. Nothing can start or change until more are back.`];
  if (leader === null) return ["A new leader is being elected.", `${reachable}, which is a majority.`];
  const bad = members.filter((member) => !member.healthy).map(({ id }) => id);
  if (bad.length > 0) {
    const margin =
      spare > 0 ? `The cluster can lose ${spare} more and keep its majority.` : "Losing a healthy voter would stop the cluster.";
    return [`${joinWithAnd(bad)} ${bad.length === 1 ? "is" : "are"} unhealthy.`, margin];
  }
  const all = ["The only member is", "Both members are"][members.length - 1] ?? `All ${members.length} members are`;
  return [`${all} up.`, spare > 0 ? `The cluster can lose ${spare} and keep its majority.` : "It takes three voters to survive a failure."];
}
