// Owns: jobs in a whole document, YAML or JSON: those of Pawl as they are, those of other schedulers by way of
// otherformats.ts. Long lists do not come by here: source.ts passes them on as they are read.

import { LineCounter, isMap, isScalar, isSeq, parseAllDocuments } from "yaml";
import type { Document, Node, YAMLError } from "yaml";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { NewJob } from "../../client/index.ts";
import { upstreamsFirst } from "../../client/upstreamsfirst.ts";
import type { Brought, BroughtJob, RefusedEntry } from "./brought.ts";
import { isRecord, listIn, recordIn, textIn } from "./fields.ts";
import { OtherFormats } from "./otherformats.ts";
import type { TranslationOptions } from "./translation.ts";

type Found = { readonly line: number; readonly value: unknown };

/** JSON is read as YAML too, whose parser knows the line of each part. */
export function readDocuments(text: string, name: string, options: TranslationOptions): Brought {
  const others = new OtherFormats(text, name, options);
  const own: BroughtJob[] = [];
  const odd: RefusedEntry[] = [];
  for (const { line, value } of others.readWhole() ? [] : valuesIn(text, name)) {
    const origin = { line, text: labelOf(value) };
    if (!isRecord(value)) odd.push({ ...origin, reason: "not a job: expected an object with fields like job_type and schedule" });
    else if (!others.readValue(value, origin)) own.push({ ...origin, job: value as NewJob });
  }
  const { jobs, refused, notes } = others.brought();
  const ordered = upstreamsFirst([...own, ...jobs], ({ job, line }) => job.job_id ?? `line ${line}`, upstreamsOf);
  return { jobs: ordered, refused: [...odd, ...refused], notes };
}

function upstreamsOf({ job }: BroughtJob): string[] {
  return listIn({ ...job }, "depends_on").map((each) => textIn(recordIn(each), "job_id") ?? "");
}

/** How people know it: its name, or its kind. */
function labelOf(value: unknown): string {
  if (!isRecord(value)) return String(value).slice(0, 80);
  const metadata = recordIn(value, "metadata");
  const name = textIn(value, "job_id") ?? textIn(value, "name") ?? textIn(metadata, "name") ?? textIn(value, "Name");
  return name ?? textIn(value, "kind") ?? Object.keys(value).slice(0, 4).join(", ");
}

function* valuesIn(text: string, name: string): Generator<Found, void, undefined> {
  const counter = new LineCounter();
  // JSON objects in a row, as a shell loop prints them, become one document each.
  const separated = /^\s*\{/.test(text) ? text.replace(/\}\s*\n(?=\{)/g, "$&--- ") : text;
  const documents = parseAllDocuments(separated, { lineCounter: counter, intAsBigInt: true, merge: true });
  for (const document of Array.isArray(documents) ? documents : []) {
    const [error] = document.errors;
    if (error !== undefined) throw new PawlError("config", `${name}: ${whatIsWrong(error, text)}`);
    for (const node of itemsOf(document)) {
      const { line } = counter.linePos(node.range?.[0] ?? 0);
      yield { line, value: plainValue(resolved(node, document, `${name}: line ${line}`), name) };
    }
  }
}

/** The parser only notices a wrong alias or merge here. */
function resolved(node: Node, document: Document, place: string): unknown {
  try {
    return node.toJS(document);
  } catch (error) {
    throw new PawlError("config", `${place}: ${messageOf(error)}`, { cause: error });
  }
}

/** The parts of a list, also of one that Kubernetes or the AWS CLI wraps; else the whole. Helm leaves empty documents. */
function itemsOf({ contents }: Document): readonly Node[] {
  const wrapper = isMap(contents) ? contents : undefined;
  const items = wrapper?.get("kind") === "List" ? wrapper.get("items") : (wrapper?.get("Rules") ?? wrapper?.get("Schedules") ?? contents);
  if (isSeq<Node>(items)) return items.items;
  return contents === null || (isScalar(contents) && contents.value === null) ? [] : [contents as Node];
}

function whatIsWrong({ linePos }: YAMLError, text: string): string {
  const [{ line, col } = { line: 1, col: 1 }] = linePos ?? [];
  const own = text.split("\n")[line - 1] ?? "";
  const starred = /:\s+(\*\S*(?:\s+\S+){4,5})\s*$/.exec(own)?.[1];
  if (starred !== undefined) return `line ${line}: a string that starts with * needs quotes in YAML: "${starred}"`;
  if (/^\s*\t/.test(own)) return `line ${line}: YAML must be indented with spaces, not tabs`;
  if (own.includes("\u00a0")) return `line ${line}: found a no-break space, as copied from web pages; retype it`;
  return `line ${line}, column ${col}: syntax error: ${JSON.stringify(own.trim().slice(0, 80))}`;
}

/** Whole numbers come digit by digit, so that none is changed without a word. */
function plainValue(value: unknown, name: string): unknown {
  if (typeof value === "bigint") {
    if (Number.isSafeInteger(Number(value))) return Number(value);
    throw new PawlError("config", `${name}: ${value} has too many digits for a JSON number; write it as a string: "${value}"`);
  }
  if (Array.isArray(value)) return value.map((item) => plainValue(item, name));
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, plainValue(inner, name)]));
}
