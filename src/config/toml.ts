// Owns: reading a TOML file. The meaning of the keys is src/config/keys.ts.

import { TomlError, parse } from "smol-toml";
import { readNamedText } from "../base/named-file.ts";
import { PawlError } from "../base/errors.ts";

export type TomlFile = {
  readonly file: string;
  readonly root: Readonly<Record<string, unknown>>;
};

/** Reads and parses; throws PawlError("config") with file, line and what the parser said. */
export function readToml(file: string): TomlFile {
  const text = readText(file);
  try {
    return { file, root: parse(text) };
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const said = error.message.split("\n", 1)[0]?.replace(/^Invalid TOML document: /, "") ?? "syntax error";
    const what = `invalid TOML at column ${error.column}: ${said}`;
    const advice = adviceFor(text.split("\n")[error.line - 1] ?? "", said);
    throw new PawlError("config", `${file}:${error.line}: ${what}; ${advice}`, { cause: error });
  }
}

function adviceFor(line: string, said: string): string {
  if (/[\u00a0\u2007\u202f\u200b]/.test(line)) return "this line has a no-break or invisible space, as copied from web pages; retype it";
  if (/=\s*\[?\s*[\u2018-\u201e]/.test(line)) return 'replace the curly quotes with straight ones: "..."';
  if (line.startsWith("```")) return "this is Markdown; remove the lines with ```";
  if (/escape/.test(said)) return "put a value with backslashes in single quotes";
  if (/redefine/.test(said)) return "it is already set above; remove one of them";
  if (/^\s*[\w.-]+:(?:\s|$)/.test(line)) return 'this looks like YAML; settings are TOML, like name = "value"';
  return "fix this line (strings need double quotes)";
}

function readText(file: string): string {
  return readNamedText(file);
}
