// Nodes that count as up, but from which the leader steers new runs away (H57), and the words for why.

import { formatCount } from "../../base/values.ts";
import type { ClassSpec } from "../../definition/spec.ts";

/** "member" means that a worker's own member is sick. `confirmed` of the `failures` then completed on another node. */
export type UnfitNode = { readonly id: string } & (
  | { readonly reason: "gone" | "member" }
  | { readonly reason: "blocked" | "behind"; readonly forMs: number }
  | {
      readonly reason: "failing";
      readonly namespace: string;
      readonly jobType: string;
      readonly failures: number;
      readonly confirmed: number;
    }
);

export type AvoidedNodes = {
  /** Nodes that count as up, but are leaving or haven't been heard lately. Since state version 4. */
  readonly silent?: readonly string[] | undefined;
  readonly unfit?: readonly UnfitNode[] | undefined;
};

export const unfitReasons = ["gone", "blocked", "behind", "member", "failing"] as const;

/** Whether such runs wait rather than start there. Any other unfit node still gets what fits nowhere else. */
export function isAvoidedBy({ namespace = "default", jobType }: ClassSpec, node: UnfitNode): boolean {
  return node.reason === "gone" || (node.reason === "failing" && node.namespace === namespace && node.jobType === jobType);
}

export function unfitText(node: UnfitNode): string {
  const { id } = node;
  if (node.reason === "failing") {
    const elsewhere =
      node.confirmed === 0 ? "other nodes don't fail them" : `${formatCount(node.confirmed)} of those runs completed elsewhere`;
    return `${id} has failed its last ${formatCount(node.failures)} attempts of ${node.jobType} jobs, and ${elsewhere}`;
  }
  if (!("forMs" in node)) return node.reason === "gone" ? `${id} has exited or hung up` : `${id} is connected to a member that is sick`;
  const time = `${Math.floor(node.forMs / 100) / 10} s`;
  return node.reason === "blocked" ? `the main thread of ${id} hasn't responded for ${time}` : `${id} has fallen ${time} behind the log`;
}
