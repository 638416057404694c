// Fills the placeholders of templates/summary.md from the recorded figures, so that the summary follows each new measurement.
// `{{record; figure}}` or `{{record; figure; row}}` becomes one number. A comparison's figure becomes one cell for each scheduler.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { shown } from "./figure.ts";
import { APPLICATION, COMPARISON, RECORDS, readRecord } from "./record.ts";

export const COLUMNS: readonly string[] = ["pawl, one node", "pawl, three nodes", "bullmq", "graphile-worker", "pg-boss"];

export function withFigures(template: string): string {
  return template.replaceAll(/\{\{(.+?)\}\}/g, (_, placeholder: string) => {
    const [record = "", figure = "", row] = placeholder.split("; ");
    if (record === "failover") return failoverMs(figure);
    const rows = record === COMPARISON || record === APPLICATION ? COLUMNS : record === RECORDS ? COLUMNS.slice(0, 3) : [row];
    return rows.map((each) => shown(recorded(record, figure, each))).join(" | ");
  });
}

/** That trial has no record, only its table among the results. */
function failoverMs(column: string): string {
  const lines = readFileSync(new URL("templates/results.md", import.meta.url), "utf8").split("\n");
  const cellsOf = (first: string): string[] => lines.find((line) => line.startsWith(`| ${first}`))?.split(/ ?\| ?/) ?? [];
  const cell = cellsOf("first start of a job due after the kill")[cellsOf("from the kill to the").indexOf(column)];
  return cell?.match(/[\d,]+/)?.[0] ?? assert.fail(`the failover trial has no column "${column}"`);
}

export function recorded(record: string, figure: string, row?: string): number {
  const found = readRecord(record)?.figures.find((each) => each.figure === figure && each.of === row);
  assert.ok(found !== undefined, `bench/records/${record}.json has no figure "${figure}"${row === undefined ? "" : ` for "${row}"`}`);
  return found.value;
}
