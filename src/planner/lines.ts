// Owns: who waits to start, in which order, in the leader's memory. Items of the wheel are read once and stand in a line with those that
// have the same policies; lines with the same queue, priority and needs form a flow; flows share the starts (shares.ts).
// - A line is in due order. What was proposed in vain goes back to its front.
// - Executions that are ready go before due times, and else the earliest head is next, so that among lines of a flow due order holds.
// (L3) A line whose key is full is parked, and so is a due time whose job is full: each is looked at again when an execution of that
//      key or job has ended. Since that may be missed, and limits may change, the first of those parked are looked at again all the time.
// (L4) An execution takes of its node what the definition says that it runs (H12). Where its job needs something else by now, it stands
//      in a line with those that need as much as it does: it would be asked for in vain, or wait behind who needs more.

import type { ShardClass } from "../jobs/tables/classes.ts";
import type { ConcurrencyKey } from "../jobs/tables/groups.ts";
import type { ClassSpec, ResourcesSpec } from "../definition/spec.ts";
import type { State } from "../jobs/state.ts";
import { limits } from "../limits.ts";
import { Line, Standing } from "./line.ts";
import { Places } from "./waitplaces.ts";
import { Shares } from "./shares.ts";

export class Lines {
  readonly shares: Shares;
  private readonly state: State;
  private readonly places: Places;
  private readonly lines: Standing[];
  private readonly freeIds: number[] = [];
  /** By reference of the class, twice: due times, ready executions. */
  private readonly byClass: Line[] = [];
  /** Of executions that need something else than their class does (L4), by both. */
  private readonly pinned = new Map<string, Line>();
  /** Due times, and queued executions, whose job is full. */
  private readonly full = new Standing(1);
  private readonly keyed = new Map<ConcurrencyKey, Line[]>();

  private readonly isDue: (item: number) => boolean;

  constructor(state: State, isDue: (item: number) => boolean) {
    this.state = state;
    this.isDue = isDue;
    const places = new Places(state.memory.items);
    this.places = places;
    this.shares = new Shares((place) => this.waitingSinceMs(places.item[place] as number));
    this.lines = [this.full, this.full];
  }

  /** Whether anybody is parked. */
  get hasParked(): boolean {
    return this.full.count > 0 || this.keyed.size > 0;
  }

  /** Whether somebody is parked for this key. */
  waitsFor(key: ConcurrencyKey | undefined): boolean {
    return key !== undefined && this.keyed.has(key);
  }

  /** Each with those who stand in it, for who counts them (waits.ts); one that is a Standing alone has due times whose job is full. */
  get all(): readonly Standing[] {
    return this.lines;
  }

  /** The first ones of a line, but for those that are due no more: their jobs may be gone. */
  *firstOf(line: Standing, most: number): Generator<number> {
    const { item, after } = this.places;
    for (let place = line.first, left = most; place !== 0 && left > 0; left--) {
      if (this.isDue(item[place] as number)) yield item[place] as number;
      place = after[place] as number;
    }
  }

  /** The first item of a line; 0 for none. */
  head(line: Line): number {
    return this.places.item[line.first] as number;
  }

  /** An item that is due joins the line of its class; `inFront` of those that came later. One that stands in it already stays. */
  enter(item: number, inFront = false): void {
    const line = this.lineFor(item);
    const present = this.places.of(item);
    if (present !== 0 && this.places.line[present] === line.id) return;
    if (present !== 0) this.leaveFrom(present);
    const place = this.places.take(item);
    if (inFront) this.prepend(line, place);
    else this.append(line, place);
    this.placed(line);
  }

  /** Since when an item has waited. A due time that became a queued execution is as old as it was. */
  waitingSinceMs(item: number): number {
    const { live, memory } = this.state;
    const slot = this.state.liveOfItem(item);
    const wasDueTime = slot !== 0 && live.attempt[slot] === 0 && !live.isOfPast(slot);
    return (wasDueTime ? live.scheduledAtMs[slot] : memory.dueAtMs[item]) as number;
  }

  lineFor(item: number): Line {
    const { state } = this;
    const slot = state.liveOfItem(item);
    const job = slot === 0 ? item : (state.live.job[slot] as number);
    const shared = state.classOf(job);
    const isPinned = slot !== 0 && state.live.version[slot] !== state.jobs.revision[job];
    const { resources } = isPinned ? state.classOfLive(slot) : shared.spec;
    if (!isSame(resources, shared.spec.resources)) return this.pinnedLine(state.jobs.class[job] as number, shared, resources);
    const place = 2 * (state.jobs.class[job] as number) + (slot === 0 ? 0 : 1);
    const known = this.byClass[place];
    if (known !== undefined && known.shared === shared) return known;
    if (known !== undefined) this.end(known);
    const made = this.make(shared, shared.spec, slot !== 0);
    this.byClass[place] = made;
    return made;
  }

