// A redrive with `large_values` gives the setting to a failed one-off job, which has left the table and so can't be updated. The job keeps
// it, or a later resume would fall back to limits that its steps already exceed. Only state version 7 needs this.

import { splitCopyId } from "../../definition/copies.ts";
import { classText } from "../../definition/stored.ts";
import type { RedriveChoice } from "../commandtypes.ts";
import { settingsOf, type Definition } from "../definition.ts";
import { classFits } from "../policies.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { managerOf } from "../tables/managedrows.ts";
import { revise } from "./applychanges.ts";
import { enlargeRuns, specWithLargeValues } from "./enlarged-runs.ts";
import { roomFor } from "./newjob.ts";
import { reclass } from "./reclass.ts";
import { supports } from "../../base/state-versions.ts";

/** The class that the redrive gives the job, if it changes it. */
export function enlargedClass(state: State, definition: Definition, { hasLargeValues }: RedriveChoice): string | undefined {
  const own = hasLargeValues === true && !supports(state, "oneSizeLimit") ? settingsOf(definition).class : undefined;
  return own === undefined || own.hasLargeValues === true ? undefined : classText({ ...own, hasLargeValues: true });
}

/** `job` is 0 if the job has left the table. */
export function enlargingProblem(state: State, job: number, definition: Definition, choice: RedriveChoice): Reply | undefined {
  const text = enlargedClass(state, definition, choice);
  if (text === undefined) return undefined;
  const { jobId, uid } = definition;
  const instead = (what: string, how: string): Reply => refused("conflict", `${jobId} ${what}; ${how} large_values, and then redrive it`);
  if (managerOf(state, jobId, uid) !== undefined) return instead("is defined in a file or a set of schedules", "give it there");
  if (splitCopyId(jobId) !== undefined) return instead("is a copy of an every-node job", "update that job with");
  if (job !== 0 && !state.jobs.has(job, jobFlags.oneShot)) return instead("has further runs", "update it with");
  return roomFor(state, classFits(state, text), true);
}

/** Call it once the redrive's run exists. */
export function enlargeJob(state: State, job: number, text: string): void {
  const { jobs, live } = state;
  revise(state, job, specWithLargeValues(definitionOf(state, job)), undefined);
  reclass(state, job, text);
  enlargeRuns(state, job, "redrive");
  state.armJob(job);
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) state.armLive(slot);
}
