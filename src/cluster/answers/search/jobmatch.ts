// Filters runs and dead letters by their job's current definition, with the same meaning as in a list of jobs.

import type { JobSpec } from "../../../definition/spec.ts";
import { settingsOf, specOf } from "../../../jobs/definition.ts";
import type { State } from "../../../jobs/state.ts";
import type { ByJob } from "../../../jobs/views/filters.ts";
import { containsText, searchedTexts, searchOf } from "../../../jobs/views/searchtext.ts";
import { findDefinition } from "../namespaces/visibility.ts";
import { hasTraits } from "./tablesearch.ts";

export function specMatcher(filter: ByJob): (jobId: string, spec: JobSpec, error?: string) => boolean {
  const { namespaces, definitionsIn } = filter;
  const search = filter.search === undefined ? undefined : searchOf(filter);
  return (jobId, spec, error) => {
    if (namespaces?.includes(spec.namespace) === false || definitionsIn?.includes(spec.namespace) === false) return false;
    return hasTraits(spec, filter) && (search === undefined || containsText(searchedTexts(jobId, spec, error), search, filter));
  };
}

/** It has the payload only for a text search. */
export function searchedSpec(state: State, jobId: string, { search, label }: ByJob): JobSpec | undefined {
  const definition = findDefinition(state, jobId, (search ?? label) !== undefined);
  return definition && (search === undefined ? { ...settingsOf(definition), payload: null } : specOf(definition));
}

/** Returns undefined if the filter says nothing about jobs. Otherwise, a job that no longer exists doesn't match. */
export function jobMatcher(state: State, filter: ByJob): ((jobId: string) => boolean) | undefined {
  if ((filter.namespaces ?? filter.search ?? filter.label) === undefined) return undefined;
  const matches = specMatcher(filter);
  return (jobId) => {
    const spec = searchedSpec(state, jobId, filter);
    return spec !== undefined && matches(jobId, spec);
  };
}
