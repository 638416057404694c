// Turns query parameters into filters. Lists and their counts share these, so that they select the same items.

import { PawlError } from "../../base/errors.ts";
import { splitLabels } from "../../base/label-lists.ts";
import type { CountedStatus } from "../../jobs/places.ts";
import { byLabels, type ByJob, type ExecutionFilter, type JobFilter, type LabelTerm } from "../../jobs/views/filters.ts";
import { limits } from "../../limits.ts";
import { LABEL_KEY_CHARS } from "../job-input/field-schemas.ts";
import { span, startTimeSpan } from "../reading.ts";
import type { ExecutionsQuery, JobsQuery } from "../schemas.ts";

type Labelled = Pick<JobsQuery, "label" | "labels">;
const LABEL = new RegExp(`^${LABEL_KEY_CHARS}(=.{0,${limits.labelValueMaxChars}})?$`, "u");

function labelsIn({ label, labels }: Labelled): ReturnType<typeof byLabels> {
  const listed = labels === undefined ? [] : splitLabels(labels);
  if (listed.length > limits.operationLabelsMax || !listed.every((each) => LABEL.test(each))) {
    throw new PawlError("invalid", `labels: expected up to ${limits.operationLabelsMax} labels, like team=a,env=prod`, { field: "labels" });
  }
  return byLabels([...(label ? [label] : []), ...listed].map(labelOf));
}

function labelOf(text: string): LabelTerm {
  const end = text.indexOf("=");
  return end < 0 ? { key: text, value: undefined } : { key: text.slice(0, end), value: text.slice(end + 1) };
}

type Searching = Pick<JobsQuery, "search" | "match">;

/** `match` is a parameter of its own, because what `search` selects must never grow. */
export function searchIn({ search, match }: Searching, field = "match"): { readonly search?: string; readonly isWide?: true } {
  if (match === undefined) return search === undefined ? {} : { search };
  if (search !== undefined) throw new PawlError("invalid", `${field}: can't be combined with search`, { field });
  return { search: match, isWide: true };
}

export function byJob({ namespace, ...query }: Searching & Labelled & Pick<JobsQuery, "namespace">): ByJob {
  return { ...(namespace && { namespaces: [namespace] }), ...searchIn(query), ...labelsIn(query) };
}

export function jobFilterOf(query: JobsQuery): JobFilter {
  const { fromMs: startFromMs, toMs: startToMs } = startTimeSpan(query.start_time);
  const { status, last_status: lastStatus, job_type: jobType, queue, namespace, job_ids: ids, prefix, owner } = query;
  const named = {
    search: query.search,
    ...searchIn(query),
    ...(ids !== undefined && { jobIds: [...new Set(ids.split(","))] }),
    ...(namespace !== undefined && { namespaces: [namespace] }),
    ...(query.counted_as !== undefined && { countedAs: query.counted_as.split(",") as CountedStatus[] }),
  };
  return { status, lastStatus, jobType, queue, ...named, prefix, owner, ...labelsIn(query), startFromMs, startToMs };
}

export function executionFilterOf(query: ExecutionsQuery, jobId: string | undefined): ExecutionFilter {
  const { node_id: nodeId, ran_on: ranOn, status, job_type: jobType, from, to } = query;
  return { jobId, nodeId, status, jobType, ...span(from, to), ...byJob(query), ...(ranOn && { ranOn }) };
}
