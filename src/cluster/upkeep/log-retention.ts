// Decides how much of its log a leader keeps for other members (H53). A follower that is slow gets a fixed amount. One that was sent a
// snapshot gets much more, for as long as it gains, because it would otherwise start again and again. Both give way to a disk that is
// filling up, and to a wipe that can't wait.

import { limits } from "../../limits.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { PeerStatus } from "../../raft/types.ts";
import type { RaftLog } from "../../storage/log.ts";

type RetentionParts = {
  readonly log: Pick<RaftLog, "bytes" | "firstIndex" | "lastIndex">;
  /** What a slow follower gets. */
  readonly maxBytes: number;
  /** Empty unless this member leads. */
  peers(): readonly PeerStatus[];
  freeBytes(): number;
};

/** It needs the entries after `index`. */
type Joiner = { index: number; leastLag: number; gainedAtMs: number };

export class LogRetention {
  /** Set while a wipe needs the old entries to go. */
  isOverruled = false;
  private readonly parts: RetentionParts;
  private readonly joiners = new Map<string, Joiner>();

  constructor(parts: RetentionParts) {
    this.parts = parts;
  }

  /** Called for as long as a member stores the end of its snapshot, or checks it. */
  checks(peer: string, index: number, nowMs: number): void {
    this.joiners.set(peer, { index, leastLag: Number.POSITIVE_INFINITY, gainedAtMs: nowMs });
  }

  /** How far the log may be dropped behind a checkpoint at `index`. */
  droppableIndex(index: number, nowMs: number): number {
    const { log, maxBytes } = this.parts;
    const peers = this.parts.peers();
    this.follow(peers, nowMs);
    const mayKeep = !this.isOverruled && this.parts.freeBytes() >= limits.diskReserveEndBytes + spaceLimits.logMarginBytes;
    const heard = peers.filter((peer) => peer.recentActive && followsLog(peer)).map(({ match }) => match);
    const slow = heard.filter((match) => (mayKeep && log.bytes <= maxBytes) || match + limits.caughtUpEntries >= index);
    const joining = mayKeep && log.bytes <= maxBytes * spaceLimits.logForJoinerTimes ? [...this.joiners.values()] : [];
    return Math.min(index, ...slow, ...joining.map((joiner) => joiner.index));
  }

  /** The members that would need a snapshot, or another one, if the log were dropped now. */
  behind(nowMs: number): string[] {
    const peers = this.parts.peers();
    this.follow(peers, nowMs);
    return peers.filter((peer) => this.joiners.has(peer.id) || (followsLog(peer) && !this.isCaughtUp(peer))).map(({ id }) => id);
  }

  private isCaughtUp({ recentActive, state, match }: PeerStatus): boolean {
    return recentActive && state === "replicate" && match + limits.caughtUpEntries >= this.parts.log.lastIndex;
  }

  /** Silence alone doesn't end the wait: a member restarts its replica to install a snapshot. */
  private follow(peers: readonly PeerStatus[], nowMs: number): void {
    const { firstIndex, lastIndex } = this.parts.log;
    for (const [id, joiner] of this.joiners) {
      const peer = peers.find((each) => each.id === id);
      if (peer !== undefined && peer.match > joiner.index) {
        joiner.index = peer.match;
        if (lastIndex - peer.match < joiner.leastLag) [joiner.leastLag, joiner.gainedAtMs] = [lastIndex - peer.match, nowMs];
      }
      const isHopeless = joiner.index + 1 < firstIndex || nowMs - joiner.gainedAtMs > spaceLimits.joinerPatienceMs;
      if (peer === undefined || this.isCaughtUp(peer) || isHopeless) this.joiners.delete(id);
    }
  }
}

function followsLog({ state }: PeerStatus): boolean {
  return state === "probe" || state === "replicate";
}