  private make(shared: ShardClass, needs: ClassSpec, isReady: boolean): Line {
    const made = new Line(this.freeIds.pop() ?? this.lines.length, shared, needs, this.shares.flow(shared, needs, isReady));
    this.lines[made.id] = made;
    return made;
  }

  /** (L4) Of few: it is over as soon as nobody stands in it. */
  private pinnedLine(of: number, shared: ShardClass, resources: ResourcesSpec | undefined): Line {
    const name = `${of} ${resources?.cpuMilli} ${resources?.memoryMib}`;
    const known = this.pinned.get(name);
    if (known !== undefined && known.shared === shared) return known;
    const made = this.make(shared, { ...shared.spec, resources }, true);
    made.isOver = true;
    made.pinnedAs = name;
    this.pinned.set(name, made);
    return made;
  }

  /** The class of this line is none any more; its reference may be that of another one. */
  private end(line: Line): void {
    line.isOver = true;
    if (line.count === 0) this.freeIds.push(line.id);
  }

  private append(line: Standing, place: number): void {
    const { after, before } = this.places;
    before[place] = line.last;
    after[place] = 0;
    if (line.last === 0) line.first = place;
    else after[line.last] = place;
    line.last = place;
    this.places.line[place] = line.id;
    line.count++;
  }

  private prepend(line: Standing, place: number): void {
    const { after, before } = this.places;
    after[place] = line.first;
    before[place] = 0;
    if (line.first === 0) line.last = place;
    else before[line.first] = place;
    line.first = place;
    this.places.line[place] = line.id;
    line.count++;
  }

  /** Takes the first item out of its line. */
  shift(line: Line): void {
    this.leaveFrom(line.first);
  }

  private leaveFrom(place: number): void {
    const { after, before } = this.places;
    const line = this.lines[this.places.line[place] as number] as Standing;
    const next = after[place] as number;
    const last = before[place] as number;
    if (last === 0) line.first = next;
    else after[last] = next;
    if (next === 0) line.last = last;
    else before[next] = last;
    this.places.leave(place);
    line.count--;
    if (!(line instanceof Line)) return;
    this.placed(line);
    if (!line.isOver || line.count > 0) return;
    this.freeIds.push(line.id);
    if (this.pinned.get(line.pinnedAs) === line) this.pinned.delete(line.pinnedAs);
  }

  /** The head of a line may have changed. */
  private placed(line: Line): void {
    if (!line.isParked) this.shares.placed(line);
  }

  /** The job of the first one in this line is full (L3). */
  park(line: Line): void {
    const item = this.head(line);
    this.shift(line);
    this.append(this.full, this.places.take(item));
  }

  /** The key of this line is full (L3). */
  parkLine(line: Line): void {
    const key = line.shared.key as ConcurrencyKey;
    const others = this.keyed.get(key);
    this.shares.removed(line);
    line.isParked = true;
    if (others) others.push(line);
    else this.keyed.set(key, [line]);
  }

  /** An execution of this job has ended, or left its place. */
  ended(job: number): void {
    if (this.full.count === 0) return;
    this.back(this.places.of(job));
    const { jobs, live } = this.state;
    let oldest = 0;
    for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
      const place = this.places.of(this.state.itemOfLive(slot));
      if (this.places.line[place] === this.full.id && place !== 0) oldest = place;
    }
    this.back(oldest);
  }

  /** A parked one goes back into its line, if it is still due. */
  private back(place: number): void {
    if (place === 0 || this.places.line[place] !== this.full.id) return;
    const item = this.places.item[place] as number;
    this.leaveFrom(place);
    if (this.isDue(item)) this.enter(item);
  }

  /** One with this key has ended, or left its place. */
  reopen(key: ConcurrencyKey): void {
    const lines = this.keyed.get(key);
    if (lines === undefined) return;
    this.keyed.delete(key);
    for (const line of lines) {
      line.isParked = false;
      this.shares.placed(line, true);
    }
  }

  /** The first of those parked get another look (L3). */
  lookAgain(): void {
    for (let left = Math.min(this.full.count, limits.parkedLooksMax); left > 0; left--) this.back(this.full.first);
    let left = limits.parkedLooksMax;
    for (const key of this.keyed.keys()) {
      if (left-- === 0) return;
      this.reopen(key);
    }
  }
}

function isSame(one: ResourcesSpec | undefined, other: ResourcesSpec | undefined): boolean {
  return one === other || (one?.cpuMilli === other?.cpuMilli && one?.memoryMib === other?.memoryMib);
}
