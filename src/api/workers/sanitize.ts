// Mends what a job's own code put into a worker's call, so that one bad value can't refuse the call and end the worker.
// Texts get U+FFFD for half a surrogate pair. A result or checkpoint that can't be stored unchanged is left out, and the run says so.

import type { Mend } from "../json.ts";

type Fields = Record<string, unknown>;

/** The body has not been checked against its schema yet. */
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
