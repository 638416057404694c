// Groups the available sessions by capability, and picks the session for each start.
// (O1) Sessions that accept the same jobs form a pool. A job class is matched once per pool, and the result is cached until the sessions
//      change, so the cost doesn't grow with the number of waiting runs or sessions.
// (O2) Free slots only decrease during a plan, so a full session is skipped until the next plan.
// (O3) Each set of eligible sessions has its own round-robin cursor. A shared cursor would send most of a small set's runs to one node.
// (O4) Workers that exit when idle get only the runs that fit nowhere else. The fullest such worker is tried first, so that the others can
//      go idle. These workers are sorted on demand, at most once per plan.
// (O5) A worker gets several starts of a plan in a row if it calls their type light, so that they share a response.
// (O6) Sick nodes come after even those. A node that keeps failing a type isn't eligible for it, apart from trials (H57).
// (O7) Nor is one eligible for a run's last attempt if it has failed that run, or its latest of the type, unless no other is (H57g).
//      The attempt before that avoids only nodes that have failed several.

import { mayRun, hasResources } from "../../jobs/apply/admission.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import type { NodeOffer, NodeRow } from "../../jobs/tables/nodes.ts";
import type { StartNew } from "../../jobs/commandtypes.ts";
import type { LineNeeds, RunLine } from "../lines/line.ts";
import type { Reserved } from "./reserved.ts";
import { isNodeTag, nodeInTag } from "../../definition/copies.ts";
import { limits } from "../../limits.ts";
import { fitnessLimits } from "../../limits/fitness.ts";
import { declaresAtMostOnce } from "../../jobs/delivery.ts";

/** What the leader knows about the nodes' health. dispatch/fitness.ts explains each member. */
export interface Fitness {
  readonly version: number;
  readonly failingVersion: number;
  isFailing(session: number, needs: ClassSpec, runs: number): boolean;
  isGone(session: number): boolean;
  isLastChoice(session: number): boolean;
  shunned(needs: ClassSpec, eligible: () => readonly NodeRow[]): readonly NodeRow[];
  admits(session: number, needs: ClassSpec, as: ShunnedUse, nodeCount: number): boolean;
  takesNewJobs(session: number): boolean;
}

type ShunnedUse = "trial" | "overflow" | "last_resort";
type IsBarred = (node: NodeRow) => boolean;
/** `places` are indexes of all sessions, and `turn` counts those that were offered for new jobs. */
type Pool = { readonly id: number; readonly first: NodeRow; readonly places: number[]; turn: number };

/** The sessions that are eligible for a class. */
type Candidates = {
  readonly sessions: readonly NodeRow[];
  /** Indexes of the `sessions` that aren't full, in this plan's round-robin order. `next` is an index into this array. */
  open: number[];
  next: number;
  turn: number;
  plan: number;
  /** The session that got the last light run of this plan, and how many it has got in a row (O5). */
  group?: { readonly node: NodeRow; count: number } | undefined;
  /**
   * `leaving` lists the workers that exit when idle (O4). `last` lists those of them that have free slots, fullest first. It is a cache,
   * valid only for plan number `lastPlan`.
   */
  readonly leaving: readonly NodeRow[];
  last: NodeRow[];
  lastPlan: number;
  /** The last choices, in the order of their turns in plan number `sickPlan` (O6). */
  readonly sick: NodeRow[];
  sickPlan: number;
  readonly shunned: readonly NodeRow[];
  /** The sessions with enough CPU and memory, cached by resource request because many classes request the same amounts. */
  readonly bySize: Map<string, readonly NodeRow[]>;
};

/** What has been worked out about the sessions (O1). */
class Matches {
  readonly byNeeds = new WeakMap<ClassSpec, Candidates>();
  readonly byPools = new Map<string, Candidates>();
  readonly suited = new WeakMap<ClassSpec, readonly NodeRow[]>();
}

/** The sessions that may run a class. `name` is the same for the same sessions. */
type Eligible = { readonly name: string; readonly shunned: readonly NodeRow[]; readonly trusted: () => readonly NodeRow[] };

