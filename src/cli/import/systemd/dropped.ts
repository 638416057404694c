// Decides about the settings of a unit that the import doesn't honour. Only those listed here may be dropped. Any other can decide whether
// the command runs, what it is given or what it leaves behind, so its timer is refused.

import { unreadable } from "../cron-fields.ts";
import { unitValues, type SystemdUnit } from "./unit-files.ts";

export type UnusedSetting = { readonly key: string; readonly values: readonly string[] };
/** `own` are the timer and its service. `others` are the file's other services. */
export type UnitNames = { readonly own: readonly string[]; readonly others: readonly string[] };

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

export function unusedIn(unit: SystemdUnit, used: ReadonlySet<string>): UnusedSetting[] {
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
