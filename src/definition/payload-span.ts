// Finds the payload in a stored spec without reading it. The spec is compact JSON: the schedule and policies, the payload, and then the
// properties. So the payload's start is found from the front, and its end from the back.

import { utf8Bytes } from "../base/bytes.ts";
import { assert } from "../base/errors.ts";

/** The payload's JSON is in [from, to). */
export type PayloadSpan = { readonly from: number; readonly to: number };

const KEY = utf8Bytes(',"payload":');
const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const LIST_START = 0x5b;
const LIST_END = 0x5d;
const OBJECT_START = 0x7b;
const OBJECT_END = 0x7d;

export function payloadSpan(spec: Uint8Array): PayloadSpan | undefined {
  const keyAt = findKey(spec);
  if (keyAt < 0) return undefined;
  const from = keyAt + KEY.length;
  let to = spec.length - 1;
  for (let colon = colonBefore(spec, to); colon >= from; colon = colonBefore(spec, to)) to = stringStart(spec, colon - 1) - 1;
  return { from, to };
}

function findKey(spec: Uint8Array): number {
  for (let at = 1, depth = 0; at < spec.length; at++) {
    const byte = spec[at];
    if (byte === QUOTE) {
      for (at++; at < spec.length && spec[at] !== QUOTE; at++) if (spec[at] === BACKSLASH) at++;
    } else if (byte === OBJECT_START || byte === LIST_START) depth++;
    else if (byte === OBJECT_END || byte === LIST_END) depth--;
    else if (byte === COMMA && depth === 0 && isKeyAt(spec, at)) return at;
  }
  return -1;
}

function isKeyAt(spec: Uint8Array, at: number): boolean {
  for (let i = 0; i < KEY.length; i++) if (spec[at + i] !== KEY[i]) return false;
  return true;
}

/** Finds the colon before the value that ends at `end`. No property has a list or a nested object, so at one of those it returns -1. */
function colonBefore(spec: Uint8Array, end: number): number {
  for (let at = end - 1, depth = 0; at > 0; at--) {
    const byte = spec[at];
    if (byte === QUOTE) at = stringStart(spec, at);
    else if (byte === LIST_END || (byte === OBJECT_END && ++depth > 1)) break;
    else if (byte === OBJECT_START) depth--;
    else if (byte === COLON && depth === 0) return at;
  }
  return -1;
}

/** Only a string's opening quote can have no backslash before it. */
function stringStart(spec: Uint8Array, closingAt: number): number {
  let at = closingAt - 1;
  while (at > 0 && (spec[at] !== QUOTE || spec[at - 1] === BACKSLASH)) at--;
  assert(at > 0, "a stored spec is JSON");
  return at;
}

/** Equals `carriesPayload` of the parsed payload. A stored payload is never null. */
export function isCarried(spec: Uint8Array, { from, to }: PayloadSpan): boolean {
  return to - from > 2 || (spec[from] !== OBJECT_START && spec[from] !== LIST_START);
}
