// Translates an ofelia job. Some schedules mean different things in ofelia 0.3 and 0.4. A job with such a schedule is rejected unless
// ofelia's version is known.

import { isDeepStrictEqual } from "node:util";
import type { Schedule } from "../../../client/index.ts";
import { keepingBackground } from "../../../definition/background.ts";
import { definedFields, recordIn, textIn, type Fields } from "../unknown-values.ts";
import { goSchedule, inGoZone, type GoDialect } from "./go-cron.ts";
import {
  NO_TIMEOUT,
  pairsOf,
  refuseEntry,
  safeName,
  unlessEmpty,
  type AddNote,
  type TranslationOptions,
  type Translations,
} from "./translation.ts";
import { isObject } from "../../../base/values.ts";

/** Keyed by lowercase name. A setting can be given several times. */
type OfeliaSettings = ReadonlyMap<string, readonly string[]>;
export type OfeliaJob = { readonly kind: string; readonly name: string; readonly settings: OfeliaSettings };
type OfeliaSetup = { readonly version: "0.3" | "0.4" | undefined; readonly timezone: string | undefined; readonly prefix: string };

const DIALECTS: Readonly<Record<"0.3" | "0.4", GoDialect>> = {
  "0.3": { tool: "ofelia", five: "seconds first", hasSeconds: true, library: 1 },
  "0.4": { tool: "ofelia", five: "minutes first", hasSeconds: true, library: 3 },
};
const SETTINGS: ReadonlyMap<string, readonly string[]> = new Map([
  ["job-local", ["dir"]],
  ["job-exec", ["container", "user", "tty"]],
  ["job-run", ["image", "container", "user", "tty", "network", "hostname", "volume", "volumes-from", "delete", "pull"]],
]);
const COMMON = ["schedule", "command", "environment", "no-overlap"];
const REPORTING = /^(?:smtp|email|mail|slack|save)-/;

function ofeliaJobOf({ kind, name, settings }: OfeliaJob, setup: OfeliaSetup, note: AddNote): Fields {
  if (kind === "job-service-run") refuseEntry("it runs as a Docker Swarm service, which Pawl can't start; change it to job-run");
  const known = SETTINGS.get(kind) ?? refuseEntry(`${kind} can't be imported; only job-exec, job-run and job-local can`);
  const unknown = [...settings.keys()].filter((key) => !known.includes(key) && !COMMON.includes(key) && !REPORTING.test(key));
  if (unknown.length > 0) refuseEntry(`${unknown.join(", ")} isn't supported in a ${kind}; remove it to import the job`);
  const schedule = inGoZone(scheduleOf(last(settings, "schedule") ?? "", setup), setup.timezone, "ofelia", note);
  const work = kind === "job-local" ? localOf(settings) : kind === "job-exec" ? execOf(settings) : runOf(settings, note);
  if (work["job_type"] === "shell") note({ isOfOneMachine: true });
  noteReporting(
    [...settings.keys()].filter((key) => REPORTING.test(key)),
    note,
  );
  return {
    job_id: setup.prefix + safeName(name),
    ...work,
    schedule,
    overlap: isOn(settings, "no-overlap") ? "skip" : "allow",
    retry: { max_attempts: 1 },
    misfire: { policy: "skip" },
    timeout: kind === "job-run" ? "P1D" : NO_TIMEOUT,
  };
}

function noteReporting(names: readonly string[], note: (text: string) => void): void {
  if (names.length > 0) note(`not imported: ${names.join(", ")}; see \`pawl alert add\` for alerts and \`pawl job logs\` for output`);
}

function last(settings: OfeliaSettings, name: string): string | undefined {
  return settings.get(name)?.at(-1) || undefined;
}

function isOn(settings: OfeliaSettings, name: string, fallback = "false"): boolean {
  const text = last(settings, name) ?? fallback;
  if (/^(?:true|t|yes|on|1)$/i.test(text)) return true;
  return /^(?:false|f|no|off|0)$/i.test(text) ? false : refuseEntry(`${name}: expected true or false, got ${JSON.stringify(text)}`);
}

function scheduleOf(text: string, { version }: OfeliaSetup): Schedule {
  if (version !== undefined) return goSchedule(text, DIALECTS[version]);
  const [before, after] = [goSchedule(text, DIALECTS["0.3"]), goSchedule(text, DIALECTS["0.4"])];
  if (isDeepStrictEqual(before, after)) return after;
  const [old, recent] = [before.cron ?? "", after.cron ?? ""];
  if (recent.split(" ").length === 5) {
    refuseEntry(`five fields mean "${old}" up to ofelia 0.3 and "0 ${recent}" since 0.4; write all six fields, seconds first`);
  }
  return refuseEntry(`up to ofelia 0.3 both day fields must match, and since 0.4 one is enough; for the latter, write "${recent}"`);
}

