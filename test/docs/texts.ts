// Extracts every user-facing string in src. Assertion messages are left out, because only developers read them.

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { scan, type Token } from "../tidy/scan.ts";
import { root } from "./pages.ts";

export type ProgramText = { readonly path: string; readonly line: number; readonly text: string };

const PROSE = /[A-Za-z][,.:;]? [A-Za-z`]|^ [a-z]+ ?$|^[A-Z][a-z]+$/;

function proseIn(tokens: readonly Token[]): Token[] {
  const found: Token[] = [];
  for (let at = 0; at < tokens.length; at++) {
    const [token, next] = [tokens[at] as Token, tokens[at + 1]];
    if (token.kind === "word" && token.text === "assert" && next?.text === "(") at = Math.max(at, next.partner);
    else if (token.kind === "string" && PROSE.test(token.text)) found.push(token);
  }
  return found;
}

function textsOf(path: string): ProgramText[] {
  const source = readFileSync(join(root, path), "utf8");
  if (!path.endsWith(".tsx")) return proseIn(scan(source).tokens).map(({ line, text }) => ({ path, line, text }));
  // Compile the JSX first, since the scanner can't parse it. That changes line numbers, so look up each text in the original source.
  const lines = source.split("\n");
  return proseIn(scan(transformSync(source, { loader: "tsx", charset: "utf8" }).code).tokens).map(({ text }) => {
    const start = text.trim().slice(0, 30);
    return { path, line: 1 + lines.findIndex((line) => line.includes(start) && !/^\s*(?:\/\/|\/?\*|import )/.test(line)), text };
  });
}

export function programTexts(): ProgramText[] {
  const names = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" }).filter((name) => /\.tsx?$/.test(name));
  return names.sort().flatMap((name) => textsOf(`src/${name}`));
}
