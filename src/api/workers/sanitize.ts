// Sanitizes the values that job code puts into a worker's call, so one bad value can't fail the call and stop the worker. Lone surrogates
// become U+FFFD. A result, checkpoint or progress that can't be stored unchanged is dropped with a warning.

import type { Mend } from "../json.ts";

type Fields = Record<string, unknown>;

/**
 * Replaces a lone surrogate in a step or sleep. Steps and sleeps must never be stored in altered form, so U+FFFD can't be used. NUL is
 * invalid in names, times and JSON text, so a later check rejects the step or sleep.
 */
export const UNPAIRED = "\0";

/** Runs before schema validation. */
export const sanitizeCall: Mend = (body, problemOf) => {
  if (!isFields(body)) return;
  for (const entry of [body["results"], body["steps"]].flat().filter(isFields)) {
    for (const name of ["name", "value", "sleep", "until", "retry_after"]) {
      const text = entry[name];
      if (typeof text === "string") entry[name] = text.replaceAll(/\p{Cs}/gu, UNPAIRED);
    }
    if (problemOf(entry["duration_ms"], "duration_ms") !== undefined) delete entry["duration_ms"];
  }
  for (const entry of [body["results"], body["running"]].flat().filter(isFields)) {
    for (const name of ["error", "warning", "output"]) {
      const text = entry[name];
      if (typeof text === "string") entry[name] = text.toWellFormed();
    }
    const resultProblem = problemOf(entry["result"], "result");
    if (resultProblem !== undefined) {
      delete entry["result"];
      entry["warning"] = [`result omitted: Pawl refused it (${resultProblem})`, ...textsOf(entry["warning"])].join("; ");
    }
    for (const name of ["checkpoint", "progress"]) {
      const problem = problemOf(entry[name], name);
      if (problem === undefined) continue;
      delete entry[name];
      entry["output"] = [...textsOf(entry["output"]), `warn not saved: ${problem}\n`].join("");
    }
  }
};

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function textsOf(value: unknown): string[] {
  return typeof value === "string" && value !== "" ? [value] : [];
}
