// Reads jobs from a complete YAML or JSON document, in Pawl's format or another scheduler's.

import { LineCounter, isMap, isScalar, isSeq, parseAllDocuments, type Document, type Node } from "yaml";
import { isObject } from "../../../base/values.ts";
import { messageOf } from "../../../base/errors.ts";
import type { NewJob } from "../../../client/index.ts";
import { upstreamsFirst } from "../../../client/dependency-order.ts";
import { limits } from "../../../limits.ts";
import { rereadPodScalars } from "../../../kubernetes/notation.ts";
import { RefusedFile, type ImportedFile, type ImportedJob, type RefusedEntry } from "../imported-jobs.ts";
import { listIn, recordIn, textIn } from "../unknown-values.ts";
import { OtherFormats } from "../schedulers/readers.ts";
import type { TranslationOptions } from "../schedulers/translation.ts";
import { YamlCheck } from "./yaml-check.ts";
import { truncateList } from "./yaml-scalars.ts";

type Found = { readonly line: number; readonly value: unknown };
type Values = { readonly values: readonly Found[]; readonly notes: readonly string[]; readonly problems: readonly string[] };

const ALIASES_MAX = 100;
const TOO_MANY_ALIASES = `its aliases repeat a value more than ${ALIASES_MAX} times; use fewer aliases inside anchored values`;

/** JSON is also parsed as YAML, because that parser tracks line numbers. */
export function readDocuments(text: string, name: string, options: TranslationOptions): ImportedFile {
  const others = new OtherFormats(text, name, options);
  const own: ImportedJob[] = [];
  const invalid: RefusedEntry[] = [];
  const read = others.readWhole() ? { values: [], notes: [], problems: [] } : valuesIn(text, name);
  for (const { line, value } of read.values) {
    const origin = { line, text: labelOf(value) };
    if (!isObject(value)) invalid.push({ ...origin, reason: "not a job: expected an object with fields like job_type and schedule" });
    else if (!others.readValue(value, origin)) own.push({ ...origin, job: value as NewJob });
  }
  const { jobs, refused, notes, ...rest } = others.brought();
  const ordered = upstreamsFirst([...own, ...jobs], ({ job, line }) => job.job_id ?? `line ${line}`, upstreamsOf);
  const imported = { ...rest, jobs: ordered, refused: [...invalid, ...refused], notes: [...read.notes, ...notes] };
  // Reject the whole file, because any job could refer to the bad value through a YAML alias.
  if (read.problems.length > 0) throw new RefusedFile(truncateList(read.problems, limits.importErrorsShown).join(";\n"), imported);
  return imported;
}

function upstreamsOf({ job }: ImportedJob): string[] {
  return listIn({ ...job }, "depends_on").map((each) => textIn(recordIn(each), "job_id") ?? "");
}

function labelOf(value: unknown): string {
  if (!isObject(value)) return String(value).slice(0, 80);
  const metadata = recordIn(value, "metadata");
  const name = textIn(value, "job_id") ?? textIn(value, "name") ?? textIn(metadata, "name") ?? textIn(value, "Name");
  return name ?? textIn(value, "kind") ?? Object.keys(value).slice(0, 4).join(", ");
}

function valuesIn(text: string, name: string): Values {
  const counter = new LineCounter();
  // Treat consecutive JSON objects as separate documents. A shell loop, for example, prints its objects this way.
  const separated = /^\s*\{/.test(text) ? text.replace(/\}\s*\n(?=\{)/g, "$&--- ") : text;
  const options = { lineCounter: counter, intAsBigInt: true, merge: true, uniqueKeys: false, prettyErrors: false };
  const documents = [...parseAllDocuments(separated, { ...options, logLevel: "error" })];
  const check = new YamlCheck(separated, counter);
  const values = documents
    .filter((document) => check.check(document))
    .flatMap((document) =>
      itemsOf(document).flatMap((node) => {
        const { line } = counter.linePos(node.range?.[0] ?? 0);
        if (isMap(node) && (node.get("kind") as unknown) === "CronJob") rereadPodScalars(node);
        try {
          return { line, value: plainValue(node.toJS(document, { maxAliasCount: ALIASES_MAX })) };
        } catch (error) {
          // Some problems only show up in `toJS`: bad merge keys, and too many aliases. `toJS` also fails on an unresolved alias, but
          // `check` has already reported that problem.
          const why = /alias count/.test(messageOf(error)) ? TOO_MANY_ALIASES : messageOf(error);
          if (check.problems.size === 0 || !why.startsWith("Unresolved alias")) check.refuse(node.range?.[0] ?? 0, why);
          return [];
        }
      }),
    );
  const problems = [...check.problems].sort(([a], [b]) => a - b).map(([, problem]) => `${name}: ${problem}`);
  return { values, notes: truncateList(check.notes), problems };
}

/**
 * Returns the items of a plain, Kubernetes or AWS CLI list. Any other document is a single item, unless it is empty. Helm can emit empty
 * documents.
 */
function itemsOf({ contents }: Document): readonly Node[] {
  const wrapper = isMap(contents) ? contents : undefined;
  const kind = wrapper?.get("kind");
  const isList = kind === "List" || kind === "CronJobList";
  const items = isList ? wrapper?.get("items") : (wrapper?.get("Rules") ?? wrapper?.get("Schedules") ?? contents);
  // The Kubernetes API sets `kind` only on the list, so add it to each item.
  for (const item of kind === "CronJobList" && isSeq(items) ? items.items.filter(isMap) : []) {
    item.set("kind", "CronJob");
    item.set("apiVersion", "batch/v1");
  }
  if (isSeq<Node>(items)) return items.items;
  return contents === null || (isScalar(contents) && contents.value === null) ? [] : [contents as Node];
}

/** Converts bigints back to numbers. Integers are parsed as bigints so that yaml-check.ts can detect lost precision. */
function plainValue(value: unknown): unknown {
  if (typeof value === "bigint") return Number(value);
  if (Array.isArray(value)) return value.map(plainValue);
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, plainValue(inner)]));
}
