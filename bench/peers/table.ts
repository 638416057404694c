// Owns: how the comparison is shown: what each side is and batches, a row for each figure, and how many times Pawl is ahead.

import { shown } from "../figure.ts";
import type { Facts } from "./side.ts";
import { type Figure, median } from "./works.ts";

const FACTS = [
  ["versions", "versions"], ["durability", "durability"], ["bulk", "bulk submit"], ["handling", "handling"], ["ticking", "every second"],
] as const;

/** How many times `mine` is ahead of `theirs`: above 1 is better, whatever better means for the figure. */
export function advantage(mine: Figure, theirs: Figure): number {
  return mine.better === "higher" ? mine.value / theirs.value : theirs.value / mine.value;
}

function ratio(value: number): string {
  return value >= 10 ? Math.round(value).toLocaleString("en") : value.toPrecision(2);
}

export function factsText(sides: readonly Facts[]): string {
  return sides.map((facts) => `${facts.name}\n${FACTS.map(([key, name]) => `  ${name.padEnd(13)}${facts[key]}\n`).join("")}`).join("");
}

/** A column for each side; below a peer's value how many times Pawl is ahead of it, for each of its own sides that was measured. */
export function tableText(figures: readonly Figure[], sides: readonly string[], own: readonly string[]): string {
  return aligned(rowsOf(figures, sides, own));
}

/** The same for a page. */
export function tableMarkdown(figures: readonly Figure[], sides: readonly string[], own: readonly string[]): string {
  const [, ...rows] = rowsOf(figures, sides, own);
  const named = rows.map(([name = "", ...cells]) => name === ""
    ? ["↳ Pawl's advantage: one node, three nodes", ...cells.map((cell) => cell.replace(" ", ", ").replaceAll(/x([\d.,]*\d)/g, "$1×"))]
    : [name.replace(/, ([^,]+)$/, " ($1)"), ...cells]);
  return markdown(["figure", ...sides], named);
}

export function factsMarkdown(sides: readonly Facts[], keys: readonly string[]): string {
  const columns = FACTS.filter(([key]) => keys.includes(key));
  const rows = sides.map((facts) => [facts.name, ...columns.map(([key]) => facts[key])]);
  return markdown(["scheduler", ...columns.map(([, name]) => name)], rows);
}

const FLEET_AIMS = [
  ["time to the handler, p50", "from enqueue to the handler, p50", { "one node": 1, "three nodes": 3 }],
  ["time to the handler, p95", "from enqueue to the handler, p95", { "one node": 1, "three nodes": 3 }],
  ["all processor time", "with producers and workers", { "one node": 0.8, "three nodes": 1 }],
] as const;

/** Pawl's figures at the fleet's full rate, divided by BullMQ's. */
export function fleetAimsMarkdown(figures: readonly Figure[]): string {
  const rows = FLEET_AIMS.flatMap(([name, recorded, aims]) => Object.entries(aims).flatMap(([nodes, aim]) => {
    const row = figures.filter(({ figure }) => figure === `Fleet at 1,157 jobs/s, ${recorded}`);
    const [mine, theirs] = [`pawl, ${nodes}`, "bullmq"].map((side) => row.find(({ of }) => of === side));
    if (mine?.rounds === undefined || theirs === undefined) return [];
    const paired = mine.rounds.map((value, at) => value / Number(theirs.rounds?.[at]));
    const judged = [mine.value / theirs.value, median(paired)].map((value) => (value > aim ? `**${shown(value)}**` : shown(value)));
    return [[`${name}, ${nodes}`, `<= ${aim}`, ...judged, `${shown(Math.min(...paired))} to ${shown(Math.max(...paired))}`]];
  }));
  return markdown(["Pawl divided by BullMQ", "aim", "from the medians above", "round by round, median", "round by round, range"], rows);
}

function markdown(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`.replaceAll(/\|  (?=\|)/g, "| ")).join("\n");
}

function rowsOf(figures: readonly Figure[], sides: readonly string[], own: readonly string[]): readonly (readonly string[])[] {
  const names = [...new Set(figures.map(({ figure, unit }) => `${figure}, ${unit}`))];
  const cell = (name: string, side: string): Figure | undefined =>
    figures.find((each) => each.of === side && `${each.figure}, ${each.unit}` === name);
  const rows = names.flatMap((name) => {
    const values = sides.map((side) => cell(name, side));
    const mine = own.map((side) => cell(name, side));
    const ratios = values.map((theirs) => (theirs === undefined || own.includes(theirs.of) ? "" : ratiosText(mine, theirs)));
    const row = [name, ...values.map((each) => (each === undefined ? "-" : shown(each.value)))];
    return ratios.every((each) => each === "") ? [row] : [row, ["", ...ratios]];
  });
  return [["", ...sides], ...rows];
}

function ratiosText(mine: readonly (Figure | undefined)[], theirs: Figure): string {
  return mine.flatMap((each) => (each === undefined ? [] : [`x${ratio(advantage(each, theirs))}`])).join(" ");
}

function aligned(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const line = (row: readonly string[]): string =>
    row.map((text, column) => (column === 0 ? text.padEnd(widths[column] ?? 0) : text.padStart(widths[column] ?? 0))).join("  ");
  return rows.map((row) => `${line(row).trimEnd()}\n`).join("");
}
