// Translates an ofelia job. Some schedules mean different things in ofelia 0.3 and 0.4. A job with such a schedule is rejected unless
// ofelia's version is known.

import { isDeepStrictEqual } from "node:util";
import type { Schedule } from "../../../client/index.ts";
import { keepingBackground } from "../../../definition/background.ts";
import { definedFields, type Fields } from "../unknown-values.ts";
import { goSchedule, inGoZone, type GoDialect } from "./go-cron.ts";
import { NO_TIMEOUT, pairsOf, refuseEntry, safeName, unlessEmpty, type AddNote } from "./translation.ts";

/** Keyed by lowercase name. A setting can be given several times. */
export type OfeliaSettings = ReadonlyMap<string, readonly string[]>;
export type OfeliaJob = { readonly kind: string; readonly name: string; readonly settings: OfeliaSettings };
export type OfeliaSetup = { readonly version: "0.3" | "0.4" | undefined; readonly timezone: string | undefined; readonly prefix: string };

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

export function ofeliaJobOf({ kind, name, settings }: OfeliaJob, setup: OfeliaSetup, note: AddNote): Fields {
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

export function noteReporting(names: readonly string[], note: (text: string) => void): void {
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
