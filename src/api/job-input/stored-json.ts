// Recognizes JSON that is in its stored form already, without building the value. The libraries write nearly every payload that way.
// It refuses nothing: whatever it isn't sure of goes to `parseText`, which has the rules. test/api/stored-json.test.ts compares the two.
// It reads a copy that ends with a zero byte, which no JSON has, so that no loop needs to check for the end.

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
/** Only the pages that payloads reach take memory. */
const json = new Uint8Array(limits.payloadMaxBytes + 8);
const words = new DataView(json.buffer);

/** Whether `parseText` would accept these bytes as an opaque value, and JSON.stringify would give them back. They must be UTF-8. */
export function isStoredJson(bytes: Uint8Array): boolean {
  if (bytes.length > limits.payloadMaxBytes) return false;
  json.set(bytes);
  json[bytes.length] = 0;
  return endOfValue(0, 0, 0) === bytes.length;
}

function endOfValue(from: number, depth: number, openKeys: number): number {
  const first = json[from] as number;
  if (first !== LIST && first !== OBJECT) return endOfScalar(from);
  if (depth >= limits.valueMaxDepth) return UNSURE;
  if (json[from + 1] === first + TO_CLOSING) return from + 2;
  for (let at = from + 1, keys = openKeys; ; at++) {
    if (first === OBJECT) at = endOfKey(at, openKeys, keys++);
    if (at === UNSURE) return UNSURE;
    const next = json[at] as number;
    at = next === LIST || next === OBJECT ? endOfValue(at, depth + 1, keys) : endOfScalar(at);
    if (at === UNSURE) return UNSURE;
    if (json[at] !== COMMA) return json[at] === first + TO_CLOSING ? at + 1 : UNSURE;
  }
}

function endOfScalar(from: number): number {
  const first = json[from] as number;
  if (first === QUOTE) return endOfString(from);
  return first <= NINE ? endOfNumber(from) : endOfWord(from);
}

/** Where the next quote, backslash or control character is. It looks at four bytes at a time. */
function nextSpecial(from: number): number {
  for (let at = from; ; at += 4) {
    const word = words.getInt32(at, true);
    const quotes = word ^ 0x22222222;
    const backslashes = word ^ 0x5c5c5c5c;
    const found = (((quotes - 0x01010101) | (backslashes - 0x01010101) | (word - 0x20202020)) & ~word & 0x80808080) | 0;
    if (found !== 0) return at + ((31 - Math.clz32(found & -found)) >> 3);
  }
}

/** With its colon. A key may be repeated if its hash is, and an object moves keys that are numbers to its front. */
function endOfKey(from: number, firstKey: number, key: number): number {
  if (json[from] !== QUOTE || isDigit(from + 1) || key - firstKey >= OBJECT_KEYS_MAX) return UNSURE;
  const end = nextSpecial(from + 1);
  if (json[end] !== QUOTE || json[end + 1] !== COLON) return UNSURE;
  // Each word lies within the key and its quotes, unless the key is so short that its bytes are the hash.
  let hash = end - from < 3 ? (json[from + 1] as number) : words.getInt32(end - 3, true);
  for (let at = from; at < end - 3; at += 4) hash = (Math.imul(hash, 0x01000193) + words.getInt32(at, true)) | 0;
  for (let other = firstKey; other < key; other++) if (keyHashes[other] === hash) return UNSURE;
  keyHashes[key] = hash;
  return end + 2;
}

function endOfString(from: number): number {
  for (let at = nextSpecial(from + 1); ; at = nextSpecial(at + 2)) {
    if (json[at] === QUOTE) return at + 1;
    if (json[at] !== BACKSLASH || !SHORT_ESCAPES.has(json[at + 1] as number)) return UNSURE;
  }
}

function endOfNumber(from: number): number {
  const whole = json[from] === MINUS ? from + 1 : from;
  let at = whole;
  while (isDigit(at)) at++;
  const isPlain = at > whole && json[whole] !== ZERO;
  const hasFraction = json[at] === POINT;
  if (hasFraction) for (at++; isDigit(at);) at++;
  const last = at === from ? 0 : (json[at - 1] as number);
  const isShortest = isPlain && at - whole <= EXACT_CHARS && (!hasFraction || last > ZERO);
  return isShortest || (at === from + 1 && last === ZERO) ? at : endOfRareNumber(from, at);
}

/** An exponent isn't read, so the caller finds it where it expects a comma. */
function endOfRareNumber(from: number, end: number): number {
  const text = String.fromCharCode(...json.subarray(from, Math.min(end, from + NUMBER_MAX_CHARS)));
  return String(Number(text)) === text ? end : UNSURE;
}

function endOfWord(from: number): number {
  for (const word of WORDS) {
    let length = 0;
    while (length < word.length && json[from + length] === word[length]) length++;
    if (length === word.length) return from + length;
  }
  return UNSURE;
}

function isDigit(at: number): boolean {
  return ((json[at] as number) - ZERO) >>> 0 <= 9;
}
