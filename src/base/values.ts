// Small functions on plain values. The dashboard uses them too, so they must run in a browser.

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function shellQuote(word: string): string {
  return /^[\w@%+=:,./-](?:[\w@%+=:,./-]|(?<![=:])~)*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** A word of a command line. An operand is a name that somebody chose, so it may look like an option. */
export type CommandWord = string | { readonly operand: string };

export function operand(name: string): CommandWord {
  return { operand: name };
}

/** Joins words into a command line that can be pasted into a shell. If an operand begins with a dash, all operands follow `--`. */
export function typeable(words: readonly CommandWord[]): string {
  const operands = words.flatMap((word) => (typeof word === "string" ? [] : word.operand));
  if (!operands.some((name) => name.startsWith("-"))) {
    return words.map((word) => shellQuote(typeof word === "string" ? word : word.operand)).join(" ");
  }
  const others = words.filter((word) => typeof word === "string");
  const at = others.includes("--") ? others.indexOf("--") : others.length;
  return typeable(others.toSpliced(at, 1, "--", ...operands));
}

/** Writes a `pawl` command as a template. An inserted text is an operand, unless it follows an option. A list is inserted as it is. */
export function pawlCommand(texts: TemplateStringsArray, ...values: readonly (string | readonly CommandWord[])[]): string {
  const words: CommandWord[] = ["pawl"];
  for (const [at, text] of texts.entries()) {
    words.push(...(text.match(/\S+/g) ?? []));
    const value = values[at] ?? [];
    if (typeof value !== "string") words.push(...value);
    else words.push(/--[a-z-]+ $/.test(text) ? value : operand(value));
  }
  return typeable(words);
}

/** Like `pawlCommand`, in backticks for use in a sentence. */
export function advice(texts: TemplateStringsArray, ...values: readonly (string | readonly CommandWord[])[]): string {
  return `\`${pawlCommand(texts, ...values)}\``;
}

/** Returns `fallback` if `read` throws anything at all. */
export function orElse<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}

/** Like `JSON.parse`, for what a person has typed. It throws a RangeError instead of changing a number. */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, (_, value: unknown, { source = "" }: { readonly source?: string } = {}) => {
    if (typeof value !== "number" || (/^-?\d+$/.test(source) ? Number.isSafeInteger(value) : Number.isFinite(value))) return value;
    throw new RangeError(`${source} has too many digits for a JSON number; write it as a string: "${source}"`);
  });
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function joinWithAnd(words: readonly string[]): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

export function formatCount(count: number): string {
  return count.toLocaleString("en");
}

export function formatBytes(bytes: number): string {
  if (bytes >= 2 ** 30) return `${(bytes / 2 ** 30).toFixed(1)} GiB`;
  return bytes >= 2 ** 20 ? `${Math.round(bytes / 2 ** 20)} MiB` : `${Math.ceil(bytes / 2 ** 10)} KiB`;
}
