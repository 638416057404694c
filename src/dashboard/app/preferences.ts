// Owns: what somebody chose for this browser: the zone of times and the theme. Kept here, not at the node.

import { computed, effect, signal } from "@preact/signals";
import { isZone } from "../format/timestamps.ts";

export type Theme = "system" | "light" | "dark";
/** "job": the zone of the job that is open; UTC where none is. */
export type ZoneChoice = "UTC" | "local" | "job";

/** A browser may forbid a page to keep anything: then choices last as long as the page. */
export function kept(name: string): string | null {
  try {
    return localStorage.getItem(name);
  } catch {
    return null;
  }
}

export function keep(name: string, value: string): void {
  try {
    localStorage.setItem(name, value);
  } catch {
    return;
  }
}

/** Earlier versions stored their default, UTC, under "pawl.zone", so only "job" counts as a choice there. */
const zoneKept = kept("pawl.times") ?? (kept("pawl.zone") === "job" ? "job" : "local");
export const zoneChoice = signal<ZoneChoice>(zoneKept === "UTC" || zoneKept === "job" ? zoneKept : "local");
const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;
/** The name of the browser's zone. */
export const localZone = typeof browserZone === "string" && isZone(browserZone) ? browserZone : "UTC";
/** Of the job that is open. */
export const jobZone = signal<string | undefined>(undefined);
/** In which times are shown now: "local", "UTC" or a name like Europe/Berlin. */
export const zone = computed(() => {
  const own = jobZone.value;
  if (zoneChoice.value !== "job") return zoneChoice.value;
  return own !== undefined && isZone(own) ? own : "UTC";
});
/** The same, with a name in place of "local". */
export const zoneName = computed(() => (zone.value === "local" ? localZone : zone.value));
export const zoneWord = computed(() => (zone.value === "local" ? "Local time" : zone.value.replace(/^.*\//, "").replaceAll("_", " ")));

const themeKept = kept("pawl.theme");
export const theme = signal<Theme>(themeKept === "light" || themeKept === "dark" ? themeKept : "system");

export function applySettings(): void {
  effect(() => keep("pawl.times", zoneChoice.value));
  effect(() => {
    keep("pawl.theme", theme.value);
    if (theme.value === "system") delete document.documentElement.dataset["theme"];
    else document.documentElement.dataset["theme"] = theme.value;
  });
}

export function otherZone(): void {
  const choices: readonly ZoneChoice[] = (jobZone.value ?? "UTC") === "UTC" ? ["local", "UTC"] : ["local", "UTC", "job"];
  zoneChoice.value = choices[(choices.indexOf(zoneChoice.value) + 1) % choices.length] ?? "UTC";
}
