// A set whose members are visited in turn, a few at a time.

export class Rotation<Item> extends Set<Item> {
  /** Stays at the front. A new iterator would first have to pass every deleted entry. */
  private cursor: SetIterator<Item> | undefined;

  /** Returns the members that have waited longest, and moves them to the back. */
  take(max: number): Item[] {
    if (this.size <= max) {
      this.cursor = undefined;
      return [...this];
    }
    const cursor = (this.cursor ??= this.values());
    const taken = Array.from({ length: max }, () => cursor.next().value as Item);
    for (const item of taken) if (this.delete(item)) this.add(item);
    return taken;
  }
}
