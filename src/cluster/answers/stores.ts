// Owns: what answers read of the disk: records of ended executions, and cold rows by page. src/storage has both; a test may have its own.

import type { HistoryRow } from "../../jobs/history.ts";
import type { FindAt, Found } from "../../storage/history/historysearch.ts";

export interface HistoryReader {
  record(ordinal: number): HistoryRow | undefined;
  /** A part of the search for an execution's record; the next one goes on where it came to. */
  find(sequence: number, from?: FindAt): Found;
  /** Newest first; `next` is the beforeOrdinal to go on with, undefined at the end. */
  scan(question: {
    endingMask?: number;
    jobType?: string | undefined;
    job?: number | undefined;
    fromMs?: number | undefined;
    toMs?: number | undefined;
    beforeOrdinal?: number | undefined;
    limit: number;
  }): { readonly rows: readonly HistoryRow[]; readonly next: number | undefined };
}

type PageBounds = { readonly limit: number; readonly maxBytes?: number };

export interface ColdPages {
  page(range: { gt?: string; gte?: string; lt?: string } & PageBounds): Promise<[string, Uint8Array][]>;
  /** Makes the next lookup of these rows cheap. */
  prefetch?(keys: readonly string[]): Promise<void>;
}

/** A page that reached neither bound has all the rows that were left. */
export function isLastPage(rows: readonly (readonly [string, Uint8Array])[], { limit, maxBytes = Infinity }: PageBounds): boolean {
  return rows.length < limit && rows.reduce((bytes, [, row]) => bytes + row.length, 0) < maxBytes;
}
