// Sanitizes the values that job code puts into a worker's call, so one bad value can't fail the call and stop the worker. Lone surrogates
// become U+FFFD. A result or checkpoint that can't be stored unchanged is dropped with a warning.

import type { Mend } from "../json.ts";

type Fields = Record<string, unknown>;

/** Runs before schema validation. */
export const mendCall: Mend = (body, problemOf) => {
  if (!isFields(body)) return;
  for (const entry of [body["results"], body["running"]].flat().filter(isFields)) {
    for (const name of ["error", "warning", "output"]) {
      const text = entry[name];
      if (typeof text === "string") entry[name] = text.toWellFormed();
    }
    const ofResult = problemOf(entry["result"], "result");
    if (ofResult !== undefined) {
      delete entry["result"];
      entry["warning"] = [`result omitted: Pawl refused it (${ofResult})`, ...textsOf(entry["warning"])].join("; ");
    }
    const ofCheckpoint = problemOf(entry["checkpoint"], "checkpoint");
    if (ofCheckpoint !== undefined) {
      delete entry["checkpoint"];
      entry["output"] = [...textsOf(entry["output"]), `warn not saved: ${ofCheckpoint}\n`].join("");
    }
  }
};

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function textsOf(value: unknown): string[] {
  return typeof value === "string" && value !== "" ? [value] : [];
}
