// Decides how much of its log a leader keeps for other members (H53). A follower that is slow gets a fixed amount. One that was sent a
// snapshot gets much more, for as long as it gains, because it would otherwise start again and again. Both give way to a disk that is
// filling up, and to a wipe that can't wait. A member that joins gives way to only one wipe, or a series of them would keep it out.

import { limits } from "../../limits.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { PeerStatus } from "../../raft/types.ts";
import type { RaftLog } from "../../storage/log.ts";
import { readHeader, type Command } from "../../jobs/command.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { System } from "../../system.ts";
import type { Checkpointer } from "./checkpointer.ts";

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
  /** Those that have had to start their copy again. */
  private readonly restarted = new Set<string>();

  constructor(parts: RetentionParts) {
    this.parts = parts;
  }

  /** Called for as long as a member stores the end of its snapshot, or checks it. */
  checks(peer: string, index: number, nowMs: number): void {
    if ((this.joiners.get(peer)?.index ?? index) + 1 < this.parts.log.firstIndex) this.restarted.add(peer);
    this.joiners.set(peer, { index, leastLag: Number.POSITIVE_INFINITY, gainedAtMs: nowMs });
  }

  /** How far the log may be dropped behind a checkpoint at `index`. */
  droppableIndex(index: number, nowMs: number): number {
    const { log, maxBytes } = this.parts;
    const peers = this.parts.peers();
    this.follow(peers, nowMs);
    const hasRoom = this.parts.freeBytes() >= limits.diskReserveEndBytes + spaceLimits.logMarginBytes;
    const mayKeep = !this.isOverruled && hasRoom;
    const heard = peers.filter((peer) => peer.recentActive && followsLog(peer)).map(({ match }) => match);
    const slow = heard.filter((match) => (mayKeep && log.bytes <= maxBytes) || match + limits.caughtUpEntries >= index);
    const joining = hasRoom && log.bytes <= maxBytes * spaceLimits.logForJoinerTimes ? [...this.joiners] : [];
    return Math.min(index, ...slow, ...joining.flatMap(([id, joiner]) => (mayKeep || this.restarted.has(id) ? joiner.index : [])));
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
      if (peer === undefined || this.isCaughtUp(peer) || nowMs - joiner.gainedAtMs > spaceLimits.joinerPatienceMs)
        this.restarted.delete(id);
      else if (joiner.index + 1 < firstIndex) this.restarted.add(id);
      else continue;
      this.joiners.delete(id);
    }
  }
}

function followsLog({ state }: PeerStatus): boolean {
  return state === "probe" || state === "replicate";
}

// Rolls a log that doesn't move on by itself, so that removed data leaves a quiet member's log within two days (H50). It notes the newest
// segment, and rolls if that is still on disk a period later. So a busy member keeps its tail for those who are away.
// This goes by the wall clock, because a stopped member's log ages too. A wrong clock costs only an early roll.

type LogAgeParts = {
  readonly state: { readonly appliedIndex: number };
  readonly log: Pick<RaftLog, "oldestCommand" | "segmentSpan" | "roll" | "isRolling">;
  readonly checkpointer: Pick<Checkpointer, "hurry">;
  readonly system: Pick<System, "wallMs">;
};

export class LogAge {
  private readonly parts: LogAgeParts;
  private noted: { readonly segment: number; readonly atMs: number };
  private lookAtMs = 0;
  private nudgesLeft = 0;

  constructor(parts: LogAgeParts) {
    const { oldestCommand, segmentSpan } = parts.log;
    this.parts = parts;
    this.noted = { segment: segmentSpan.newest, atMs: oldestCommand ? readHeader(oldestCommand).clockMs : parts.system.wallMs() };
  }

  /** Called in every turn. Only a leader has a `desk`. */
  tick(nowMs: number, desk: { add(command: Command): void } | undefined): void {
    const { state, log, checkpointer, system } = this.parts;
    // A member that is still joining can take no checkpoint.
    if (nowMs < this.lookAtMs || state.appliedIndex === 0) return;
    this.lookAtMs = nowMs + erasureLimits.pollMs;
    if (Math.abs(system.wallMs() - this.noted.atMs) >= erasureLimits.logAgeMs) {
      const { oldest, newest } = log.segmentSpan;
      const isStale = oldest <= this.noted.segment;
      this.noted = { segment: newest + Number(isStale), atMs: system.wallMs() };
      if (isStale) log.roll();
      if (isStale) this.nudgesLeft = erasureLimits.logNudges;
    }
    if (this.nudgesLeft === 0) return;
    // A log shrinks only when it is written to. Whoever misses these entries finishes with the hourly marks.
    this.nudgesLeft--;
    if (log.isRolling) checkpointer.hurry();
    desk?.add({ kind: "beginWipe", upTo: 0 });
  }
}
