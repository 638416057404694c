// Recognizes a dry run among a call's arguments. JavaScript lets a caller pass one to a call that has none, and it must not go unnoticed.

import { PawlError } from "./errors.ts";
import { isObject } from "./values.ts";

/** Takes the library's spelling and the API's. Don't pass it a payload, which may have any field. */
export function asksForDryRun(...given: readonly unknown[]): boolean {
  return given.some((each) => isObject(each) && Boolean(each["dryRun"] || each["dry_run"]));
}

export function noDryRun(): PawlError {
  return new PawlError("invalid", "dryRun: this call can't do a dry run that is given like this, so it changed nothing", {
    field: "dryRun",
  });
}
