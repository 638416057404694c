// Converts what systemd checks and prepares before it starts a service's commands: conditions, directories, environment and output.

import { unreadable } from "../cron-fields.ts";
import { unitText, unitWords } from "./exec-lines.ts";
import type { EnvironmentFile } from "./script.ts";
import { unitValues } from "./unit-files.ts";
import type { UnitReader } from "./unit-reader.ts";

export type Surroundings = {
  readonly env: Readonly<Record<string, string>>;
  /** The names of all variables that the unit sets itself. */
  readonly names: readonly string[];
  readonly cwd: string;
  readonly files: readonly EnvironmentFile[];
  readonly setUp: readonly string[];
};

type Variable = readonly [name: string, value: ReturnType<typeof unitText>];

const fileTests: Readonly<Record<string, (path: string) => string>> = {
  PathExists: (path) => `test -e ${path}`,
  PathIsDirectory: (path) => `test -d ${path}`,
  PathIsSymbolicLink: (path) => `test -L ${path}`,
  PathIsMountPoint: (path) => `mountpoint -q ${path}`,
  DirectoryNotEmpty: (path) => `{ test -d ${path} && test -n "$(ls -A ${path})"; }`,
  FileNotEmpty: (path) => `{ test -f ${path} && test -s ${path}; }`,
  FileIsExecutable: (path) => `{ test -f ${path} && test -x ${path}; }`,
};
const directoryRoots = { State: "/var/lib", Cache: "/var/cache", Logs: "/var/log", Configuration: "/etc" } as const;

/** Shell commands that exit early if a file condition isn't met: with status 0 for a Condition, or 1 for an Assert. */
export function guardsOf(reader: UnitReader): string[] {
  const { unit } = reader;
  return ["Condition", "Assert"].flatMap((kind) =>
    Object.entries(fileTests).flatMap(([name, testOf]) => {
      const key = `${kind}${name}`;
      // One of the conditions that start with | is enough for systemd. They stay unused, so the timer is refused.
      if (unitValues(unit, "Unit", key).some((text) => text.startsWith("|"))) return [];
      return reader
        .all("Unit", key, (text) => {
          const path = unitText(text.replace(/^!\s*/, ""), unit).shell;
          const test = text.startsWith("!") ? `! ${testOf(path)}`.replace(/^! test/, "test !") : testOf(path);
          const seen = name === "DirectoryNotEmpty" ? `${path}/` : path;
          return [...failIfHidden(reader, seen, name !== "DirectoryNotEmpty"), `${test} || exit ${kind === "Assert" ? 1 : 0}`];
        })
        .flat();
    }),
  );
}

/** systemd looks as root. To the service's user, a file in a closed directory would seem to be missing. */
function failIfHidden({ unit }: UnitReader, path: string, isItself = true): string[] {
  if (/^(?:root|0)$/.test(unitValues(unit, "Service", "User").at(-1) ?? "root")) return [];
  return [`if LC_ALL=C ls ${isItself ? "-dL " : ""}${path} 2>&1 >/dev/null | grep 'Permission denied' >&2; then exit 1; fi`];
}

