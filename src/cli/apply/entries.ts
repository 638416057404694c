// Parses the files for `pawl apply` into entries. A read error stops the command, because a missing entry would look like a deletion.

import { readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { readNamedFile, readNamedText } from "../../base/named-file.ts";
import { isObject } from "../../base/values.ts";
import { parseText } from "../../api/json.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import { textOfFile } from "../../base/textfile.ts";
import type { ApplyItem, Client } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context } from "../context.ts";
import { RefusedFile, type ImportedFile } from "../import/imported-jobs.ts";
import { listIn, recordIn, textIn, type Fields } from "../import/unknown-values.ts";
import { matchedWithCluster } from "../import/match-ids.ts";
import { readOptionsOf, unguardedIn, zoneNotes } from "../import/options.ts";
import type { ListedSource } from "../import/source.ts";
import { hasReadingFlags, type ReadingFlags } from "../flags/import-options.ts";
import { plainEntries, type YamlObstacle } from "./fast-yaml.ts";

export type FileEntry = Pick<ApplyItem, "kind" | "name"> & {
  readonly definition: Fields;
  /** The definition as JSON.stringify writes it. */
  readonly text: string;
  readonly file: string;
  readonly line: number;
};

export type ReadFiles = {
  /** Keyed by `itemKey`. */
  readonly entries: ReadonlyMap<string, FileEntry>;
  readonly problems: readonly string[];
  readonly notes: readonly string[];
  /** The ids of the jobs that come from lines of a crontab. */
  readonly lineIds: ReadonlySet<string>;
};

/** Only files up to this size are read to see if they contain nothing but comments. */
const PEEK_BYTES = 64 * 1024;
const SKIPPED_SHOWN = 10;
const TOO_LONG = `the entry is longer than ${limits.bodyMaxBytes} bytes`;
const settingKinds = ["queue", "calendar", "namespace"] as const;

export function itemKey({ kind, name }: Pick<ApplyItem, "kind" | "name">): string {
  return `${kind} ${name}`;
}

export function upstreamsOf({ kind, definition }: FileEntry): readonly string[] {
  return kind === "job" ? listIn(definition, "depends_on").flatMap((each) => textIn(recordIn(each), "job_id") ?? []) : [];
}

export async function readFiles(path: string, flags: ReadingFlags, client: Client, context: Context): Promise<ReadFiles> {
  const { files, skipped } = filesIn(path);
  const reader = new EntryReader(flags, client, context);
  if (skipped.length > 0) {
    const more = skipped.length > SKIPPED_SHOWN ? ` and ${skipped.length - SKIPPED_SHOWN} more` : "";
    reader.notes.push(`skipped because of the file name: ${skipped.slice(0, SKIPPED_SHOWN).join(", ")}${more}`);
  }
  for (const file of files) {
    try {
      await reader.read(file);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      reader.problems.push(...error.message.split(";\n"));
      if (error instanceof RefusedFile) reader.addAll(nameOf(file), error.readable);
    }
  }
  for (const entry of reader.entries.values()) if (entry.kind === "calendar") await reader.expandCalendar(entry);
  return reader;
}

function nameOf(path: string): string {
  return path === "-" ? "standard input" : path;
}

class EntryReader implements ReadFiles {
  readonly entries = new Map<string, FileEntry>();
  readonly problems: string[] = [];
  readonly notes: string[] = [];
  readonly lineIds = new Set<string>();
  private readonly flags: ReadingFlags;
  /** True if no import flags were given. The fast YAML reader doesn't support them, so it is used only in that case. */
  private readonly hasNoFlags: boolean;
  private readonly client: Client;
  private readonly context: Context;

  constructor(flags: ReadingFlags, client: Client, context: Context) {
    this.client = client;
    this.flags = flags;
    this.hasNoFlags = !hasReadingFlags(flags);
    this.context = context;
  }

  async read(path: string): Promise<void> {
    const file = nameOf(path);
    const mayBePlain = this.hasNoFlags && /\.ya?ml$/i.test(path);
    const text = textUpTo(path, mayBePlain ? limits.importHeldMaxBytes : PEEK_BYTES);
    if (text !== undefined && hasOnlyComments(file, text)) return;
    let obstacle: YamlObstacle | undefined;
    const plain = mayBePlain && text !== undefined ? plainEntries(text, (found) => (obstacle = found)) : undefined;
    if (plain?.entries.every(({ value }) => "job_type" in value || settingKinds.some((kind) => kind in value))) {
      for (const { line, value } of plain.entries) this.add(file, line, JSON.stringify(value));
      for (const note of plain.notes) this.notes.push(`${file}: ${note}`);
      return;
    }
    const { sourceOf } = await import("../import/source.ts");
    const askSafeguards = (ids: readonly string[]): ReturnType<typeof unguardedIn> =>
      unguardedIn(this.client, ids, "remove the job and apply it again");
    const options = { ...readOptionsOf(this.flags), askSafeguards, sizeLimit: sizeLimitOf(path, mayBePlain, obstacle) };
    const source = await sourceOf(path, this.flags.crontab === true, options, this.context);
    if ("listed" in source) return this.readLines(file, source.listed);
    // If piped input has no entries, the command that produced it has most likely failed.
    if (source.isEmpty === true) throw new PawlError("config", `${file} has no entries`);
    const { imported } = await matchedWithCluster(source, options, true, this.client);
    this.addAll(file, imported);
    if (imported.formerIdsAt !== undefined) for (const { job } of imported.jobs) this.lineIds.add(String(job.job_id));
    const tzNotes = this.flags.tz === undefined ? zoneNotes({ ...source, brought: imported }, options.timezone) : [];
    for (const note of [...imported.notes, ...tzNotes]) this.notes.push(`${file}: ${note}`);
  }

