// Owns: the pages in bench/measured/ and the summary in docs/benchmarks.md. Each is made of a template in bench/templates/ and the figures
// that were kept in bench/records/.
//   node bin/run.mjs bench:docs
// (M1) In a text, a line {{figures <name>}} becomes the figures of that record, {{machine}} the machines used, {{benches}} the
//      names of all, and {{comparison}} the table beside other schedulers. {{hardware}} lists the machines without their benchmarks.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { benches, runsOf } from "./benches.ts";
import { type Figure, shown, verdict } from "./figure.ts";
import { comparedName, labelled, plainUnit, rowKind } from "./labels.ts";
import { factsMarkdown, fleetAimsMarkdown, tableMarkdown } from "./peers/table.ts";
import { APPLICATION, COMPARISON, FLEET, POLLING_FLEET, RECORDS, readComparison, readRecord } from "./record.ts";
import type { BenchRecord, ComparisonRecord } from "./record.ts";
import { scalingPicture } from "./scaling-picture.ts";
import { withFigures } from "./summary.ts";

const here = import.meta.dirname;
const summaryFile = join(here, "..", "docs", "benchmarks.md");
const file = join(here, "measured", "results.md");
const partsFile = join(here, "measured", "parts.md");

const SIDE_NAMES: Readonly<Record<string, string>> = { pawl: "Pawl", client: "Pawl's API client", floor: "bare server", bullmq: "BullMQ" };
/** A table with more figures than this, or with a single row, gets a row for each figure instead. */
const COLUMNS_MAX = 8;
/** The profile of `sustained` names places in the source, so it stays in the record. */
const PROFILE_FIGURE = "own time";

type Records = (name: string) => BenchRecord | undefined;

/** docs/benchmarks.md as it must be. */
export function renderedSummary(): string {
  return withFigures(filled(readFileSync(join(here, "templates", "summary.md"), "utf8"), readRecord));
}

/** bench/measured/results.md as it must be. */
export function rendered(records: Records = readRecord, comparison = readComparison(COMPARISON)): string {
  return filled(readFileSync(join(here, "templates", "results.md"), "utf8"), records)
    .replace("{{fleet}}", () => comparisonOf(readComparison(FLEET)))
    .replace("{{fleet aims}}", () => fleetAimsMarkdown(readComparison(FLEET)?.figures ?? []))
    .replace("{{polling fleet}}", () => comparisonOf(readComparison(POLLING_FLEET)))
    .replace("{{records}}", () => comparisonOf(readComparison(RECORDS)))
    .replace("{{application}}", () => comparisonOf(readComparison(APPLICATION), ["handling"]))
    .replace("{{comparison}}", () => comparisonOf(comparison, ["bulk", "handling", "ticking"]));
}

/** bench/measured/parts.md as it must be. */
export function renderedParts(records: Records = readRecord): string {
  return filled(readFileSync(join(here, "templates", "parts.md"), "utf8"), records);
}

/** Leaves out the sides of another build (`--build`). `settings` are those that apply to this workload. */
function comparisonOf(record: ComparisonRecord | undefined, settings: readonly string[] = []): string {
  if (record === undefined) return "*Not measured yet.*";
  const sides = record.sides.filter(({ name }) => !name.startsWith("other-")).map((side) => ({ ...side, name: sideName(side.name) }));
  const figures = record.figures.map((each) => {
    return { ...each, of: sideName(each.of), figure: comparedName(each.figure), unit: plainUnit(each.unit) };
  });
  const table = tableMarkdown(figures, sides.map(({ name }) => name), record.own.map(sideName));
  return [caption(record), table, factsMarkdown(sides, ["versions", "durability", ...settings])].join("\n\n");
}

function sideName(recorded: string): string {
  return recorded.replace(/^[^,]+/, (name) => SIDE_NAMES[name] ?? name);
}

function filled(text: string, records: Records): string {
  return text
    .replaceAll(/^\{\{figures ([\w-]+)\}\}$/gm, (_, name: string) => figuresOf(name, records(name)))
    .replaceAll("{{benches}}", () => benches.map(({ name }) => `\`${name}\``).join(", "))
    .replaceAll("{{machine}}", () => machine(allOf(records)))
    .replaceAll("{{hardware}}", () => hardware(allOf(records)));
}

function allOf(records: Records): BenchRecord[] {
  const names = [...benches.flatMap(runsOf).map(({ name }) => name), FLEET, POLLING_FLEET, RECORDS, APPLICATION, COMPARISON];
  return names.flatMap((name) => records(name) ?? []);
}

