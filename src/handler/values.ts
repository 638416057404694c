// Serializes results, checkpoints and progress as size-limited JSON. If a result can't be stored, the run succeeds with a warning.

import { PawlError } from "../base/errors.ts";
import { orElse } from "../base/values.ts";
import { omissionWarning } from "../jobs/warnings.ts";
import { limits } from "../limits.ts";
import type { OutputSink, RunOutcome } from "./host.ts";

type Success = Extract<RunOutcome, { ok: true }>;

/** An undefined `value` means there is no result. */
export function succeededWith(value: unknown, context: { readonly output: OutputSink }): Success {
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

export function resultOmitted(why: string, { output }: { readonly output: OutputSink }): Success {
  const warning = omissionWarning(why.replaceAll("\n", " "));
  output.write("log", `warn ${warning}\n`);
  return { ok: true, warning };
}

/** Serializes a checkpoint as ASCII-only JSON, which is also safe in a header. */
export function checkpointText(value: unknown): string {
  const json = orElse(() => JSON.stringify(value), undefined);
  const text = json?.replaceAll(/[\u0080-\uffff]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
  if (text === undefined) throw new PawlError("invalid", "checkpoint: expected a JSON-serializable value", { field: "checkpoint" });
  if (text.length <= limits.progressMaxBytes) return text;
  const instead = "save only where to resume, such as a row number or a file name, and store the rest elsewhere";
  const size = `checkpoint: ${text.length} bytes as JSON, but the limit is ${limits.progressMaxBytes}`;
  throw new PawlError("too_large", `${size}; ${instead}`, { field: "checkpoint" });
}

export function progressJson(value: unknown): string {
  const field = "progress";
  const text = orElse(() => JSON.stringify(value), undefined);
  if (text === undefined) throw new PawlError("invalid", `${field}: expected a JSON-serializable value`, { field });
  const bytes = Buffer.byteLength(text);
  if (bytes <= limits.progressMaxBytes) return text;
  throw new PawlError("too_large", `${field}: ${bytes} bytes as JSON, but the limit is ${limits.progressMaxBytes}`, { field });
}

/** Parses the text as JSON, or returns it unchanged if it isn't JSON. Returns undefined for blank text. */
export function jsonOrText(text: string): unknown {
  if (text.trim() === "") return undefined;
  return orElse(() => JSON.parse(text) as unknown, text);
}
