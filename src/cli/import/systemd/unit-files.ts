// Parses systemd unit files, and finds a timer's service and drop-ins in `systemctl cat` output or on disk.

import { readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { PawlError } from "../../../base/errors.ts";
import { limits } from "../../../limits.ts";

export type UnitSetting = { readonly section: string; readonly key: string; readonly value: string; readonly line: number };
/** `settings` are in file order, with drop-ins last. A line that isn't a setting has the key "". */
export type SystemdUnit = { readonly name: string; readonly isOfUser: boolean; readonly settings: readonly UnitSetting[] };
/** A timer and its service. `service` is undefined if that unit wasn't found. `line` is the timer unit's first line. */
export type TimerUnits = {
  readonly timer: SystemdUnit;
  readonly line: number;
  readonly serviceName: string;
  readonly service: SystemdUnit | undefined;
};

type ReadText = (path: string) => Promise<string>;

/** The comment that `systemctl cat` prints before each file. */
const HEADING = /^# (\/\S*\/)((?:[^/\s]+\.)?(?:timer|service))(\.d\/[^/\s]+\.conf)?$/;
/** The folders where systemd looks for unit files, in order of precedence. */
const SYSTEM_FOLDERS = ["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"].map((root) => `${root}/systemd/system`);
const USER_UNIT_PATH = /\/systemd\/user\b/;

export function isUnitText(text: string): boolean {
  const first = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .find((line) => !/^(?:[#;]|$)/.test(line));
  return /^\[(?:Unit|Timer|Service|Install)\]$/.test(first ?? "");
}

/** Returns a key's values. An empty value resets the list. */
export function unitValues({ settings }: SystemdUnit, section: string, key: string): string[] {
  // All conditions are one list, and so are all assertions.
  const family = /^(?:Condition|Assert)/.exec(key)?.[0];
  const counts = (each: UnitSetting): boolean =>
    each.key === key || (family !== undefined && each.value === "" && each.key.startsWith(family));
  const values = settings.filter((each) => each.section === section && counts(each)).map(({ value }) => value);
  return values.slice(values.lastIndexOf("") + 1);
}

export function unitFlag(unit: SystemdUnit, section: string, key: string): boolean {
  return /^(?:1|y|yes|t|true|on)$/i.test(unitValues(unit, section, key).at(-1) ?? "");
}

export async function loadUnits(text: string, file: string, read: ReadText): Promise<TimerUnits[]> {
  const isOnDisk = file !== "-" && statSync(file).isFile();
  const folders = isOnDisk ? foldersFor(file) : [];
  const printed = parseCatOutput(text);
  const own = {
    name: isOnDisk ? basename(file).replace(/(?:\.timer)?(?:\.\w+)?$/, ".timer") : "",
    isOfUser: USER_UNIT_PATH.test(folders.join()),
  };
  // `systemctl cat` prints each unit's path in a comment above the unit. But a person might also write such a comment. So a .timer file
  // with only one path comment is treated as an ordinary unit file.
  const isPlain = printed.length === 0 || (isOnDisk && file.endsWith(".timer") && printed.length === 1);
  const units = isPlain ? split({ ...own, settings: parseSettings(text, 0) }) : printed;
  const timers = units.filter(({ settings }) => settings.some(({ section }) => section === "Timer"));
  if (timers.length === 0) {
    const name = file === "-" ? "standard input" : file;
    throw new PawlError("config", `${name} is a systemd unit without a [Timer] section; import the .timer file that starts it`);
  }
  const found: TimerUnits[] = [];
  for (const written of timers) {
    const timer = isPlain ? await withDropIns(written, folders, read) : written;
    const serviceName = serviceNameOf(timer);
    const given = units.find(({ name }) => name === serviceName || name === templateOf(serviceName) || (isPlain && name === ".service"));
    const service = given ?? (await serviceOnDisk({ ...timer, name: serviceName }, folders, read));
    const line = written.settings.find(({ section }) => section === "Timer")?.line ?? 1;
    found.push({ timer, line, serviceName, service: service && { ...service, name: serviceName } });
  }
  return found;
}

function serviceNameOf(timer: SystemdUnit): string {
  const stem = timer.name.replace(/\.timer$/, "");
  const [prefix = "", instance = ""] = stem.split("@");
  const named = unitValues(timer, "Timer", "Unit").at(-1) ?? "%N.service";
  return named.replaceAll("%N", stem).replaceAll("%p", prefix).replaceAll("%i", instance);
}

function templateOf(name: string): string {
  return name.replace(/@.*(\.\w+)$/, "@$1");
}

/** Splits text that holds both a timer and its service with no file names, such as the output of `cat a.timer a.service`. */
function split(unit: SystemdUnit): SystemdUnit[] {
  const count = (section: string): number => unit.settings.filter((each) => each.section === section && each.key === "[").length;
  if (count("Timer") === 0 || count("Service") === 0) return [unit];
  if (count("Timer") > 1 || count("Service") > 1) {
    throw new PawlError("config", "can't tell which service belongs to which timer; `systemctl cat` prints them with their names");
  }
  return [
    { ...unit, settings: unit.settings.filter(({ section }) => section === "Timer") },
    { ...unit, name: ".service" },
  ];
}

function parseCatOutput(text: string): SystemdUnit[] {
  const lines = text.split("\n");
  const headings = lines.flatMap((line, at) => (HEADING.test(line) && (lines[at - 1] ?? "").trim() === "" ? [at] : []));
  const units = new Map<string, SystemdUnit>();
  let last: SystemdUnit | undefined;
  for (const [index, at] of headings.entries()) {
    const [, folder = "", name = "", dropIn] = HEADING.exec(lines[at] ?? "") ?? [];
    const settings = parseSettings(lines.slice(at, headings[index + 1]).join("\n"), at);
    if (dropIn === undefined || last === undefined) last = { name, isOfUser: USER_UNIT_PATH.test(folder), settings };
    else last = { ...last, settings: [...last.settings, ...settings] };
    units.set(last.name, last);
  }
  return [...units.values()];
}

/** Section headers are returned with the key "[". */
function parseSettings(text: string, linesBefore: number): UnitSetting[] {
  const settings: UnitSetting[] = [];
  let [section, open, line] = ["", "", 0];
  for (const [at, part] of `${text}\n`.split("\n").entries()) {
    if (/^\s*[#;]/.test(part)) continue;
    if (open === "") line = linesBefore + at + 1;
    const whole = `${open}${part}`;
    open = /(?<!\\)(?:\\\\)*\\$/.test(whole) ? `${whole.slice(0, -1)} ` : "";
    if (open !== "" || whole.trim() === "") continue;
    const heading = /^\[(.*)\]$/.exec(whole.trim())?.[1];
    const [, key = "", value = whole.trim()] = /^([\w-]+)\s*=\s*(.*)$/.exec(whole.trim()) ?? [];
    section = heading ?? section;
    settings.push({ section, key: heading === undefined ? key : "[", value, line });
  }
  return settings;
}

function foldersFor(file: string): string[] {
  const near = [dirname(resolve(file)).replace(/\/[^/]+\.(?:wants|requires)$/, ""), dirname(realpathSync(file))];
  return [...new Set(near.some((folder) => SYSTEM_FOLDERS.includes(folder)) ? [...SYSTEM_FOLDERS, ...near] : near)];
}

async function serviceOnDisk(unit: SystemdUnit, folders: readonly string[], read: ReadText): Promise<SystemdUnit | undefined> {
  if (!/^[^/]+\.service$/.test(unit.name)) return undefined;
  const paths = [unit.name, templateOf(unit.name)].flatMap((name) => folders.map((folder) => join(folder, name)));
  const path = paths.find((each) => statSync(each, { throwIfNoEntry: false }) !== undefined);
  return path === undefined ? undefined : withDropIns({ ...unit, settings: parseSettings(await read(path), 0) }, folders, read);
}

/** The drop-ins of a-b.service are also in a-.service.d and service.d. The most specific name comes first. */
function dropInNames(name: string): string[] {
  const kind = name.slice(name.lastIndexOf(".") + 1);
  const prefixes = [...name.replace(/@.*/, "").matchAll(/-/g)].map(({ index }) => `${name.slice(0, index + 1)}.${kind}`);
  return [name, templateOf(name), ...prefixes.toReversed(), kind];
}

/** Drop-ins are applied in name order. If two have the same name, the folder with higher precedence wins. */
async function withDropIns(unit: SystemdUnit, folders: readonly string[], read: ReadText): Promise<SystemdUnit> {
  const paths = new Map<string, string>();
  for (const folder of folders.flatMap((each) => dropInNames(unit.name).map((name) => join(each, `${name}.d`)))) {
    if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) continue;
    for (const name of readdirSync(folder)) if (name.endsWith(".conf") && !paths.has(name)) paths.set(name, join(folder, name));
  }
  if (paths.size > limits.importDropInsMax) throw new PawlError("config", `${unit.name} has more than ${limits.importDropInsMax} drop-ins`);
  const settings = [...unit.settings];
  for (const name of [...paths.keys()].sort()) settings.push(...parseSettings(await read(paths.get(name) ?? ""), 0));
  return { ...unit, settings };
}
