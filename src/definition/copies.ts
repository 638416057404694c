// Node tags, and the per-node copies of every-node jobs. Callers can't create ids that contain @, so a copy's id never collides.

import type { JobSpec } from "./spec.ts";

const NODE_TAG = "node:";

/** Every node has this tag, though its settings don't list it. */
export function nodeTag(node: string): string {
  return NODE_TAG + node;
}

export function isNodeTag(tag: string): boolean {
  return tag.startsWith(NODE_TAG);
}

export function nodeInTag(tag: string): string {
  return tag.slice(NODE_TAG.length);
}

export function copyId(parentId: string, node: string): string {
  return `${parentId}@${node}`;
}

export function splitCopyId(jobId: string): { readonly parentId: string; readonly node: string } | undefined {
  const at = jobId.indexOf("@");
  return at < 0 ? undefined : { parentId: jobId.slice(0, at), node: jobId.slice(at + 1) };
}

/** A copy inherits every field. Its class keeps `everyNode`, so a cheap class check rules out ordinary jobs. */
export function copySpec(parent: JobSpec, node: string, paused: boolean): JobSpec {
  return { ...parent, paused, class: { ...parent.class, placement: { tags: [nodeTag(node)], mode: "all" } } };
}
