// Serializes results, checkpoints and progress as size-limited JSON. If a result can't be stored, the run succeeds with a warning.

import { PawlError } from "../base/errors.ts";
import { lostGetters } from "../base/lost-getters.ts";
import { orElse } from "../base/values.ts";
import { limits } from "../limits.ts";
import type { OutputSink, RunOutcome } from "./host.ts";
import { thrownText } from "./thrown.ts";

type Success = Extract<RunOutcome, { ok: true }>;
type Replacer = (key: string, value: unknown) => unknown;
export type ResultContext = { readonly output: OutputSink };

const REASON_MAX_CHARS = 200;
const OPAQUE_KINDS = /^\[object (Map|Set|WeakMap|WeakSet|Promise|Error|RegExp|ArrayBuffer|Blob|Response|Headers|Generator)\]$/;

/** Warns, once, of a value that JSON silently turns into {}, null or nothing. The value is stored that way all the same. */
export class Losses {
  warning: string | undefined;
  readonly replacer: Replacer;

  constructor(what: string, output: OutputSink, advise?: (message: string) => void) {
    this.replacer = (key, value) => {
      const kind = lostKind(value, key === "");
      // Most handlers never read those getters, so they don't mark the run.
      const getters = kind === undefined ? lostGetters(value) : undefined;
      if (getters !== undefined) advise?.(`in the ${what}, ${getters}`);
      if (kind === undefined || this.warning !== undefined) return value;
      this.warning = `the ${what} lost data: JSON can't hold ${kind}`;
      output.write("log", `warn ${this.warning}\n`);
      return value;
    };
  }
}

function lostKind(value: unknown, isWhole: boolean): string | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (typeof value === "function" || typeof value === "symbol") return isWhole ? `a ${typeof value}` : undefined;
  const kind = typeof value === "object" ? OPAQUE_KINDS.exec(Object.prototype.toString.call(value))?.[1] : undefined;
  return kind && `the type ${kind}`;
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
export function checkpointText(value: unknown, replacer?: Replacer): string {
  const json = orElse(() => JSON.stringify(value, replacer), undefined);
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
