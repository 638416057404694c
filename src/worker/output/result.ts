// Owns: what an execution gives back, where its job keeps that: as JSON, within its bound. What that is, is each executor's business.
// - Work that is done stays done: a result that cannot be kept is left out, and the run gets a warning that says so.

import { omissionWarning } from "../../jobs/warnings.ts";
import { limits } from "../../limits.ts";
import type { RunContext, RunOutcome } from "../executor.ts";

type Success = Extract<RunOutcome, { ok: true }>;

/** `value`: undefined for nothing. */
export function succeededWith(value: unknown, context: Pick<RunContext, "output">): Success {
  try {
    const result = JSON.stringify(value) as string | undefined;
    if (result === undefined) return { ok: true };
    const bytes = Buffer.byteLength(result);
    if (bytes <= limits.resultMaxBytes) return { ok: true, result };
    return resultOmitted(`${bytes} bytes as JSON, but the limit is ${limits.resultMaxBytes}`, context);
  } catch {
    return resultOmitted("JSON can't represent a BigInt or a circular reference", context);
  }
}

export function resultOmitted(why: string, { output }: Pick<RunContext, "output">): Success {
  const warning = omissionWarning(why.replaceAll("\n", " "));
  output.write("log", `warn ${warning}\n`);
  return { ok: true, warning };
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
