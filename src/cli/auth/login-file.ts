// Owns: the logins of `pawl login`: ~/.pawl/login.json, for its owner alone.
// (L1) The token of a login goes to the servers that it was made for, and to no other.

import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { PawlError, messageOf } from "../../base/errors.ts";

type Env = Readonly<Record<string, string | undefined>>;

export type StoredLogin = {
  readonly servers: readonly string[];
  readonly name: string;
  readonly token: string;
  readonly expiresAt: string;
  /** The authority that was trusted for it. */
  readonly caFile?: string | undefined;
};

function fileOf(env: Env): string {
  return join(env["HOME"] || homedir(), ".pawl", "login.json");
}

/** The newest first. */
function readLogins(env: Env): readonly StoredLogin[] {
  const file = fileOf(env);
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(file, "utf8"));
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code !== "EACCES") return [];
    throw new PawlError("config", `${file} cannot be read (${messageOf(error).split(":", 1)[0]}); run \`pawl login\` to recreate it`);
  }
  const { logins } = (value ?? {}) as { readonly logins?: unknown };
  return Array.isArray(logins) ? logins.filter(isLogin) : [];
}

function isLogin(value: unknown): value is StoredLogin {
  const { servers, token, name }: Partial<Record<keyof StoredLogin, unknown>> = (value ?? {}) as object;
  const hasServers = Array.isArray(servers) && servers.every((server) => typeof server === "string");
  return hasServers && typeof token === "string" && typeof name === "string";
}

function write(env: Env, logins: readonly StoredLogin[]): void {
  const file = fileOf(env);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const fresh = `${file}.${process.pid}`;
  writeFileSync(fresh, `${JSON.stringify({ logins }, undefined, 2)}\n`, { mode: 0o600 });
  renameSync(fresh, file);
}

/** That for all of these servers (L1); without any the newest of all. */
export function findLogin(env: Env, servers: readonly string[] | undefined): StoredLogin | undefined {
  return readLogins(env).find((login) => servers?.every((server) => login.servers.includes(server)) ?? true);
}

/** In place of those for any of its servers. */
export function keepLogin(env: Env, login: StoredLogin): void {
  const others = tolerant(env).filter(({ servers }) => !servers.some((server) => login.servers.includes(server)));
  write(env, [login, ...others]);
}

export function forgetLogin(env: Env, { token }: StoredLogin): void {
  write(
    env,
    readLogins(env).filter((login) => login.token !== token),
  );
}

/** Who logs in anew is not held up by a file that cannot be read. */
function tolerant(env: Env): readonly StoredLogin[] {
  try {
    return readLogins(env);
  } catch (error) {
    if (error instanceof PawlError) return [];
    throw error;
  }
}
