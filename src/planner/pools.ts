// Owns: the sessions that may be given work in a plan, grouped by what they carry, and which of them is next.
// (O1) Sessions that take the same jobs are a pool. A class is compared with each pool once, for as long as the sessions stay what they
//      are: neither how many wait nor how many sessions there are makes it more.
// (O2) Slots only become fewer while a plan is made: a session that is full is left out until the next one.
// (O3) Those that fit are taken in turn, and who fits other sessions has another turn: of a few nodes among many the first would get nearly
//      all else.
// (O4) Workers that leave when they have nothing to do are given what all others have no room for, the fullest first, so that the others
//      of them become empty. They are put in order once in a plan, and only if it comes to that.

import { mayRun, spares } from "../jobs/apply/admission.ts";
import type { ClassSpec } from "../definition/spec.ts";
import type { NodeOffer, NodeRow } from "../jobs/tables/nodes.ts";
import type { Line } from "./line.ts";
import type { Reserved } from "./reserved.ts";
import { isNodeTag, nodeInTag } from "../definition/copies.ts";

type Pool = { readonly id: number; readonly first: NodeRow };

/** The sessions of some pools. */
type Fitting = {
  readonly sessions: readonly NodeRow[];
  /** Places in `sessions` of those that are not full, from the one on whose turn it was when the plan began; `next` is a place in there. */
  open: number[];
  next: number;
  turn: number;
  plan: number;
  /** Those that leave when they are idle (O4), and since `lastPlan` who of them is not full, the fullest first. */
  readonly leaving: readonly NodeRow[];
  last: NodeRow[];
  lastPlan: number;
  /** Those that are large enough, by what a run needs: each concurrency key makes a class, and many classes need the same. */
  readonly bySize: Map<string, readonly NodeRow[]>;
};

export class Pools {
  /** Slots that nobody was given yet, of all sessions. */
  free = 0;
  private readonly reserved: Reserved;
  private plan = 0;
  private sessions: readonly NodeRow[] = [];
  /** A row is used again for the next session of its node, and a node tells which types it runs after it has one. */
  private numbers: readonly number[] = [];
  private offers: readonly (NodeOffer | undefined)[] = [];
  private tellTypes = false;
  private nameTags = false;
  private byName = new Map<string, NodeRow>();
  private pools: readonly Pool[] = [];
  private poolOf: readonly number[] = [];
  private byNeeds = new WeakMap<ClassSpec, Fitting>();
  private byPools = new Map<string, Fitting>();
  private suitedFor = new WeakMap<ClassSpec, readonly NodeRow[]>();

  constructor(reserved: Reserved) {
    this.reserved = reserved;
  }

  /** A plan begins, with these sessions. */
  begin(sessions: readonly NodeRow[]): void {
    this.plan++;
    const { numbers, offers } = this;
    const rules = sessions[0]?.rules;
    const isAsBefore = sessions.length === numbers.length && rules?.tellTypes === this.tellTypes && rules.nameTags === this.nameTags;
    if (!isAsBefore || !sessions.every(({ session, offer }, at) => session === numbers[at] && offer === offers[at])) this.group(sessions);
    this.count();
  }

  /** Once more, after slots were freed for the plan. */
  count(): void {
    this.free = 0;
    for (const node of this.sessions) this.free += Math.max(0, this.reserved.freeOf(node));
  }

  private group(sessions: readonly NodeRow[]): void {
    const pools = new Map<string, Pool>();
    this.poolOf = sessions.map((node) => {
      const name = JSON.stringify([node.tags, node.offer?.types, node.worker?.offer.namespaces, node.worker?.takesUnnamed]);
      const pool = pools.get(name) ?? { id: pools.size, first: node };
      pools.set(name, pool);
      return pool.id;
    });
    this.sessions = sessions;
    this.numbers = sessions.map(({ session }) => session);
    this.offers = sessions.map(({ offer }) => offer);
    this.tellTypes = sessions[0]?.rules.tellTypes ?? false;
    this.nameTags = sessions[0]?.rules.nameTags ?? false;
    this.byName = new Map(sessions.map((node) => [node.id, node]));
    this.pools = [...pools.values()];
    this.byNeeds = new WeakMap();
    this.byPools = new Map();
    this.suitedFor = new WeakMap();
  }

