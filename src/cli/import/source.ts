// Detects the format of an import file and reads its jobs. JSON lists are streamed as NDJSON; other formats are converted in memory.
// (I1) A file is checked for invalid text and unterminated JSON before any of it is sent. Piped input is checked as it arrives.

import { createReadStream, statSync } from "node:fs";
import { isObject } from "../../base/values.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import { lenientText, utf8Bytes } from "../../base/bytes.ts";
import { textOfFile, utf8Pieces } from "../../base/textfile.ts";
import { limits } from "../../limits.ts";
import type { Context } from "../context.ts";
import { isAnacrontab, readAnacrontab } from "./crontab/anacrontab.ts";
import { RefusedFile, type ImportedFile } from "./imported-jobs.ts";
import { isCrontab, readCrontab, type CrontabOptions } from "./crontab/crontab.ts";
import { ownerAt, userColumnAt } from "./crontab/line.ts";
import type { EngineOf, WhyUnguarded } from "./schedulers/translation.ts";
import { listIn, recordIn, type Fields } from "./unknown-values.ts";
import { isForeign, refuseForeign, startsLikeOtherFormat } from "./schedulers/detect.ts";
import { isOnePerLine, JsonValues } from "./documents/json-values.ts";
import { DKRON_PLACE_ADVICE, jobInLine, localLockNotes, placedJob, recursWithOverlap } from "./placement.ts";
import { jobAsUser, namedUser, runAsText } from "./run-as.ts";
import { readTimers } from "./systemd/timer.ts";
import { isUnitText, loadUnits } from "./systemd/unit-files.ts";

type Chunks = AsyncIterable<Uint8Array>;
type FileFormat = "lines" | "values" | "crontab" | "anacrontab" | "units" | "document" | "unknown";

/** Jobs in API format, one per line. `lineOf` maps a line back to the input file. `bytes` is the total size, if known. */
export type ListedSource = { readonly text: Chunks; readonly bytes: number | undefined; readonly lineOf: (line: number) => number };

/** `isCrontab` is also true for anacrontabs and systemd timers. `isEmpty` means the file has only blank lines and comments. */
export type Source = { readonly listed: ListedSource } | BroughtSource;
export type BroughtSource = {
  readonly brought: ImportedFile;
  readonly isCrontab: boolean;
  readonly isEmpty?: boolean;
  /** Reads the file again, with another zone for the times that name none. */
  readonly inZone?: (timezone: string) => ImportedFile;
};

/**
 * With `isOneNode`, a job runs on any one node, unless it is a Dkron job whose tags specify a count. `labels` are added to every job.
 * `namespace` is the default namespace. `overlap` applies only to jobs that allow overlapping runs.
 */
export type SourceOptions = CrontabOptions & {
  readonly isOneNode?: boolean;
  readonly labels?: Fields | undefined;
  readonly namespace?: string | undefined;
  readonly overlap?: string | undefined;
  readonly isAtMostOnce?: boolean;
  /** If true, every imported CronJob runs as a Kubernetes pod. Otherwise `askCluster` decides between Kubernetes and Docker. */
  readonly isPods?: boolean;
  /** Completes "FILE is larger than", for a command that has other limits too. */
  readonly sizeLimit?: string;
  readonly askCluster?: (jobIds: readonly string[]) => Promise<EngineOf | undefined>;
  readonly askSafeguards?: (jobIds: readonly string[]) => Promise<WhyUnguarded | undefined>;
};

const CHUNK_BYTES = 1024 * 1024;
const PEEK_BYTES = 64 * 1024;
const SIZE_LIMIT = `${limits.importDocumentMaxBytes} bytes`;

/** Set `crontab` to skip format detection and read the file as a crontab. */
export async function sourceOf(file: string, crontab: boolean, options: SourceOptions, context: Context): Promise<Source> {
  const { place, prefix, labels, namespace, overlap, isAtMostOnce, runAs } = options;
  const adjusted = <Job extends Fields>(job: Job): Job => applyJobOptions(place === undefined ? job : placedJob(job, place), options);
  const source = await parseSource(file, crontab, options, context).catch((error: unknown) => {
    if (!(error instanceof RefusedFile)) throw error;
    const { message, readable } = error;
    throw new RefusedFile(message, { ...readable, jobs: readable.jobs.map((each) => ({ ...each, job: adjusted(each.job) })) });
  });
  if (runAs !== undefined && !takesRunAs(source)) {
    throw new PawlError("invalid", "--run-as: only applies to crontabs, anacrontabs, systemd timers and Dkron's commands");
  }
  if (prefix !== "" && ("listed" in source || source.brought.jobs.some(({ job }) => job.job_id?.startsWith(prefix) === false))) {
    context.io.stderr.write("note: --prefix has no effect on this kind of file; its jobs keep their own ids\n");
  }
  if ("listed" in source) {
    if (!isAtMostOnce && [place, labels, namespace, overlap].every((option) => option === undefined)) return source;
    const text = withEachLine(source.listed.text, (line) => {
      // Pass invalid lines through for the server to reject.
      const job = jobInLine(line);
      return job === undefined ? line : JSON.stringify(adjusted(job));
    });
    return { listed: { ...source.listed, text, bytes: undefined } };
  }
  const finished = (file: ImportedFile): ImportedFile => {
    const jobs = file.jobs.map((each) => {
      const job = runAs !== undefined && source.isCrontab ? jobAsUser(each.job, namedUser(each.job) ?? runAs) : each.job;
      return { ...each, ...(source.isCrontab && { isOfOneMachine: true }), job: adjusted(job) };
    });
    const notes = file.notes.filter((note) => place === undefined || !note.endsWith(DKRON_PLACE_ADVICE));
    return { ...file, jobs, notes: [...notes, ...localLockNotes(jobs.map(({ job }) => job))] };
  };
  const { inZone } = source;
  return { ...source, brought: finished(source.brought), ...(inZone && { inZone: (timezone) => finished(inZone(timezone)) }) };
}

