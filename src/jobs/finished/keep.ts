// How long a finished job keeps its body, and what is left of it afterward (H35). Apply computes both, so they belong to the state version.

import { SECOND_MS } from "../../base/duration.ts";
import type { SpecSettings } from "../../definition/spec.ts";
import { specBytes, specFrom } from "../../definition/stored.ts";
import { limits } from "../../limits.ts";
import { lastEndingOf, settingsOf, type Definition, type EndedFacts } from "../definition.ts";
import { outlineOf, outlineSpec } from "./row.ts";
import type { State } from "../state.ts";
import { isFailure } from "../tables/jobtable.ts";

/** Returns undefined if the body stays for as long as the history. The time is always in the future. */
export function keptUntil(state: State, spec: SpecSettings, facts: EndedFacts): number | undefined {
  const which = isFailure(lastEndingOf(facts)) ? "failedMs" : "completedMs";
  const askedMs = spec.keep?.[which] || state.groups.spaces.get(spec.namespace)?.keep?.[which];
  return askedMs ? keepEnd(state, spec, askedMs, facts.endedAtMs) : undefined;
}

export function keepEnd({ clockMs }: State, spec: SpecSettings, askedMs: number, endedAtMs: number): number {
  const keepMs = spec.keepsResult === true ? Math.max(askedMs, limits.keepResultMinMs) : askedMs;
  // Rounding lets jobs share a segment, whose file is then dropped whole.
  let stepMs = SECOND_MS;
  while (2 * stepMs <= keepMs / limits.keepSteps) stepMs *= 2;
  return Math.ceil(Math.max(endedAtMs + keepMs, clockMs + 1) / stepMs) * stepMs;
}

/** The definition with only its outline and its schedule, which says what kind of job it was. */
export function withoutBody(definition: Definition, version: number): Definition {
  const { uid, createdAtMs, jobId } = definition;
  const spec = settingsOf(definition);
  const outline = specFrom(outlineSpec(outlineOf(definition, spec, 0, 0, version)));
  return { uid, createdAtMs, jobId, specJson: specBytes({ ...outline, schedule: spec.schedule }) };
}
