// Owns: what an admin token is, how its file is read and made. When one is made is decided by src/cli and src/embed.ts; comparing
// one is src/api.

import { existsSync, linkSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { readNamedText } from "../base/named-file.ts";
import { PawlError } from "../base/errors.ts";
import { limits } from "../limits.ts";

/** The token in a file of the settings. Throws PawlError("config") when it cannot be one. */
export function readAdminToken(file: string): string {
  return readAdminTokens(file)[0] as string;
}

/** While a token is replaced, the file has both. */
export function readAdminTokens(file: string): readonly string[] {
  const tokens = tokensInFile(file);
  const [token = ""] = tokens;
  if (token.length < limits.tokenMinChars) {
    throw new PawlError("config", `the token in ${file} has ${token.length} characters; at least ${limits.tokenMinChars} are required`);
  }
  return tokens;
}

/** What a client sends: the first. */
export function tokenInFile(file: string): string {
  return tokensInFile(file)[0] as string;
}

/** The lines of a file as people save it; quotes and a variable's name around a token are the API's business. */
function tokensInFile(file: string): readonly string[] {
  const lines = readNamedText(file).split("\n").map((line) => line.trim()).filter((line) => line !== "");
  const tokens = [...new Set(lines)].map((line) => line.replace(/^(?:export\s+|set\s+|\$env:)(?=\w+=)/i, ""));
  if (tokens.length === 0) throw new PawlError("config", `${file} is empty`);
  const areBoth = tokens.length === 2 && tokens.every((token) => token.length >= limits.tokenMinChars);
  if (tokens.length > 1 && !areBoth) {
    const otherwise = "or the old and the new token during a rotation";
    throw new PawlError("config", `${file} has ${lines.length} lines; it must contain only the token, ${otherwise}`);
  }
  if (!tokens.every((token) => /^[\x21-\x7e]+$/.test(token))) {
    throw new PawlError("config", `${file} must contain one token of visible ASCII characters`);
  }
  return tokens;
}

/**
 * Makes the token that the settings allow to be absent: 32 random bytes in a file of the owner alone, never over another one. Returns
 * whether the file was missing.
 */
export function makeAdminToken(file: string): boolean {
  if (existsSync(file)) return false;
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const fresh = `${file}.${process.pid}`;
  const { randomBytes } = process.getBuiltinModule("node:crypto");
  writeFileSync(fresh, `${randomBytes(32).toString("base64url")}\n`, { mode: 0o600, flush: true });
  try {
    linkSync(fresh, file);
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === "EEXIST")) throw error;
  } finally {
    rmSync(fresh);
  }
  return true;
}
