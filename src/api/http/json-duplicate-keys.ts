// Rejects JSON objects that set the same key to different values. JSON.parse would silently keep the last one.

import { isDeepStrictEqual } from "node:util";
import { PawlError } from "../../base/errors.ts";

/** The object or array being scanned. The current key's value starts at `from`. `values` holds the raw values of earlier keys. */
type Container = { key?: string; from: number; values?: Map<string, string> };

const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}[\],]/g;
/** JSON has no comments, so people write them as keys, and repeat those freely. */
const COMMENT_KEY = /^(?:\/[/*]|#|[-_]*$|[_$@]*(?:comments?|notes?|todo)_*$)/i;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SHOWN_CHARS = 80;

/** `parsedKeys` is how many keys were left after parsing `text`. */
export function refuseRepeatedKeys(text: string, parsedKeys: number): void {
  if (keysAtMost(text) <= parsedKeys) return;
  const open: Container[] = [];
  for (const { 0: token, 1: quoted, 2: colon, index } of text.matchAll(TOKEN)) {
    const inner = open.at(-1) as Container;
    if (token === "{" || token === "[") open.push({ from: 0 });
    else if (quoted === undefined) {
      endValue(inner, text, index);
      if (token !== ",") open.pop();
    } else if (colon !== undefined) {
      inner.key = JSON.parse(quoted) as string;
      inner.from = index + token.length;
    }
  }
}

function endValue(container: Container, text: string, end: number): void {
  const { key, from } = container;
  if (key === undefined || COMMENT_KEY.test(key)) return;
  const written = text.slice(from, end).trim();
  container.values ??= new Map();
  const earlier = container.values.get(key) ?? written;
  if (earlier !== written && !isDeepStrictEqual(JSON.parse(earlier), JSON.parse(written))) {
    throw new PawlError("invalid", `the key ${JSON.stringify(key.slice(0, SHOWN_CHARS))} is set twice; remove one of them`);
  }
  container.values.set(key, written);
}

/** Returns a cheap upper bound on the number of keys, by counting the colons that follow whitespace or an unescaped quote. */
function keysAtMost(text: string): number {
  let count = 0;
  for (let at = text.indexOf(":"); at >= 0; at = text.indexOf(":", at + 1)) {
    if (text.charCodeAt(at - 1) > QUOTE) continue;
    if (text.charCodeAt(at - 2) !== BACKSLASH || text.charCodeAt(at - 3) === BACKSLASH) count++;
  }
  return count;
}
