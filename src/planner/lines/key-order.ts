// Holds a run back while an earlier one with its key waits in the same queue and priority (H46). Each key line is in order by itself, so
// this looks at the other places where the earlier run can be: another line, a backlog, an entry in flight, or a backoff.

import { hasResources, mayRun } from "../../jobs/apply/admission.ts";
import { isExclusive, retriesAhead } from "../../jobs/keys/order.ts";
import type { State } from "../../jobs/state.ts";
import type { KeyId } from "../../jobs/keys/ids.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import { limits } from "../../limits.ts";
import { jobOf } from "./line-index.ts";
import { Line, type RunLine } from "./line.ts";
import type { Lines } from "./lines.ts";
import type { Withheld } from "./withheld.ts";
import type { Pools } from "../placement/pools.ts";
import { add } from "../placement/reserved.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import type { SpareSlotNeeds } from "../../jobs/alerts/spare-slots.ts";

const HELD_KEYS_MAX = 1_000_000;

export class KeyOrder {
  private readonly state: State;
  private readonly lines: Lines;
  private readonly pools: Pools;
  private readonly withheld: Withheld;
  /** The keys of items in flight that don't start a run. Such a run is on its way to being queued, and is in no line meanwhile. */
  private readonly keyOfItem = new Map<number, KeyId>();
  private readonly inFlight = new Map<KeyId, number>();
  private readonly stalls: Stalls;
  /** For each order, since when it has held back a run whose key was free. Forgetting one only prolongs that wait. */
  private readonly heldSinceMs = new Map<string, number>();

  constructor(state: State, lines: Lines, pools: Pools, withheld: Withheld) {
    this.state = state;
    this.lines = lines;
    this.pools = pools;
    this.withheld = withheld;
    this.stalls = new Stalls(state.nodes);
  }

  started(line: RunLine, session: number, nowMs: number): void {
    const { heldSinceMs, lines } = this;
    const isKeyLine = line.key !== undefined && line.first !== 0;
    if (isKeyLine && heldSinceMs.size > 0 && lines.keepsOrder(lines.head(line))) heldSinceMs.delete(orderOf(line));
    this.stalls.started(session, line.needs, nowMs);
  }

  proposed(item: number): void {
    const key = this.state.keyOf(jobOf(this.state, item)) as KeyId;
    this.keyOfItem.set(item, key);
    add(this.inFlight, key, 1);
  }

  /** An item in flight was armed again: its job has changed, or a new one has its row. It too is in no line until the entry is settled. */
  readAgain(item: number): void {
    this.settled(item);
    if (this.lines.keepsOrder(item)) this.proposed(item);
  }

  settled(item: number): void {
    const key = this.keyOfItem.size === 0 ? undefined : this.keyOfItem.get(item);
    if (key === undefined) return;
    this.keyOfItem.delete(item);
    add(this.inFlight, key, -1);
    this.lines.reopen(key);
  }

  /** Whether the line's first run can't start yet. The line is then set aside, or its first run has changed. */
  holdsBack(line: RunLine, isReading: boolean, nowMs: number): boolean {
    const { lines } = this;
    const { first } = line;
    const heldSinceMs = this.heldSinceMs.size === 0 ? undefined : this.heldSinceMs.get(orderOf(line));
    const sinceMs = Math.max(heldSinceMs ?? nowMs, lines.waitingSinceMs(lines.head(line)));
    const competes = (other: Line): boolean => this.competes(line, other, sinceMs, nowMs);
    const counts = (other: Line): boolean => !other.flow.hasSteps && competes(other);
    if (isReading || !lines.splitBefore(line, counts)) {
      lines.shares.gates.hold(line.flow, "reading", true);
      return true;
    }
    if (line.first !== first) return true;
    const isWithheld = (item: number): boolean => this.withheld.takesEarlier(item);
    if (!this.inFlight.has(line.key as KeyId) && !lines.hasEarlier(line, counts, isWithheld) && !this.awaitsRetry(line, competes))
      return false;
    if (this.heldSinceMs.size >= HELD_KEYS_MAX) this.heldSinceMs.clear();
    if (heldSinceMs === undefined) this.heldSinceMs.set(orderOf(line), nowMs);
    // It couldn't use a node that it has reserved.
    line.claim = undefined;
    lines.parkKey(line);
    return true;
  }

