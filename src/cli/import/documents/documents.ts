// Reads jobs from a complete YAML or JSON document, in Pawl's format or another scheduler's.

import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  type Alias,
  type Document,
  type Node,
  type Pair,
  type Scalar,
  type YAMLError,
} from "yaml";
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
import { FREE_FIELDS, notFinite, scalarIssue, truncateList } from "./yaml-scalars.ts";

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

/** Converts bigints back to numbers. Integers are parsed as bigints so that the check can detect lost precision. */
function plainValue(value: unknown): unknown {
  if (typeof value === "bigint") return Number(value);
  if (Array.isArray(value)) return value.map(plainValue);
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, plainValue(inner)]));
}

// Checks parsed YAML for values that may not mean what their author intended, and rewords the parser's errors.

/** `height` is the nesting depth of the anchored value. It is undefined while that value is still being read. */
type Anchor = { height: number | undefined; isUsed: boolean; readonly node: Node; readonly isFree: boolean };

const JSON_TAG = /^tag:yaml\.org,2002:(?:str|int|float|bool|null|map|seq|merge)$/;
/** Allows a few extra levels, because a job may be nested inside lists and other objects in the file. */
const DEPTH_MAX = limits.valueMaxDepth + 4;
const TOO_DEEP = `nested deeper than ${limits.valueMaxDepth} levels`;
const NO_VALUE = "a key here has no value; inside { }, put text with a comma in quotes, and a space after each key's colon";
const UNUSED_ANCHOR = "a word that starts with & is a YAML anchor, and nothing refers to this one; if it is text, put it in quotes";
const TAG = "a value that starts with ! is a YAML tag, which Pawl doesn't support; if it is text, put it in quotes";

export class YamlCheck {
  /** Holds only the first problem on each line, since it usually causes the others. */
  readonly problems = new Map<number, string>();
  readonly notes: string[] = [];
  private readonly text: string;
  private readonly counter: LineCounter;
  private anchors = new Map<string, Anchor>();
  private isBounded = true;

  constructor(text: string, counter: LineCounter) {
    this.text = text;
    this.counter = counter;
  }

  /** Returns whether the document can be converted to values. Also restores keys and dates to their source text. */
  check({ errors, warnings, contents }: Document): boolean {
    // Report only the first syntax error, because the later ones are misleading.
    const [error] = errors;
    if (error !== undefined) {
      this.refuseSyntax(error);
      return false;
    }
    this.isBounded = true;
    for (const { code, pos } of warnings) {
      if (code === "TAG_RESOLVE_FAILED") this.refuse(pos[0], TAG);
      if (code === "BAD_DIRECTIVE") this.note(pos[0], "this YAML directive is unknown, and was ignored");
    }
    this.anchors = new Map();
    this.heightOf(contents, 0, false);
    for (const { node, isFree, isUsed } of this.anchors.values()) {
      if (isUsed || !isFree || !isScalar(node) || node.type !== "PLAIN") continue;
      // Nobody anchors an empty value, so in `password: &Xy7` the anchor is the text.
      if (node.source === "") this.refuse(offsetOf(node), UNUSED_ANCHOR);
      else this.note(offsetOf(node), UNUSED_ANCHOR);
    }
    return this.isBounded;
  }

  private heightOf(value: unknown, depth: number, isFree: boolean): number {
    if (value === null) return 0;
    const node = value as Node;
    if (isAlias(node)) return this.aliasHeight(node, depth);
    const offset = offsetOf(node);
    if (node.tag !== undefined && !JSON_TAG.test(node.tag)) this.refuse(offset, TAG);
    const anchor: Anchor = { height: undefined, isUsed: false, node, isFree };
    if (node.anchor !== undefined) this.anchors.set(node.anchor, anchor);
    let height = 0;
    if (isScalar(node)) this.checkScalar(node, isFree);
    else if (depth >= DEPTH_MAX) {
      this.refuse(offset, TOO_DEEP);
      this.isBounded = false;
    } else if (isMap(node)) height = 1 + this.pairsHeight(node.items, depth + 1, isFree);
    else if (isSeq(node) && (node.tag === undefined || JSON_TAG.test(node.tag))) {
      height = 1 + node.items.reduce<number>((max, item) => Math.max(max, this.heightOf(item, depth + 1, isFree)), 0);
    } else this.isBounded = false;
    anchor.height = height;
    return height;
  }

  private aliasHeight(alias: Alias, depth: number): number {
    const anchor = this.anchors.get(alias.source);
    const offset = offsetOf(alias);
    if (anchor === undefined) {
      this.refuse(offset, "a value that starts with * is a YAML alias, but no anchor above has its name; if it is text, put it in quotes");
      return 0;
    }
    anchor.isUsed = true;
    if (anchor.height === undefined) this.refuse(offset, `the alias *${alias.source} is inside the value that it refers to`);
    else if (depth + anchor.height > DEPTH_MAX) this.refuse(offset, TOO_DEEP);
    else return anchor.height;
    this.isBounded = false;
    return 0;
  }

