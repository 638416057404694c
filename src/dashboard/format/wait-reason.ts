// Owns: why something that is due does not start, as a sentence of its own: the node's words, with its instants in the zone that is shown.

import { moment } from "./timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { zone } from "../app/preferences.ts";

export function waitText({ text }: { readonly text: string }): string {
  // What to type is for who types.
  const told = text
    .replace(/: `[^`]+`[^`]*$/, "")
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (at) => moment(Date.parse(at), nowMs.value, zone.value, true));
  return told.startsWith("waits ") ? `It ${told}` : `${told.charAt(0).toUpperCase()}${told.slice(1)}`;
}