  addAll(file: string, { jobs, refused }: ImportedFile): void {
    for (const { line, job } of jobs) this.add(file, line, JSON.stringify(job));
    for (const { line, reason } of refused) this.problems.push(`${file}:${line}: ${reason}`);
  }

  private async readLines(file: string, { text, lineOf }: ListedSource): Promise<void> {
    const decoder = new TextDecoder();
    let rest = "";
    let number = 0;
    const take = (line: string): void => {
      number++;
      if (line.length > limits.bodyMaxBytes) this.problems.push(`${file}:${lineOf(number)}: ${TOO_LONG}`);
      else if (line.trim() !== "") this.add(file, lineOf(number), line, false);
    };
    for await (const piece of text) {
      const lines = (rest + decoder.decode(piece, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) take(line);
      // Keep just enough of an oversized line to reject it.
      rest = rest.slice(0, limits.bodyMaxBytes + 1);
    }
    take(rest);
  }

  /** `isCompact` means that the text came from JSON.stringify. */
  private add(file: string, line: number, text: string, isCompact = true): void {
    try {
      const entry = this.entryOf(file, line, text, isCompact);
      const key = itemKey(entry);
      const first = this.entries.get(key);
      if (first !== undefined) throw new PawlError("invalid", `${key} is already defined at ${first.file}:${first.line}`);
      this.entries.set(key, entry);
      this.noteMinutes(entry);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      this.problems.push(`${file}:${line}: ${error.message}`);
    }
  }

  /** A plan shows a phrase as it was written, so it wouldn't reveal how this was read. */
  private noteMinutes({ file, definition }: FileEntry): void {
    if (!/\dM\b/.test(textIn(recordIn(definition, "schedule"), "when") ?? "")) return;
    const note = `${file}: in schedule.when, M is never read as months; write m for minutes`;
    if (!this.notes.includes(note)) this.notes.push(note);
  }

  private entryOf(file: string, line: number, text: string, isCompact: boolean): FileEntry {
    const value = parseText(text, "the entry");
    if (!isObject(value)) throw new PawlError("invalid", "expected an object with fields like job_id and job_type");
    if ("job_id" in value || "job_type" in value) {
      const name = value["job_id"];
      if (typeof name !== "string") throw new PawlError("invalid", "job_id: a string is required, because apply finds jobs by their id");
      return { kind: "job", name, definition: value, text: isCompact ? text : JSON.stringify(value), file, line };
    }
    if ("secret" in value) {
      throw new PawlError("invalid", 'secrets don\'t belong in files: run `pawl secret set NAME`, and refer to it as {"$secret": "NAME"}');
    }
    const kind = settingKinds.find((each) => each in value);
    if (kind === undefined) throw new PawlError("invalid", "an entry needs one of the fields job_id, queue, calendar or namespace");
    const { [kind]: name, ...fields } = value;
    if (typeof name !== "string") throw new PawlError("invalid", `${kind}: expected its name as a string`);
    return { kind, name, definition: fields, text: JSON.stringify(fields), file, line };
  }

  async expandCalendar(entry: FileEntry): Promise<void> {
    try {
      const definition = await this.calendarOf(entry.definition, entry.file);
      this.entries.set(itemKey(entry), { ...entry, definition, text: JSON.stringify(definition) });
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      this.entries.delete(itemKey(entry));
      this.problems.push(`${entry.file}:${entry.line}: ${error.message}`);
    }
  }

  /** Expands bare date strings, and adds the holidays from the iCalendar file named by `ics`. */
  private async calendarOf({ ics, only, except, ...fields }: Fields, file: string): Promise<Fields> {
    if (ics === undefined && (only ?? except) !== undefined)
      throw new PawlError("invalid", "only and except choose events, so they need ics");
    const { dates = [] } = fields;
    if (!Array.isArray(dates)) return fields;
    const own = dates.map((date: unknown) => (typeof date === "string" ? { date } : date));
    if (ics === undefined) return { ...fields, dates: own };
    if (typeof ics !== "string") throw new PawlError("invalid", "ics: expected the path of an iCalendar file");
    const { daysOffIn, withWholeCharacters } = await import("../import/icalendar/icalendar.ts");
    const text = textOfFile(withWholeCharacters(readNamedFile(resolve(dirname(file), ics))), ics);
    const choice = { only: patternsIn(only), except: patternsIn(except), flag: (name: string): string => `the field ${name}` };
    const { dates: found, timed } = inFile(ics, () => daysOffIn(text, this.context.io.system.wallMs(), this.flags.tz, choice));
    if (timed.length > 0) {
      const more = timed.length > SKIPPED_SHOWN ? ` and ${timed.length - SKIPPED_SHOWN} more` : "";
      this.notes.push(`${ics}: ignored events that aren't all-day: ${timed.slice(0, SKIPPED_SHOWN).join(", ")}${more}`);
    }
    if (found.length === 0) throw new PawlError("invalid", `ics: ${ics} has no all-day events in the last calendar year or later`);
    return { ...fields, dates: [...found, ...own] };
  }
}

/** Describes the limit that applies, in case the file is too large for the slower parser. */
function sizeLimitOf(path: string, mayBePlain: boolean, obstacle: YamlObstacle | undefined): string {
  const [usual, plain] = [limits.importDocumentMaxBytes, limits.importHeldMaxBytes].map((bytes) => `${bytes / 2 ** 20} MiB`);
  if (mayBePlain && statSync(path).size > limits.importHeldMaxBytes) return `${plain}, the limit for YAML; split it, or use JSON`;
  if (obstacle === undefined) return `${usual}; only JSON can be larger, or a .yaml file of Pawl's own entries, without import flags`;
  return `${usual}, and has ${obstacle.what} on line ${obstacle.line}; split the file, or change that to raise the limit to ${plain}`;
}

function patternsIn(value: unknown): string[] {
  return [value ?? []].flat().map(String);
}

function inFile<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof PawlError ? new PawlError(error.code, `${file}: ${error.message}`, { cause: error }) : error;
  }
}

