// Helpers for reading other schedulers' files. An entry is rejected if importing it would change what runs, when, or where, or how its
// result is judged. Any other difference is reported in a note.

import { hash } from "node:crypto";
import { isObject } from "../../../base/values.ts";
import { PawlError } from "../../../base/errors.ts";
import { formatDuration } from "../../../base/time.ts";
import type { NewJob } from "../../../client/index.ts";
import { limits } from "../../../limits.ts";
import type { ImportedFile, ImportedJob, RefusedEntry, SourceLine } from "../imported-jobs.ts";
import { type Fields } from "../unknown-values.ts";

/** If a note applies to all jobs and there are more than this many, it says "every job" instead of listing line numbers. */
const LINES_LISTED_MAX = 10;

/**
 * Decides where an imported CronJob will run. Returns "none" if the Pawl cluster can run containers only on Kubernetes, but no worker has
 * the CronJob's pod template.
 */
export type EngineOf = (template: string, jobId: string) => "docker" | "kubernetes" | "none";

/** If a CronJob must be imported without its safeguards, returns what the user can do about that. */
export type WhyUnguarded = (jobId: string) => string | undefined;

export type TranslationOptions = {
  /** The time zone of the old scheduler's server, if the user named it. */
  readonly serverZone: string | undefined;
  /** Prefix for the ids of jobs whose names are unique only on one machine. */
  readonly prefix: string;
  /** Dkron runs a job on all matching nodes unless a tag sets a count. With this option, such a job runs on one node instead. */
  readonly isOneNode?: boolean | undefined;
  /** The user to run a Dkron command as, if the job doesn't name a user. */
  readonly runAs?: string | undefined;
  /** Decides where each imported CronJob runs. If this is unset, they all run on Docker. */
  readonly engineOf?: EngineOf | undefined;
  readonly whyUnguarded?: WhyUnguarded | undefined;
  /** The Pawl namespace for jobs that don't specify their own. */
  readonly namespace?: string | undefined;
  readonly nowMs: number;
};

export type JobFacts = Pick<ImportedJob, "hasDefaultZone" | "isOfOneMachine" | "formerUser">;
/** Reports something that works differently in Pawl, or facts that are to be checked against the cluster. */
export type AddNote = (note: string | JobFacts) => void;

export const NO_TIMEOUT = formatDuration(limits.timeoutMaxMs);
const LABEL_KEY = new RegExp(`^[A-Za-z0-9._/-]{1,${limits.labelKeyMaxChars}}$`);

export function refuseEntry(reason: string): never {
  throw new PawlError("unprocessable", reason);
}

/** Collects the reasons to refuse an entry, so that the user sees them all at once. */
export class Obstacles {
  private readonly reasons = new Set<string>();

  add(reason: string): void {
    this.reasons.add(reason);
  }

  /** Returns undefined if `translate` refuses the entry. */
  check<T>(translate: () => T): T | undefined {
    try {
      return translate();
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      this.add(error.message);
      return undefined;
    }
  }

  get count(): number {
    return this.reasons.size;
  }

  refuseIfAny(advice?: string): void {
    const numbered = [...this.reasons].map((reason, at) => (this.count === 1 ? reason : `(${at + 1}) ${reason}`));
    if (this.count > 0) refuseEntry(numbered.join("; ") + (advice === undefined ? "" : `. Or, ${advice}`));
  }
}

export class Translations {
  private readonly jobs: ImportedJob[] = [];
  private readonly refused: RefusedEntry[] = [];
  private readonly linesOfNote = new Map<string, Set<number>>();
  private readonly lineOfId = new Map<unknown, number>();

  /** `translate` returns the job, or throws to reject the entry. A rejected entry's notes are dropped. */
  add(origin: SourceLine, translate: (note: AddNote) => Fields): void {
    const notes: string[] = [];
    const facts: JobFacts = {};
    try {
      const job = translate((note) => void (typeof note === "string" ? notes.push(note) : Object.assign(facts, note)));
      const earlier = this.lineOfId.get(job["job_id"]);
      if (earlier !== undefined) refuseEntry(`the job on line ${earlier} has the same name; rename one of them`);
      this.lineOfId.set(job["job_id"], origin.line);
      this.jobs.push({ ...origin, ...facts, job: job as NewJob });
      if (!String(job["job_id"]).endsWith(origin.text)) notes.push(`its id is ${String(job["job_id"])}`);
      for (const text of notes) this.note(origin.line, text);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      this.refuse(origin, error.message);
    }
  }

