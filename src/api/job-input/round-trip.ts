// Owns: a job that comes back as an answer showed it: what GET, `pawl job get --json` and `pawl job ls --json` give is a new job again, and
// with something changed in it a change of the same one.
// (A16) Only what has the marks of an answer is read so; in any other body a field that only answers have is refused by name.

import { PawlError } from "../../base/errors.ts";
import { definitionOf, stateFields, unusedFields } from "../../client/definition.ts";

function isAnswer(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && "revision" in value && "status" in value;
}

/** What no change has, or what is told beside the schedule of an answer. */
const unchanging: ReadonlySet<string> = new Set([...stateFields, "namespace", "paused"]);

/** The change in an answer that was edited, made from its revision; undefined when the value is none (A16). */
export function changeIn(value: unknown): unknown {
  if (!isAnswer(value)) return undefined;
  const beside = unusedFields(value);
  const named = Object.entries(value).filter(([name]) => name === "revision" || (!unchanging.has(name) && !beside.includes(name)));
  return Object.fromEntries(named);
}

/** An older command line exports these, not knowing that they are state. Unlike people, it also names every default. */
const laterStates = ["managed_by", "awaited_run", "skips", "warning", "copies", "copy_of"];

function isOlderExport(value: unknown): value is Readonly<Record<string, unknown>> {
  const isWhole = typeof value === "object" && value !== null && "delivery" in value && "placement" in value && "labels" in value;
  return isWhole && laterStates.some((name) => name in value);
}

/** The new job in an answer; undefined when the value is none (A16). */
export function submissionOf(value: unknown): unknown {
  if (!isAnswer(value) && !isOlderExport(value)) return undefined;
  const definition = definitionOf({ ...value });
  if (definition !== undefined) return definition;
  if (typeof value["copy_of"] === "string") {
    throw new PawlError("unprocessable", `copy_of: this is a copy of ${value["copy_of"]}; submit that job instead`, { field: "copy_of" });
  }
  const why = `the job is ${String(value["status"])}, so submitting it would run it again; if you want that, set status to "scheduled"`;
  throw new PawlError("unprocessable", `status: ${why}`, { field: "status" });
}
