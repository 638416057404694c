// Owns: the tables of the manual that are made of tables in the code. Each stands in its page between two comments; the first names it.
//   npm run docs      writes them; the test of the manual fails where they are not as they must be
// (T1) Nothing between the comments is written by hand; everything around them is.

import assert from "node:assert/strict";
import { exampleTable } from "../../bench/capacity.ts";
import { costTable, headlineTable, oneLeaderTable, requirementTable, smallMachineTable } from "../../bench/headlines.ts";
import { problems } from "../../src/api/problem.ts";
import type { ErrorCode } from "../../src/base/errors.ts";
import { exitCodeMeanings } from "../../src/cli/exitcodes.ts";
import { allKeys } from "../../src/config/keys.ts";
import { flagOf, variableOf } from "../../src/config/place.ts";
import { formatDuration } from "../../src/base/time.ts";
import { showValue } from "../../src/definition/convert.ts";
import { allFields, leavesOf, shownFields } from "../../src/definition/table.ts";
import type { Field } from "../../src/definition/table.ts";
import { limits } from "../../src/limits.ts";
import { recordedTable } from "../chaos/on-time/record.ts";
import { mutants } from "../mutants/list.ts";
import { timelines } from "../mutants/rules.ts";
import { families } from "../support/exposition.ts";
import { toldMetrics } from "../support/told.ts";
import { bounds, valueOf } from "./limits.ts";
import type { Page } from "./pages.ts";
import { remedies } from "./remedies.ts";
import { dataPlaces, fates } from "../../src/jobs/erasures/commands.ts";

const told = families(await toldMetrics());

const code = (text: string): string => `\`${text}\``;

function table(head: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const line = (cells: readonly (string | number)[]): string => `| ${cells.join(" | ")} |`;
  return [line(head), `|${head.map(() => "---|").join("")}`, ...rows.map(line)].join("\n");
}

/** Codes that never reach a caller of the API: they end a process, or are answered by asking another node. */
const insideOnly: readonly ErrorCode[] = ["not_leader", "config", "too_new", "quarantined", "io"];

/** "H6c" belongs to "H6", "H16.3" to "H16". */
const ruleOf = (timeline: string): string => timeline.replace(/[a-z]$|\.\d+$/, "");

/** What the mutants say of a rule: which mistake was put back where, and what noticed it. */
function mistakes(rule: string): string {
  const rows = timelines.filter((timeline) => ruleOf(timeline) === rule).flatMap((timeline) =>
    mutants.filter(({ rules }) => rules.includes(timeline)).map(({ name, edits, killer }) => {
      const files = [...new Set(edits.map(({ file }) => code(file)))].join(", ");
      return [timeline, name, files, typeof killer === "number" ? "simulator" : code(killer)];
    }));
  return table(["Rule", "Bug", "Inserted in", "Caught by"], rows);
}

/** Beside each histogram is a gauge of its longest, which the page says once for all. */
function metrics(): string {
  const rows = [...told].filter(([name]) => !name.startsWith("pawl_longest_")).map(([name, { type, help, samples }]) => {
    const label = type === "histogram" ? undefined : /\{([a-z_]+)=/.exec([...samples.keys()][0] ?? "")?.[1];
    return [code(label === undefined ? name : `${name}{${label}}`), type, help.replace(/\.$/, "")];
  });
  return table(["Metric", "Type", "Description"], rows);
}

const shownFirst = [...new Set([...shownFields, ...allFields])].filter((field) => allFields.includes(field));

function fieldRow(field: Field): string[] {
  const { path, flag, help, see, optional, otherwise } = field;
  const shown = showValue(field, field.default);
  const isSwitch = field.kind === "boolean" && field.schema?.["enum"] === undefined;
  const isNone = !isSwitch && (optional || !field.default || typeof shown === "object");
  const initial = otherwise ?? (isNone ? "none" : code(String(shown)));
  return [code(path), flag ? code(flag.replace(/ .*/, "")) : "", valuesOf(field), initial, `${help}${see ? ` ([more](${see}))` : ""}`];
}

function valuesOf({ kind, words, schema = {}, minMs = 0, maxMs = limits.timeoutMaxMs }: Field): string {
  const { minimum, maximum, maxLength, description } = schema;
  if (schema["enum"] !== undefined) return code(String(schema["enum"]));
  if (words !== undefined) return words.map(code).join(", ");
  if (kind === "duration") return `${code(formatDuration(minMs))} to ${maxMs / 86_400_000} days`;
  if (kind === "text") return maxLength ? `up to ${maxLength} characters` : String(description).replace(". _ -", "`.`, `_`, `-`");
  if (maximum !== undefined) return `${minimum} to ${maximum.toLocaleString("en-US")}`;
  return kind === "boolean" ? "`true`, `false`" : kind === "tags" ? "a list of strings" : "an object of strings";
}

const tables: Readonly<Record<string, () => string>> = {
  mutants: () => [...new Set(timelines.map(ruleOf))].map((rule) => `## ${rule}\n\n${mistakes(rule)}`).join("\n\n"),
  settings: () => {
    const rows = allKeys.map(({ path, describe, isEnvOnly }) => {
      return [code(path), isEnvOnly ? "none, and not in the file" : code(flagOf(path)), code(variableOf(path)), describe];
    });
    return table(["Setting", "Flag", "Environment variable", "Description"], rows);
  },
  metrics,
  "job fields": () => table(["Field", "Flag", "Values", "Default", "Description"], leavesOf(shownFirst).map(fieldRow)),
  limits: () => {
    const rows = bounds.map(({ what, limit, beyond }) => [what, valueOf(limit), typeof beyond === "string" ? code(beyond) : beyond.text]);
    return table(["Limit", "Value", "When exceeded"], rows);
  },
  capacity: () => {
    const { head, rows } = exampleTable();
    return table(head, rows);
  },
  headlines: () => table(...headlineTable()),
  requirements: () => table(...requirementTable()),
  "one leader": () => table(...oneLeaderTable()),
  "small machine": () => table(...smallMachineTable()),
  costs: () => table(...costTable()),
  outages: () => {
    const { head, rows, caption } = recordedTable();
    return `${table(head, rows)}\n\n${caption}`;
  },
  places: () => {
    const rows = dataPlaces.map(({ name, holds, keep, expiry, erasure }) => [name, holds, fates[keep], fates[expiry], fates[erasure]]);
    return table(["Place", "Holds", "After `keep`", "After expiry", "After an erasure"], rows);
  },
  "exit codes": () => table(["Exit code", "Meaning"], exitCodeMeanings),
  "error codes": () => {
    const told = Object.entries(problems).filter(([name]) => !insideOnly.includes(name as ErrorCode));
    const rows = told.map(([name, { status, title }]) => [code(name), status, title, remedies[name as ErrorCode] ?? assert.fail(name)]);
    return table(["Code", "Status", "Meaning", "What to do"], rows);
  },
};

export const tableNames = Object.keys(tables);

const PLACE = /(<!-- table of ([\w ]+), written by `npm run docs` -->\n)[\s\S]*?(<!-- end of the table -->)/g;

/** The names of the tables that a page has room for. */
export function tablesIn({ text }: Page): string[] {
  return [...text.matchAll(PLACE)].map(([, , name]) => name as string);
}

/** The page with its tables as they must be. */
export function withTables({ text, path }: Page): string {
  return text.replaceAll(PLACE, (_, begin: string, name: string, end: string) => {
    const made = tables[name];
    if (made === undefined) throw new Error(`${path}: there is no table of ${name}; there are ${tableNames.join(", ")}`);
    return `${begin}\n${made()}\n\n${end}`;
  });
}
