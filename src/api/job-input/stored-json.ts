// Recognizes JSON that is in its stored form already, without building the value. The libraries write nearly every payload that way.
// It refuses nothing: whatever it isn't sure of goes to `parseText`, which has the rules. test/api/stored-json.test.ts compares the two.

import { limits } from "../../limits.ts";

const UNSURE = -1;
const QUOTE = 0x22;
const COMMA = 0x2c;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const LIST = 0x5b;
const OBJECT = 0x7b;
/** In ASCII, a closing bracket comes two places after its opening one. */
const TO_CLOSING = 2;
const SHORT_ESCAPES: ReadonlySet<number> = new Set(Buffer.from('"\\bfnrt'));
const WORDS = ["true", "false", "null"].map((word) => Buffer.from(word));
/** A number of up to 15 digits always survives a round trip. */
const EXACT_CHARS = 15;
const NUMBER_MAX_CHARS = 32;
/** Each key is compared with those before it in its object. */
const OBJECT_KEYS_MAX = 128;
/** The hashes of the keys of all open objects. */
const keyHashes = new Int32Array(OBJECT_KEYS_MAX * limits.valueMaxDepth);

/** Whether `parseText` would accept these bytes as an opaque value, and JSON.stringify would give them back. They must be UTF-8. */
export function isStoredJson(json: Buffer): boolean {
  return endOfValue(json, 0, 0, 0) === json.length;
}

function endOfValue(json: Buffer, from: number, depth: number, openKeys: number): number {
  if (from >= json.length) return UNSURE;
  const first = json[from] as number;
  if (first === QUOTE) return endOfString(json, from);
  if (first <= NINE) return endOfNumber(json, from);
  if (first !== LIST && first !== OBJECT) return endOfWord(json, from);
  if (depth >= limits.valueMaxDepth) return UNSURE;
  if (json[from + 1] === first + TO_CLOSING) return from + 2;
  for (let at = from + 1, keys = openKeys; ; at++) {
    if (first === OBJECT) at = endOfKey(json, at, openKeys, keys++);
    if (at !== UNSURE) at = json[at] === QUOTE ? endOfString(json, at) : endOfValue(json, at, depth + 1, keys);
    if (at === UNSURE) return UNSURE;
    if (json[at] !== COMMA) return json[at] === first + TO_CLOSING ? at + 1 : UNSURE;
  }
}

/** With its colon. A key may be repeated if its hash is, and an object moves keys that are numbers to its front. */
function endOfKey(json: Buffer, from: number, firstKey: number, key: number): number {
  if (json[from] !== QUOTE || isDigit(json, from + 1) || key - firstKey >= OBJECT_KEYS_MAX) return UNSURE;
  let hash = 0;
  let at = from + 1;
  for (let byte = 0; at < json.length && (byte = json[at] as number) !== QUOTE; at++) {
    if (byte < 0x20 || byte === BACKSLASH) return UNSURE;
    hash = (Math.imul(hash, 131) + byte) | 0;
  }
  for (let other = firstKey; other < key; other++) if (keyHashes[other] === hash) return UNSURE;
  keyHashes[key] = hash;
  return json[at + 1] === COLON ? at + 2 : UNSURE;
}

function endOfString(json: Buffer, from: number): number {
  for (let at = from + 1; at < json.length; at++) {
    const byte = json[at] as number;
    if (byte === QUOTE) return at + 1;
    if (byte < 0x20 || (byte === BACKSLASH && !SHORT_ESCAPES.has(json[++at] as number))) return UNSURE;
  }
  return UNSURE;
}

function endOfNumber(json: Buffer, from: number): number {
  const whole = json[from] === MINUS ? from + 1 : from;
  let at = whole;
  while (isDigit(json, at)) at++;
  const isPlain = at > whole && json[whole] !== ZERO;
  const hasFraction = at < json.length && json[at] === POINT;
  if (hasFraction) for (at++; isDigit(json, at);) at++;
  const last = json[at - 1] as number;
  const isShortest = isPlain && at - whole <= EXACT_CHARS && (!hasFraction || last > ZERO);
  if (isShortest || (at === from + 1 && last === ZERO)) return at;
  // An exponent isn't read, so the caller finds it where it expects a comma.
  const text = json.toString("latin1", from, Math.min(at, from + NUMBER_MAX_CHARS));
  return String(Number(text)) === text ? at : UNSURE;
}

function endOfWord(json: Buffer, from: number): number {
  for (const word of WORDS) {
    let length = 0;
    while (length < word.length && json[from + length] === word[length]) length++;
    if (length === word.length) return from + length;
  }
  return UNSURE;
}

function isDigit(json: Buffer, at: number): boolean {
  return at < json.length && (json[at] as number) >= ZERO && (json[at] as number) <= NINE;
}
