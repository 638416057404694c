// Owns: where a new job goes whose maker names no namespace, and which lines of a list he may not make. Of one job alone the core decides
// (planner/authorization.ts): it would refuse a list as a whole.

import { PawlError } from "../../base/errors.ts";
import { runsPrograms, type Permission } from "../../jobs/access.ts";
import type { JobPatch, JobSpec } from "../../definition/spec.ts";
import { need, type Requester } from "./authentication.ts";

type Entitled = Pick<Requester, "rights">;

const DEFAULT = "default";

/** The job in the only namespace in which its maker may write, else in `default`. Throws unprocessable where he has to say which. */
export function placed<Body extends { readonly namespace?: string | undefined }>(body: Body, caller: Entitled): Body {
  if (body.namespace !== undefined) return body;
  const namespace = usualNamespace(caller, "jobs:write");
  return namespace === DEFAULT ? body : { ...body, namespace };
}

/** For a request that names none: the only namespace in which the caller has this permission, else `default`. Throws like placed(). */
export function usualNamespace({ rights }: Entitled, permission: Permission): string {
  const where = rights.where(permission);
  if (where === undefined || where.has(DEFAULT)) return DEFAULT;
  const [only = DEFAULT, ...others] = [...where].sort();
  if (others.length === 0) return only;
  const field = "namespace";
  throw new PawlError("unprocessable", `${field}: is required; choose one of ${[only, ...others].join(", ")}`, { field });
}

/** An alert that names no namespace is about all of them, or about its own if the caller can't see all. */
export function scoped<Spec extends Pick<JobPatch, "schedule">>(spec: Spec, namespace: string, { rights }: Entitled): Spec {
  const { schedule } = spec;
  if (schedule?.kind !== "alert" || schedule.match.namespace !== undefined || rights.may("jobs:read", "*")) return spec;
  return { ...spec, schedule: { ...schedule, match: { ...schedule.match, namespace } } };
}

/** A team's file need not say what its alert covers. Read for an administrator, it would tell the team about everybody's jobs. */
export function checkNotWidened(own: string, covered: string | undefined, wanted: string | undefined): void {
  if (covered !== own || wanted !== undefined) return;
  const field = "alert.match.namespace";
  const ways = `add \`namespace: ${own}\` to keep it that way. For an alert on all namespaces, use another job_id`;
  throw new PawlError("unprocessable", `${field}: the alert covers only ${own}, but the file doesn't say so; ${ways}`, { field });
}

/** Throws forbidden. */
export function checkMayMake(caller: Requester, { namespace, class: { jobType }, schedule }: JobSpec): void {
  need(caller, "jobs:write", namespace);
  if (runsPrograms(jobType)) need(caller, "shell:write", namespace);
  if (schedule.kind !== "alert") return;
  need(caller, "settings:write", namespace);
  need(caller, "jobs:read", schedule.match.namespace ?? "*");
}