/** Returns undefined for a pipe, or a file larger than `maxBytes`. */
function textUpTo(file: string, maxBytes: number): string | undefined {
  const found = file === "-" ? undefined : readOrThrow(file, () => statSync(file));
  return found?.isFile() === true && found.size <= maxBytes ? readNamedText(file, maxBytes) : undefined;
}

/** Returns true if the file has only comments. Throws if the file is empty, because the command that wrote it probably failed. */
function hasOnlyComments(file: string, text: string): boolean {
  if (!/\S/.test(text)) throw new PawlError("config", `${file} is empty; delete it, or add a comment to it`);
  return !/\.(?:json|ndjson|jsonl)$/i.test(file) && !/^[ \t]*(?!#|---[ \t]*$)\S/m.test(text);
}

// Finds the files that `pawl apply` reads in a folder. It also reports the files that it skips, because any jobs in them will appear to
// have been deleted.

type FoundFiles = { readonly files: readonly string[]; readonly skipped: readonly string[] };

const SUPPORTED = /\.(?:ya?ml|json|ndjson|jsonl|cron|crontab|timer|ini)$|^(?:ana)?crontab$/i;
/** These files are skipped silently. They are either documentation or are read only when another file refers to them. */
const EXPECTED = /\.(?:md|ics|service)$|^(?:README|LICENSE)/i;

function filesIn(path: string): FoundFiles {
  if (path === "-" || !readOrThrow(path, () => statSync(path)).isDirectory()) return { files: [path], skipped: [] };
  const files: string[] = [];
  const skipped: string[] = [];
  const seen = new Set<string>();
  const folders = [path];
  for (const folder of folders) {
    // Guard against symlink cycles.
    const real = readOrThrow(folder, () => realpathSync(folder));
    if (seen.has(real)) continue;
    seen.add(real);
    for (const name of readOrThrow(folder, () => readdirSync(folder))
      .filter((each) => !each.startsWith("."))
      .sort()) {
      const file = join(folder, name);
      const found = readOrThrow(file, () => statSync(file));
      if (found.isDirectory()) folders.push(file);
      else if (found.isFile() && isSupported(file)) files.push(file);
      else if (!EXPECTED.test(name)) skipped.push(file);
    }
    if (files.length + skipped.length + folders.length > limits.applyFilesMax) {
      throw new PawlError("config", `${path} has more than ${limits.applyFilesMax} files; put several jobs in each file`);
    }
  }
  return { files, skipped };
}

/** Skips files in cron.d with a dot or tilde in the name, as cron does. Editors and package managers leave such files behind. */
function isSupported(file: string): boolean {
  const name = basename(file);
  return SUPPORTED.test(name) || (basename(dirname(file)) === "cron.d" && /^[\w-]+$/.test(name) && !EXPECTED.test(name));
}

function readOrThrow<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    const why = /^[A-Z]+: ([^,]+)/.exec(messageOf(error))?.[1] ?? messageOf(error);
    throw new PawlError("config", `${path} can't be read: ${why}`, { cause: error });
  }
}