  private pairsHeight(pairs: readonly Pair[], depth: number, isFree: boolean): number {
    const offsets = new Map<string, number>();
    let height = 0;
    // `{ red, green }` is YAML's way to write a set.
    const isSet = pairs.every(({ key, value }) => value === null && isScalar(key) && !String(key.value).includes(":"));
    const mayBeMeant = isSet && pairs.length > 1;
    if (isFree && mayBeMeant) this.note(offsetOf(pairs[0]?.key as Node), "these keys have the value null; for a list, use [ ]");
    for (const { key, value } of pairs) {
      const name = this.nameOf(key as Node, depth);
      if (isFree && value === null && !mayBeMeant) this.refuse(offsetOf(key as Node), NO_VALUE);
      const first = name === undefined ? undefined : offsets.get(name);
      if (first !== undefined) this.refuse(offsetOf(key as Node), repeated(name as string, this.counter.linePos(first).line));
      else if (name !== undefined) offsets.set(name, offsetOf(key as Node));
      height = Math.max(height, this.heightOf(value, depth, isFree || (depth <= 2 && FREE_FIELDS.has(name))));
    }
    return height;
  }

  /** Returns the key's name, or undefined for an alias or a merge key (<<). Merge keys are allowed to repeat. */
  private nameOf(key: Node, depth: number): string | undefined {
    if (isScalar(key) && key.type === "PLAIN" && key.source !== "<<") key.value = key.source;
    if (isMap(key) || isSeq(key)) {
      this.refuse(offsetOf(key), "a key must be text; if this is a placeholder like {{ name }}, fill it in or put the value in quotes");
    }
    this.heightOf(key, depth, false);
    return isScalar(key) && typeof key.value === "string" && key.source !== "<<" ? key.value : undefined;
  }

  private checkScalar(node: Scalar, isFree: boolean): void {
    const { value, source = "", range } = node;
    const offset = offsetOf(node);
    if (value instanceof Date) node.value = source;
    else if (typeof value === "number" && !Number.isFinite(value)) {
      this.refuse(offset, notFinite(source));
    } else if (typeof value === "bigint" && !Number.isSafeInteger(Number(value))) {
      this.refuse(offset, `${source} has too many digits for a JSON number; write it as a string: "${source}"`);
    } else if (isFree && node.type === "PLAIN" && node.tag === undefined) {
      const doubt = scalarIssue(this.text, offset, range?.[1] ?? offset);
      if (doubt?.isRefused === true) this.refuse(offset, doubt.text);
      else if (doubt !== undefined) this.note(offset, doubt.text);
    }
  }

  private refuseSyntax({ code, pos }: YAMLError): void {
    const { line, col } = this.counter.linePos(pos[0]);
    const own = this.text.slice(this.counter.lineStarts[line - 1], this.counter.lineStarts[line]).trimEnd();
    const known = code === "RESOURCE_EXHAUSTION" ? TOO_DEEP : mistakeIn(own);
    if (known !== undefined) this.refuse(pos[0], known);
    else this.problems.set(line, `line ${line}, column ${col}: syntax error: ${JSON.stringify(own.trim().slice(0, 80))}`);
  }

  private note(offset: number, text: string): void {
    this.notes.push(`line ${this.counter.linePos(offset).line}: ${text}`);
  }

  refuse(offset: number, why: string): void {
    const { line } = this.counter.linePos(offset);
    if (!this.problems.has(line)) this.problems.set(line, `line ${line}: ${why}`);
  }
}

function offsetOf({ range }: Node): number {
  return range?.[0] ?? 0;
}

function repeated(name: string, firstLine: number): string {
  const advice = name === "job_id" || name === "job_type" ? 'start each job with "- ", or put --- between jobs' : "remove one of them";
  return `the key ${JSON.stringify(name.slice(0, 80))} is already set on line ${firstLine}; ${advice}`;
}

/** Recognizes common causes of a syntax error. */
function mistakeIn(whole: string): string | undefined {
  const line = whole.slice(0, 1_000);
  if (/^\s*\t/.test(line)) return "YAML must be indented with spaces, not tabs";
  if (line.includes("\u00a0")) return "found a no-break space, as copied from web pages; retype it";
  const value = /^\s*(?:- +)*(?:[\w.-]+: +|- +)(.*)$/.exec(line)?.[1] ?? "";
  const marked = /^[*@`%].*/.exec(value)?.[0] ?? /[{,] *[\w.-]+: +([*@`%][^}]*?) *(?:\}|, +[\w.-]+:)/.exec(value)?.[1];
  if (marked !== undefined) return `a string that starts with ${marked[0]} needs quotes in YAML: ${JSON.stringify(marked)}`;
  if (value.startsWith("!")) return TAG;
  if (/^(?:&|[>|][^-+\d]|\[.*\] +\S|\{.*\} +\S)/.test(value)) return `a string that starts with ${value[0]} needs quotes in YAML`;
  return /^[^"'[{].*: /.test(value) ? 'a string that contains ": " needs quotes in YAML; or else check the indentation' : undefined;
}
