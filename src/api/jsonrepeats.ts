// Finds a key that one JSON object sets twice. JSON.parse keeps the last value without a word.

import { PawlError } from "../base/errors.ts";

const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g;
const SHOWN_CHARS = 80;

/** `value` is what `text` was parsed to. */
export function refuseRepeatedKeys(text: string, value: unknown): void {
  if (keysAtMost(text) <= keysIn(value)) return;
  const open: Set<string>[] = [];
  for (const [token, quoted = "", colon] of text.matchAll(TOKEN)) {
    if (token === "{") open.push(new Set());
    else if (token === "}") open.pop();
    else if (colon !== undefined) {
      const name = JSON.parse(quoted) as string;
      if (open.at(-1)?.has(name) === true) {
        throw new PawlError("invalid", `the key ${JSON.stringify(name.slice(0, SHOWN_CHARS))} is set twice; remove one of them`);
      }
      open.at(-1)?.add(name);
    }
  }
}

/** Counts the colons that follow a quote or white space, which is cheap enough for each line of a long list. */
function keysAtMost(text: string): number {
  let count = 0;
  for (let at = text.indexOf(":"); at >= 0; at = text.indexOf(":", at + 1)) if (text.charCodeAt(at - 1) <= 0x22) count++;
  return count;
}

function keysIn(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0;
  let count = 0;
  if (Array.isArray(value)) for (const item of value) count += keysIn(item);
  else for (const name in value) count += 1 + keysIn((value as Readonly<Record<string, unknown>>)[name]);
  return count;
}
