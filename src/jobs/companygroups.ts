// Owns what the groups of a company login stand for. A mapped group is a row among users and tokens (tables/principals.ts), so it is
// judged, logged, backed up and sent to the API like them. Its name contains a space, which no user's or token's name can.

const PREFIX = "group ";

type Granted = { readonly kind: string; readonly name: string; readonly grants: readonly string[] };

export function rowNameOfGroup(group: string): string {
  return PREFIX + group;
}

export function groupOfRow({ name }: Pick<Granted, "name">): string {
  return name.slice(PREFIX.length);
}

/** Returns a function that gives the grants of a member of some groups, sorted and without duplicates. */
export function groupGrantsIn(rows: Iterable<Granted>): (groups: readonly string[]) => readonly string[] {
  const mapped = new Map<string, readonly string[]>();
  for (const row of rows) if (row.kind === "group") mapped.set(groupOfRow(row), row.grants);
  return (groups) => [...new Set(groups.flatMap((group) => mapped.get(group) ?? []))].sort();
}