export class Pools {
  free = 0;
  /** Whether a run in the latest plan found all of its eligible sessions full. */
  isShort = false;
  /** Rises whenever the sessions change. */
  version = 0;
  lightTypesOf: (session: number) => readonly string[] | undefined = () => undefined;
  fitness: Fitness | undefined;
  private fitnessVersion = 0;
  private readonly reserved: Reserved;
  private plan = 0;
  private offered = 0;
  private sessions: readonly NodeRow[] = [];
  /** The session numbers and offers last seen, kept to detect changes. Node rows can't be compared, since they change in place. */
  private numbers: readonly number[] = [];
  private offers: readonly (NodeOffer | undefined)[] = [];
  private tellTypes = false;
  private nameTags = false;
  private byName = new Map<string, NodeRow>();
  private pools: readonly Pool[] = [];
  private poolOf: readonly number[] = [];
  private matches = new Matches();
  /** These are apart, because any result can outdate them (O7). */
  private lastAttemptMatches = new Matches();
  private eligibleByNeeds = new WeakMap<ClassSpec, Eligible>();
  private failingVersion = 0;
  private silent: readonly NodeRow[] = [];

  constructor(reserved: Reserved) {
    this.reserved = reserved;
  }

  /** `silent` nodes have sessions, and may be back in a moment, as after an election. */
  begin(usable: readonly NodeRow[], silent: readonly NodeRow[] = []): void {
    const { fitness } = this;
    const isGone = ({ session }: NodeRow): boolean => fitness?.isGone(session) === true;
    const sessions = usable.some(isGone) ? usable.filter((node) => !isGone(node)) : usable;
    this.plan++;
    this.isShort = false;
    const { numbers, offers } = this;
    const rules = sessions[0]?.rules;
    const isAsBefore = sessions.length === numbers.length && rules?.tellTypes === this.tellTypes && rules.nameTags === this.nameTags;
    const areSame = isAsBefore && sessions.every(({ session, offer }, at) => session === numbers[at] && offer === offers[at]);
    if (!areSame || this.fitnessVersion !== (fitness?.version ?? 0)) this.group(sessions);
    const awaited = silent.filter((node) => !isGone(node));
    const isKnown = this.failingVersion === (fitness?.failingVersion ?? 0) && awaited.length === this.silent.length;
    if (!isKnown) this.lastAttemptMatches = new Matches();
    this.silent = awaited;
    this.failingVersion = fitness?.failingVersion ?? 0;
    this.count();
  }

  /** Recounts the free slots. Call this again if slots are freed during a plan. */
  count(): void {
    this.free = 0;
    for (const node of this.sessions) this.free += Math.max(0, this.reserved.freeOf(node));
  }

  /**
   * Returns the sessions on which new jobs may be started by the same log entry that creates them: some of each pool, in turn. The entry
   * may have had no plan, so each is checked here (H57c).
   */
  forNewJobs(jobs: number, isUsable: (session: number) => boolean): Pick<StartNew, "sessions" | "light"> {
    const { pools } = this;
    const each = Math.max(limits.startNewAlikeMin, 2 * jobs);
    const sessions: number[] = [];
    for (let left = Math.min(pools.length, limits.startNewSessionsMax); left > 0 && sessions.length < limits.startNewSessionsMax; left--) {
      const pool = pools[this.offered++ % pools.length] as Pool;
      this.offer(pool, Math.min(each, limits.startNewSessionsMax - sessions.length), isUsable, sessions);
    }
    let light: Map<string, number> | undefined;
    for (let at = 0; at < sessions.length; at++) {
      const types = this.lightTypesOf(sessions[at] as number) ?? [];
      for (const type of types) (light ??= new Map()).set(type, (light.get(type) ?? 0) | (1 << at));
    }
    return { sessions, light };
  }

  /** A session that is full now may get room from the entry's results, so it is passed over only if there are more than enough. */
  private offer(pool: Pool, count: number, isUsable: (session: number) => boolean, sessions: number[]): void {
    const { places } = pool;
    const end = sessions.length + count;
    for (let left = Math.min(places.length, limits.startNewSessionsMax); left > 0 && sessions.length < end; left--) {
      const place = places[pool.turn++ % places.length] as number;
      const [node, session] = [this.sessions[place] as NodeRow, this.numbers[place] as number];
      if (node.session !== session || node.halt !== undefined || leavesIdle(node) || !isUsable(session)) continue;
      if (left > end - sessions.length && this.reserved.freeOf(node) <= 0) continue;
      if (this.fitness === undefined || (!this.fitness.isGone(session) && this.fitness.takesNewJobs(session))) sessions.push(session);
    }
  }

