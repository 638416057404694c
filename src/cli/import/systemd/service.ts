// Converts a systemd service to a shell job. Every setting that affects a run is either applied or reported in a note.

import { formatDuration } from "../../../base/time.ts";
import { limits } from "../../../limits.ts";
import { reasonIn, unreadable } from "../cron-fields.ts";
import { onceWithoutLimit } from "../crontab/variables.ts";
import type { Fields } from "../unknown-values.ts";
import { RUN_AS_ADVICE } from "../run-as.ts";
import { argvOf, commandLineOf, parseUnitCommands, unitText, unitWords, type UnitCommand } from "./exec-lines.ts";
import { unitFlag, unitValues, type SystemdUnit } from "./unit-files.ts";
import { timeSpanMs } from "./on-calendar.ts";

const STEPS = ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"];
const fileTests: Readonly<Record<string, string>> = {
  PathExists: "-e",
  PathIsDirectory: "-d",
  PathIsSymbolicLink: "-L",
  FileNotEmpty: "-s",
  FileIsExecutable: "-x",
};
/** Exit code names from sysexits.h, starting at 64. */
const EXIT_NAMES = "USAGE DATAERR NOINPUT NOUSER NOHOST UNAVAILABLE SOFTWARE OSERR OSFILE CANTCREAT IOERR TEMPFAIL PROTOCOL NOPERM CONFIG";
/** These only matter to systemd itself. */
const IGNORED_KEYS = /^(?:\[|X-.*|Description|Documentation|DefaultDependencies|Syslog\w+|RefuseManual\w+)$/;
const BOOT_ORDER = /^(?:After|Before|Wants|Requires|Conflicts)$/;
const STARTS = "the job doesn't start UNITS, as systemd did";
/** What is lost with a setting that names other units. */
const lostTies: Readonly<Record<string, string>> = {
  Wants: STARTS,
  Upholds: STARTS,
  Requires: `${STARTS}, and runs even if that is down`,
  BindsTo: `${STARTS}, and runs even if that is down`,
  Requisite: "the job runs even if UNITS is down",
  After: "the job doesn't wait for UNITS",
  Before: "the job doesn't hold back UNITS",
  Conflicts: "the job doesn't stop UNITS, so they can run together",
  OnSuccess: "a successful run doesn't start UNITS",
  OnFailure: "a failed run doesn't start UNITS",
  RequiresMountsFor: "the job runs even if UNITS isn't mounted",
};

/** Reads a unit's settings and tracks which ones have been used. */
export class UnitReader {
  readonly unit: SystemdUnit;
  private readonly used = new Set<string>();

  constructor(unit: SystemdUnit) {
    this.unit = unit;
    const stray = unit.settings.find(({ key }) => key === "");
    if (stray !== undefined) throw unreadable(`${unit.name}: expected Key=value, got ${JSON.stringify(stray.value.slice(0, 60))}`);
  }

  /** Parses each value of a setting with `read`. Error messages are prefixed with the setting. */
  all<Value>(section: string, key: string, read: (text: string) => Value): Value[] {
    this.used.add(`${section}.${key}`);
    return unitValues(this.unit, section, key).map((text) => readSetting(key, text, read));
  }

  last(section: string, key: string): string | undefined {
    return this.all(section, key, String).at(-1);
  }

  flag(section: string, key: string): boolean {
    return this.last(section, key) !== undefined && unitFlag(this.unit, section, key);
  }

  /** Returns the keys that the importer didn't use, even though they affect how the service runs. */
  unused(): string[] {
    const relevant = this.unit.settings.filter(({ section, key, value }) => {
      const isBootOrder = BOOT_ORDER.test(key) && value.split(/\s+/).every((name) => name.endsWith(".target"));
      const isDefault = /^Standard(?:Output|Error)=(?:journal|syslog|inherit)|^Restart=no$/.test(`${key}=${value}`);
      const isRead = this.used.has(`${section}.${key}`) || /^(?:Install|X-.*)$/.test(section);
      return !isRead && !isBootOrder && !isDefault && !IGNORED_KEYS.test(key) && unitValues(this.unit, section, key).length > 0;
    });
    return [...new Set(relevant.map(({ key }) => key))];
  }

  /** Says what follows from each unused setting that names other units. */
  tieNotes(): string[] {
    return this.unused().flatMap((key) => {
      const units = unitValues(this.unit, "Unit", key).flatMap((line) => line.split(/\s+/));
      const effect = Object.hasOwn(lostTies, key) && units.length > 0 && lostTies[key]?.replace("UNITS", () => units.join(" or "));
      return effect ? `without ${key}, ${effect}` : [];
    });
  }

  /** Shell commands that exit early if a file condition isn't met: with status 0 for a Condition, or 1 for an Assert. */
  guards(): string[] {
    return Object.entries(fileTests).flatMap(([name, option]) =>
      ["Condition", "Assert"].flatMap((kind) => {
        const key = `${kind}${name}`;
        // systemd combines conditions that start with | using OR. Pawl doesn't support that, so it reports these settings as unused.
        if (unitValues(this.unit, "Unit", key).some((text) => text.startsWith("|"))) return [];
        return this.all("Unit", key, (text) => {
          const path = unitText(text.replace(/^!/, ""), this.unit).shell;
          return `test ${text.startsWith("!") ? "! " : ""}${option} ${path} || exit ${kind === "Assert" ? 1 : 0}`;
        });
      }),
    );
  }
}

export function readSetting<Value>(key: string, text: string, read: (text: string) => Value): Value {
  try {
    return read(text);
  } catch (error) {
    throw unreadable(`${key}=${text}: ${reasonIn(error).replace(/^schedule\.\w+: /, "")}`);
  }
}

/** `before` lists shell commands to run before the service's own commands. */
export function serviceFieldsOf(service: UnitReader, before: readonly string[], note: (text: string) => void): Fields {
  const { unit } = service;
  const type = service.last("Service", "Type") ?? "simple";
  if (type === "forking") throw unreadable(`${unit.name} has Type=forking, and Pawl stops whatever a command leaves in the background`);
  if (service.flag("Service", "RemainAfterExit")) throw unreadable(`${unit.name} has RemainAfterExit=yes, so systemd runs it only once`);
  const root = ["RootDirectory", "RootImage"].find((key) => service.last("Service", key) !== undefined);
  if (root !== undefined) throw unreadable(`${unit.name} has ${root}=, so it runs programs from another root file system`);
  const commandsOf = (key: string): UnitCommand[] => service.all("Service", key, (line) => parseUnitCommands(line, unit)).flat();
  if (commandsOf("ExecStart").length === 0) throw unreadable(`${unit.name} has no ExecStart=`);
  const { env, exports } = environmentOf(service, note);
  const { cwd, change } = workingDirectory(service);
  const conditions = commandsOf("ExecCondition").map((command) => `${commandLineOf(command)} || exit 0`);
  const setUp = [...before, ...service.guards(), ...exports, ...change, ...conditions];
  const [steps, cleanUp] = [STEPS.flatMap(commandsOf), commandsOf("ExecStopPost")];
  const [only] = steps;
  const argv = only !== undefined && steps.length === 1 && setUp.length + cleanUp.length === 0 ? argvOf(only) : undefined;
  const user = service.last("Service", "User");
  if (user !== undefined) note(`User=${user} isn't imported; ${RUN_AS_ADVICE}`);
  return {
    job_type: "shell",
    payload: { ...(argv ? { argv } : { command: buildScript(setUp, steps, cleanUp) }), ...(Object.keys(env).length > 0 && { env }), cwd },
    ...onceWithoutLimit,
    ...timeoutOf(service, type),
    ...(steps.length === 1 ? exitCodesOf(service) : {}),
    ...(user === undefined ? {} : { labels: { user: unitText(user, unit).literal ?? user } }),
  };
}

/** Throws if --run-as would give root to a service that didn't run as root. */
export function checkRunAs(service: UnitReader, runAs: string, note: (text: string) => void): void {
  const { unit } = service;
  const valuesOf = (key: string): readonly string[] => service.all("Service", key, (text) => text);
  if (runAs === "root" && valuesOf("User").length === 0 && (unit.isOfUser || service.flag("Service", "DynamicUser"))) {
    throw unreadable(`${unit.name} didn't run as root; import it separately, with --run-as and another user`);
  }
  if (
    STEPS.concat("ExecCondition", "ExecStopPost")
      .flatMap(valuesOf)
      .some((line) => /^[-:]*[+!]/.test(line))
  ) {
    note("commands with the prefix + or ! run as the job's user, not as root");
  }
}

function buildScript(setUp: readonly string[], steps: readonly UnitCommand[], cleanUp: readonly UnitCommand[]): string {
  const chainOf = (commands: readonly UnitCommand[]): string => commands.map(commandLineOf).join(" && ");
  const after = cleanUp.length === 0 ? [] : ["status=$?", `${chainOf(cleanUp)} && exit $status`];
  const script = [...setUp, chainOf(steps), ...after].join("; ");
  // Turn off globbing with `set -f`, because systemd doesn't expand a * in the value of a variable.
  return / \$[A-Za-z_]/.test(chainOf([...steps, ...cleanUp])) ? `set -f; ${script}` : script;
}

function environmentOf(service: UnitReader, note: (text: string) => void): { readonly env: Fields; readonly exports: readonly string[] } {
  const pairs = service.all("Service", "Environment", (line) =>
    unitWords(line).map((word) => {
      const [, name, value = ""] = /^([A-Za-z_]\w*)=(.*)$/s.exec(word) ?? [];
      if (name === undefined) throw unreadable(`${word} isn't NAME=value; put quotes around a value with spaces`);
      return [name, unitText(value, service.unit)] as const;
    }),
  );
  const variables = [...new Map(pairs.flat())];
  const files = service.all("Service", "EnvironmentFile", (text) => {
    const path = unitText(text.replace(/^-/, ""), service.unit).shell;
    if (/[*?[]/.test(text)) throw unreadable("wildcards aren't supported; list each file");
    note(`sh reads ${text.replace(/^-/, "")} on the node, so a value with spaces or shell characters needs quotes there`);
    return text.startsWith("-") ? `test ! -e ${path} || . ${path}` : `. ${path}`;
  });
  return {
    env: Object.fromEntries(variables.flatMap(([name, { literal }]) => (literal === undefined ? [] : [[name, literal]]))),
    exports: [
      ...variables.flatMap(([name, { literal, shell }]) => (literal === undefined ? [`export ${name}=${shell}`] : [])),
      ...(files.length === 0 ? [] : ["set -a", ...files, "set +a"]),
    ],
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

/** Uses the start timeout for a oneshot service, because systemd considers it "starting" for as long as it runs. */
function timeoutOf(service: UnitReader, type: string): Fields {
  const spanOf = (key: string): number | undefined => service.all("Service", key, timeSpanMs).at(-1);
  const [startMs, runMs] = [[spanOf("TimeoutSec"), spanOf("TimeoutStartSec")].findLast((ms) => ms !== undefined), spanOf("RuntimeMaxSec")];
  const limitMs = (type === "oneshot" ? startMs : runMs) ?? 0;
  return limitMs > 0 && limitMs < limits.timeoutMaxMs ? { timeout: formatDuration(limitMs) } : {};
}

/** Converts SuccessExitStatus. Pawl doesn't support signals here, so a setting that lists any signal is reported as unused. */
function exitCodesOf(service: UnitReader): Fields {
  const words = unitValues(service.unit, "Service", "SuccessExitStatus").flatMap((line) => line.split(/\s+/));
  const named = (word: string): number => (EXIT_NAMES.split(" ").includes(word) ? 64 + EXIT_NAMES.split(" ").indexOf(word) : Number.NaN);
  const codes = words.map((word) => (/^\d+$/.test(word) ? Number(word) : named(word))).filter((code) => code !== 0);
  if (codes.every((code) => code < 256)) service.last("Service", "SuccessExitStatus");
  const known = [...new Set(codes.filter((code) => code < 256))];
  return known.length === 0 ? {} : { exit_codes: known.map((code) => `${code}=ok`).join(" ") };
}
