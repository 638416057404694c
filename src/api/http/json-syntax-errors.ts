// Locates the syntax error in text that JSON.parse rejected, and suggests a fix.

const SHOWN_CHARS = 24;
const STRING = String.raw`"(?:[^"\\\p{Cc}]+|\\(?:["\\/bfnrt]|u[0-9A-Fa-f]{4}))*"`;
const NUMBER = String.raw`-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.])`;
const TOKEN = new RegExp(String.raw`${STRING}|${NUMBER}|(?:true|false|null)(?!\w)|[{}[\],:]`, "uy");

/** Common invalid tokens, each with a hint. */
const hints: readonly (readonly [RegExp, string])[] = [
  [/^'/, 'strings need double quotes: "..."'],
  [/^[\u201c\u201d\u201e\u2018\u2019]/, 'use a straight " instead of a curly quote'],
  [/^"/, "this string has no closing quote, or an unescaped line break or backslash"],
  [/^(?:\/\/|\/\*|#)/, "JSON has no comments"],
  [/^(?:True|False|None)\b/, "write true, false or null"],
  [/^(?:[-+]?(?:NaN|Infinity)|undefined)\b/, "JSON has no such number; leave the field out"],
  [/^[+.\d-]/, "expected a number like 0.5 or 12"],
  [/^\p{L}/u, "names and strings need double quotes"],
];

/** Returns an error message suffix like " at character 17, ...: reason", or "" if the text is valid JSON. */
export function mistakeIn(text: string): string {
  const mistake = firstMistake(text);
  if (mistake === undefined) return "";
  const { at, why } = mistake;
  if (at >= text.length) return text.trim() === "" ? ": it is empty" : ": it ends early, with an unclosed bracket";
  const shown = JSON.stringify(text.slice(at, at + SHOWN_CHARS));
  return ` at character ${at + 1}, ${shown}${why === undefined ? "" : `: ${why}`}`;
}

type Mistake = { readonly at: number; readonly why?: string | undefined };

function firstMistake(text: string): Mistake | undefined {
  const grammar = new Grammar();
  let at = 0;
  for (;;) {
    while (/[ \t\r\n]/.test(text[at] ?? "")) at++;
    if (at >= text.length) return grammar.isWhole ? undefined : { at };
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(text)?.[0];
    if (token === undefined) return { at, why: hints.find(([pattern]) => pattern.test(text.slice(at, at + SHOWN_CHARS)))?.[1] };
    const why = grammar.refuses(token);
    if (why !== undefined) return { at, why };
    at += token.length;
  }
}

class Grammar {
  /** Stack of expected closing brackets. */
  private readonly due: string[] = [];
  private place: "value" | "name" | "colon" | "next" = "value";
  /** True right after an opening bracket, where a closing bracket is also valid. */
  private isEmpty = false;

  get isWhole(): boolean {
    return this.due.length === 0 && this.place === "next";
  }

  /** Consumes a token. Returns an error message if it isn't valid here. */
  refuses(token: string): string | undefined {
    const { due, place, isEmpty } = this;
    this.isEmpty = false;
    if (token === due.at(-1) && (place === "next" || isEmpty)) {
      due.pop();
      this.place = "next";
    } else if (place === "next") {
      if (token !== "," || due.length === 0) return due.length === 0 ? "unexpected text after the end" : "a comma is missing before it";
      this.place = due.at(-1) === "}" ? "name" : "value";
    } else if (place === "colon") {
      if (token !== ":") return "a colon is missing before it";
      this.place = "value";
    } else if (/^[}\]]/.test(token)) return "a trailing comma or a missing value comes before it";
    else if (/^[,:]/.test(token)) return "a value is missing before it";
    else if (place === "name") {
      if (!token.startsWith('"')) return "expected a name in double quotes";
      this.place = "colon";
    } else if (token === "{" || token === "[") {
      due.push(token === "{" ? "}" : "]");
      this.place = token === "{" ? "name" : "value";
      this.isEmpty = true;
    } else this.place = "next";
    return undefined;
  }
}