  private group(sessions: readonly NodeRow[]): void {
    const pools = new Map<string, Pool>();
    this.poolOf = sessions.map((node, place) => {
      const name = JSON.stringify([
        node.tags,
        node.offer?.types,
        node.offer?.withdrawn,
        node.offer?.sharesUser,
        node.worker?.offer.namespaces,
        node.worker?.takesUnnamed,
        node.worker?.offer.steps,
        node.worker?.offer.largeValues,
        node.worker?.offer.pool,
      ]);
      const pool = pools.get(name) ?? { id: pools.size, first: node, places: [], turn: this.offered };
      pool.places.push(place);
      pools.set(name, pool);
      return pool.id;
    });
    this.sessions = sessions;
    this.version++;
    this.fitnessVersion = this.fitness?.version ?? 0;
    this.numbers = sessions.map(({ session }) => session);
    this.offers = sessions.map(({ offer }) => offer);
    this.tellTypes = sessions[0]?.rules.tellTypes ?? false;
    this.nameTags = sessions[0]?.rules.nameTags ?? false;
    this.byName = new Map(sessions.map((node) => [node.id, node]));
    this.pools = [...pools.values()];
    this.matches = new Matches();
    this.eligibleByNeeds = new WeakMap();
    this.lastAttemptMatches = new Matches();
  }

  private matchesOf({ avoided }: LineNeeds): Matches {
    return avoided === undefined ? this.matches : this.lastAttemptMatches;
  }

  /** Returns the sessions that are able to run jobs of this class, however busy they are right now. */
  suited(needs: ClassSpec): readonly NodeRow[] {
    const known = this.matchesOf(needs).suited.get(needs);
    if (known !== undefined) return known;
    const { sessions, leaving, sick, bySize } = this.fitting(needs);
    const size = `${needs.resources?.cpuMilli} ${needs.resources?.memoryMib}`;
    const suited = bySize.get(size) ?? largeEnough([...sessions, ...leaving, ...sick], needs);
    bySize.set(size, suited);
    this.matchesOf(needs).suited.set(needs, suited);
    return suited;
  }

  /** Returns the same object for all runs that wait for the same nodes, until the sessions change. */
  awaitedBy(needs: ClassSpec): object {
    const suited = this.suited(needs);
    return suited.length === 0 ? this.sessions : suited;
  }

  hasRoomFor(needs: ClassSpec): boolean {
    return this.suited(needs).some((node) => this.reserved.shortage(node, needs) === 0);
  }

  /** Also counts the shunned nodes, which get some runs. */
  mayPlace(needs: ClassSpec): boolean {
    return this.hasRoomFor(needs) || this.fitting(needs).shunned.some((node) => this.reserved.shortage(node, needs) === 0);
  }

  /** Reserves a slot and resources for a run that has used `attempts` already. Returns the session, or 0 if none has room. */
  take(line: RunLine, isClaimed: IsBarred = () => false, attempts = 0, takeSpare?: () => number): number {
    const fitting = this.fitting(line.needs);
    const mayBeShunned = fitting.shunned.length > 0 && line.needs.avoided === undefined;
    if (!mayBeShunned) return this.takeEligible(fitting, line, isClaimed) || (takeSpare?.() ?? 0);
    const { delivery, retry, jobType } = line.needs;
    const isOnce = delivery === "at_most_once" || declaresAtMostOnce(fitting.shunned, jobType);
    const canFail = !isOnce && attempts + 1 < retry.maxAttempts;
    const nodeCount = fitting.sessions.length + fitting.shunned.length;
    const takeShunned = (as: ShunnedUse): number => {
      const hasRoom = (node: NodeRow): boolean => this.reserved.shortage(node, line.needs) === 0 && !isClaimed(node);
      const found = fitting.shunned.find(
        (node) => hasRoom(node) && !this.isSick(node) && this.fitness?.admits(node.session, line.needs, as, nodeCount),
      );
      return found === undefined ? 0 : this.given(found, line);
    };
    const takeTrusted = (): number => this.takeEligible(fitting, line, isClaimed) || (takeSpare?.() ?? 0);
    if (!canFail) return takeTrusted() || takeShunned("last_resort");
    return takeShunned("trial") || takeTrusted() || takeShunned("overflow");
  }

