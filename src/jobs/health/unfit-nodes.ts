// The health notes about nodes that the leader steers new runs away from. They are notes, because other nodes do the work.

import { fitnessLimits } from "../../limits/fitness.ts";
import { unfitText } from "../views/unfit-nodes.ts";
import type { Finding, HealthFacts } from "./facts.ts";

type Match = Pick<Finding, "text" | "nodeId" | "subject" | "privacy">;

export function slowNodes({ unfit = [] }: HealthFacts): Match[] {
  return unfit
    .filter((node) => "forMs" in node && node.forMs >= fitnessLimits.symptomNoteMs)
    .map((node) => ({ nodeId: node.id, text: `${unfitText(node)}, so it gets only runs that fit nowhere else` }));
}

export function failingNodes({ unfit = [] }: HealthFacts): Match[] {
  return unfit.flatMap((node) => {
    if (node.reason !== "failing") return [];
    const { id, namespace, jobType } = node;
    const privacy = { namespace, permission: "jobs:read", redacted: "a node fails runs that others complete" } as const;
    return { nodeId: id, subject: `${namespace} ${jobType}`, text: `in ${namespace}, ${unfitText(node)}`, privacy };
  });
}
