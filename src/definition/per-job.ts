// Splits what may differ for every customer from what many jobs share: a concurrency key from its class, and a window from its schedule.
// Commands carry the whole texts. From state version 5 on, only the shared parts are interned (decision 0125).

import type { AnySpec, DaysSpec, RuleSpec } from "./spec.ts";
import type { SharedSchedule } from "./stored.ts";

/** Quotes inside JSON strings are escaped, so this matches nothing but the field. */
const KEY_FIELD = /"concurrencyKey":("(?:[^"\\]|\\.)+")/;

/** `key` is the key as JSON. The shared class has an empty key in its place. */
export function splitKey(classText: string): { readonly shared: string; readonly key: string | undefined } {
  const key = KEY_FIELD.exec(classText)?.[1];
  return { shared: key === undefined ? classText : classText.replace(KEY_FIELD, '"concurrencyKey":""'), key };
}

/** A schedule's start and end, and the anchor of its intervals, which `start_at` implies. Unused ones are 0. */
export type Window = { readonly startMs: number; readonly endMs: number; readonly anchorMs: number };

/** `own` has a bit for each time that is stored with the job, and is 0 here: the start, the end, and each rule's anchor. */
export type InternedSchedule = SharedSchedule & { readonly own?: number };

const OWN_START = 1;
const OWN_END = 2;
const OWN_ANCHOR = 4;

export function splitWindow(scheduleText: string): { readonly shared: string; readonly window: Window | undefined } {
  const whole = { shared: scheduleText, window: undefined };
  if (!/^\{"kind":"(?:any|days)"/.test(scheduleText)) return whole;
  const schedule = JSON.parse(scheduleText) as AnySpec | DaysSpec;
  const { startMs, endMs, of: rules = [schedule as RuleSpec] } = schedule as Partial<AnySpec>;
  const anchorMs = rules.map(anchorOf).find((ms) => ms !== 0) ?? 0;
  let own = (startMs === undefined ? 0 : OWN_START) | (endMs === undefined ? 0 : OWN_END);
  for (const [at, rule] of rules.entries()) if (anchorMs !== 0 && anchorOf(rule) === anchorMs) own |= OWN_ANCHOR << at;
  if (own === 0) return whole;
  const blank = withWindow({ ...schedule, own }, { startMs: 0, endMs: 0, anchorMs: 0 });
  return { shared: JSON.stringify(blank), window: { startMs: startMs ?? 0, endMs: endMs ?? 0, anchorMs } };
}

function anchorOf(rule: RuleSpec): number {
  return "anchorMs" in rule ? rule.anchorMs : 0;
}

export function hasOwnAnchor({ own = 0 }: InternedSchedule): boolean {
  return own >= OWN_ANCHOR;
}

/** Puts a job's own times back into the schedule that it shares. */
export function withWindow(schedule: InternedSchedule, { startMs, endMs, anchorMs }: Window): InternedSchedule {
  const { own = 0 } = schedule;
  if (schedule.kind !== "any") return own === 0 ? schedule : ({ ...schedule, anchorMs } as InternedSchedule);
  return {
    ...schedule,
    of: schedule.of.map((rule, at) => ((own & (OWN_ANCHOR << at)) === 0 ? rule : { ...rule, anchorMs })),
    startMs: (own & OWN_START) === 0 ? schedule.startMs : startMs,
    endMs: (own & OWN_END) === 0 ? schedule.endMs : endMs,
  };
}
