// Reads a unit's settings, and tracks which ones the import has honoured.

import { reasonIn, unreadable } from "../cron-fields.ts";
import { unitFlag, unitValues, type SystemdUnit } from "./unit-files.ts";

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

  /** The setting counts as honoured only if its value matches. */
  matching(section: string, key: string, form: RegExp): string | undefined {
    return form.test(unitValues(this.unit, section, key).at(-1) ?? "") ? this.last(section, key) : undefined;
  }

  flag(section: string, key: string): boolean {
    return this.last(section, key) !== undefined && unitFlag(this.unit, section, key);
  }

  unused(): UnusedSetting[] {
    return unusedIn(this.unit, this.used);
  }
}

export function readSetting<Value>(key: string, text: string, read: (text: string) => Value): Value {
  try {
    return read(text);
  } catch (error) {
    throw unreadable(`${key}=${text}: ${reasonIn(error).replace(/^schedule\.\w+: /, "")}`);
  }
}

// Decides about the settings of a unit that the import doesn't honour. Only those listed here may be dropped. Any other can decide whether
// the command runs, what it is given or what it leaves behind, so its timer is refused.

type UnusedSetting = { readonly key: string; readonly values: readonly string[] };
/** `own` are the timer and its service. `others` are the file's other services. */
type UnitNames = { readonly own: readonly string[]; readonly others: readonly string[] };

/** These only matter to systemd itself. */
const SYSTEMDS_OWN =
  /^(?:\[|X-.*|Description|Documentation|DefaultDependencies|Syslog\w+|Log(?!s)\w+|RefuseManual\w+|CollectMode|\w+Accounting)$/;
/** These only change how fast a command runs, or how long it may take to stop. */
const HARMLESS =
  /^(?:Nice|(?:CPU|IO)(?:Scheduling\w+|Weight)|CPUShares|CPUQuota|MemoryHigh|OOMScoreAdjust|TimeoutStop\w+|StartLimit[BI]\w+)$/;
const DEFAULT_VALUE = new RegExp(
  `^(?:${[
    "(?:(?:Private|Protect|Restrict)\\w+|NoNewPrivileges|DynamicUser|WakeSystem|On(?:Clock|Timezone)Change)=(?:no|false|off|0)",
    "StandardInput=null",
    "KillSignal=SIGTERM",
  ].join("|")})$`,
);
const TIE = /^(?:After|Before|Wants|Requires|Requisite|BindsTo|PartOf|Conflicts)$/;
/** A machine that runs Pawl has reached these, and isn't shutting down. */
const BOOT_TARGET =
  /^(?:basic|default|sysinit|multi-user|timers|shutdown|network(?:-online)?|(?:local|remote)-fs|time-s(?:et|ync)|nss-\S+)\.target$/;

function unusedIn(unit: SystemdUnit, used: ReadonlySet<string>): UnusedSetting[] {
  const unused = unit.settings.filter(({ section, key }) => !used.has(`${section}.${key}`) && !/^(?:Install|X-.*)$/.test(section));
  return [...new Map(unused.map(({ section, key }) => [key, unitValues(unit, section, key)]))]
    .map(([key, values]) => ({ key, values }))
    .filter(({ key, values }) => values.length > 0 && !SYSTEMDS_OWN.test(key) && !DEFAULT_VALUE.test(`${key}=${values.at(-1)}`));
}

/** Returns the keys that the job can do without, and throws if there are others. */
export function droppedKeys(settings: readonly UnusedSetting[], { own, others }: UnitNames): string[] {
  const dropped = new Set<string>();
  const needed = new Set<string>();
  for (const { key, values } of settings) {
    if (!TIE.test(key)) {
      (HARMLESS.test(key) ? dropped : needed).add(key);
      continue;
    }
    const units = values.flatMap((line) => line.split(/\s+/)).filter((name) => !own.includes(name) && !BOOT_TARGET.test(name));
    // An order counts only while both units are starting: at boot, or if two timers fire together.
    const isOnlyOrder = /^(?:After|Before)$/.test(key) && !units.some((name) => others.includes(name));
    if (units.length > 0) (isOnlyOrder ? dropped : needed).add(`${key}=${units.join(" ")}`);
  }
  if (needed.size === 0) return [...dropped];
  const them = needed.size === 1 ? "it" : "them";
  throw unreadable(
    `Pawl can't honour ${[...needed].join(", ")}; if the job is right without ${them}, import a copy that leaves ${them} out`,
  );
}
