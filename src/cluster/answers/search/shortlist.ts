// Keeps the first few items of a sort order, without holding the rest. Items that compare as equal are kept once.

export class Shortlist<T> {
  readonly items: T[] = [];
  /** Whether an item was dropped for lack of room. */
  isMore = false;
  private readonly size: number;
  private readonly compare: (a: T, b: T) => number;

  constructor(size: number, compare: (a: T, b: T) => number) {
    this.size = size;
    this.compare = compare;
  }

  /** Whether it comes too late to be kept. */
  isBeyond(item: T): boolean {
    return this.isMore && this.compare(item, this.items[this.items.length - 1] as T) >= 0;
  }

  /** Whether adding it would change anything. */
  isNews(item: T): boolean {
    const { items, compare } = this;
    return !this.isBeyond(item) && items.every((each) => compare(item, each) !== 0);
  }

  add(item: T): void {
    const { items, compare } = this;
    if (this.isBeyond(item)) return;
    let low = 0;
    for (let high = items.length; low < high;) {
      const middle = (low + high) >>> 1;
      const order = compare(item, items[middle] as T);
      if (order === 0) return;
      if (order < 0) high = middle;
      else low = middle + 1;
    }
    items.splice(low, 0, item);
    if (items.length <= this.size) return;
    items.pop();
    this.isMore = true;
  }
}

export function ascending<T extends string | number>(a: T, b: T): number {
  return a < b ? -1 : Number(a > b);
}
