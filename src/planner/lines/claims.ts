// A claim reserves resources for a run that has waited a long time, so that the run doesn't starve (docs/sharing.md, decision 0038). Claims
// exist only in the leader's memory.
// (C1) If several runs claim the same concurrency key, queue or node, the oldest run holds it. A claim blocks only later runs, so claims
//      can't deadlock.
// (C2) A run that couldn't start even on an idle cluster has no claim. A claim blocks nothing until a later run tries to overtake it.
// (C3) A run reserves resources one by one. If it times out waiting for one of them, it releases the rest and doubles its timeout.

import { sharedObstacle } from "../../jobs/apply/admission.ts";
import type { State } from "../../jobs/state.ts";
import { pauseOf } from "../../jobs/tables/classes.ts";
import type { KeyId } from "../../jobs/keys/ids.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import { limits } from "../../limits.ts";
import { RunClaim, type Flow, type RunLine, type ClaimTarget, type QueueShare } from "./line.ts";
import type { Pools } from "../placement/pools.ts";
import type { Reserved } from "../placement/reserved.ts";
import { spareSlots } from "../../jobs/alerts/spare-slots.ts";

export interface Heads {
  /** When the line's first item began waiting. Undefined if that item isn't due, or is blocked by its own job's concurrency limit. */
  waitingSinceMs(line: RunLine): number | undefined;
  head(line: RunLine): number;
  turnOf(line: RunLine): number;
  wake(flow: Flow): void;
}

type Seat = KeyId | QueueShare | NodeRow;

/** In order of impact: reserving a key blocks the fewest other runs, and reserving a node blocks the most. */
const WANTS: readonly ClaimTarget[] = ["key", "queue", "node"];

export class Claims {
  private readonly state: State;
  private readonly heads: Heads;
  private readonly pools: Pools;
  private readonly reserved: Reserved;
  /** The claim on each key, queue or node (C1). */
  private readonly seats = new Map<Seat, RunClaim>();
  private pruneAtSize: number = limits.parkedLooksMax;
  private isUsed = false;
  private nowMs = 0;
  /** The claims that the current candidate would overtake by starting. */
  private readonly overtaken = new Set<RunClaim>();

  constructor(state: State, heads: Heads, pools: Pools, reserved: Reserved) {
    this.state = state;
    this.heads = heads;
    this.pools = pools;
    this.reserved = reserved;
  }

  begin(nowMs: number): void {
    this.nowMs = nowMs;
    if (this.seats.size < this.pruneAtSize) return;
    for (const [seat, claim] of this.seats) if (!this.stands(claim)) this.seats.delete(seat);
    this.pruneAtSize = 2 * this.seats.size + limits.parkedLooksMax;
  }

  /** Called when a line's first run couldn't start for lack of a key or a node. */
  lacks(line: RunLine, want: "key" | "node"): void {
    const claim = line.claim !== undefined && this.stands(line.claim) ? line.claim : this.newClaim(line, want);
    if (claim === undefined) return;
    if (claim.isActive) this.advance(claim, want);
    if (want === "key") return this.seat(claim, want, line.key);
    if (this.nowMs - claim.seatedAtMs < limits.claimLookMs) return;
    claim.seatedAtMs = this.nowMs;
    for (const node of this.pools.suited(line.needs)) this.seat(claim, want, node);
  }

  /**
   * Creates a claim for a run that has waited a long time. No claim is created if a similar run started recently. In that case the backlog
   * is moving, and it must not block other work.
   */
  private newClaim(line: RunLine, want: ClaimTarget): RunClaim | undefined {
    if (this.nowMs - (want === "key" ? line : line.flow).startedAtMs < limits.claimAfterMs) return undefined;
    const sinceMs = this.heads.waitingSinceMs(line);
    if (sinceMs === undefined || this.nowMs - sinceMs < limits.claimAfterMs || !this.canStart(line)) return undefined;
    this.isUsed = true;
    return (line.claim = new RunClaim(line, this.heads.head(line), sinceMs));
  }

  /**
   * Whether a later run has overtaken the first run in the line. The planner doesn't turn an overtaken run into a queued execution, because
   * the run would lose its claim.
   */
  isOvertaken({ claim }: RunLine): boolean {
    return claim !== undefined && (claim.isActive || claim.overtakes > 0) && this.stands(claim);
  }

  /** Checks whether an older run has claimed this line's key or queue. For each candidate, call this before `keepsNode`. */
  obstacle(line: RunLine, sinceMs: number): "key" | "queue" | undefined {
    if (!this.isUsed) return undefined;
    this.overtaken.clear();
    if (this.holdsBack(line, sinceMs, "key", line.key)) return "key";
    return this.holdsBack(line, sinceMs, "queue", line.flow.share) ? "queue" : undefined;
  }

