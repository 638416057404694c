// Gives a job's unfinished runs the `large_values` that the job has got. It is the one change that reaches their pinned definitions (H12),
// because a run that has outgrown its limits can't go on without it. Only state version 7 needs this.

import { utf8Text } from "../base/bytes.ts";
import { supports } from "../base/state-versions.ts";
import type { ClassSpec } from "../definition/spec.ts";
import { payloadJsonIn, specBytes } from "../definition/stored.ts";
import { settingsOf, type Definition } from "../jobs/definition.ts";
import type { State } from "../jobs/state.ts";
import { addDefinition, dropDefinition, findDefinition } from "../jobs/tables/definitionrows.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { acceptsJob, lacksLargeValues, matchesTags, mayRun } from "../jobs/apply/admission.ts";

export function specWithLargeValues(definition: Definition): Uint8Array {
  const spec = settingsOf(definition);
  const payloadJson = utf8Text(payloadJsonIn(definition.specJson));
  return specBytes({ ...spec, class: { ...spec.class, hasLargeValues: true }, payload: null }, payloadJson);
}

/** Whether a worker takes this class now, and no node would with the setting (H47g). Workers that are away count. */
function wouldStrand({ nodes }: State, own: ClassSpec): boolean {
  const large = { ...own, hasLargeValues: true };
  const losesIt = (node: NodeRow): boolean => lacksLargeValues(node, large) && matchesTags(node, own.placement) && acceptsJob(node, own);
  return nodes.rows.some(losesIt) && !nodes.rows.some((node) => mayRun(node, large));
}

/** The caller must arm the runs again, since fewer workers may now take them. A redrive asks for the setting for its own run. */
export function enlargeRuns(state: State, job: number, by: "update" | "redrive"): void {
  const { jobs, live } = state;
  if (state.classOf(job).spec.hasLargeValues !== true || !supports(state, "lateLargeValues")) return;
  if (supports(state, "oneSizeLimit")) return;
  const versions = new Set<number>();
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    versions.add(live.version[slot] as number);
  }
  for (const version of versions) {
    const pinned = findDefinition(state, job, version);
    if (pinned === undefined || settingsOf(pinned).class.hasLargeValues === true) continue;
    if (by === "update" && wouldStrand(state, settingsOf(pinned).class)) continue;
    const specJson = specWithLargeValues(pinned);
    dropDefinition(state, job, version);
    addDefinition(state, job, version, { ...pinned, specJson });
  }
}
