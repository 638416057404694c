// Reads a page of secrets, ordered by namespace and name. The ciphertext may be passed to the node's main thread, but must never appear in
// an API response.

import { utf8Text } from "../../base/bytes.ts";
import type { StoredSecret } from "../../jobs/run-secrets.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import type { Page, Query, SecretView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { ColdPages } from "./stores.ts";

type SecretsQuery = Extract<Query, { kind: "secrets" }>;

export async function secretPage(
  cold: ColdPages,
  { namespace, name: only, limit, cursor, namespaces }: SecretsQuery,
): Promise<Page<SecretView>> {
  const { secrets } = coldKeys;
  const prefix = namespace === undefined ? secrets : `${secrets}${namespace}/`;
  const from = cursor === undefined ? { gte: prefix } : { gt: secrets + cursor };
  const items: SecretView[] = [];
  let range = only === undefined ? { ...from, lt: `${prefix}\u{10ffff}` } : { gte: prefix + only, lt: `${prefix}${only}\0` };
  // For a caller limited to some namespaces, read full batches and filter them. There are few enough secrets to scan them all.
  const batchSize = namespaces === undefined ? limit : limits.pageMax;
  for (;;) {
    const rows = await cold.page({ ...range, limit: batchSize });
    for (const [key, value] of rows) {
      const [space = "", name = ""] = key.slice(secrets.length).split("/");
      if (namespaces?.includes(space) === false) continue;
      items.push({ namespace: space, name, ...(JSON.parse(utf8Text(value)) as StoredSecret) });
      if (items.length === limit) return { items, cursor: key.slice(secrets.length) };
    }
    const last = rows.at(-1)?.[0];
    if (last === undefined || rows.length < batchSize) return { items };
    range = { gt: last, lt: range.lt };
  }
}