  /** An alert that needs only a slot passes any claim on a member (H58). */
  keepsNode(node: NodeRow, line: RunLine, sinceMs: number): boolean {
    if (spareSlots(node, line.needs) > 0 && line.needs.resources === undefined) return false;
    return this.isUsed && this.holdsBack(line, sinceMs, "node", node);
  }

  /** Records that a run has started. It must be the run that was last passed to `obstacle`. */
  started(line: RunLine): void {
    line.startedAtMs = line.flow.startedAtMs = this.nowMs;
    if (!this.isUsed) return;
    for (const claim of this.overtaken) claim.overtakes++;
    this.overtaken.clear();
    line.claim = undefined;
  }

  private holdsBack(line: RunLine, sinceMs: number, want: ClaimTarget, seat: Seat | undefined): boolean {
    const claim = seat && this.seats.get(seat);
    if (seat === undefined || claim === undefined) return false;
    const takesTurns = want !== "key" && line.flow.share.isFair;
    if (!takesTurns && sinceMs <= claim.sinceMs) return false;
    if (!this.stands(claim)) {
      this.seats.delete(seat);
      return false;
    }
    if (!this.competes(claim.line, line, want, seat)) return false;
    if (takesTurns && this.hasEarlierTurn(line, claim)) return false;
    const isPassedOver = !outranks(line, claim.line) && (claim.isActive || !this.has(claim.line, want));
    if (claim.overtakes < limits.overtakesMax && !isPassedOver) {
      this.overtaken.add(claim);
      return false;
    }
    if (!claim.isActive) this.state.groups.claims++;
    claim.isActive = true;
    this.advance(claim, want);
    const isHeld = holds(claim, want, seat);
    if (!isHeld) return false;
    line.flow.yieldedAtMs = this.nowMs;
    // The claimant may be behind this run at a gate.
    this.heads.wake(claim.line.flow);
    return true;
  }

  /** In a fair queue, a run counts as waiting since its key's turn. The age of a backlog doesn't put its key ahead of others (H36). */
  private hasEarlierTurn(line: RunLine, claim: RunClaim): boolean {
    const [own, other] = [line.flow, claim.line.flow];
    const isSameRound = own.share === other.share && own.priority === other.priority;
    return this.heads.turnOf(line) <= (isSameRound ? this.heads.turnOf(claim.line) : claim.sinceMs);
  }

  /** A claim is valid while its run is still first in line and could start on an idle cluster (C2). */
  private stands(claim: RunClaim): boolean {
    const { line, item, sinceMs } = claim;
    const isFirst = line.claim === claim && this.heads.head(line) === item;
    return isFirst && this.heads.waitingSinceMs(line) === sinceMs && this.canStart(line);
  }

  private canStart({ shared, needs, key }: RunLine): boolean {
    if (key !== undefined && this.state.keys.opensAtMs(key, shared) > this.nowMs) return false;
    return this.state.settings.halt === undefined && pauseOf(shared) === undefined && this.pools.suited(needs).length > 0;
  }

  /**
   * Whether the resource would still have room for this line's next run if other runs started first. `more` is the number of those runs.
   */
  private has(line: RunLine, want: ClaimTarget, more = 0): boolean {
    const { shared, flow, needs } = line;
    if (want === "node") return this.pools.hasRoomFor(needs);
    const key = want === "key" ? line.key : undefined;
    const taken = { queue: flow.share.inFlight + more, key: this.reserved.withKey(key) + more };
    const obstacle = sharedObstacle(this.state, shared, key, this.nowMs, taken);
    return want === "key" ? obstacle !== "key" : obstacle === undefined;
  }

  /** Whether the resource has capacity for this claim's run and isn't reserved by an older run. */
  private canTake(claim: RunClaim, want: ClaimTarget): boolean {
    const { line } = claim;
    const isOpen = (seat: Seat | undefined): boolean => {
      const other = seat && this.seats.get(seat);
      return other === undefined || other.sinceMs >= claim.sinceMs || !this.keeps(other, line, want, seat as Seat);
    };
    if (want !== "node") return this.has(line, want) && isOpen(want === "key" ? line.key : line.flow.share);
    return this.pools.suited(line.needs).some((node) => this.reserved.shortage(node, line.needs) === 0 && isOpen(node));
  }

  private keeps(claim: RunClaim, from: RunLine, want: ClaimTarget, seat: Seat): boolean {
    return holds(claim, want, seat) && this.stands(claim) && this.competes(claim.line, from, want, seat);
  }

