// Reads a page of the audit log, newest first. Records are keyed by sequence number.

import { MINUTE_MS } from "../../base/duration.ts";
import { utf8Text } from "../../base/bytes.ts";
import type { Book, StoredAuditRecord } from "../../jobs/access/audit-record.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import type { Page, Query } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { auditLabels } from "../../protocol/audit-labels.ts";
import type { ColdPages } from "./stores.ts";

type AuditQuery = Extract<Query, { kind: "audit" }>;

/** A page can be short or even empty and still have a cursor. */
export async function auditPage(cold: ColdPages, lastOf: (book: Book) => number, query: AuditQuery): Promise<Page<StoredAuditRecord>> {
  const { book, limit, cursor, principal, atMs: exactlyMs, fromMs = 0, toMs = Infinity, namespaces } = query;
  if (exactlyMs !== undefined) return { items: await recordsAt(cold, book, lastOf(book), exactlyMs, limit) };
  if (query.minuteOfMs !== undefined) return { items: await minuteUpTo(cold, book, lastOf(book), query.minuteOfMs, limit) };
  const below = cursor === undefined ? lastOf(book) + 1 : Number(cursor) || 0;
  const from = Math.max(1, below - limits.pageMax);
  const range = { gte: coldKeys.audit(book, from), lt: coldKeys.audit(book, below), limit: limits.pageMax };
  const rows = below <= 1 ? [] : await cold.page(range);
  const records = rows.map(([, value]) => JSON.parse(utf8Text(value)) as StoredAuditRecord).reverse();
  const words = query.search?.toLowerCase().split(/\s+/) ?? [];
  const matches = ({ at, principal: by, namespace = "*", action, target, from: address }: StoredAuditRecord): boolean => {
    const text = [by, action, auditLabels[action], target, namespace, address].join(" ").toLowerCase();
    if (!words.every((word) => text.includes(word))) return false;
    if (namespaces?.includes(namespace) === false) return false;
    const atMs = Date.parse(at);
    return atMs >= fromMs && atMs < toMs && (principal === undefined || by === principal);
  };
  const found = records.filter(matches);
  const items = found.slice(0, limit);
  const last = items.length === limit ? (items.at(-1)?.number ?? from) : from;
  const isDone = rows.length === 0 || last <= 1 || (found.length <= limit && Date.parse(records.at(-1)?.at ?? "") < fromMs);
  return isDone ? { items } : { items, cursor: String(last) };
}

async function recordsAt(cold: ColdPages, book: Book, last: number, atMs: number, limit: number): Promise<StoredAuditRecord[]> {
  const records = await recordsFrom(cold, book, await firstSince(cold, book, last, atMs), limit);
  return records.filter(({ at }) => Date.parse(at) === atMs).reverse();
}

async function minuteUpTo(cold: ColdPages, book: Book, last: number, atMs: number, limit: number): Promise<StoredAuditRecord[]> {
  const first = await firstSince(cold, book, last, atMs - (atMs % MINUTE_MS));
  const records = await recordsFrom(cold, book, first, limit);
  const hasStart = first === 1 || first > last - limits.auditRecordsMax + 1;
  const hasEnd = records.length < limit || records.some(({ at }) => Date.parse(at) > atMs);
  return hasStart && hasEnd ? records.filter(({ at }) => Date.parse(at) <= atMs).reverse() : [];
}

/** Binary-searches for the first record at or after `sinceMs`. Records are only roughly in time order, so a few may be missed. */
async function firstSince(cold: ColdPages, book: Book, last: number, sinceMs: number): Promise<number> {
  let [low, high] = [Math.max(1, last - limits.auditRecordsMax), last + 1];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const [record] = await recordsFrom(cold, book, middle, 1);
    if (record === undefined || Date.parse(record.at) < sinceMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

async function recordsFrom(cold: ColdPages, book: Book, first: number, limit: number): Promise<StoredAuditRecord[]> {
  const rows = await cold.page({ gte: coldKeys.audit(book, first), lt: coldKeys.audit(book, first + limit), limit });
  return rows.map(([, value]) => JSON.parse(utf8Text(value)) as StoredAuditRecord);
}
