// The two audit logs: `access` for permission and cluster changes, and `work` for job changes. Records are hash-chained, so gaps and
// tampering are detectable. Each log is trimmed separately, so job changes can't evict access records.
// (B1) In `work`, only the first few changes of a kind per minute get their own records. The rest become one summary record, so changing a
//      million jobs doesn't write a million rows.

import { MINUTE_MS } from "../../base/duration.ts";
import { utf8Bytes, type ByteReader, type ByteWriter } from "../../base/bytes.ts";
import { digest } from "../../base/checksum.ts";
import { formatInstant } from "../../base/time.ts";
import { limits } from "../../limits.ts";
import { books, type AuditEvent, type Book, type StoredAuditRecord } from "./audit-record.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

type Chain = { number: number; hash: string };
type Tally = { seen: number; first: AuditEvent | undefined; more: number; last: string };

type Counted = Pick<AuditEvent, "action" | "namespace" | "target">;

const INITIAL_HASH = "";
const newTally = (): Tally => ({ seen: 0, first: undefined, more: 0, last: "" });

export function hashRecord(record: StoredAuditRecord): string {
  return digest(JSON.stringify({ ...record, hash: undefined }));
}

export class Audit {
  private readonly cold: ColdRows;
  private readonly chains: Readonly<Record<Book, Chain>> = {
    access: { number: 0, hash: INITIAL_HASH },
    work: { number: 0, hash: INITIAL_HASH },
  };
  /** The current minute's tallies, keyed by principal, action and namespace. */
  private readonly sums = new Map<string, Tally>();
  private minute = 0;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  last(book: Book): number {
    return this.chains[book].number;
  }

  add(book: Book, event: AuditEvent): void {
    if (book === "access") return this.write(book, event);
    const tally = this.tallyOf(event.atMs, event.principal, event);
    if (tally.seen >= limits.auditWholePerMinute) tally.first ??= event;
    if (this.count(event.atMs, event.principal, event)) return;
    tally.seen++;
    this.write(book, event);
  }

  /** Adds a change of `work` to its summary, if that has begun. Otherwise it returns false, and `add` needs the whole event. */
  count(atMs: number, principal: string, event: Counted): boolean {
    const tally = this.tallyOf(atMs, principal, event);
    if (tally.first === undefined) return false;
    tally.seen++;
    tally.more++;
    tally.last = event.target ?? "";
    return true;
  }

  private tallyOf(atMs: number, principal: string, { action, namespace }: Counted): Tally {
    this.turn(atMs);
    return this.sums.getOrInsertComputed(`${principal} ${action} ${namespace ?? ""}`, newTally);
  }

  /** Writes the summary records once their minute is over (B1). */
  turn(nowMs: number): void {
    const minute = Math.floor(nowMs / MINUTE_MS);
    if (minute === this.minute) return;
    this.minute = minute;
    const sums = [...this.sums].sort(([a], [b]) => (a < b ? -1 : 1));
    this.sums.clear();
    for (const [, { first, more, last }] of sums) if (first !== undefined) this.write("work", { ...first, count: more, until: last });
  }

  private write(book: Book, event: AuditEvent): void {
    const chain = this.chains[book];
    const { hash: previous } = chain;
    chain.number++;
    const { atMs, ...told } = event;
    const record = { number: chain.number, at: formatInstant(atMs), book, ...told, previous };
    chain.hash = hashRecord({ ...record, hash: "" });
    this.cold.add(coldKeys.audit(book, chain.number), utf8Bytes(JSON.stringify({ ...record, hash: chain.hash })));
    if (chain.number > limits.auditRecordsMax) this.cold.del(coldKeys.audit(book, chain.number - limits.auditRecordsMax));
  }

  encode(out: ByteWriter): void {
    for (const book of books) {
      out.u48(this.chains[book].number);
      out.string(this.chains[book].hash);
    }
    out.f64(this.minute);
    const sums = [...this.sums].sort(([a], [b]) => (a < b ? -1 : 1));
    // Encode the tallies as arrays to get the same bytes on every replica. An object's field order can change when it is restored.
    out.string(JSON.stringify(sums.map(([key, { seen, first, more, last }]) => [key, seen, more, last, first ?? null])));
  }

  restore(input: ByteReader): void {
    for (const book of books) Object.assign(this.chains[book], { number: input.u48(), hash: input.string() });
    this.minute = input.f64();
    for (const [key, seen, more, last, first] of JSON.parse(input.string()) as [string, number, number, string, AuditEvent | null][]) {
      this.sums.set(key, { seen, more, last, first: first ?? undefined });
    }
  }
}