/**
 * Whether --run-as applies to this source. It applies to crontabs and timers. It also applies to a Dkron file, which we recognize by the
 * fact that its reader has already wrapped the commands in sudo.
 */
function takesRunAs(source: Source): boolean {
  if ("listed" in source) return false;
  const {
    isCrontab: isOfMachine,
    brought: { jobs },
  } = source;
  return isOfMachine || jobs.length === 0 || jobs.some(({ job }) => runAsText(listIn(recordIn(job, "payload"), "argv")) !== undefined);
}

/** Applies the options to a job, but not to a queue or calendar. Malformed labels are left for the server to reject. */
function applyJobOptions<Job extends Fields>(job: Job, { labels, namespace, overlap, isAtMostOnce }: SourceOptions): Job {
  if (!("job_type" in job)) return job;
  const own = job["labels"] ?? {};
  return {
    ...job,
    ...(labels !== undefined && isObject(own) && { labels: { ...own, ...labels } }),
    ...(namespace !== undefined && { namespace: job["namespace"] ?? namespace }),
    ...(overlap !== undefined && recursWithOverlap(job) && { overlap }),
    // Alerts are exempt from at-most-once: without retries, a message would be lost if its receiver were down.
    ...(isAtMostOnce && !job["alert"] && { delivery: "at_most_once" }),
  };
}

