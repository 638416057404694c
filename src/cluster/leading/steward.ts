// Owns: the members as their leader looks after them: operators' orders about membership and leadership, and what a leader does on its
// own: upkeep of the members, and handing over when its clock is out of line with the others'. Made and dropped with the leadership. What
// an order makes of the membership is members.ts; the log and the way of the answer back to the caller are proposals.ts.
// (S1) An order is answered once: when the entry with its membership is applied, or with the reason why there will be none.
// (S2) What cannot be done yet (an entry of the own term is not committed) is tried again until the order's time is over.
// (S3) A member counts as silent from when it was last heard in this leadership; a new leader takes all to be alive at first.
// (S4) What is so already is put into the log once more: a membership that is not committed may come to nothing, and a leader that was
//      deposed and does not know may be behind. Who resynchronises a node must not be told by it that the node votes no more.
// (S5) Nothing is proposed behind the entry that sets the clock back before that one is applied: else the header of what comes behind it
//      would move the clock ahead again.

import { ByteWriter } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { beginEntry, encodeCommand } from "../../jobs/command.ts";
import type { MembershipRequest } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Raft } from "../../raft/raft.ts";
import type { Membership, PeerStatus } from "../../raft/types.ts";
import type { TrustedClock } from "../time/clock.ts";
import { offsetsOf } from "../time/skew.ts";
import type { DiskSpace } from "../upkeep/diskspace.ts";
import type { HousekeepingParts } from "../upkeep/housekeeping.ts";
import { hasRoom } from "../members/jobcapacity.ts";
import { planMoves, planRequest, planUpkeep } from "../members/members.ts";
import type { Reached, Target, Vitals } from "../members/members.ts";
import type { Proposals, Waiting } from "./proposals.ts";

export type StewardIo = {
  readonly alarm: (message: string) => void;
  readonly placeOf: (id: string, isAlone: boolean) => Reached | undefined;
  readonly housekeeping: HousekeepingParts;
  readonly space: Pick<DiskSpace, "isShort">;
  readonly holdings?: { whyNeeded(id: string, voters: readonly string[], sinceMs: number, nowMs: number): string | undefined };
};

export class Steward implements Vitals {
  private readonly raft: Raft;
  private readonly proposals: Proposals;
  private readonly clock: TrustedClock;
  private readonly alarm: StewardIo["alarm"];
  private readonly placeOf: StewardIo["placeOf"];
  private readonly parts: HousekeepingParts;
  private readonly space: StewardIo["space"];
  private readonly holdings: StewardIo["holdings"];
  private readonly heardAtMs = new Map<string, number>();
  private peers: readonly PeerStatus[] = [];
  private nowMs: number;
  private upkeepDueMs: number;
  private distrustedSinceMs: number;
  private isClockTold = false;
  /** The entry that sets the clock back is in the log and not yet applied: nothing else may be proposed (S5). */
  isLowering = false;

  constructor(raft: Raft, proposals: Proposals, clock: TrustedClock, io: StewardIo, nowMs: number) {
    const { alarm, placeOf, housekeeping, space } = io;
    this.holdings = io.holdings;
    this.raft = raft;
    this.proposals = proposals;
    this.clock = clock;
    this.alarm = alarm;
    this.placeOf = placeOf;
    this.parts = housekeeping;
    this.space = space;
    this.nowMs = nowMs;
    this.upkeepDueMs = nowMs + limits.upkeepMs;
    this.distrustedSinceMs = nowMs;
  }

  isHealthy(id: string): boolean {
    return id === this.raft.status().id || this.deadMs(id) <= limits.memberSilentMs;
  }

  isCaughtUp(id: string): boolean {
    const peer = this.peers.find((each) => each.id === id);
    if (peer === undefined || peer.state !== "replicate" || !this.isHealthy(id)) return false;
    // A late acknowledgement of what it held before it was demoted, or lost its data, says nothing of what it holds now.
    if (!peer.hasAnswered) return false;
    // The acknowledgement and the reply can come from different processes, so the reply itself must show a log.
    if (peer.learner && peer.answeredIndex === 0) return false;
    if (!hasRoom(this.parts, id)) return false;
    // An empty log refuses its vote, so that two such voters could elect nobody.
    return peer.match > 0 && peer.match + limits.caughtUpEntries >= this.raft.status().commit;
  }

  deadMs(id: string): number {
    return id === this.raft.status().id ? 0 : this.nowMs - (this.heardAtMs.get(id) ?? this.nowMs);
  }

