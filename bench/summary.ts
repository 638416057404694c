// Fills the placeholders of bench/summary.md from the recorded figures, so that the summary follows each new measurement.
// `{{record; figure}}` or `{{record; figure; row}}` becomes one number. A comparison's figure becomes one cell for each scheduler.

import assert from "node:assert/strict";
import { shown } from "./figure.ts";
import { APPLICATION, COMPARISON, RECORDS, readRecord } from "./record.ts";

export const COLUMNS: readonly string[] = ["pawl, one node", "pawl, three nodes", "bullmq", "graphile-worker", "pg-boss"];

export function withFigures(template: string): string {
  return template.replaceAll(/\{\{(.+?)\}\}/g, (_, placeholder: string) => {
    const [record = "", figure = "", row] = placeholder.split("; ");
    const rows = record === COMPARISON || record === APPLICATION ? COLUMNS : record === RECORDS ? COLUMNS.slice(0, 3) : [row];
    return rows.map((each) => shown(recorded(record, figure, each))).join(" | ");
  });
}

export function recorded(record: string, figure: string, row?: string): number {
  const found = readRecord(record)?.figures.find((each) => each.figure === figure && each.of === row);
  assert.ok(found !== undefined, `docs/benchmarks/${record}.json has no figure "${figure}"${row === undefined ? "" : ` for "${row}"`}`);
  return found.value;
}