async function parseSource(file: string, crontab: boolean, options: SourceOptions, { io }: Context): Promise<Source> {
  const name = file === "-" ? "standard input" : file;
  const bytes = file === "-" ? undefined : sizeOf(file);
  const open = (): Chunks => utf8Pieces(file === "-" ? io.input() : readChunks(file), name);
  const { start, whole, isAll } = await peek(open());
  if (isAll && /^\s*$/.test(start.replace(/^[ \t]*#.*$/gm, ""))) {
    return { brought: { jobs: [], refused: [], notes: [] }, isCrontab: false, isEmpty: true };
  }
  const form = crontab ? "crontab" : detectFormat(start, file);
  if (form === "lines" || form === "values") {
    if (bytes === undefined) return { listed: toListedSource(form, whole, name, bytes) };
    const again = bytes > limits.importHeldMaxBytes ? open : replayable(whole);
    for await (const _ of toListedSource(form, again(), name, bytes).text) continue; // Validate before sending (I1).
    return { listed: toListedSource(form, again(), name, bytes) };
  }
  const { sizeLimit = `${SIZE_LIMIT}; only a JSON list of jobs can be that large` } = options;
  const text = textOfFile(await readAllBytes(whole, name, sizeLimit), name);
  const ofMachine = (read: (given: CrontabOptions) => ImportedFile): Source => {
    const inZone = (timezone: string): ImportedFile => read({ ...options, timezone, owner: ownerAt(file) });
    return { brought: inZone(options.timezone), isCrontab: true, inZone };
  };
  if (form === "crontab") return ofMachine((given) => readCrontab(text, { ...given, userColumn: given.userColumn ?? userColumnAt(file) }));
  if (form === "anacrontab") return ofMachine((given) => readAnacrontab(text, given));
  if (form === "units") {
    const timers = await loadUnits(text, file, (path) => readWholeText(path, io));
    return ofMachine((given) => readTimers(timers, given));
  }
  return form === "document" ? documentsIn(text, name, options, io.system.wallMs()) : refuseForeign(text, name);
}

async function documentsIn(text: string, name: string, options: SourceOptions, nowMs: number): Promise<Source> {
  const { readDocuments } = await import("./documents/documents.ts");
  const { namedZone, prefix, isOneNode, runAs, namespace } = options;
  const read = (engineOf: EngineOf, whyUnguarded?: WhyUnguarded, serverZone = namedZone): ImportedFile =>
    readDocuments(text, name, { serverZone, prefix, isOneNode, runAs, namespace, engineOf, whyUnguarded, nowMs });
  const engine = options.isPods ? "kubernetes" : "docker";
  const cronJobs: string[] = [];
  const offline = read((_, jobId) => {
    cronJobs.push(jobId);
    return engine;
  });
  const ids = cronJobs.filter((id) => /^[\w.:-]{1,128}$/.test(id));
  const hasCronJobs = cronJobs.length > 0;
  const engineOf = (hasCronJobs && !options.isPods ? await options.askCluster?.(ids) : undefined) ?? (() => engine);
  const whyUnguarded = hasCronJobs ? await options.askSafeguards?.(ids) : undefined;
  const brought = hasCronJobs ? read(engineOf, whyUnguarded) : offline;
  return { brought, isCrontab: false, inZone: (timezone) => read(engineOf, whyUnguarded, timezone) };
}

/** Detects the format from the start of the content, falling back to the file name. */
function detectFormat(start: string, file: string): FileFormat {
  const text = start.trimStart();
  if (isUnitText(text)) return "units";
  if (startsLikeOtherFormat(text)) return "document";
  // Don't mistake a TOML table header for a JSON array.
  if (/^\[\[?[a-z][\w.-]*\]\]?[ \t\r]*\n\s*[\w#]/i.test(text.replace(/^(?:#.*\s*)+/, ""))) return "unknown";
  if (/^[{[]/.test(text)) {
    if (isForeign(text)) return "document";
    return isOnePerLine(text) ? "lines" : "values";
  }
  if (text === "" || /\.(?:ndjson|jsonl)$/i.test(file)) return "lines";
  const lines = text.replace(/\r\n?/g, "\n");
  if (isAnacrontab(lines)) return "anacrontab";
  if (isCrontab(lines) || userColumnAt(file) !== undefined) return "crontab";
  return /^(?:---|- |[{[]|[\w.-]+:(?:\s|$))/.test(lines.replace(/^(?:#.*)?\n/gm, "")) ? "document" : "unknown";
}

function toListedSource(form: "lines" | "values", text: Chunks, name: string, bytes: number | undefined): ListedSource {
  if (form === "lines") return { text, bytes, lineOf: (line) => line };
  const values = new JsonValues(name);
  return { text: splitValues(text, values), bytes, lineOf: (line) => values.lines[line - 1] ?? line };
}

async function* splitValues(text: Chunks, values: JsonValues): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const piece of text) yield values.cut(piece);
  yield values.end();
}

/** Returns the start of the stream as text, plus a stream that still yields every byte. */
async function peek(pieces: Chunks): Promise<{ start: string; whole: Chunks; isAll: boolean }> {
  const iterator = pieces[Symbol.asyncIterator]();
  const first: Uint8Array[] = [];
  let length = 0;
  while (length < PEEK_BYTES) {
    const { value, done } = await iterator.next();
    if (done === true) break;
    first.push(value);
    length += value.length;
  }
  const whole = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
    yield* first;
    for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) yield next.value;
  };
  return { start: lenientText(Buffer.concat(first).subarray(0, PEEK_BYTES)), whole: whole(), isAll: length < PEEK_BYTES };
}

function replayable(pieces: Chunks): () => Chunks {
  const held: Uint8Array[] = [];
  let isRead = false;
  return async function* () {
    if (isRead) return yield* held;
    for await (const piece of pieces) {
      held.push(piece);
      yield piece;
    }
    isRead = true;
  };
}

export async function readWholeText(file: string, io: Context["io"], repair = (bytes: Uint8Array): Uint8Array => bytes): Promise<string> {
  const name = file === "-" ? "standard input" : file;
  return textOfFile(repair(await readAllBytes(file === "-" ? io.input() : readChunks(file), name, SIZE_LIMIT)), name);
}

async function readAllBytes(pieces: Chunks, name: string, sizeLimit: string): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  let length = 0;
  for await (const piece of pieces) {
    length += piece.length;
    if (length > limits.importDocumentMaxBytes) throw new PawlError("config", `${name} is larger than ${sizeLimit}`);
    all.push(piece);
  }
  return Buffer.concat(all);
}

async function* readChunks(file: string): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* createReadStream(file, { highWaterMark: CHUNK_BYTES });
  } catch (error) {
    throw new PawlError("config", `${file}: cannot be read (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
}

/** Returns the size of a regular file. Returns undefined for input that can't be read twice, such as a pipe. */
function sizeOf(file: string): number | undefined {
  const found = statSync(file, { throwIfNoEntry: false });
  return found?.isFile() === true ? found.size : undefined;
}

// Transforms a stream line by line, buffering at most one line.

const NEWLINE = 0x0a;

/** Applies `change` to each line. A line that is too long to be a job may pass through unchanged. */
export async function* withEachLine(
  pieces: AsyncIterable<Uint8Array>,
  change: (line: string) => string,
): AsyncGenerator<Uint8Array, void, undefined> {
  const changed = (bytes: Uint8Array): string => lenientText(bytes).split("\n").map(change).join("\n");
  let rest: Uint8Array = new Uint8Array(0);
  for await (const piece of pieces) {
    const bytes = Buffer.concat([rest, piece]);
    const end = bytes.lastIndexOf(NEWLINE);
    if (end >= 0) yield utf8Bytes(`${changed(bytes.subarray(0, end))}\n`);
    rest = bytes.subarray(end + 1);
    if (rest.length <= limits.bodyMaxBytes) continue;
    yield rest;
    rest = new Uint8Array(0);
  }
  if (rest.length > 0) yield utf8Bytes(changed(rest));
}
