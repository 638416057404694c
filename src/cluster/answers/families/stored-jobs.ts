// Reads a job by its id, whether it has finished or not.

import type { SpecSettings } from "../../../definition/spec.ts";
import { decodeDefinition, settingsOf, type Definition, type Ended } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { findJob } from "../../../jobs/tables/job-ids.ts";

export type Job = {
  readonly definition: Definition;
  readonly spec: SpecSettings;
  readonly revision: number;
  readonly ended: Ended | undefined;
};

export function lookUp(state: State, jobId: string): Job | undefined {
  const row = findJob(state, jobId);
  const ended = row === 0 ? findEnded(state, jobId) : undefined;
  const definition = row === 0 ? ended && decodeDefinition(ended.definition) : definitionOf(state, row);
  const revision = ended?.revision ?? (state.jobs.revision[row] as number);
  return definition && { definition, spec: settingsOf(definition), revision, ended };
}