function localOf(settings: OfeliaSettings): Fields {
  const env = { ...pairsOf(settings.get("environment") ?? [], "=", "environment"), ...keepingBackground };
  return { job_type: "shell", payload: definedFields({ argv: requiredWords(settings), env, cwd: last(settings, "dir") }) };
}

function execOf(settings: OfeliaSettings): Fields {
  const container = last(settings, "container") ?? refuseEntry("it has no container");
  return docker("exec", ...processFlags(settings), container, ...requiredWords(settings));
}

function docker(...words: readonly string[]): Fields {
  return { job_type: "shell", payload: { argv: ["docker", ...words] } };
}

/** The user defaults to root, because ofelia ignores the image's default user. */
function processFlags(settings: OfeliaSettings): string[] {
  const user = `--user=${last(settings, "user") ?? "root"}`;
  return [user, ...(isOn(settings, "tty") ? ["--tty"] : []), ...flagsOf(settings, "environment", "--env")];
}

function flagsOf(settings: OfeliaSettings, name: string, flag = `--${name}`): string[] {
  return (settings.get(name) ?? []).filter((value) => value !== "").map((value) => `${flag}=${value}`);
}

function runOf(settings: OfeliaSettings, note: AddNote): Fields {
  const container = last(settings, "container");
  // As in ofelia, an existing container runs with the command and settings that it was created with.
  if (container !== undefined) return docker("start", "--attach", container);
  const image = last(settings, "image") ?? refuseEntry("it has no image or container");
  const command = wordsOf(last(settings, "command") ?? "");
  const volumes = (settings.get("volume") ?? []).map((text) => /^([^:]+):([^:]+)(?::(ro|rw))?$/.exec(text));
  const [isDeleted, isPulled] = [isOn(settings, "delete", "true"), isOn(settings, "pull", "true")];
  if (isPulled) note("ofelia pulls the image for every run, but Pawl pulls it only if the node doesn't have it");
  const special = ["network", "hostname", "volumes-from"];
  const beyond =
    [...special, "user"].find((name) => last(settings, name) !== undefined) ??
    (isOn(settings, "tty") ? "tty" : !isDeleted ? "delete" : volumes.includes(null) ? "volume" : undefined);
  if (beyond !== undefined) {
    note(`it becomes a \`docker run\` command, because container jobs don't support its ${beyond} setting`);
    const flags = [...special, "volume"].flatMap((name) => flagsOf(settings, name));
    return docker("run", ...(isDeleted ? ["--rm"] : []), ...processFlags(settings), ...flags, image, ...command);
  }
  note("it becomes a container job, which runs as the image's user and without Linux capabilities");
  if (volumes.length > 0) {
    note({ isOfOneMachine: true });
    note("its folders and volumes must be allowed in container.mounts");
  }
  const mounts = volumes.map((parts) =>
    definedFields({ source: parts?.[1], target: parts?.[2], read_only: parts?.[3] === "ro" || undefined }),
  );
  const env = unlessEmpty(pairsOf(settings.get("environment") ?? [], "=", "environment"));
  return { job_type: "container", payload: definedFields({ image, command: unlessEmpty(command), env, mounts: unlessEmpty(mounts) }) };
}

function requiredWords(settings: OfeliaSettings): string[] {
  return unlessEmpty(wordsOf(last(settings, "command") ?? "")) ?? refuseEntry("it has no command");
}

/**
 * Splits a command as ofelia does. Quotes only count at the start of a word. If a word starts with |, <, > or #, the rest of the command
 * belongs to that word.
 */
