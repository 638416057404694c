// Maps OIDC groups to grants. Each mapped group is a row in the principals table, alongside users and tokens. The same code therefore
// authorizes, audits and backs up all three, and sends them to the API. The name of a group's row contains a space, so it can't collide
// with the name of a user or token.

const PREFIX = "group ";

type Grantee = { readonly kind: string; readonly name: string; readonly grants: readonly string[] };

export function rowNameOfGroup(group: string): string {
  return PREFIX + group;
}

export function groupOfRow({ name }: Pick<Grantee, "name">): string {
  return name.slice(PREFIX.length);
}

/** Returns a function that maps a user's groups to their grants, sorted and deduplicated. */
export function groupGrantsIn(rows: Iterable<Grantee>): (groups: readonly string[]) => readonly string[] {
  const mapped = new Map<string, readonly string[]>();
  for (const row of rows) if (row.kind === "group") mapped.set(groupOfRow(row), row.grants);
  return (groups) => [...new Set(groups.flatMap((group) => mapped.get(group) ?? []))].sort();
}
