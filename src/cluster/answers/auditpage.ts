// Owns: a page of the audit log, newest first. Records are rows by their numbers (jobs/tables/audit.ts).

import { utf8Text } from "../../base/bytes.ts";
import type { Book, StoredAuditRecord } from "../../jobs/auditrecord.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import type { Page, Query } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { ColdPages } from "./stores.ts";

type Asked = Extract<Query, { kind: "audit" }>;

/** A page may be short, even empty, before the end: its cursor goes on. */
export async function auditPage(cold: ColdPages, lastOf: (book: Book) => number, asked: Asked): Promise<Page<StoredAuditRecord>> {
  const { book, limit, cursor, principal, atMs: exactlyMs, fromMs = 0, toMs = Infinity, namespaces } = asked;
  if (exactlyMs !== undefined) return { items: await recordsAt(cold, book, lastOf(book), exactlyMs, limit) };
  const below = cursor === undefined ? lastOf(book) + 1 : Number(cursor) || 0;
  const from = Math.max(1, below - limits.pageMax);
  const range = { gte: coldKeys.audit(book, from), lt: coldKeys.audit(book, below), limit: limits.pageMax };
  const rows = below <= 1 ? [] : await cold.page(range);
  const records = rows.map(([, value]) => JSON.parse(utf8Text(value)) as StoredAuditRecord).reverse();
  const fits = ({ at, principal: by, namespace = "*" }: StoredAuditRecord): boolean => {
    if (namespaces?.includes(namespace) === false) return false;
    const atMs = Date.parse(at);
    return atMs >= fromMs && atMs < toMs && (principal === undefined || by === principal);
  };
  const items = records.filter(fits).slice(0, limit);
  const last = items.length === limit ? (items.at(-1)?.number ?? from) : from;
  const isOver = rows.length === 0 || last <= 1 || Date.parse(records.at(-1)?.at ?? "") < fromMs;
  return isOver ? { items } : { items, cursor: String(last) };
}

/** Bisects by number. Records are nearly in the order of time; where they aren't, this finds fewer, but never a wrong one. */
async function recordsAt(cold: ColdPages, book: Book, last: number, atMs: number, limit: number): Promise<StoredAuditRecord[]> {
  const from = async (first: number, most: number): Promise<StoredAuditRecord[]> => {
    const rows = await cold.page({ gte: coldKeys.audit(book, first), lt: coldKeys.audit(book, first + most), limit: most });
    return rows.map(([, value]) => JSON.parse(utf8Text(value)) as StoredAuditRecord);
  };
  let [low, high] = [Math.max(1, last - limits.auditRecordsMax), last];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const [record] = await from(middle, 1);
    if (record === undefined || Date.parse(record.at) < atMs) low = middle + 1;
    else high = middle;
  }
  return (await from(low, limit)).filter(({ at }) => Date.parse(at) === atMs).reverse();
}
