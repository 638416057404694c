// Removes `traceparent` from a request before it is hashed for its Idempotency-Key, because a retry usually comes from another span.

import { isObject } from "../../base/values.ts";

export function bodyWithoutTrace(body: unknown): unknown {
  return isObject(body) && body["traceparent"] !== undefined ? { ...body, traceparent: undefined } : body;
}

const FIELD = String.raw`"traceparent" *: *"[\w-]*"`;
const STRING = String.raw`"[^"\\\n]*(?:\\.[^"\\\n]*)*"?`;
/**
 * Matches the `traceparent` field with the comma before or after it. Also matches braces and newlines, to track the nesting depth, and
 * whole strings, so that braces inside a string aren't counted.
 */
const TOKENS = new RegExp(String.raw`(, *${FIELD}|${FIELD} *, *)|${STRING}|[{}\n]`, "g");

/**
 * Removes the top-level `traceparent` from each line of a batch. A batch is hashed as raw bytes, so everything else is left unchanged,
 * including any `traceparent` inside a payload.
 */
export function linesWithoutTraces(lines: Buffer): Buffer {
  if (!lines.includes("traceparent")) return lines;
  let depth = 0;
  const text = lines.toString("latin1").replaceAll(TOKENS, (token, field: string | undefined) => {
    if (token === "{") depth++;
    else if (token === "}") depth--;
    else if (token === "\n") depth = 0;
    return field !== undefined && depth === 1 ? "" : token;
  });
  return Buffer.from(text, "latin1");
}
