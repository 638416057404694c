// Lets the output of GET, `pawl job get --json` or `pawl job ls --json` be sent back as a new job or an update.
// (A16) Response-only fields are tolerated if the request body looks like such output. In any other body, they are rejected.

import { PawlError } from "../../base/errors.ts";
import { definitionOf, stateFields, unusedFields } from "../../protocol/definition.ts";

function isResponse(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && "revision" in value && "status" in value;
}

/** Response fields that an update can't set. */
const readOnlyFields: ReadonlySet<string> = new Set([...stateFields, "namespace", "paused"]);

/** Turns an edited job response into an update, with `revision` as its precondition. Returns undefined for any other input (A16). */
export function changeIn(value: unknown): unknown {
  if (!isResponse(value)) return undefined;
  const unused = unusedFields(value);
  const named = Object.entries(value).filter(([name]) => name === "revision" || (!readOnlyFields.has(name) && !unused.includes(name)));
  return Object.fromEntries(named);
}

/** Exports by earlier releases can have these, which no request takes. We can recognize them because they include all the defaults. */
const strayFields = ["managed_by", "awaited_run", "skips", "warning", "copies", "copy_of", "large_values"];

function isOlderExport(value: unknown): value is Readonly<Record<string, unknown>> {
  const isWhole = typeof value === "object" && value !== null && "delivery" in value && "placement" in value && "labels" in value;
  return isWhole && strayFields.some((name) => name in value);
}

/** Converts a job response into a request for a new job. Returns undefined if `value` isn't a job response (A16). */
export function submissionOf(value: unknown): unknown {
  if (!isResponse(value) && !isOlderExport(value)) return undefined;
  const definition = definitionOf({ ...value });
  if (definition !== undefined) return definition;
  if (typeof value["copy_of"] === "string") {
    throw new PawlError("unprocessable", `copy_of: this is a copy of ${value["copy_of"]}; submit that job instead`, { field: "copy_of" });
  }
  const [state, way] = value["status"] === "scheduled" ? ["running", "running to 0"] : [String(value["status"]), 'status to "scheduled"'];
  const why = `the job is ${state}, so submitting it would run it again; if you want that, set ${way}`;
  throw new PawlError("unprocessable", `status: ${why}`, { field: "status" });
}
