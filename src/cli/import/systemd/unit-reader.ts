// Reads a unit's settings, and tracks which ones the import has honoured.

import { reasonIn, unreadable } from "../cron-fields.ts";
import { unusedIn, type UnusedSetting } from "./dropped.ts";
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
