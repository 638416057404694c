// Checks the option `details`, and converts a job's details from the form that the API sends.

import { invalid } from "./errors.ts";
import type { JobDetails } from "./job-set-types.ts";

const NESTED = ["current_step", "hook", "dead_letter"];

export function wantsDetails(details: unknown): boolean {
  if (typeof (details ?? false) !== "boolean") throw invalid("details", "expected true or false");
  return details === true;
}

export function detailsFrom(sent: object): JobDetails<never> {
  return converted(sent) as JobDetails<never>;
}

/** Payloads, results and progress stay as they are. */
function converted(sent: object): object {
  const fields = Object.entries(sent).map(([name, value]: [string, unknown]): [string, unknown] => [
    name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase()),
    name.endsWith("_at") ? new Date(value as string) : NESTED.includes(name) ? converted(value as object) : value,
  ]);
  return Object.fromEntries(fields);
}
