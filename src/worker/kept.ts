// Owns: what an execution gives back, where its job keeps that: as JSON, within its bound. What that is, is each executor's business.
// - Work that is done stays done: a result that cannot be kept is left out, and the output says so.

import { limits } from "../limits.ts";
import type { RunContext, RunOutcome } from "./executor.ts";
import { succeeded } from "./executor.ts";

/** `value`: undefined for nothing. */
export function succeededWith(value: unknown, context: Pick<RunContext, "output">): RunOutcome {
  try {
    const result = JSON.stringify(value) as string | undefined;
    if (result === undefined) return succeeded;
    const bytes = Buffer.byteLength(result);
    if (bytes <= limits.resultMaxBytes) return { ok: true, result };
    return resultOmitted(`${bytes} bytes as JSON, but the limit is ${limits.resultMaxBytes}`, context);
  } catch {
    return resultOmitted("JSON can't represent a BigInt or a circular reference", context);
  }
}

export function resultOmitted(why: string, { output }: Pick<RunContext, "output">): RunOutcome {
  output.write("log", `warn result omitted: ${why}\n`);
  return succeeded;
}

/** JSON as what it says, anything else as a text; undefined for nothing at all. */
export function jsonOrText(text: string): unknown {
  if (text.trim() === "") return undefined;
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}
