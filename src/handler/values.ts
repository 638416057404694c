// Serializes results, checkpoints and progress as size-limited JSON. If a result can't be stored, the run succeeds with a warning.

import { PawlError } from "../base/errors.ts";
import { lostGetters, lostKind, markingLosses } from "../base/lost-values.ts";
import { orElse } from "../base/values.ts";
import { limits } from "../limits.ts";
import type { OutputSink, RunOutcome } from "./host.ts";
import { thrownText } from "./thrown.ts";

type Success = Extract<RunOutcome, { ok: true }>;
type Replacer = (key: string, value: unknown) => unknown;
export type ResultContext = { readonly output: OutputSink };

const REASON_MAX_CHARS = 200;
const CANNOT_HOLD = "JSON can't hold ";

const advisedClasses = new WeakSet<object>();

/** A replacer for a handler's result, which is omitted if it would change. Callers in any language read it, so it can't have marks. */
export function refusingLosses(advise: (message: string) => void): Replacer {
  return (key, value) => {
    const kind = lostKind(value, key === "");
    if (kind !== undefined) throw new TypeError(CANNOT_HOLD + kind);
    // Most callers read only an instance's fields, so its getters aren't worth the whole result.
    const getters = lostGetters(value);
    const own = getters === undefined ? undefined : (Object.getPrototypeOf(value) as object);
    if (own !== undefined && !advisedClasses.has(own)) {
      advisedClasses.add(own);
      advise(`in the result, ${getters}`);
    }
    return value;
  };
}

/** If that is why a result was omitted, names what JSON couldn't hold. */
export function lostKindIn(omission: string): string | undefined {
  return omission.startsWith(CANNOT_HOLD) ? omission.slice(CANNOT_HOLD.length).split(";")[0] : undefined;
}

/** An undefined `value` means there is no result. */
export function succeededWith(value: unknown, context: ResultContext, replacer?: Replacer): Success {
  try {
    const result = JSON.stringify(value, replacer) as string | undefined;
    if (result === undefined) return { ok: true };
    const bytes = Buffer.byteLength(result);
    if (bytes <= limits.largeValueMaxBytes) return { ok: true, result };
    return resultOmitted(`${bytes} bytes as JSON, but the limit is ${limits.largeValueMaxBytes}`, context);
  } catch (error) {
    const why = thrownText(error).slice(0, REASON_MAX_CHARS).toWellFormed();
    return resultOmitted(/BigInt|circular/.test(why) ? "JSON can't represent a BigInt or a circular reference" : why, context);
  }
}

/** How much of a file or response is read for a result. It is more than a result can have, because whitespace in JSON isn't stored. */
export const RESULT_SOURCE_MAX_BYTES = 4 * limits.largeValueMaxBytes;

/** Dependent jobs learn from this warning that a result existed (`omissionIn`). */
export function resultOmitted(why: string, { output }: { readonly output: OutputSink }): Success {
  const warning = `result omitted: ${why.replaceAll("\n", " ")}`;
  output.write("log", `warn ${warning}\n`);
  return { ok: true, warning };
}

/** Serializes a checkpoint as ASCII-only JSON, which is also safe in a header. */
export function checkpointText(value: unknown): string {
  const json = typeof value === "function" ? undefined : orElse(() => JSON.stringify(value, markingLosses()), undefined);
  const text = json?.replaceAll(/[\u0080-\uffff]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return checked("checkpoint", text, "; save only where to resume, such as a row number or a file name, and store the rest elsewhere");
}

export function progressJson(value: unknown): string {
  const text = orElse(() => JSON.stringify(value), undefined);
  return checked("progress", text);
}

function checked(field: string, text: string | undefined, advice = ""): string {
  if (text === undefined) throw new PawlError("invalid", `${field}: expected a JSON-serializable value`, { field });
  const bytes = Buffer.byteLength(text);
  if (bytes <= limits.progressMaxBytes) return text;
  throw new PawlError("too_large", `${field}: ${bytes} bytes as JSON, but the limit is ${limits.progressMaxBytes}${advice}`, { field });
}

/** Parses the text as JSON, or returns it unchanged if it isn't JSON. Returns undefined for blank text. */
export function jsonOrText(text: string): unknown {
  if (text.trim() === "") return undefined;
  return orElse(() => JSON.parse(text) as unknown, text);
}
