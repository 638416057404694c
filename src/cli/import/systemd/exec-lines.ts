// Converts a systemd service's command lines for use in a shell job. Handles quotes, variables, and specifiers like %i (see
// systemd.service(5)). systemd runs commands without a shell, so literal text must be quoted to stop sh from interpreting it.

import { shellQuote } from "../../../base/values.ts";
import { lenientText } from "../../../base/bytes.ts";
import { unreadable } from "../cron-fields.ts";
import type { SystemdUnit } from "./unit-files.ts";

/** Literal text, or a shell expression that is expanded on the node. */
type Piece = string | { readonly shell: string };
export type UnitCommand = { readonly words: readonly (readonly Piece[])[]; readonly mayFail: boolean; readonly isPrivileged: boolean };

const ESCAPES: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v", s: " " };
const WORD = /\s*((?:[^\s"'\\]|\\.?|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')+)\s*/gy;
const QUOTED = /\\.|"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'/g;
const HOST_SPECIFIERS: Readonly<Record<string, string>> = {
  H: '"$(uname -n)"',
  l: '"$(uname -n | cut -d. -f1)"',
  v: '"$(uname -r)"',
  m: '"$(cat /etc/machine-id)"',
};
// oxfmt-ignore
const SYSTEM_SPECIFIERS: Readonly<Record<string, string>> = {
  h: "/root", u: "root", U: "0", g: "root", G: "0", t: "/run", S: "/var/lib", C: "/var/cache", L: "/var/log", E: "/etc",
};
const USER_SPECIFIERS: Readonly<Record<string, string>> = {
  h: '"$HOME"',
  u: '"$USER"',
  U: '"$(id -u)"',
  g: '"$(id -gn)"',
  G: '"$(id -g)"',
  t: '"/run/user/$(id -u)"',
  C: '"$HOME/.cache"',
  E: '"$HOME/.config"',
};

function rawWords(text: string): string[] {
  const words = [...text.matchAll(WORD)];
  if (words.map(([whole]) => whole).join("") !== text) throw unreadable("a quote isn't closed");
  return words.map(([, word = ""]) => word);
}

function unescaped(raw: string): string {
  const bare = raw.replace(QUOTED, (all, double?: string, single?: string) => double ?? single ?? all);
  return bare.replace(/(?:\\x[\da-f]{2}|\\[0-3][0-7]{2})+|\\u[\da-f]{4}|\\./gi, (escape) => {
    const char = escape.slice(1);
    if (char.length === 1) return ESCAPES[char] ?? ("\\\"'".includes(char) ? char : escape);
    if (/^u/i.test(char)) return String.fromCharCode(Number.parseInt(char.slice(1), 16));
    return lenientText(Uint8Array.from(char.split("\\"), (code) => Number(/^x/i.test(code) ? `0${code}` : `0o${code}`)));
  });
}

export function unitWords(text: string): string[] {
  return rawWords(text).map(unescaped);
}

function expandSpecifier(letter: string, { name, isOfUser }: SystemdUnit): Piece {
  const stem = name.replace(/\.\w+$/, "");
  const [prefix = "", instance = ""] = stem.split("@");
  const asPath = (text: string): string => unescaped(text.replaceAll("-", "/"));
  const last = prefix.slice(prefix.lastIndexOf("-") + 1);
  const known: Readonly<Record<string, string>> = {
    "%": "%",
    n: name,
    N: stem,
    p: prefix,
    P: asPath(prefix),
    i: instance,
    I: asPath(instance),
    j: last,
    J: asPath(last),
    f: `/${asPath(instance || prefix)}`.replace("//", "/"),
    T: "/tmp",
    V: "/var/tmp",
    ...(isOfUser ? {} : SYSTEM_SPECIFIERS),
  };
  const shell = HOST_SPECIFIERS[letter] ?? (isOfUser ? USER_SPECIFIERS[letter] : undefined);
  const piece = shell === undefined ? known[letter] : { shell };
  if (piece === undefined) throw unreadable(`the specifier %${letter} isn't supported; write out its value, or %% for a percent sign`);
  return piece;
}

/** With `hasVariables`, ${NAME} and $$ are expanded as well as specifiers. */
function parsePieces(text: string, unit: SystemdUnit, hasVariables: boolean): Piece[] {
  return text
    .split(hasVariables ? /(%[%A-Za-z\d]|\$\$|\$\{[A-Za-z_]\w*\})/ : /(%[%A-Za-z\d])/)
    .map((part, at) => {
      if (at % 2 === 0) return part;
      if (part.startsWith("%")) return expandSpecifier(part.slice(1), unit);
      return part === "$$" ? "$" : { shell: `"${part}"` };
    })
    .filter((piece) => piece !== "");
}

/** Joins the pieces into plain text. Returns undefined if a piece's value isn't known until the command runs on a node. */
function literalOf(pieces: readonly Piece[]): string | undefined {
  return pieces.every((piece) => typeof piece === "string") ? pieces.join("") : undefined;
}

function toShell(pieces: readonly Piece[]): string {
  const literal = literalOf(pieces);
  if (literal !== undefined) return shellQuote(literal);
  return pieces.map((piece) => (typeof piece === "string" ? shellQuote(piece) : piece.shell)).join("");
}

/** Expands the specifiers in a value. `shell` is quoted for sh; `literal` is only set if no specifier depends on the node. */
export function unitText(text: string, unit: SystemdUnit): { readonly literal: string | undefined; readonly shell: string } {
  const pieces = parsePieces(text, unit, false);
  return { literal: literalOf(pieces), shell: toShell(pieces) };
}

/** Parses the commands on one line. A line can hold several, separated by a standalone semicolon. */
export function parseUnitCommands(line: string, unit: SystemdUnit): UnitCommand[] {
  const commands: string[][] = [[]];
  for (const raw of rawWords(line)) {
    if (raw === ";") commands.push([]);
    else commands.at(-1)?.push(raw === "\\;" ? ";" : unescaped(raw));
  }
  return commands
    .filter((words) => words.length > 0)
    .map(([first = "", ...args]) => {
      const [, prefixes = "", program = ""] = /^([-@:+!|]*)(.*)$/s.exec(first) ?? [];
      if (/[@|]/.test(prefixes)) throw unreadable(`the prefix ${/[@|]/.exec(prefixes)?.[0]} isn't supported`);
      if (program === "") throw unreadable("the program is missing");
      const hasVariables = !prefixes.includes(":");
      // Leave a standalone $NAME unquoted, so that sh splits its value on whitespace as systemd does.
      const wordOf = (word: string): Piece[] =>
        hasVariables && /^\$[A-Za-z_]\w*$/.test(word) ? [{ shell: word }] : parsePieces(word, unit, hasVariables);
      return {
        words: [parsePieces(program, unit, false), ...args.map(wordOf)],
        mayFail: prefixes.includes("-"),
        isPrivileged: /[+!]/.test(prefixes),
      };
    });
}

/** Returns undefined if the command needs a shell. */
export function argvOf({ words, mayFail }: UnitCommand): string[] | undefined {
  const argv = words.map(literalOf);
  return mayFail || !argv.every((word) => word !== undefined) ? undefined : argv;
}

export function commandLineOf({ words, mayFail }: UnitCommand): string {
  const line = words.map(toShell).join(" ");
  return mayFail ? `{ ${line} || true; }` : line;
}

/** Each word, quoted for sh. `isSplit` marks a standalone $NAME, which becomes any number of arguments. */
export function shellWordsOf({ words }: UnitCommand): { readonly text: string; readonly isSplit: boolean }[] {
  return words.map((pieces) => ({ text: toShell(pieces), isSplit: typeof pieces[0] === "object" && pieces[0].shell.startsWith("$") }));
}

export function hasSplitVariable(command: UnitCommand): boolean {
  return shellWordsOf(command).some(({ isSplit }) => isSplit);
}

/** The variables that a command names, also for a shell that it starts. */
export function variablesIn(command: UnitCommand): string[] {
  return [...commandLineOf(command).matchAll(/\$\{?(\w+)/g)].map(([, name = ""]) => name);
}