  /** Takes up the orders that wait, and now and then does what is due by itself. Called in every turn of a leader. */
  tick(nowMs: number): void {
    this.nowMs = nowMs;
    this.peers = this.raft.status().peers;
    for (const { id, recentActive } of this.peers) if (recentActive || !this.heardAtMs.has(id)) this.heardAtMs.set(id, nowMs);
    for (const waiting of this.proposals.takeOrders()) this.take(waiting);
    this.handOverIfDistrusted();
    if (nowMs < this.upkeepDueMs) return;
    this.upkeepDueMs = nowMs + limits.upkeepMs;
    this.tellOfClock();
    this.handOverIfDrained();
    const now = this.raft.membership().membership;
    const target = planUpkeep(now, this, limits.memberDeadMs);
    if (target === undefined || this.whyNeeded(target, nowMs - 2 * limits.upkeepMs) !== undefined) return this.followMoves(now);
    if ("refused" in this.raft.changeMembership(target, nowMs)) return;
    this.alarm(`changing membership automatically: voters ${target.voters.join(", ")}, learners ${target.learners.join(", ") || "none"}`);
  }

  /** Who has another address is dialled there by all, and named there to those who ask. */
  private followMoves(now: Membership): void {
    const moves = planMoves(now, this.placeOf);
    if (moves === undefined || "refused" in this.raft.changeMembership(moves.target, this.nowMs)) return;
    this.alarm(`member addresses changed: ${moves.told.join(", ")}`);
  }

  /** H13: who cannot be trusted with the time fires nothing; another one can. */
  private handOverIfDistrusted(): void {
    if (this.clock.read().trusted) this.distrustedSinceMs = this.nowMs;
    if (this.nowMs - this.distrustedSinceMs < limits.clockDistrustMs) return;
    const better = this.clock.better();
    if (better === undefined || this.raft.status().transferringTo !== undefined) return;
    this.alarm(`this node's clock disagrees with the other members: starting no runs, and transferring leadership to ${better}`);
    this.raft.transfer(better, this.nowMs);
  }

  /** Once, until it is right again. */
  private tellOfClock(): void {
    const doubt = this.clock.doubt();
    if (doubt !== undefined && !this.isClockTold) this.alarm(doubt);
    this.isClockTold = doubt !== undefined;
  }

  /** To a voter that stays; where all drain it makes no difference who leads. */
  private handOverIfDrained(): void {
    const { id, transferringTo } = this.raft.status();
    if (transferringTo !== undefined || !this.drains(id)) return;
    const best = this.successors().find((peer) => !this.drains(peer.id) && this.isCaughtUp(peer.id) && this.whyUnfit(peer) === undefined);
    if (best === undefined) return;
    this.alarm(`this node is draining: transferring leadership to ${best.id}`);
    this.raft.transfer(best.id, this.nowMs);
  }

  private take(waiting: Waiting): void {
    const { change } = waiting;
    try {
      if (change.kind === "transfer") this.transfer(waiting, change.to);
      else if (change.kind === "membership") this.change(waiting, change.request);
      else if (change.kind === "lower_clock") this.lower(waiting);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      waiting.answer(error);
    }
  }

  /** (S5) What the state allows is for apply to say. */
  private lower(waiting: Waiting): void {
    const toMs = this.clock.agreedWallMs();
    if (toMs === undefined) {
      throw new PawlError("conflict", "a majority of clocks must be within 2 seconds of the leader's; correct them, then try again");
    }
    if (this.isLowering) return this.proposals.putBack([waiting]);
    const entry = new ByteWriter(64);
    const { nowMs } = this.clock.read();
    beginEntry(entry, { clockMs: nowMs, elapsedMs: 0 });
    // Two readings of clocks that agree are some milliseconds apart.
    entry.raw(encodeCommand({ kind: "lowerClock", toMs: nowMs - toMs < limits.clockAgreesMs ? nowMs : toMs }));
    const taken = this.raft.propose(entry.take(), this.nowMs);
    if ("refused" in taken) return this.proposals.putBack([waiting]);
    this.isLowering = true;
    this.proposals.proposed(taken.index, taken.term, [waiting], () => (this.isLowering = false));
  }