function wordsOf(command: string): string[] {
  const words = command.matchAll(/(["'`])((?:\\.|(?!\1)[^\\])*)\1?|([|<>#].*)|((?:\\.|\S)+)/gs);
  return [...words].map(([, , quoted, rest, bare = ""]) => {
    // Reject brackets that span several words, because ofelia groups those words into one argument and this parser doesn't.
    if (/^[{[(]/.test(bare) && !/^(?:\{[^{[(]*\}|\[[^{[(]*\]|\([^{[(]*\))$/.test(bare)) {
      refuseEntry(`put the argument that starts with ${bare[0]} in single quotes`);
    }
    return rest ?? (quoted ?? bare).replace(/\\(.)/gs, "$1");
  });
}

// Reads ofelia's INI file, which has the syntax of git's config: ; and # start a comment, and double quotes aren't part of a value.

type Section = {
  readonly line: number;
  readonly kind: string;
  readonly name: string;
  readonly settings: Map<string, string[]>;
  /** `errors` reports lines that can't be parsed. `notes` warns about lines that may behave unexpectedly. */
  readonly errors: string[];
  readonly notes: string[];
};

const HEADER = /^\[\s*([\w-]+)(?:\s+"((?:[^"\\]|\\.)*)")?\s*\]\s*(?:[;#].*)?$/;
const SETTING = /^([A-Za-z][\w-]*)\s*(?:=\s*(.*)|[;#].*)?$/;
const VALUE = /^((?:"(?:[^"\\]|\\.)*"|\\"|[^"\\;#])*)([;#].*)?$/;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", b: "\b" };

export function readOfeliaIni(text: string, { serverZone, prefix }: TranslationOptions, into: Translations): void {
  for (const section of sectionsOf(text)) {
    const { line, kind, name, settings, errors, notes } = section;
    if (kind === "global") {
      noteReporting([...settings.keys()], (note) => into.note(line, note));
      if (errors[0] !== undefined) into.refuse({ line, text: "global" }, errors[0]);
      continue;
    }
    into.add({ line, text: name || kind }, (note) => {
      if (errors[0] !== undefined) refuseEntry(errors[0]);
      if (name === "") refuseEntry('expected a section with a name, like [job-local "backup"]');
      notes.forEach((each) => note(each));
      return ofeliaJobOf(section, { version: undefined, timezone: serverZone, prefix }, note);
    });
  }
}

/** Sections with the same name are merged. */
function sectionsOf(text: string): Section[] {
  const sections = new Map<string, Section>();
  const lines = text.split("\n");
  let section: Section | undefined;
  for (let at = 0; at < lines.length; at++) {
    const line = at + 1;
    let own = (lines[at] ?? "").trim();
    if (/^(?:[;#]|$)/.test(own)) continue;
    while (own.endsWith("\\") && at + 1 < lines.length) own = own.slice(0, -1) + (lines[++at] ?? "").trimEnd();
    if (section !== undefined && !own.startsWith("[")) {
      addSetting(section, own, line);
      continue;
    }
    const [, kind = own, name = ""] = HEADER.exec(own) ?? [];
    const key = `${kind.toLowerCase()} ${name}`;
    section = sections.get(key) ?? { line, kind: kind.toLowerCase(), name, settings: new Map(), errors: [], notes: [] };
    sections.set(key, section);
  }
  return [...sections.values()];
}

function addSetting({ settings, errors, notes }: Section, text: string, line: number): void {
  const [, key, written = "true"] = SETTING.exec(text) ?? [];
  if (key === undefined) return void errors.push(`line ${line} isn't of the form name = value`);
  const [, raw, comment] = VALUE.exec(written) ?? [];
  if (raw === undefined) return void errors.push(`line ${line} has a double quote that isn't closed, or a backslash outside of quotes`);
  const name = key.toLowerCase();
  const value = raw.trim().replace(/\\(.)|"/g, (_, char: string = "") => ESCAPES[char] ?? char);
  settings.set(name, [...(settings.get(name) ?? []), value]);
  if (name !== "command") return;
  if (comment !== undefined) notes.push(`as in ofelia, the command ends at the ${comment[0]}, which starts a comment`);
  const hasInnerQuotes = raw
    .replace(/\\./g, "")
    .trim()
    .replace(/^"([^"]*)"$/, "$1")
    .includes('"');
  if (hasInnerQuotes) notes.push("as in ofelia, double quotes in an INI file don't group a command's words; single quotes do");
}

// Finds ofelia jobs in a Docker Compose file's labels, and detects ofelia's version and time zone where possible.

/** `folder` is the name of the file's folder, which Compose takes as the project's name. */
type ComposeFile = { readonly value: Fields; readonly text: string; readonly folder: string | undefined };

type Service = { readonly name: string; readonly fields: Fields; readonly labels: ReadonlyMap<string, string> };
type LabelledJob = { readonly kind: string; readonly name: string; readonly settings: Map<string, string> };

const RESOLVED = "import the output of `docker compose config` instead";
const LISTS = ["environment", "volume", "volumes-from"];

/** Returns false if no service has a job. */
export function readCompose(file: ComposeFile, options: TranslationOptions, into: Translations): boolean {
  const services = Object.entries(recordIn(file.value, "services")).map(([name, fields]): Service => {
    return { name, fields: recordIn(fields), labels: pairsIn(recordIn(fields)["labels"]) };
  });
  if (!services.some((service) => jobsOf(service).length > 0)) return false;
  const setup = setupOf(services.find(isOfelia), options);
  const lines = file.text.split("\n");
  for (const service of services) {
    const start = lines.findIndex((line) => /^\s+["']?([\w.-]+)["']?:\s*(?:[&#{].*)?$/.exec(line)?.[1] === service.name);
    const lineOf = (label: string): number => {
      const within = lines.findIndex((line, at) => at >= start && line.includes(label));
      return 1 + Math.max(0, within < 0 ? start : within);
    };
    for (const job of jobsOf(service)) {
      into.add({ line: lineOf(`ofelia.${job.kind}.${job.name}.`), text: job.name }, (note) => {
        return ofeliaJobOf({ ...job, settings: settingsOf(job, service, file, setup, note) }, setup, note);
      });
    }
    const global = [...service.labels.keys()].filter((label) => /^ofelia\.(?!enabled$|service$)[^.]*(?:\.[^.]*)?$/.test(label));
    noteReporting(global, (note) => into.note(lineOf(global[0] ?? ""), note));
  }
  return true;
}

/** Compose accepts both a map and a list of name=value. */
function pairsIn(value: unknown): Map<string, string> {
  if (isObject(value)) return new Map(Object.keys(value).map((name) => [name, textIn(value, name) ?? ""]));
  const items = Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
  return new Map(items.map((item) => [item.split("=", 1)[0] ?? "", item.replace(/^[^=]*=?/, "")]));
}

/**
 * Whether the service is ofelia itself. The `ofelia.service` label is built into ofelia's image, so it may not appear in the Compose file.
 * That is why the image name is checked too.
 */
function isOfelia({ fields, labels }: Service): boolean {
  return labels.get("ofelia.service") === "true" || /(?:^|\/)ofelia(?:[:@]|$)/.test(textIn(fields, "image") ?? "");
}

function setupOf(ofelia: Service | undefined, { serverZone, prefix }: TranslationOptions): OfeliaSetup {
  const minor = /mcuadros\/ofelia:v?0\.(\d+)/.exec(textIn(ofelia?.fields ?? {}, "image") ?? "")?.[1];
  const zone = pairsIn(ofelia?.fields["environment"]).get("TZ") ?? "";
  const version = minor === undefined ? undefined : Number(minor) <= 3 ? "0.3" : "0.4";
  return { version, timezone: zone === "" || zone.includes("$") ? serverZone : zone, prefix };
}

function jobsOf({ labels }: Service): LabelledJob[] {
  const jobs = new Map<string, LabelledJob>();
  for (const [label, value] of labels) {
    const [, kind, name = "", setting = ""] = /^ofelia\.([^.]+)\.([^.]+)\.(.+)$/.exec(label) ?? [];
    if (kind === undefined) continue;
    const job = jobs.get(`${kind}.${name}`) ?? { kind, name, settings: new Map() };
    job.settings.set(setting.toLowerCase(), value);
    jobs.set(`${kind}.${name}`, job);
  }
  return [...jobs.values()];
}

function settingsOf(job: LabelledJob, service: Service, file: ComposeFile, { version }: OfeliaSetup, note: AddNote): OfeliaSettings {
  const settings = new Map([...job.settings].map(([name, value]) => [name, valuesOf(name, literal(value))]));
  if (isOfelia(service)) return settings;
  if (literal(service.labels.get("ofelia.enabled") ?? "") !== "true") {
    refuseEntry(`ofelia ignores it, because the service ${service.name} lacks the label ofelia.enabled=true`);
  }
  if (job.kind === "job-exec") return settings.set("container", [containerOf(service, file, note)]);
  if (version === "0.3") refuseEntry(`ofelia 0.3 ignores it, because a ${job.kind} must be a label of ofelia's own service`);
  note(`check that it ran before: ofelia 0.3 ignores a ${job.kind} that isn't a label of its own service`);
  return settings;
}

/** Unescapes $$. Rejects $NAME and ${NAME}, because Compose fills them in from an environment that the import doesn't have. */
function literal(text: string): string {
  return text.replace(/\$(\$|\{?[A-Za-z_]\w*\}?)/g, (whole) => (whole === "$$" ? "$" : refuseEntry(`it uses ${whole}; ${RESOLVED}`)));
}

function valuesOf(name: string, text: string): string[] {
  if (!LISTS.includes(name) || !text.trimStart().startsWith("[")) return [text];
  try {
    return (JSON.parse(text) as unknown[]).map(String);
  } catch {
    return refuseEntry(`${name}: expected a JSON list like ["A=1", "B=2"]`);
  }
}

function containerOf({ name, fields }: Service, { value, folder }: ComposeFile, note: AddNote): string {
  const own = textIn(fields, "container_name");
  if (own !== undefined) return literal(own);
  const named = textIn(value, "name");
  const project =
    named ??
    folder
      ?.toLowerCase()
      .replace(/[^a-z0-9_-]/g, "")
      .replace(/^[_-]+/, "");
  if (!project) refuseEntry(`the container's name depends on the Compose project name; ${RESOLVED}`);
  const container = `${literal(project)}-${name}-1`;
  if (named === undefined) note(`the container is assumed to be ${container}, based on the file's folder; if it isn't, ${RESOLVED}`);
  return container;
}