  /** Once its backoff is over, a retry holds others back only as any earlier run would. */
  private awaitsRetry(line: RunLine, competes: (other: Line) => boolean): boolean {
    const { state, lines } = this;
    if (state.keptPlaces.withKey(line.key).size === 0) return false;
    const item = lines.head(line);
    return retriesAhead(state, jobOf(state, item), lines.waitingSinceMs(item)).some((slot) => {
      if (typeof this.withheld.stopOf(state.live.job[slot] as number) === "object") return false;
      const list = lines.listOf(state.itemOfLive(slot));
      return list === undefined || (list instanceof Line && competes(list));
    });
  }

  /**
   * A run that can't start even on an idle cluster holds nobody back. A node that is full or silent counts until it has stalled, because
   * its handlers may be waiting for the later job (H46f).
   */
  private competes({ flow, key }: RunLine, other: Line, sinceMs: number, nowMs: number): boolean {
    const { shared, needs } = other;
    if (other.flow.share !== flow.share || other.flow.priority !== flow.priority) return false;
    if (!isExclusive(shared) || this.lines.lacksRoom(other) || this.state.keys.opensAtMs(key as KeyId, shared) > nowMs) return false;
    const isLarge = ({ offer, slots }: NodeRow): boolean => slots > 0 && hasResources({ offer, cpuMilli: 0, memoryMib: 0 }, needs);
    const isClaimed = other.flow.yieldedAtMs > other.flow.startedAtMs && nowMs - other.flow.yieldedAtMs <= limits.claimLookMs;
    const isMoving = (node: NodeRow): boolean => this.stalls.isMoving(node, { needs, isClaimed, sinceMs }, nowMs);
    const mayTake = (node: NodeRow): boolean => node.session !== 0 && mayRun(node, needs) && isLarge(node) && isMoving(node);
    return (!isClaimed && this.pools.hasRoomFor(needs)) || this.state.nodes.rows.some(mayTake);
  }
}

/** A key has a separate order in each queue and priority. */
function orderOf({ key, flow }: RunLine): string {
  return `${flow.share.queue.name} ${flow.priority} ${key}`;
}

// Tells a node that is working off a backlog from one that has stalled, by when it last gave out what a waiting run lacks (H46f).

/** `isClaimed` means that what is free has been reserved for another run. */
type Wait = { readonly needs: ClassSpec; readonly isClaimed: boolean; readonly sinceMs: number };
/** When a run last took each of these, or STALLED if another has waited for it in vain since. */
type StartTimes = Record<"slot" | "cpuMilli" | "memoryMib", number>;

const STALLED = -1;
const RESOURCES = ["cpuMilli", "memoryMib"] as const;

class Stalls {
  private readonly nodes: State["nodes"];
  private readonly bySession = new Map<number, StartTimes>();

  constructor(nodes: State["nodes"]) {
    this.nodes = nodes;
  }

  started(session: number, { resources, mayUseSpareSlot }: SpareSlotNeeds, nowMs: number): void {
    // An alert starts even on a member that has stalled.
    if (mayUseSpareSlot === true) return;
    const times = this.timesOf(session);
    times.slot = nowMs;
    if (resources !== undefined) for (const name of RESOURCES) if (resources[name] > 0) times[name] = nowMs;
  }

  isMoving(node: NodeRow, { needs: { resources }, isClaimed, sinceMs }: Wait, nowMs: number): boolean {
    const times = this.timesOf(node.session);
    const lacking = RESOURCES.filter(
      (name) => resources?.[name] && (isClaimed || node[name] + resources[name] > (node.offer?.[name] ?? 0)),
    );
    return (["slot", ...lacking] as const).every((name) => {
      if (nowMs - Math.max(sinceMs, times[name]) >= limits.keyOrderStallMs) times[name] = STALLED;
      return times[name] !== STALLED;
    });
  }

  private timesOf(session: number): StartTimes {
    const { bySession, nodes } = this;
    const known = bySession.get(session);
    if (known !== undefined) return known;
    if (bySession.size > 2 * nodes.rows.length) {
      for (const each of bySession.keys()) if (nodes.withSession(each) === undefined) bySession.delete(each);
    }
    const times = { slot: 0, cpuMilli: 0, memoryMib: 0 };
    bySession.set(session, times);
    return times;
  }
}
