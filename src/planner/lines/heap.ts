// A binary heap whose items store their own index, so they can be updated or removed without a search.

/** `at` is the item's index, or -1 if it isn't in a heap. An item can be in only one heap at a time. */
type HeapItem = { at: number };

export class Heap<Item extends HeapItem> {
  private readonly items: Item[] = [];
  private readonly isBefore: (one: Item, other: Item) => boolean;

  constructor(isBefore: (one: Item, other: Item) => boolean) {
    this.isBefore = isBefore;
  }

  get size(): number {
    return this.items.length;
  }

  get first(): Item | undefined {
    return this.items[0];
  }

  /** Inserts an item, or repositions it after its key has changed. */
  place(item: Item): void {
    if (item.at === -1) item.at = this.items.push(item) - 1;
    this.rise(item);
    this.sink(item);
  }

  remove(item: Item): void {
    const { at } = item;
    if (at === -1) return;
    item.at = -1;
    const last = this.items.pop() as Item;
    if (last === item) return;
    this.put(last, at);
    this.place(last);
  }

  private put(item: Item, at: number): void {
    this.items[at] = item;
    item.at = at;
  }

  private rise(item: Item): void {
    while (item.at > 0) {
      const { at } = item;
      const parent = this.items[(at - 1) >> 1] as Item;
      if (!this.isBefore(item, parent)) return;
      this.put(item, parent.at);
      this.put(parent, at);
    }
  }

  private sink(item: Item): void {
    for (;;) {
      const { at } = item;
      const [left, right] = [this.items[2 * at + 1], this.items[2 * at + 2]];
      const least = right !== undefined && this.isBefore(right, left as Item) ? right : left;
      if (least === undefined || !this.isBefore(least, item)) return;
      this.put(item, least.at);
      this.put(least, at);
    }
  }
}