  private takeEligible(fitting: Candidates, line: RunLine, isClaimed: IsBarred): number {
    const { reserved } = this;
    if (fitting.plan !== this.plan) this.open(fitting);
    const { sessions, open, group } = fitting;
    if (group !== undefined && this.mayJoin(group, line) && !isClaimed(group.node)) {
      group.count++;
      return this.given(group.node, line);
    }
    let at = fitting.next;
    for (let left = open.length; left > 0; left--) {
      if (at >= open.length) at = 0;
      const place = open[at] as number;
      const node = sessions[place] as NodeRow;
      if (reserved.freeOf(node) <= 0) open.splice(at, 1); // A full session is dropped for the rest of this plan (O2).
      else if (!reserved.spares(node, line.needs) || isClaimed(node)) at++;
      else {
        fitting.turn = place;
        fitting.next = at + 1;
        if (this.isLight(node, line)) fitting.group = { node, count: 1 };
        return this.given(node, line);
      }
    }
    this.isShort ||= sessions.length + fitting.sick.length > 0 && open.length === 0;
    const session = fitting.leaving.length === 0 ? 0 : this.takeLast(fitting, line, isClaimed);
    return session !== 0 || fitting.sick.length === 0 ? session : this.takeSick(fitting, line, isClaimed);
  }

  private isLight({ session, worker }: NodeRow, { needs }: RunLine): boolean {
    return worker !== undefined && this.lightTypesOf(session)?.includes(needs.jobType) === true;
  }

  private mayJoin({ node, count }: NonNullable<Candidates["group"]>, line: RunLine): boolean {
    const { reserved } = this;
    return count < limits.lightGroupMax && this.isLight(node, line) && reserved.freeOf(node) > 0 && reserved.spares(node, line.needs);
  }

  /** Picks one of the workers that exit when idle. The busiest one is tried first (O4). */
  private takeLast(fitting: Candidates, line: RunLine, isClaimed: IsBarred): number {
    const { reserved } = this;
    if (fitting.lastPlan !== this.plan) {
      fitting.lastPlan = this.plan;
      const byFullness = fitting.leaving.map((node) => ({ node, empty: reserved.freeOf(node) / node.slots }));
      fitting.last = byFullness.sort((one, other) => one.empty - other.empty).map(({ node }) => node);
    }
    const { last } = fitting;
    for (let at = 0; at < last.length;) {
      const node = last[at] as NodeRow;
      if (reserved.freeOf(node) <= 0) last.splice(at, 1);
      else if (!reserved.spares(node, line.needs) || isClaimed(node)) at++;
      else return this.given(node, line);
    }
    return 0;
  }

  /** Sick nodes take turns, the emptiest first, because all nodes may be sick from nothing but work. */
  private takeSick(fitting: Candidates, line: RunLine, isClaimed: IsBarred): number {
    const { reserved } = this;
    const { sick } = fitting;
    const usedOf = (node: NodeRow): number => node.slots - reserved.freeOf(node);
    if (fitting.sickPlan !== this.plan) sick.sort((one, other) => usedOf(one) - usedOf(other));
    fitting.sickPlan = this.plan;
    const at = sick.findIndex((node) => reserved.freeOf(node) > 0 && reserved.spares(node, line.needs) && !isClaimed(node));
    if (at < 0) return 0;
    sick.push(...sick.splice(0, at + 1));
    return this.given(sick.at(-1) as NodeRow, line);
  }

  isSick({ session }: NodeRow): boolean {
    return this.fitness?.isLastChoice(session) === true;
  }

  private given({ session }: NodeRow, line: RunLine): number {
    this.reserved.start(session, line, 1);
    this.free--;
    return session;
  }

  private open(fitting: Candidates): void {
    const { sessions, turn } = fitting;
    fitting.plan = this.plan;
    fitting.next = 0;
    fitting.group = undefined;
    fitting.open = [];
    for (let step = 1; step <= sessions.length; step++) {
      const place = (turn + step) % sessions.length;
      if (this.reserved.freeOf(sessions[place] as NodeRow) > 0) fitting.open.push(place);
    }
  }

