// Measures and divides spans of keys by the table files that hold them.

import { overlapping, type KeySpan, type Table } from "./disk/table-format.ts";

export function tableBytesIn(tables: readonly Table[], span: KeySpan): number {
  return overlapping(tables, span).reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Cuts a span into pieces that have about `maxBytes` of tables each. */
export function piecesOf(tables: readonly Table[], span: KeySpan, maxBytes: number): KeySpan[] {
  const pieces: KeySpan[] = [];
  let [from, bytes] = [span.from, 0];
  for (const table of overlapping(tables, span).sort((a, b) => (a.to < b.to ? -1 : 1))) {
    bytes += table.bytes;
    if (bytes < maxBytes || table.to >= span.to) continue;
    pieces.push({ from, to: table.to });
    [from, bytes] = [table.to, 0];
  }
  return [...pieces, { from, to: span.to }];
}