  /** The sessions that could run it if they ran nothing else. */
  suited(needs: ClassSpec): readonly NodeRow[] {
    const known = this.suitedFor.get(needs);
    if (known !== undefined) return known;
    const { sessions, leaving, bySize } = this.fitting(needs);
    const size = `${needs.resources?.cpuMilli} ${needs.resources?.memoryMib}`;
    const isLarge = ({ offer, slots }: NodeRow): boolean => slots > 0 && spares({ offer, cpuMilli: 0, memoryMib: 0 }, needs);
    const suited = bySize.get(size) ?? [...sessions, ...leaving].filter(isLarge);
    bySize.set(size, suited);
    this.suitedFor.set(needs, suited);
    return suited;
  }

  /** Gives a slot of a session, and what those of the line need, to one of them; 0 for none. */
  take(line: Line, isClaimed: (node: NodeRow) => boolean = () => false): number {
    const { reserved } = this;
    const fitting = this.fitting(line.needs);
    if (fitting.plan !== this.plan) this.open(fitting);
    const { sessions, open } = fitting;
    let at = fitting.next;
    for (let left = open.length; left > 0; left--) {
      if (at >= open.length) at = 0;
      const place = open[at] as number;
      const node = sessions[place] as NodeRow;
      if (reserved.freeOf(node) <= 0) open.splice(at, 1); // (O2)
      else if (!reserved.spares(node, line.needs) || isClaimed(node)) at++;
      else {
        fitting.turn = place;
        fitting.next = at + 1;
        return this.given(node, line);
      }
    }
    return fitting.leaving.length === 0 ? 0 : this.takeLast(fitting, line, isClaimed);
  }

  /** (O4) */
  private takeLast(fitting: Fitting, line: Line, isClaimed: (node: NodeRow) => boolean): number {
    const { reserved } = this;
    if (fitting.lastPlan !== this.plan) {
      fitting.lastPlan = this.plan;
      const byFullness = fitting.leaving.map((node) => ({ node, empty: reserved.freeOf(node) / node.slots }));
      fitting.last = byFullness.sort((one, other) => one.empty - other.empty).map(({ node }) => node);
    }
    const { last } = fitting;
    for (let at = 0; at < last.length;) {
      const node = last[at] as NodeRow;
      if (reserved.freeOf(node) <= 0) last.splice(at, 1); // (O2)
      else if (!reserved.spares(node, line.needs) || isClaimed(node)) at++;
      else return this.given(node, line);
    }
    return 0;
  }

  private given({ session }: NodeRow, line: Line): number {
    this.reserved.start(session, line, 1);
    this.free--;
    return session;
  }

  private open(fitting: Fitting): void {
    const { sessions, turn } = fitting;
    fitting.plan = this.plan;
    fitting.next = 0;
    fitting.open = [];
    for (let step = 1; step <= sessions.length; step++) {
      const place = (turn + step) % sessions.length;
      if (this.reserved.freeOf(sessions[place] as NodeRow) > 0) fitting.open.push(place);
    }
  }

  /** The sessions for a class that names nodes, which are in no pool by their names; undefined for other classes. */
  private named(needs: ClassSpec): readonly NodeRow[] | undefined {
    const { tags } = needs.placement;
    if (!tags.some(isNodeTag)) return undefined;
    // Thousands of copies can be due together, each with a class of its own.
    const isCopy = needs.everyNode === true && tags.length === 1;
    return (isCopy ? tags.flatMap((tag) => this.byName.get(nodeInTag(tag)) ?? []) : this.sessions).filter((node) => mayRun(node, needs));
  }

  private fitting(needs: ClassSpec): Fitting {
    const known = this.byNeeds.get(needs);
    if (known !== undefined) return known;
    const named = this.named(needs);
    const ids = new Set(named ? [] : this.pools.filter(({ first }) => mayRun(first, needs)).map(({ id }) => id)); // (O1)
    const name = named ? `sessions ${named.map(({ session }) => session).join(" ")}` : [...ids].join(" ");
    let fitting = this.byPools.get(name);
    if (fitting === undefined) {
      const all = named ?? this.sessions.filter((_, at) => ids.has(this.poolOf[at] as number));
      const leaving = all.filter(leavesIdle);
      const sessions = leaving.length === 0 ? all : all.filter((node) => !leavesIdle(node));
      // Sessions come and go: who begins with the first one each time gives it the most.
      const turn = this.plan % Math.max(1, sessions.length);
      fitting = { sessions, open: [], next: 0, turn, plan: 0, leaving, last: [], lastPlan: 0, bySize: new Map() };
      this.byPools.set(name, fitting);
    }
    this.byNeeds.set(needs, fitting);
    return fitting;
  }
}

function leavesIdle({ worker }: NodeRow): boolean {
  return worker?.offer.leavesIdle === true;
}
