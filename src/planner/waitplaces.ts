// Owns: which items of the wheel stand in a line, as links between places. As many places are in use as items wait: each job that ever
// was due costs the leader four bytes for good, where it would cost twelve if its own number were its place.

export class Places {
  /** By place: the item, its line, and the neighbours in it. */
  readonly item: Uint32Array;
  readonly line: Uint32Array;
  readonly after: Uint32Array;
  readonly before: Uint32Array;
  /** By item. A hash table would be smaller, but filling it keeps the leader from the end of a million due jobs for too long. */
  private readonly place: Uint32Array;
  /** The first place that is free again; each names the next one in `after`. And the first that was never used. */
  private free = 0;
  private unused = 1;

  /** Memory that is not used is not taken from the system. */
  constructor(items: number) {
    this.item = new Uint32Array(items + 1);
    this.line = new Uint32Array(items + 1);
    this.after = new Uint32Array(items + 1);
    this.before = new Uint32Array(items + 1);
    this.place = new Uint32Array(items + 1);
  }

  /** 0 for one that stands nowhere. */
  of(item: number): number {
    return this.place[item] as number;
  }

  take(item: number): number {
    const place = this.free === 0 ? this.unused++ : this.free;
    if (place === this.free) this.free = this.after[place] as number;
    this.item[place] = item;
    this.place[item] = place;
    return place;
  }

  leave(place: number): void {
    this.place[this.item[place] as number] = 0;
    this.after[place] = this.free;
    this.free = place;
  }
}
