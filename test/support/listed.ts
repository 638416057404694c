// Reads a list from a real node. One page isn't enough, because a busy node may return a short or empty page with a link to the next.

type Listing<Filter, Item> = { list(filter?: Filter): AsyncIterable<Item> };

/** Follows the links until the list ends or has `limit` items. */
export async function listed<Filter, Item>(listing: Listing<Filter, Item>, filter?: NoInfer<Filter>, limit = Infinity): Promise<Item[]> {
  const items: Item[] = [];
  for await (const item of listing.list(filter)) if (items.push(item) === limit) break;
  return items;
}
