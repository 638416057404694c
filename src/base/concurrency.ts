// Runs async work with a concurrency limit.

/** Processes the items in order, up to `most` at a time. Rejects on the first failure, and starts no more items after that. */
export async function atOnce<Item>(items: Iterable<Item>, most: number, run: (item: Item) => Promise<void>): Promise<void> {
  const left = each(items);
  const work = async (): Promise<void> => {
    for (const item of left) await run(item);
  };
  await Promise.all(Array.from({ length: most }, work));
}

/** The workers share one generator, so when one of them throws, the generator closes for all. */
function* each<Item>(items: Iterable<Item>): Generator<Item, void, undefined> {
  yield* items;
}
