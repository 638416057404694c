// Decides whether a node is ready to serve, and says why not.

import { haltText } from "../../jobs/views/waiting.ts";
import { isOutdated, outdatedText } from "../../migrations/outdated-state.ts";
import type { Replica } from "../replica.ts";

/** A node is ready once it has applied what its leader said to be committed. Until the leader has said so, it may be behind. */
export function standingOf(replica: Replica, clusterId: string): { readonly ready: boolean; readonly reason: string } {
  const { state, raft, writer } = replica;
  const { leader, commit, applied } = raft.status();
  if (leader === undefined) return { ready: false, reason: "no leader is known" };
  if (writer.isWaiting) return { ready: false, reason: "waiting for the disk" };
  if (clusterId === "" || applied < commit || !replica.hasCaughtUp) return { ready: false, reason: "catching up with the log" };
  if (isOutdated(state)) return { ready: false, reason: outdatedText(state) };
  const { halt } = state.settings;
  return { ready: true, reason: halt === undefined ? "" : `the cluster is ${haltText("paused", halt)}` };
}
