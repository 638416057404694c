// Owns: the text of a cursor: which part of a list it stands in, by a letter, and where.

import { PawlError } from "../../base/errors.ts";

/** What a place looks like in parts where it isn't one number. "f" and "g" begin with a span of ordinals; "e" and "g" end with an id. */
const places: Readonly<Record<string, RegExp>> = {
  e: /^.{1,256}$/s, f: /^(?:\d{1,16}\.){2}\d{1,16}$/, g: /^(?:\d{1,16}\.){2}.{1,256}$/s, h: /^\d{1,16}(?:\.\d{1,16})?$/,
  // A sort has its scan, round and last job. A count of runs has its last ordinal and the list's cursor.
  s: /^\d{1,10}\/\d{1,10}\/[^/]{0,320}$/, c: /^\d{1,16}\/[^/]+$/,
  // Dead letters by time have their last one, after the id of what was read ahead.
  t: /^.{1,320}$/s,
  // A wide search has the hashes of its exact matches, and the list's cursor.
  k: /^[\da-z.]{1,64}\/.*$/s,
};

/** A part's letter, and the place in it. None without a cursor. */
export function cursorOf(cursor: string | undefined, first: string, ...others: string[]): [string, string | undefined] {
  if (cursor === undefined) return [first, undefined];
  const [, part, place] = /^(\w):(.+)$/s.exec(cursor) ?? [];
  const isPlace = (places[part ?? ""] ?? /^\d{1,16}$/).test(place ?? "");
  if (part !== undefined && (part === first || others.includes(part)) && isPlace) return [part, place];
  throw invalidCursor();
}

export function invalidCursor(): PawlError {
  return new PawlError("invalid", "cursor: invalid; use the one from the previous page of this list", { field: "cursor" });
}
