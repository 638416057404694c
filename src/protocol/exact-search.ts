// A search matches its words separately, so "team a" also finds "team b report". A list may show that, but a change must not take it.

import { PawlError } from "../base/errors.ts";

const QUOTED = /(?<!\S)"[^"]+"(?!\S)/;

/** Returns the same search with each word in quotes, for a caller who has seen what it selects. */
export function withWordsQuoted(search: string): string {
  return QUOTED.test(search) ? search : search.replace(/(?<!\S)[^\s"]+(?!\S)/g, (word) => (word === search ? word : `"${word}"`));
}

/**
 * Refuses a search of several unquoted words that selects more than its exact text does. `count` counts what a search selects, or returns
 * undefined if it can't tell quickly.
 */
export async function checkExactSearch(search: string | undefined, count: (search: string) => Promise<number | undefined>): Promise<void> {
  const text = search?.trim() ?? "";
  if (!/\s/.test(text) || QUOTED.test(text)) return;
  const selected = await count(text);
  const exact = selected && (await count(`"${text}"`));
  const isKnown = selected !== undefined && exact !== undefined;
  if (isKnown && exact >= selected) return;
  const extra = isKnown ? `${selected - exact} of the ${selected} jobs that it selects lack` : "some jobs that it selects may lack";
  const ways = `For the exact text, search for '"${text}"'. For the separate words, search for '${withWordsQuoted(text)}'`;
  throw new PawlError("unprocessable", `the search matches its words separately, and ${extra} the exact text. ${ways}`);
}
