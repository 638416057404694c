// Owns: what a node can say of the cluster's members, out of consensus and links. Whoever is asked answers for itself; how far the others
// are only their leader knows.

import { roomIn } from "../../jobs/capacity.ts";
import type { CertificateEnd, ClusterView, MemberState, MemberView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Membership, PeerStatus, RaftStatus } from "../../raft/types.ts";
import type { CoreOptions } from "../port.ts";
import type { Replica } from "../replica.ts";
import { decodePlace } from "./members.ts";

export type ViewParts = {
  readonly self: string;
  readonly version: string;
  readonly status: RaftStatus;
  readonly membership: Membership;
  /** The others told this node so, whatever its log knows. */
  readonly isRemoved?: boolean;
  /** Version of each peer that is linked. */
  versionOf(id: string): string | undefined;
  /** How many jobs a member has room for, if it has said. */
  readonly roomOf?: ((id: string) => number | undefined) | undefined;
  /** How far a member's wall clock is ahead of this node's, where it was heard of late. */
  skewMs(id: string): number | undefined;
  readonly certificateOf?: ((id: string) => CertificateEnd | undefined) | undefined;
};

type KnownBeside = Pick<ViewParts, "versionOf" | "certificateOf" | "isRemoved" | "roomOf"> &
  Pick<ClusterView, "clusterId" | "figures" | "health" | "settings">;

export function clusterView(
  { raft, clock, state }: Replica, { node, version, cluster }: CoreOptions,
  { versionOf, certificateOf, isRemoved = false, roomOf: peerRoomOf, ...known }: KnownBeside,
): ClusterView {
  const status = raft.status();
  const { membership } = raft.membership();
  const skewMs = (id: string): number | undefined => clock.skewMs(id);
  const roomOf = (id: string): number | undefined => (id === node ? roomIn(state.capacity) : peerRoomOf?.(id));
  const members = memberViews({ self: node, version, status, membership, versionOf, skewMs, certificateOf, isRemoved, roomOf });
  const { term, leader, commit } = status;
  const { jobsMax, settings, version: stateVersion } = state;
  return { ...known, name: cluster, term, leaderId: leader, commitIndex: commit, jobsMax, stateVersion, members, halt: settings.halt };
}

export function memberViews(parts: ViewParts): MemberView[] {
  const { voters, places } = parts.membership;
  const voting = new Set(voters.flat());
  const ids = [...places.keys()].filter((id) => id !== parts.self || parts.isRemoved !== true);
  return ids.sort().map((id) => {
    const { peer = "", api = "" } = decodePlace(places.get(id)) ?? {};
    const isSelf = id === parts.self;
    const version = isSelf ? parts.version : parts.versionOf(id);
    return {
      id,
      role: id === parts.status.leader ? "leader" : voting.has(id) ? "voter" : "learner",
      api,
      peer,
      healthy: version !== undefined,
      version: version ?? "",
      ...(isSelf ? ownProgress(parts.status) : progressOf(id, version !== undefined, parts.status)),
      clockSkewMs: isSelf ? 0 : parts.skewMs(id),
      jobRoom: parts.roomOf?.(id),
      certificate: parts.certificateOf?.(id),
    };
  });
}

type Progress = Pick<MemberView, "state" | "appliedIndex" | "matchIndex" | "lag">;

function ownProgress({ role, leader, commit, applied, durableIndex }: RaftStatus): Progress {
  const lag = Math.max(0, commit - applied);
  const campaigns = role === "candidate" || role === "pre_candidate";
  const state = campaigns || leader === undefined ? "no_leader" : stateAt(lag);
  return { state, appliedIndex: applied, matchIndex: durableIndex, lag };
}

function progressOf(id: string, isLinked: boolean, { peers, commit }: RaftStatus): Progress {
  const peer = peers.find((each) => each.id === id);
  if (peer === undefined) return { state: isLinked ? "up" : "unreachable", appliedIndex: undefined, matchIndex: undefined, lag: undefined };
  const { match } = peer;
  const lag = Math.max(0, commit - match);
  return { state: stateOf(peer, isLinked, lag), appliedIndex: Math.min(match, commit), matchIndex: match, lag };
}

function stateOf(peer: PeerStatus, isLinked: boolean, lag: number): MemberState {
  if (peer.state === "regressed") return "regressed";
  if (!isLinked || !peer.recentActive) return "unreachable";
  return peer.state === "snapshot" ? "snapshot" : stateAt(lag);
}

function stateAt(lag: number): MemberState {
  return lag > limits.caughtUpEntries ? "catching_up" : "up";
}
