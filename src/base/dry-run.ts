// Recognizes a dry run among a call's arguments. JavaScript lets a caller pass one to a call that has none, and it must not go unnoticed.

import { PawlError } from "./errors.ts";
import { isObject } from "./values.ts";

/** Takes the library's spelling and the API's. Don't pass it a payload, which may have any field. */
export function asksForDryRun(...given: readonly unknown[]): boolean {
  return given.some((each) => isObject(each) && (isOn(each["dryRun"]) || isOn(each["dry_run"])));
}

/** Options are often filled from the environment. */
function isOn(value: unknown): boolean {
  return Boolean(value) && !(typeof value === "string" && /^(?:false|0|no|off)$/i.test(value));
}

/** A job's reference may be a row of the application's, whose other fields mean nothing to Pawl. */
export function isDryReference(job: unknown): boolean {
  return isObject(job) && isOn(job["dryRun"]) && Object.keys(job).every((name) => ["id", "receipt", "dryRun"].includes(name));
}

/** For erasures and sets of jobs, where every truthy `dryRun` has always been a dry run. */
export function hasDryRun(...given: readonly unknown[]): boolean {
  return given.some((each) => isObject(each) && Boolean(each["dryRun"]));
}

export function noDryRun(): PawlError {
  return new PawlError("invalid", "dryRun: this call can't do a dry run that is given like this, so it changed nothing", {
    field: "dryRun",
  });
}
