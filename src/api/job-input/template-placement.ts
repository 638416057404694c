// Keeps a container job's placement in sync with its payload.template, so that the job runs only on workers that have that pod template.

import { PawlError } from "../../base/errors.ts";
import { isObject } from "../../base/values.ts";
import { isTemplateTag, templateTag } from "../../definition/pod-templates.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import type { WholeChange } from "./merge-patch.ts";

type Placement = WholeChange["placement"];

function templateOf(jobType: string | undefined, payload: unknown): string | undefined {
  return jobType === "container" && isObject(payload) && typeof payload["template"] === "string" ? payload["template"] : undefined;
}

function ownTags(placement: Placement): string[] {
  return (placement?.tags ?? []).filter((tag) => !isTemplateTag(tag));
}

/** Adds the template's tag to the placement. Returns undefined if the job names no template. */
export function templatePlacement(jobType: string | undefined, payload: unknown, placement: Placement): Placement {
  const template = templateOf(jobType, payload);
  if (template === undefined) return undefined;
  const tags = ownTags(placement);
  if (placement?.mode === "any" && tags.length > 1) refuse("placement.mode", 'must be "all"');
  if (tags.length >= limits.tagsMax) refuse("placement.tags", `can have up to ${limits.tagsMax - 1} tags`);
  return { tags: [...tags, templateTag(template)].sort(), mode: "all" };
}

/** Returns the job's new placement, or undefined if it doesn't change. */
export function changedPlacement(change: WholeChange, current: JobSpec | undefined): Placement {
  const { job_type: jobType = current?.class.jobType, payload = current?.payload, placement = current?.class.placement } = change;
  const before = templateOf(current?.class.jobType, current?.payload);
  if (before === templateOf(jobType, payload) && (before === undefined || change.placement === undefined)) return change.placement;
  return templatePlacement(jobType, payload, placement) ?? { ...placement, tags: ownTags(placement) };
}

function refuse(field: string, why: string): never {
  throw new PawlError("unprocessable", `${field}: ${why}, because payload.template adds a required tag`, { field });
}
