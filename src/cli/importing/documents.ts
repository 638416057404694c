// Owns: jobs in a whole document, YAML or JSON: those of Pawl as they are, those of Kubernetes and Dkron translated, others refused with
// the name of what they are. Long lists do not come by here: source.ts passes them on as they are read.

import { LineCounter, isMap, isSeq, parseAllDocuments } from "yaml";
import type { Document, Node, YAMLError } from "yaml";
import { PawlError } from "../../base/errors.ts";
import type { NewJob } from "../../client/index.ts";
import { upstreamsFirst } from "../../client/upstreamsfirst.ts";
import type { Brought, BroughtJob, RefusedEntry, SourceLine } from "./brought.ts";
import { dkronJobOf, isDkron } from "./dkron.ts";
import { isRecord, listIn, recordIn, textIn } from "./fields.ts";
import { foreignValue } from "./foreign.ts";
import { cronJobOf, isCronJob } from "./kubernetes.ts";
import type { CronJobReading } from "./kubernetes.ts";

type Found = { readonly line: number; readonly value: unknown };

/** JSON is read as YAML too, whose parser knows the line of each part. */
export function readDocuments(text: string, name: string): Brought {
  const jobs: BroughtJob[] = [];
  const refused: RefusedEntry[] = [];
  const notes: string[] = [];
  for (const { line, value } of valuesIn(text, name)) {
    const origin = { line, text: labelOf(value) };
    const read = readValue(value, origin);
    if ("reason" in read) refused.push({ ...origin, reason: read.reason });
    else jobs.push({ ...origin, job: read.job });
    if ("note" in read) notes.push(read.note);
  }
  return { jobs: upstreamsFirst(jobs, ({ job, line }) => job.job_id ?? `line ${line}`, upstreamsOf), refused, notes };
}

function upstreamsOf({ job }: BroughtJob): string[] {
  return listIn({ ...job }, "depends_on").map((each) => textIn(recordIn(each), "job_id") ?? "");
}

function readValue(value: unknown, { line }: SourceLine): CronJobReading {
  try {
    if (!isRecord(value)) return { reason: "it is no job: a job is a set of fields like job_type and schedule" };
    if (isCronJob(value)) return cronJobOf(value);
    if (isDkron(value)) return dkronJobOf(value);
    const reason = foreignValue(value);
    return reason === undefined ? { job: value as NewJob } : { reason };
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    return { reason: `line ${line}: ${error.message}` };
  }
}

/** How people know it: its name, or its kind. */
function labelOf(value: unknown): string {
  if (!isRecord(value)) return String(value).slice(0, 80);
  const metadata = isRecord(value["metadata"]) ? value["metadata"] : value;
  const name = textIn(value, "job_id") ?? textIn(metadata, "name") ?? textIn(value, "Name") ?? textIn(value, "kind");
  return name ?? Object.keys(value).slice(0, 4).join(", ");
}

function* valuesIn(text: string, name: string): Generator<Found, void, undefined> {
  const counter = new LineCounter();
  const documents = parseAllDocuments(text, { lineCounter: counter, intAsBigInt: true });
  for (const document of Array.isArray(documents) ? documents : []) {
    const [error] = document.errors;
    if (error !== undefined) throw new PawlError("config", `${name}: ${whatIsWrong(error, text)}`);
    for (const node of itemsOf(document)) {
      yield { line: counter.linePos(node.range?.[0] ?? 0).line, value: plainValue(node.toJS(document), name) };
    }
  }
}

/** The parts of a list, also of one that Kubernetes wraps; else the whole. */
function itemsOf({ contents }: Document): readonly Node[] {
  const items = isMap(contents) && contents.get("kind") === "List" ? contents.get("items") : contents;
  if (isSeq<Node>(items)) return items.items;
  return contents === null ? [] : [contents as Node];
}

function whatIsWrong({ linePos }: YAMLError, text: string): string {
  const [{ line, col } = { line: 1, col: 1 }] = linePos ?? [];
  const own = text.split("\n")[line - 1] ?? "";
  const starred = /:\s+(\*\S*(?:\s+\S+){4,5})\s*$/.exec(own)?.[1];
  if (starred !== undefined) return `line ${line}: a text that begins with * needs quotes in YAML: "${starred}"`;
  if (/^\s*\t/.test(own)) return `line ${line}: YAML is indented with spaces, not with tabs`;
  if (own.includes("\u00a0")) return `line ${line}: a space in it is a no-break space, as web pages have them; type it anew`;
  return `line ${line}, column ${col}: not well-formed here: ${JSON.stringify(own.trim().slice(0, 80))}`;
}

/** Whole numbers come digit by digit, so that none is changed without a word. */
function plainValue(value: unknown, name: string): unknown {
  if (typeof value === "bigint") {
    if (Number.isSafeInteger(Number(value))) return Number(value);
    throw new PawlError("config", `${name}: ${value} has more digits than a JSON number keeps; write it as a text: "${value}"`);
  }
  if (Array.isArray(value)) return value.map((item) => plainValue(item, name));
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, plainValue(inner, name)]));
}