  refuse({ line, text }: SourceLine, reason: string): void {
    this.refused.push({ line, text, reason });
  }

  note(line: number, text: string): void {
    this.linesOfNote.set(text, (this.linesOfNote.get(text) ?? new Set<number>()).add(line));
  }

  /** Returns the result of the import. Identical notes are merged into one that lists all their line numbers. */
  brought(): ImportedFile {
    const notes = [...this.linesOfNote].map(([text, lines]) => {
      if (lines.size > LINES_LISTED_MAX && this.jobs.every(({ line }) => lines.has(line))) return `every job: ${text}`;
      return `${lines.size === 1 ? "line" : "lines"} ${[...lines].join(", ")}: ${text}`;
    });
    return { jobs: this.jobs, refused: this.refused, notes };
  }
}

/** Treats empty and zero values as unset, because other schedulers export every field, even unused ones. */
export function isSet(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return isObject(value) ? Object.keys(value).length > 0 : Boolean(value);
}

/** Also accepts "y", "yes" and "on", which mean true in YAML 1.1, the version that Kubernetes reads. */
export function isYamlTrue(value: unknown): boolean {
  return value === true || (typeof value === "string" && /^(?:true|y|yes|on)$/i.test(value));
}

/** Adds a note listing unknown fields that are set. Their values aren't shown, because they may be passwords. */
export function noteOthers(fields: Fields, known: readonly string[], note: AddNote, path = ""): void {
  const others = Object.keys(fields).filter((name) => !known.includes(name) && isSet(fields[name]));
  if (others.length > 0) note(`not imported: ${others.map((name) => path + name).join(", ")}`);
}

/** Refuses the entry if it sets a field that is neither imported nor known to be harmless. */
export function refuseOthers(fields: Fields, known: readonly string[], path = ""): void {
  const others = Object.keys(fields).filter((name) => !known.includes(name) && isSet(fields[name]));
  const names = others.map((name) => path + name).join(", ");
  if (others.length > 0) refuseEntry(`Pawl can't honour ${names}; remove what the job can do without`);
}

export function unlessEmpty<T extends object>(value: T): T | undefined {
  return Object.keys(value).length === 0 ? undefined : value;
}

export function labelsOf(labels: Fields, note: AddNote): Fields | undefined {
  const texts = Object.entries(labels).map(([name, value]) => [name, typeof value === "string" ? value : JSON.stringify(value)] as const);
  const kept = texts.filter(([name, value]) => LABEL_KEY.test(name) && value.length <= limits.labelValueMaxChars);
  const fitting = kept.slice(0, limits.labelsMax);
  noteOthers(
    Object.fromEntries(texts.map(([name]) => [name, true])),
    fitting.map(([name]) => name),
    note,
    "the label ",
  );
  return unlessEmpty(Object.fromEntries(fitting));
}

/** Replaces characters that are invalid in an id or tag. Adds a hash to non-ASCII names, so that they stay distinct. */
export function safeName(text: string): string {
  const whole = text.normalize();
  const name = whole.replace(/[^A-Za-z0-9._-]+/g, "-");
  if (/^\p{ASCII}*$/u.test(whole)) return name;
  return [name.replace(/^-+|-+$/g, ""), hash("sha256", whole).slice(0, 6)].filter(Boolean).join("-");
}

/** Converts a label like role=web to the tag role-web, because Pawl's node tags aren't key-value pairs. */
export function tagOf(name: string, value: string, note: AddNote): string {
  const tag = safeName(`${name}-${value}`);
  note(`${name}=${value} becomes the tag ${tag}, which nodes get from worker.tags`);
  return tag;
}

/** Parses ["A=b=c"] into {"A": "b=c"}. */
export function pairsOf(texts: readonly string[], separator: string, what: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    texts
      .filter((text) => text.trim() !== "")
      .map((text, index) => {
        const at = text.indexOf(separator);
        if (at < 1) refuseEntry(`item ${index + 1} of ${what} isn't of the form name${separator}value`);
        return [text.slice(0, at).trim(), text.slice(at + 1)];
      }),
  );
}
