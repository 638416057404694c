// Turns any thrown value into a failed attempt. Reading a thrown value can run getters and proxy traps, so every read is guarded.

import { inspect, types } from "node:util";
import { orElse } from "../base/values.ts";
import { limits } from "../limits.ts";
import type { OutputSink, RunOutcome } from "./host.ts";
import { IS_FINAL, IS_UNCOUNTED, IS_UNREADABLE, WAIT_MS } from "./errors.ts";

export const DELAY_CUT = "Retry waits at most an hour, whatever maxDelay is; to wait longer, pass `count: false`";

const CAUSES_MAX = 5;
const FIRST_FRAME = "\n    at ";
const UNREADABLE = "the handler threw a value that can't be read";

/** Turns a thrown error into a failed outcome. Also writes its stack trace and causes to the attempt's output. */
export function thrownOutcome(thrown: unknown, output: OutputSink): RunOutcome {
  const error = thrownText(thrown);
  const mark = (name: symbol): unknown => orElse(() => (thrown as Record<symbol, unknown>)[name], undefined);
  if (mark(IS_UNREADABLE) === true)
    return { ok: false, error, waitMs: limits.unreadablePauseMaxMs, isGivenBack: true, cause: "unreadable" };
  output.write("log", `error ${orElse(() => traceOf(thrown), error)}\n`);
  if (mark(IS_FINAL) === true) return { ok: false, error, isFinal: true };
  const waitMs = mark(WAIT_MS);
  const isCut = typeof waitMs === "number" && waitMs > limits.retryAfterMaxMs && mark(IS_UNCOUNTED) !== true;
  if (isCut) output.write("log", `warn ${DELAY_CUT}\n`);
  return typeof waitMs === "number" && waitMs > 0 ? { ok: false, error, waitMs } : { ok: false, error };
}

/** Of an ordinary error, `inspect` would show only the stack, and take as long again as making it. */
function traceOf(thrown: unknown): string {
  if (typeof thrown === "string") return thrown;
  const isOrdinary = thrown instanceof Error && Object.getPrototypeOf(thrown) === Error.prototype && Reflect.ownKeys(thrown).length === 2;
  const isWhole = isOrdinary && thrown.stack?.startsWith(`Error: ${thrown.message}${FIRST_FRAME}`) === true;
  return isWhole ? (thrown.stack as string) : inspect(thrown, { depth: CAUSES_MAX });
}

/** Returns an error's message followed by those of its inner errors and causes, since "fetch failed" alone explains nothing. */
export function thrownText(thrown: unknown): string {
  let text = orElse(() => ownText(thrown), UNREADABLE);
  const pending = innerErrors(thrown);
  for (let count = 0; count < CAUSES_MAX && pending.length > 0; count++) {
    const [separator, inner] = pending.shift() as Inner;
    const more = orElse(() => ownText(inner), "");
    if (!text.includes(more)) text += `${separator} ${more}`;
    pending.unshift(...innerErrors(inner));
  }
  return text.toWellFormed();
}

type Inner = readonly [separator: string, error: unknown];

function innerErrors(error: unknown): Inner[] {
  return orElse(() => {
    if (!isError(error)) return [];
    const isAggregate = error instanceof AggregateError || error.name === "AggregateError";
    const errors: unknown[] = isAggregate ? (error as AggregateError).errors.slice(0, CAUSES_MAX) : [];
    return [error.cause, ...errors].filter((each) => each !== undefined).map((each, at): Inner => [at === 0 ? ":" : ";", each]);
  }, []);
}

/** Under Jest, the errors of Node.js itself come from another realm. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

/** This is far more text than is ever stored. Secrets are masked later, and masking could miss a secret that was cut in two here. */
const TEXT_MAX_CHARS = 1_048_576;

function ownText(value: unknown): string {
  const told: unknown = isError(value) ? value.message || value.name : value;
  return (typeof told === "string" ? told : inspect(told, { breakLength: Number.POSITIVE_INFINITY })).slice(0, TEXT_MAX_CHARS);
}