  /** If the class targets nodes by name, finds their sessions, because pools don't track names. Otherwise returns undefined. */
  private named(needs: ClassSpec): readonly NodeRow[] | undefined {
    const { tags } = needs.placement;
    if (!tags.some(isNodeTag)) return undefined;
    // Look up the node of an every-node copy instead of scanning. Thousands of copies, each with its own class, can be due at once.
    const isCopy = needs.everyNode === true && tags.length === 1;
    return (isCopy ? tags.flatMap((tag) => this.byName.get(nodeInTag(tag)) ?? []) : this.sessions).filter((node) => mayRun(node, needs));
  }

  private readonly findEligible = (needs: ClassSpec): Eligible => {
    const named = this.named(needs);
    // Check the job's requirements once per pool instead of once per session (O1).
    const ids = new Set(named ? [] : this.pools.filter(({ first }) => mayRun(first, needs)).map(({ id }) => id));
    const eligible = (): readonly NodeRow[] => named ?? this.sessions.filter((_, at) => ids.has(this.poolOf[at] as number));
    const shunned = this.fitness?.shunned(needs, () => largeEnough(eligible(), needs)) ?? [];
    const name = `${named ? `sessions ${numbersOf(named)}` : [...ids].join(" ")} without ${numbersOf(shunned)}`;
    let known: readonly NodeRow[] | undefined;
    return { name, shunned, trusted: () => (known ??= eligible().filter((node) => !shunned.includes(node))) };
  };

  private fitting(needs: LineNeeds): Candidates {
    const { byNeeds, byPools } = this.matchesOf(needs);
    const known = byNeeds.get(needs);
    if (known !== undefined) return known;
    const avoids = needs.avoided !== undefined;
    const eligible = avoids ? this.eligibleByNeeds.getOrInsertComputed(needs, this.findEligible) : this.findEligible(needs);
    const { shunned, trusted } = eligible;
    const avoided = avoids ? this.avoidable(trusted(), needs) : [];
    const name = `${eligible.name}, ${numbersOf(avoided)}`;
    let fitting = byPools.get(name);
    if (fitting === undefined) {
      const all = trusted().filter((node) => !avoided.includes(node));
      const [sessions, leaving, sick]: [NodeRow[], NodeRow[], NodeRow[]] = [[], [], []];
      for (const node of all) (this.isSick(node) ? sick : leavesIdle(node) ? leaving : sessions).push(node);
      // Vary the starting point, or the first session would get extra work every time sessions come and go.
      const turn = this.plan % Math.max(1, sessions.length);
      fitting = {
        sessions,
        open: [],
        next: 0,
        turn,
        plan: 0,
        leaving,
        last: [],
        lastPlan: 0,
        sick,
        sickPlan: 0,
        shunned,
        bySize: new Map(),
      };
      byPools.set(name, fitting);
    }
    byNeeds.set(needs, fitting);
    return fitting;
  }

  /** The nodes to avoid, provided that another can take the run (O7). */
  private avoidable(nodes: readonly NodeRow[], needs: LineNeeds): readonly NodeRow[] {
    const hasFailed = ({ number }: NodeRow): boolean => needs.avoided?.includes(number) === true;
    const runs = needs.avoided?.length === 0 ? fitnessLimits.oftenRuns : 1;
    const isDoubtful = (node: NodeRow): boolean => hasFailed(node) || this.fitness?.isFailing(node.session, needs, runs) === true;
    const able = largeEnough([...nodes, ...this.silent.filter((node) => mayRun(node, needs))], needs);
    const isAvoided = [isDoubtful, hasFailed].find((rule) => !able.every(rule));
    return isAvoided === undefined ? [] : nodes.filter(isAvoided);
  }
}

function numbersOf(nodes: readonly NodeRow[]): string {
  return nodes.map(({ session }) => session).join(" ");
}

function largeEnough(nodes: readonly NodeRow[], needs: ClassSpec): readonly NodeRow[] {
  return nodes.filter(({ offer, slots }) => slots > 0 && hasResources({ offer, cpuMilli: 0, memoryMib: 0 }, needs));
}

function leavesIdle({ worker }: NodeRow): boolean {
  return worker?.offer.leavesIdle === true;
}
