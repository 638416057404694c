// Small functions on plain values. The dashboard uses them too, so they must run in a browser.

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function shellQuote(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Joins words into a command line that can be pasted into a shell. */
export function typeable(words: readonly string[]): string {
  return words.map(shellQuote).join(" ");
}
