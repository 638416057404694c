// Finds the job definitions that a change would store.

import { parseClass } from "../definition/stored.ts";
import type { JobPatch, JobSpec } from "../definition/spec.ts";
import { Bulk, BulkWriter, withMode } from "./bulk.ts";
import type { Change, StepChange } from "./views.ts";

export type UpdateChange = Extract<Change, { kind: "update" }>;

/** `created` gets each new job of the type. `updated` gets every update, since that needn't name a type. */
export type SpecMapper = { created(spec: JobSpec): JobSpec; updated(change: UpdateChange): UpdateChange };

/** Returns the change with other definitions. */
export function mapSpecs<T extends Change>(change: T, jobType: string, mapper: SpecMapper): T;
export function mapSpecs(change: Change, jobType: string, mapper: SpecMapper): Change {
  const mapped = (spec: JobSpec): JobSpec => (spec.class.jobType === jobType ? mapper.created(spec) : spec);
  switch (change.kind) {
    case "create":
    case "replace":
      return change.spec.class.jobType === jobType ? { ...change, spec: mapped(change.spec) } : change;
    case "signal":
      return change.start === undefined ? change : { ...change, start: mapped(change.start) };
    case "update":
      return mapper.updated(change);
    case "manage_step":
      return { ...change, change: change.change && mapSpecs<StepChange>(change.change, jobType, mapper) };
    case "create_many": {
      const bulk = new Bulk(change.batch);
      if (!bulk.classes.some((text) => parseClass(text).jobType === jobType)) return change;
      const writer = new BulkWriter();
      for (let at = 0; at < bulk.count; at++) writer.add(bulk.jobId(at), mapped(bulk.spec(at)), bulk.hasFixedTime(at), bulk.baseMs(at));
      return { ...change, batch: bulk.mode === undefined ? writer.take() : withMode(writer.take(), bulk.mode) };
    }
    default:
      return change;
  }
}

/** Whether the change stores a definition, or part of one, that passes the test. */
export function storesSpec(change: Change, test: (spec: Pick<JobPatch, "schedule" | "class">) => boolean): boolean {
  if (change.kind === "create" || change.kind === "replace") return test(change.spec);
  if (change.kind === "update") return test(change.patch);
  if (change.kind === "signal") return change.start !== undefined && test(change.start);
  if (change.kind === "manage_step") return change.change !== undefined && storesSpec(change.change, test);
  if (change.kind === "store_steps") return change.writes.some(({ step }) => step?.kind === "call" && test(step.child?.spec ?? {}));
  if (change.kind !== "create_many") return false;
  const bulk = new Bulk(change.batch);
  return Array.from({ length: bulk.count }, (_, at) => bulk.settings(at)).some(test);
}

/** The last release reads no other years. */
export function hasFarRuleDate({ schedule }: Pick<JobPatch, "schedule">): boolean {
  const lines = schedule?.kind === "any" ? schedule.of.flatMap((rule) => (rule.kind === "rrule" ? rule.lines : [])) : [];
  return lines.some((line) => /[:,=](?!19|2[0-2]|9999)\d{8}/.test(line));
}
