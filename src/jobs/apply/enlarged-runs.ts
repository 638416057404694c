// Gives a job's unfinished runs the `large_values` that the job has got. It is the one change that reaches their pinned definitions (H12),
// because a run that has outgrown its limits can't go on without it.

import { utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { payloadJsonIn, specBytes } from "../../definition/stored.ts";
import { settingsOf, type Definition } from "../definition.ts";
import type { State } from "../state.ts";
import { addDefinition, dropDefinition, findDefinition } from "../tables/definitionrows.ts";
import { lacksLargeValues, mayRun } from "./admission.ts";

export function specWithLargeValues(definition: Definition): Uint8Array {
  const spec = settingsOf(definition);
  const payloadJson = utf8Text(payloadJsonIn(definition.specJson));
  return specBytes({ ...spec, class: { ...spec.class, hasLargeValues: true }, payload: null }, payloadJson);
}

/** Whether the job's nodes are all workers that lack support, so that its runs would wait for ever. Workers that are away count. */
export function wouldStrand(state: State, job: number): boolean {
  const { spec } = state.classOf(job);
  if (spec.hasLargeValues !== true || state.jobs.liveHead[job] === 0) return false;
  const plain = { ...spec, hasLargeValues: undefined };
  const nodes = state.nodes.rows.filter((node) => mayRun(node, plain));
  return nodes.length > 0 && nodes.every((node) => lacksLargeValues(node, spec));
}

/** The caller must arm the runs again, since fewer workers may now take them. */
export function enlargeRuns(state: State, job: number): void {
  const { jobs, live } = state;
  if (state.classOf(job).spec.hasLargeValues !== true || !supports(state, "lateLargeValues")) return;
  const versions = new Set<number>();
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    versions.add(live.version[slot] as number);
  }
  for (const version of versions) {
    const pinned = findDefinition(state, job, version);
    if (pinned === undefined || settingsOf(pinned).class.hasLargeValues === true) continue;
    const specJson = specWithLargeValues(pinned);
    dropDefinition(state, job, version);
    addDefinition(state, job, version, { ...pinned, specJson });
  }
}