export function surroundingsOf(service: UnitReader): Surroundings {
  const directories = directoriesOf(service);
  const variables = [...new Map([...directories.variables, ...variablesOf(service)])];
  const files = service.all("Service", "EnvironmentFile", (text) => {
    if (/[*?[]/.test(text)) throw unreadable("wildcards aren't supported; list each file");
    return { path: unitText(text.replace(/^-/, ""), service.unit).shell, isOptional: text.startsWith("-") };
  });
  const { cwd, change } = workingDirectory(service);
  const mask = service.matching("Service", "UMask", /^[0-7]{1,4}$/);
  return {
    env: Object.fromEntries(variables.flatMap(([name, { literal }]) => (literal === undefined ? [] : [[name, literal]]))),
    names: variables.map(([name]) => name),
    // The working directory may be one of those that are yet to be created.
    cwd: directories.creations.length === 0 || cwd === "~" ? cwd : "/",
    files,
    setUp: [
      ...files.flatMap(({ path, isOptional }) => (isOptional ? failIfHidden(service, path) : [])),
      ...directories.creations,
      ...variables.flatMap(([name, { literal, shell }]) => (literal === undefined ? [`export ${name}=${shell}`] : [])),
      ...(directories.creations.length === 0 || cwd === "~" || cwd === "/"
        ? []
        : [`cd ${unitText(cwd.replaceAll("%", "%%"), service.unit).shell} || exit`]),
      ...change,
      ...(mask === undefined ? [] : [`umask ${mask}`]),
      ...redirectionsOf(service),
    ],
  };
}

function variablesOf(service: UnitReader): Variable[] {
  const lines = service.all("Service", "Environment", (line) =>
    unitWords(line).map((word): Variable => {
      const [, name, value = ""] = /^([A-Za-z_]\w*)=(.*)$/s.exec(word) ?? [];
      if (name === undefined) throw unreadable(`${word} isn't NAME=value; put quotes around a value with spaces`);
      return [name, unitText(value, service.unit)];
    }),
  );
  return lines.flat();
}

/** Where a user's units keep these directories depends on systemd's version, so there the settings stay unused. */
function directoriesOf(service: UnitReader): { readonly variables: readonly Variable[]; readonly creations: readonly string[] } {
  const { unit } = service;
  const kinds = (unit.isOfUser ? [] : Object.entries(directoryRoots)).map(([kind, root]) => {
    const names = service.all("Service", `${kind}Directory`, (line) => {
      if (line.includes(":")) throw unreadable("links and flags after a colon aren't supported");
      return unitWords(line);
    });
    const mode = service.matching("Service", `${kind}DirectoryMode`, /^[0-7]{3,4}$/) ?? "0755";
    return {
      kind,
      mode,
      paths: names
        .flat()
        .toSorted()
        .map((name) => `${root}/${name.replace(/\/+$/, "")}`),
    };
  });
  const used = kinds.filter(({ paths }) => paths.length > 0);
  return {
    variables: used.map(({ kind, paths }) => [`${kind.toUpperCase()}_DIRECTORY`, unitText(paths.join(":"), unit)]),
    creations: used.map(({ mode, paths }) => `mkdir -p -m ${mode} ${paths.map((path) => unitText(path, unit).shell).join(" ")} || exit`),
  };
}

function workingDirectory(service: UnitReader): { readonly cwd: string; readonly change: readonly string[] } {
  const defaultCwd = service.unit.isOfUser ? "~" : "/";
  const folders = service.all("Service", "WorkingDirectory", (text) => {
    const { literal, shell } = unitText(text.replace(/^-/, ""), service.unit);
    const isOptional = text.startsWith("-");
    if (literal === "~" || (literal !== undefined && !isOptional)) return { cwd: literal, change: [] };
    return { cwd: defaultCwd, change: [isOptional ? `cd ${shell} 2>/dev/null` : `cd ${shell} || exit`] };
  });
  return folders.at(-1) ?? { cwd: defaultCwd, change: [] };
}

/** Pawl's logs take the place of the journal. */
function redirectionsOf(service: UnitReader): string[] {
  const form = /^(?:(?:journal|syslog|kmsg)(?:\+console)?|inherit|null|append:\/.*)$/;
  const [output = "journal", error = "inherit"] = ["StandardOutput", "StandardError"].map((key) => service.matching("Service", key, form));
  const targetOf = (value: string): string | undefined => {
    if (value.startsWith("append:")) return `>>${unitText(value.slice("append:".length), service.unit).shell}`;
    return value === "null" ? ">/dev/null" : undefined;
  };
  const toOutput = targetOf(output);
  const toError = error === "inherit" && toOutput !== undefined ? ">&1" : targetOf(error);
  return toOutput === undefined && toError === undefined ? [] : [["exec", toOutput, toError && `2${toError}`].filter(Boolean).join(" ")];
}
