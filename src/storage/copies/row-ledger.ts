// Compares the rows of a copy with the checkpoint that the copy itself contains, as the scrub will once a node runs on it (H10).

import { assert } from "../../base/errors.ts";
import { HashSum } from "../../jobs/tables/hashsum.ts";
import { limits } from "../../limits.ts";
import type { Kv, KvOp } from "../disk.ts";
import { sealIn } from "../quarantine.ts";
import { checkValue, decodeHeader, decodeSummary, encodeHeader, keys, type Header } from "../state/checkpointformat.ts";
import { BESIDE } from "../state/installmark.ts";

export const COLD = "x/";
export const ROWS_DIFFER = "the rows differ from what the checkpoints wrote: a row is missing, extra or stale";

export class RowLedger {
  /** The caller keeps this up to date, since only it knows what a cold row replaces. */
  readonly coldSum = new HashSum();
  private readonly seals = new Map<string, number>();
  private readonly headers = new Map<string, Header>();
  private tables: readonly string[] = [];

  /** Takes any row but a cold one. Without a value, the row was deleted. */
  note(key: string, value: Uint8Array | undefined): void {
    if (value === undefined) {
      this.seals.delete(key);
      this.headers.delete(key);
      return;
    }
    this.seals.set(key, sealIn(value));
    if (key.startsWith("c/")) this.headers.set(key, decodeHeader(key, value, undefined));
    if (key.startsWith("s/")) this.tables = decodeSummary(key, value).tables.map(({ name }) => name);
  }

  get isEmpty(): boolean {
    return this.seals.size === 0;
  }

  matches(): boolean {
    const newest = this.newest();
    if (newest?.coldSum.text() !== this.coldSum.text()) return false;
    const expected = this.expected(newest);
    return expected.size === this.seals.size && [...expected].every(([key, seal]) => this.seals.get(key) === seal);
  }

  /** The batch after which the checkpoint agrees with the cold rows. It can't replace a lost part of the checkpoint itself. */
  acceptance(): KvOp[] {
    const newest = this.newest();
    assert(newest !== undefined, "only the rows of a checkpoint are accepted");
    const expected = this.expected(newest);
    const strays = [...this.seals.keys()].filter((key) => !expected.has(key)).map((del) => ({ del }));
    return [...strays, { put: keys.header(newest.number), value: encodeHeader({ ...newest, coldSum: this.coldSum }) }];
  }

  newest(): Header | undefined {
    return this.headers.get([...this.headers.keys()].sort().at(-1) ?? "");
  }

  private expected({ number: last, headersFrom, neededFrom, summarySeal }: Header): Map<string, number> {
    const expected = new Map([[keys.summary(last), summarySeal]]);
    for (let number = headersFrom; number <= last; number++) {
      const key = keys.header(number);
      expected.set(key, this.headers.get(keys.header(number + 1))?.previousSeal ?? this.seals.get(key) ?? Number.NaN);
      const header = this.headers.get(key);
      if (header === undefined || number < neededFrom) continue;
      for (const [at, seal] of header.deltas.entries()) expected.set(keys.delta(number, at), seal);
      for (const { table, page, seal } of header.pages) expected.set(keys.page(this.tables[table] ?? "", page), seal);
    }
    return expected;
  }
}

/** Reads a database that nobody writes. Throws PawlError("quarantined") if a row fails its seal. */
export async function ledgerOf(kv: Kv): Promise<RowLedger> {
  const ledger = new RowLedger();
  for (let gt: string | undefined = ""; gt !== undefined;) {
    const rows: [string, Uint8Array][] = await kv.page({ gt, limit: limits.copyPageRows, maxBytes: limits.storageSliceBytes });
    for (const [key, value] of rows) {
      if (key.startsWith(BESIDE)) continue;
      checkValue(key, value);
      if (key.startsWith(COLD)) ledger.coldSum.add(sealIn(value));
      else ledger.note(key, value);
    }
    gt = rows.at(-1)?.[0];
  }
  return ledger;
}
