// Time zone and theme preferences, stored in the browser.

import { computed, effect, signal } from "@preact/signals";
import { orElse } from "../../base/values.ts";
import { isZone } from "../format/timestamps.ts";

export type Theme = "system" | "light" | "dark";
/** "job" means the open job's time zone, or UTC if no job is open. */
export type ZoneChoice = "UTC" | "local" | "job";

/** Reads a preference from local storage. If the browser blocks storage, preferences last only until the page is reloaded. */
export function readStored(name: string): string | null {
  return orElse(() => localStorage.getItem(name), null);
}

export function writeStored(name: string, value: string): void {
  try {
    localStorage.setItem(name, value);
  } catch {
    return;
  }
}

const storedZone = readStored("pawl.times");
export const zoneChoice = signal<ZoneChoice>(storedZone === "UTC" || storedZone === "job" ? storedZone : "local");
const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;
export const localZone = typeof browserZone === "string" && isZone(browserZone) ? browserZone : "UTC";
export const jobZone = signal<string | undefined>(undefined);
/** The display time zone: "local", "UTC" or a name like Europe/Berlin. */
export const zone = computed(() => {
  const own = jobZone.value;
  if (zoneChoice.value !== "job") return zoneChoice.value;
  return own !== undefined && isZone(own) ? own : "UTC";
});
/** Like `zone`, with "local" resolved to a zone name. */
export const zoneName = computed(() => (zone.value === "local" ? localZone : zone.value));
export const zoneLabel = computed(() => (zone.value === "local" ? "Local time" : zone.value.replace(/^.*\//, "").replaceAll("_", " ")));

const storedTheme = readStored("pawl.theme");
export const theme = signal<Theme>(storedTheme === "light" || storedTheme === "dark" ? storedTheme : "system");

export function applySettings(): void {
  effect(() => writeStored("pawl.times", zoneChoice.value));
  effect(() => {
    writeStored("pawl.theme", theme.value);
    if (theme.value === "system") delete document.documentElement.dataset["theme"];
    else document.documentElement.dataset["theme"] = theme.value;
  });
}

export function cycleZone(): void {
  const choices: readonly ZoneChoice[] = (jobZone.value ?? "UTC") === "UTC" ? ["local", "UTC"] : ["local", "UTC", "job"];
  zoneChoice.value = choices[(choices.indexOf(zoneChoice.value) + 1) % choices.length] ?? "UTC";
}
