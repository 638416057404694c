// The `wait_for_target` field: which jobs can have it, and what their target is called (H59).

import { PawlError } from "../base/errors.ts";
import { targetLimits } from "../limits/targets.ts";
import { urlSecretOf } from "./secret-addresses.ts";

/** URL parsers ignore tabs and line breaks, and take a backslash for a slash. */
const ORIGIN = /^[^:]*:[\\/\t\r\n]*[^\\/?#]*/;

/**
 * The scheme, host and port of an HTTP job's URL, as the job spells them. Apply stores this name, so it mustn't depend on the URL parser of
 * one version of Node.js.
 */
export function targetOf(payload: unknown, namespace = "default"): string {
  const secret = urlSecretOf(payload);
  if (secret !== undefined) return `the URL in the secret ${namespace}/${secret}`;
  const url = typeof payload === "object" && payload !== null && "url" in payload ? payload.url : undefined;
  return typeof url === "string" ? (ORIGIN.exec(url)?.[0] ?? "").slice(0, targetLimits.nameMaxChars) : "";
}

/** `jobType` is undefined when updating a job that doesn't exist. */
export function checkTargetWait(body: { readonly wait_for_target?: unknown }, jobType: string | undefined): void {
  if (body.wait_for_target == null || jobType === undefined || jobType === "http") return;
  const field = "wait_for_target";
  throw new PawlError("unprocessable", `${field}: only for http jobs, and this job's type is ${jobType}`, { field });
}

/** Removes the wait from a job that has got another type. */
export function withFittingWait<Spec extends { readonly jobType: string; readonly targetWaitMs?: number | undefined }>(spec: Spec): Spec {
  return spec.targetWaitMs === undefined || spec.jobType === "http" ? spec : { ...spec, targetWaitMs: undefined };
}
