// Gives a job its class and schedule. What it shares with other jobs is interned, and its concurrency key and window go into its own row.

import { supports } from "../base/state-versions.ts";
import { splitKey, splitWindow, withWindow, type Window } from "../definition/per-job.ts";
import type { SharedSchedule } from "../definition/stored.ts";
import type { State } from "./state.ts";
import { keyIdOf, type KeyId } from "./keys/ids.ts";

/** `shared` is the text to intern. */
export type PolicyParts = { readonly shared: string; readonly key?: KeyId | undefined; readonly window?: Window | undefined };

export function classParts(state: State, text: string): PolicyParts {
  if (!supports(state, "perCustomer")) return { shared: text };
  const { shared, key } = splitKey(text);
  return { shared, key: key === undefined ? undefined : keyIdOf(key) };
}

export function scheduleParts(state: State, text: string): PolicyParts {
  return supports(state, "perCustomer") ? splitWindow(text) : { shared: text };
}

export function assignParts({ keys, windows, version }: State, job: number, { key, window }: PolicyParts): void {
  if (key !== undefined && supports(version, "keyOrder")) keys.arrive(job);
  if (key !== undefined) keys.assign(job, key);
  if (window !== undefined) windows.assign(job, window);
}

export function classFits(state: State, text: string): boolean {
  return state.classes.fits(supports(state, "perCustomer") ? splitKey(text).shared : text);
}

export function scheduleFits(state: State, text: string): boolean {
  return state.schedules.fits(scheduleParts(state, text).shared);
}

/** Returns the reference for the job's row. */
export function acquireClass(state: State, job: number, text: string): number {
  const parts = classParts(state, text);
  assignParts(state, job, parts);
  return state.classes.acquire(parts.shared);
}

/** Returns the reference for the job's row. */
export function acquireSchedule(state: State, job: number, text: string): number {
  const parts = scheduleParts(state, text);
  assignParts(state, job, parts);
  return state.schedules.acquire(parts.shared);
}

/** The schedule of a job that has one, with its window. */
export function scheduleOf({ jobs, schedules, windows }: State, job: number): SharedSchedule {
  const shared = schedules.value(jobs.schedule[job] as number);
  return shared.own === undefined ? shared : withWindow(shared, windows.of(job));
}
