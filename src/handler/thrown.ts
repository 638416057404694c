// Turns any thrown value into a failed attempt. Reading a thrown value can run getters and proxy traps, so every read is guarded.

import { inspect } from "node:util";
import { orElse } from "../base/values.ts";
import type { OutputSink, RunOutcome } from "./host.ts";
import { IS_FINAL, WAIT_MS } from "./errors.ts";

const CAUSES_MAX = 5;
const UNREADABLE = "the handler threw a value that can't be read";

/** Turns a thrown error into a failed outcome. Also writes its stack trace and causes to the attempt's output. */
export function thrownOutcome(thrown: unknown, output: OutputSink): RunOutcome {
  const error = thrownText(thrown);
  output.write("log", `error ${orElse(() => (typeof thrown === "string" ? thrown : inspect(thrown, { depth: CAUSES_MAX })), error)}\n`);
  const mark = (name: symbol): unknown => orElse(() => (thrown as Record<symbol, unknown>)[name], undefined);
  if (mark(IS_FINAL) === true) return { ok: false, error, isFinal: true };
  const waitMs = mark(WAIT_MS);
  return typeof waitMs === "number" && waitMs > 0 ? { ok: false, error, waitMs } : { ok: false, error };
}

/** Returns an error's message followed by the messages of its causes, since "fetch failed" alone explains nothing. */
export function thrownText(thrown: unknown): string {
  let text = orElse(() => ownText(thrown), UNREADABLE);
  let cause = thrown;
  for (let depth = 0; depth < CAUSES_MAX; depth++) {
    cause = orElse(() => (cause instanceof Error ? cause.cause : undefined), undefined);
    if (cause === undefined) break;
    const more = orElse(() => ownText(cause), "");
    if (!text.includes(more)) text += `: ${more}`;
  }
  return text.toWellFormed();
}

/** This is far more text than is ever stored. Secrets are masked later, and masking could miss a secret that was cut in two here. */
const TEXT_MAX_CHARS = 1_048_576;

function ownText(value: unknown): string {
  const told: unknown = value instanceof Error ? value.message || value.name : value;
  return (typeof told === "string" ? told : inspect(told, { breakLength: Number.POSITIVE_INFINITY })).slice(0, TEXT_MAX_CHARS);
}