  private change(waiting: Waiting, request: MembershipRequest): void {
    const now = this.raft.membership().membership;
    // What is asked for may be so only here, or not any more (S4).
    const target = planRequest(now, request, this) ?? { ...now, voters: now.voters[0] ?? [] };
    // A demoted member may be wiped next. If it was a learner already, Raft sees no change, and would trust its old answers (H8).
    if (request.kind === "demote") this.raft.forgetAnswers(request.id);
    const askedAtMs = waiting.dueAtMs - limits.proposalTimeoutMs;
    const why = "force" in request && request.force ? undefined : this.whyNeeded(target, askedAtMs);
    if (why === undefined) return this.propose(waiting, target);
    if (this.nowMs < askedAtMs + limits.proposalTimeoutMs / 2) return this.proposals.putBack([waiting]);
    throw new PawlError("not_ready", `${why}; \`pawl cluster bodies\` shows how far the others have copied them`);
  }

  /** Why a member that the target leaves out must stay for now (H34). */
  private whyNeeded({ voters, places }: Target, sinceMs: number): string | undefined {
    const leaving = [...this.raft.membership().membership.places.keys()].find((id) => !places.has(id));
    return leaving === undefined ? undefined : this.holdings?.whyNeeded(leaving, voters, sinceMs, this.nowMs);
  }

  private propose(waiting: Waiting, target: Target): void {
    const taken = this.raft.changeMembership(target, this.nowMs);
    if (!("refused" in taken)) return this.proposals.proposed(taken.index, taken.term, [waiting], () => undefined);
    if (taken.refused === "invalid") throw new PawlError("unprocessable", "the requested members can't form a cluster");
    if (taken.refused === "change_pending") {
      throw new PawlError("change_pending", "another membership change is in progress; check `pawl cluster status` and retry later");
    }
    this.proposals.putBack([waiting]);
  }

  /** To `to`, or to the voter that is furthest; answered as soon as it is on its way. */
  private transfer(waiting: Waiting, to: string | undefined): void {
    const { id, applied } = this.raft.status();
    if (to === id) return waiting.answer({ status: "changed", index: applied });
    if (to !== undefined && !this.voters().includes(to))
      throw new PawlError("unknown_member", `${to} is not a voter; \`pawl cluster status\` lists the voters`);
    const asked = this.successors().filter((peer) => to === undefined || peer.id === to);
    const best = asked.find((peer) => this.whyUnfit(peer) === undefined);
    if (best === undefined) {
      const why = asked.map((peer) => this.whyUnfit(peer)).join("; ") || `can't reach ${to ?? "another voter"}`;
      throw new PawlError("not_ready", `${why}; ${id} remains the leader`);
    }
    this.raft.transfer(best.id, this.nowMs);
    waiting.answer({ status: "changed", index: applied });
  }

  /** Why a voter wouldn't take over, would hand leadership back, or would refuse changes that this leader accepts. */
  whyUnfit({ id, state }: PeerStatus): string | undefined {
    if (state === "snapshot" || state === "regressed") return `${id} hasn't caught up`;
    const offsetMs = this.clockOffsetMs(id);
    if (Math.abs(offsetMs) > limits.clockAgreementMs) {
      return `the clock of ${id} is ${offsetMs > 0 ? "ahead of" : "behind"} the others, so correct it first`;
    }
    if (this.space.isShort(id) && !this.space.isShort(this.parts.self)) return `the disk of ${id} is nearly full, so free up space first`;
    const handsBack = this.drains(id) && this.voters().some((other) => !this.drains(other) && this.isHealthy(other));
    return handsBack ? `${id} is drained, so run \`pawl node resume ${id}\` first` : undefined;
  }

  /** Measured from the voters' median, because this leader's own clock may be the wrong one. 0 if unknown. */
  private clockOffsetMs(id: string): number {
    const skews = new Map([[this.parts.self, 0]]);
    for (const voter of this.voters()) {
      const skewMs = this.clock.skewMs(voter);
      if (skewMs !== undefined && !skews.has(voter)) skews.set(voter, skewMs);
    }
    return offsetsOf(skews).get(id) ?? 0;
  }

  /** The other voters that are reachable, the most up-to-date first. */
  private successors(): PeerStatus[] {
    return this.peers.filter(({ id }) => this.voters().includes(id) && this.isHealthy(id)).sort((a, b) => b.match - a.match);
  }

  private voters(): string[] {
    return this.raft.membership().membership.voters.flat();
  }

  private drains(id: string): boolean {
    return this.parts.state.nodes.find(id)?.halt !== undefined;
  }
}
