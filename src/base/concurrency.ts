// Owns: much waiting work done several at once.

/** Does it with all items, at most so many at once, begun in their order. Rejects with the first failure, after which none is begun. */
export async function atOnce<Item>(items: Iterable<Item>, most: number, run: (item: Item) => Promise<void>): Promise<void> {
  const left = each(items);
  const work = async (): Promise<void> => {
    for (const item of left) await run(item);
  };
  await Promise.all(Array.from({ length: most }, work));
}

/** All loops over one generator share its items, and who breaks off ends it for all. */
function* each<Item>(items: Iterable<Item>): Generator<Item, void, undefined> {
  yield* items;
}