  /** Whether a run from the `later` line would take capacity that a run from the `older` line needs. */
  private competes(older: RunLine, later: RunLine, want: ClaimTarget, seat: Seat): boolean {
    if (want !== "node") return !this.has(older, want, 1);
    const node = seat as NodeRow;
    return this.reserved.shortage(node, older.needs, later.needs) > this.reserved.shortage(node, older.needs);
  }

  /** Extends the claim to the next resource that its run lacks (C3). `wanted` is the resource that another run is about to take. */
  private advance(claim: RunClaim, wanted: ClaimTarget): void {
    const { line, awaited } = claim;
    if (awaited !== undefined && !this.canTake(claim, awaited)) this.waitOn(claim, awaited);
    else {
      claim.awaited = WANTS.find((want) => !this.canTake(claim, want));
      claim.awaitedAtMs = this.nowMs;
      claim.held.add(claim.awaited ?? wanted);
    }
    if (claim.held.has("key")) this.seat(claim, "key", line.key);
    if (claim.held.has("queue")) this.seat(claim, "queue", line.flow.share);
    if (claim.held.has("node")) this.holdNode(claim);
  }

  private waitOn(claim: RunClaim, awaited: ClaimTarget): void {
    const { line, node, held } = claim;
    const shortage = awaited === "node" && node !== undefined ? this.reserved.shortage(node, line.needs) : claim.shortage;
    if (shortage < claim.shortage) claim.awaitedAtMs = this.nowMs;
    claim.shortage = shortage;
    const hasOtherNode = awaited === "node" && this.pools.suited(line.needs).length > 1;
    if (this.nowMs - claim.awaitedAtMs < claim.patienceMs || (held.size === 1 && !hasOtherNode)) return;
    claim.awaitedAtMs = this.nowMs;
    claim.patienceMs *= 2;
    claim.held = new Set([awaited]);
    claim.node = undefined;
  }

  /** Keeps the claim's node if possible. Otherwise, reserves the node with the smallest shortage, avoiding nodes that it held before. */
  private holdNode(claim: RunClaim): void {
    const { line, tried } = claim;
    const suited = this.pools.suited(line.needs);
    if (claim.node !== undefined && this.seats.get(claim.node) === claim && suited.includes(claim.node)) return;
    const open = suited.filter((node) => !this.isTaken(node, "node", claim.sinceMs + 1, claim));
    if (open.every((node) => tried.has(node))) tried.clear();
    const shortage = (node: NodeRow): number => this.reserved.shortage(node, line.needs);
    const cost = (node: NodeRow): number => (tried.has(node) && shortage(node) > 0 ? Number.POSITIVE_INFINITY : shortage(node));
    claim.node = open.reduce<NodeRow | undefined>((best, node) => (best === undefined || cost(node) < cost(best) ? node : best), undefined);
    if (claim.node === undefined) return;
    claim.shortage = shortage(claim.node);
    tried.add(claim.node);
    this.seats.set(claim.node, claim);
  }

  /** Lets a claim reserve a resource. If the claim is currently waiting on other resources, it can't displace another claim. */
  private seat(claim: RunClaim, want: ClaimTarget, seat: Seat | undefined): void {
    if (seat === undefined) return;
    const beforeMs = isElsewhere(claim, want, seat) ? Number.POSITIVE_INFINITY : claim.sinceMs + 1;
    if (!this.isTaken(seat, want, beforeMs, claim)) this.seats.set(seat, claim);
  }

  /** Whether the resource is claimed by another run that started waiting before `beforeMs`, or whose turn comes first in a fair queue. */
  private isTaken(seat: Seat, want: ClaimTarget, beforeMs: number, claimant: RunClaim): boolean {
    const other = this.seats.get(seat);
    if (other === undefined || other === claimant || isElsewhere(other, want, seat) || !this.stands(other)) return false;
    return other.sinceMs < beforeMs || (want !== "key" && claimant.line.flow.share.isFair && !this.hasEarlierTurn(claimant.line, other));
  }
}

function holds({ held, node }: RunClaim, want: ClaimTarget, seat: Seat): boolean {
  return held.has(want) && (want !== "node" || node === seat);
}

function isElsewhere(claim: RunClaim, want: ClaimTarget, seat: Seat): boolean {
  return claim.isActive && !holds(claim, want, seat);
}

function outranks({ flow: one }: RunLine, { flow: other }: RunLine): boolean {
  if (one.share === other.share) return one.priority < other.priority;
  const [own, others] = [one.share.queue, other.share.queue];
  return own.family === others.family ? own.innerWeight > others.innerWeight : own.family.weight > others.family.weight;
}