function hardware(all: readonly BenchRecord[]): string {
  return [...new Set(all.map(({ machine: on }) => `${on.processor} (${on.cores} cores, ${on.memoryGib} GiB)`))].join(" or ");
}

function machine(all: readonly BenchRecord[]): string {
  const byMachine = Map.groupBy(all, ({ machine: on }) =>
    `${on.processor}, ${on.cores} cores, ${on.memoryGib} GiB, ${on.system}, Node ${on.node}`);
  const [usual, ...others] = [...byMachine].toSorted(([, a], [, b]) => b.length - a.length);
  if (usual === undefined) return "No figures are recorded.";
  const named = others.map(([text, own]) => ` For ${own.map(({ bench }) => `\`${bench}\``).join(", ")}, it was: ${text}.`);
  return `${usual[0]}.${named.join("")}`;
}

function figuresOf(name: string, record: BenchRecord | undefined): string {
  if (record === undefined) return `*Not measured yet: \`${name}\`.*`;
  const figures = record.figures.filter(({ figure }) => figure !== PROFILE_FIGURE).map(labelled);
  const alone = figures.filter((each) => each.of === undefined);
  const tables = [...groups(figures.filter((each) => each.of !== undefined))].map(tableOf);
  return [caption(record), ...(alone.length === 0 ? [] : [listOf(alone)]), ...tables].join("\n\n");
}

type Captioned = Omit<BenchRecord, "figures">;

function caption({ bench, commit, date, seconds, loadBefore, loadAfter, stolen, scale, options, ...rest }: Captioned): string {
  const { nodes: _, ...sizes } = options;
  const asked = Object.entries(sizes).map(([option, value]) => `--${option} ${value}`).join(" ");
  const small = scale === "smoke" ? "**smoke test only, not a real measurement**; " : asked === "" ? "" : `**with ${asked}**; `;
  const taken = stolen === undefined ? "" : `, steal ${stolen} %`;
  const load = `load ${loadBefore} → ${loadAfter}${taken}`;
  return `*${bench}: ${small}${date.slice(0, 10)}, commit ${commit}, ${rest.machine.processor}, ${seconds} s, ${load}.*`;
}

/** Figures of things alike, by their columns: one table for each set of columns. */
function groups(figures: readonly Figure[]): ReadonlyMap<string, ReadonlyMap<string, readonly Figure[]>> {
  const rows = Map.groupBy(figures, ({ of }) => of as string);
  const byColumns = new Map<string, Map<string, readonly Figure[]>>();
  for (const [of, row] of rows) {
    const columns = row.map(headOf).join("\n");
    byColumns.set(columns, (byColumns.get(columns) ?? new Map<string, readonly Figure[]>()).set(of, row));
  }
  return byColumns;
}

function headOf({ figure, unit, aim }: Figure): string {
  const notes = [unit === "×" ? "ratio" : unit, aim === undefined ? "" : `aim: ${aim}`].filter((note) => note !== "");
  return notes.length === 0 ? figure : `${figure} (${notes.join("; ")})`;
}

function tableOf([columns, rows]: readonly [string, ReadonlyMap<string, readonly Figure[]>]): string {
  const heads = columns.split("\n");
  const body = [...rows].map(([of, row]) => [of, ...row.map((each) => marked(each, shown(each.value)))]);
  const [head = [], ...rest] = heads.length > COLUMNS_MAX || rows.size === 1
    ? ["figure", ...heads].map((name, at) => [name, ...body.map((row) => row[at] ?? "")])
    : [[rowKind(body[0]?.[0] ?? ""), ...heads], ...body];
  return [head, head.map(() => "---"), ...rest].map(line).join("\n");
}

function listOf(figures: readonly Figure[]): string {
  const lines = figures.map((each) => {
    return line([each.figure, marked(each, `${shown(each.value)} ${each.unit}`.trimEnd()), each.aim ?? "", verdict(each) ?? ""]);
  });
  return [line(["figure", "value", "aim", "result"]), line(["---", "---", "---", "---"]), ...lines].join("\n");
}

/** What misses its aim is seen at once. */
function marked(each: Figure, text: string): string {
  return verdict(each) === "missed" ? `**${text}**` : text;
}

function line(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`.replaceAll("|  |", "| |");
}

if (import.meta.main) {
  writeFileSync(file, rendered());
  writeFileSync(partsFile, renderedParts());
  writeFileSync(summaryFile, renderedSummary());
  writeFileSync(join(here, "..", "docs", "pictures", "scaling.svg"), scalingPicture());
  process.stdout.write(`${file}\n${partsFile}\n${summaryFile}\n`);
}
