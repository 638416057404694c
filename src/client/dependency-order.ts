// Owns: the order in which jobs can be made that run after each other: a job can only name those that are there.

/** As they come, but each behind those of its `upstreamsOf` that are among them. A circle, which no cluster takes, stays one. */
export function upstreamsFirst<T>(items: readonly T[], idOf: (item: T) => string, upstreamsOf: (item: T) => readonly string[]): T[] {
  const byId = new Map(items.toReversed().map((item) => [idOf(item), item]));
  // Not by id: of two items with the same one, neither may get lost.
  const left = new Set(items);
  const ordered: T[] = [];
  for (const item of items) {
    // No recursion: a chain may be as long as all of them.
    const chain = [{ item, before: upstreamsOf(item).values() }];
    if (!left.delete(item)) continue;
    for (let last = chain.at(-1); last !== undefined; last = chain.at(-1)) {
      const next = last.before.next();
      const upstream = next.done === true ? undefined : byId.get(next.value);
      if (next.done === true) ordered.push((chain.pop() as typeof last).item);
      else if (upstream !== undefined && left.delete(upstream)) chain.push({ item: upstream, before: upstreamsOf(upstream).values() });
    }
  }
  return ordered;
}
