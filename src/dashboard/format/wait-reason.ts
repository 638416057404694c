// Turns the server's reason for a waiting run into a sentence, with timestamps in the display time zone.

import { moment } from "./timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { zone } from "../app/preferences.ts";
import type { Execution } from "../app/types.ts";

export function waitText({ text }: { readonly text: string }): string {
  // Drop the suggested command, which is meant for CLI users.
  const sentence = text
    .replace(/: `[^`]+`[^`]*$/, "")
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (at) => moment(Date.parse(at), nowMs.value, zone.value, true));
  return sentence.startsWith("waits ") ? `It ${sentence}` : `${sentence.charAt(0).toUpperCase()}${sentence.slice(1)}`;
}

/** The signal or child that a workflow waits for. */
export function awaitedEvent({ waits, detail }: Pick<Execution, "waits" | "detail">): NonNullable<Execution["waits"]>[number] | undefined {
  return detail === "sleeping" ? waits?.find(({ kind }) => kind === "signal" || kind === "call") : undefined;
}

export function sleepText(run: Execution): string | undefined {
  const { sleep, next_attempt_at: next } = run;
  const until = (time: string | undefined): string => (time ? ` until ${moment(Date.parse(time), nowMs.value, zone.value)}` : "");
  const event = awaitedEvent(run);
  if (event === undefined) return sleep && next && `in ${sleep}${until(next)}`;
  const calls = run.waits?.filter(({ kind }) => kind === "call").length ?? 0;
  // A run in a list has only its first waits, and no `children`.
  if (event.kind === "call" && calls > 1) return `for ${run.children ? calls.toLocaleString("en") : "several"} children`;
  return `for ${event.topics ? `the signal ${event.topics.join(" or ")}` : `its call ${event.name}`}${until(event.until)}`;
}

/** For a row in a list, like "for approved or rejected". */
export function awaitedText(run: Pick<Execution, "waits" | "detail"> | undefined): string | undefined {
  const event = run && awaitedEvent(run);
  return event && `for ${event.topics?.join(" or ") ?? event.name}`;
}
