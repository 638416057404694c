// Owns: which cluster a command speaks to, and with which token. The client itself is src/client.
// (N1) A token that is found rather than given goes only to the servers that it belongs to: that of `pawl dev`, of a node or of a login.
// (N2) Beyond this machine a token goes over TLS, unless http:// was written out.

import { isIPv4 } from "node:net";
import { readNamedText } from "../base/named-file.ts";
import { isLoopback } from "../base/address.ts";
import { PawlError } from "../base/errors.ts";
import { tokenInFile } from "../config/admin-token.ts";
import { pathFrom } from "../config/paths.ts";
import { limits } from "../limits.ts";
import { withAdvice } from "./connect/connection-advice.ts";
import { findLogin } from "./auth/login-file.ts";
import { allNearby, distinct, isReadable, serverVariable } from "./connect/local-clusters.ts";
import type { Nearby } from "./connect/local-clusters.ts";

export type ConnectionOptions = {
  readonly server?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly caFile?: string | undefined;
};

type Token = {
  readonly token: string;
  /** Where it was found, for whom it is not known. */
  readonly tokenFrom: string;
  /** The user, if the token is that of a login. */
  readonly loginName?: string;
};

/** `ca`: PEM text of the authority to trust instead of the system's. */
export type Place = { readonly servers: readonly string[]; readonly ca?: string | undefined };
export type Connection = Token & Place;

type Env = Readonly<Record<string, string | undefined>>;

/**
 * Servers from --server, PAWL_SERVER, or what this machine knows; the token from --token-file, PAWL_TOKEN, PAWL_TOKEN_FILE, `pawl dev`, a
 * login at those servers, or their token file on this machine.
 */
export function findConnection(options: ConnectionOptions, env: Env): Connection {
  const { servers, near } = locate(options, env);
  const login = near?.kind === "dev" ? undefined : findLogin(env, servers);
  const ofLogin = login && { token: login.token, tokenFrom: "your login", loginName: login.name };
  const given = givenToken(options, env) ?? ofLogin ?? (near === undefined ? noToken() : nearbyToken(near));
  const ca = givenCa(options, env, login?.caFile ?? near?.caFile);
  return { servers, ...given, ca };
}

/** For who has no token yet. */
export function findPlace(options: ConnectionOptions, env: Env): Place & { readonly caFile: string | undefined } {
  const { servers, near } = locate(options, env);
  const known = findLogin(env, servers)?.caFile ?? near?.caFile;
  const caFile = options.caFile ?? (env["PAWL_CA_FILE"] || known);
  return { servers, ca: givenCa(options, env, known), caFile: caFile === undefined ? undefined : pathFrom(".", caFile) };
}

function locate(options: ConnectionOptions, env: Env): { readonly servers: readonly string[]; readonly near: Nearby | undefined } {
  const nearby = allNearby(env);
  const servers = namedServers(options, env) ?? foundServers(nearby, env);
  const near = nearby.find((each) => servers.every((server) => each.servers.includes(server) || each.members?.includes(server)));
  return { servers, near };
}

/** The newest `pawl dev` comes first, then the last login, then nodes of this machine. Among the rest, a command never guesses. */
function foundServers(nearby: readonly Nearby[], env: Env): readonly string[] {
  const dev = nearby.find(({ kind }) => kind === "dev");
  if (dev !== undefined) return dev.servers;
  const usable = nearby.filter(isUsable);
  const login = findLogin(env, undefined);
  const created = usable.filter(({ kind }) => kind === "cluster");
  const found = distinct(login === undefined ? usable : [{ title: `your login as ${login.name}`, servers: login.servers }, ...created]);
  if (found.length <= 1) return (found[0] ?? nearby[0])?.servers ?? noServer();
  throw new PawlError("config", `found ${found.length} clusters; choose one with ${choicesOf(found)} (or set PAWL_SERVER)`);
}

/** Names the other clusters of this machine, if `servers` are those of a `pawl dev` that nobody asked for. */
export function noteOnChoice(servers: readonly string[], options: ConnectionOptions, env: Env): string | undefined {
  if (textsOf(options, env) !== undefined) return undefined;
  const [first, ...others] = distinct(allNearby(env).filter(isUsable));
  if (first?.kind !== "dev" || others.length === 0 || !servers.every((server) => first.servers.includes(server))) return undefined;
  return `using the newest \`pawl dev\`, at ${first.servers[0]}; otherwise add ${choicesOf(others)}`;
}

function isUsable({ kind, tokenFile }: Nearby): boolean {
  return kind !== "service" || isReadable(tokenFile);
}

function choicesOf(clusters: readonly Pick<Nearby, "title" | "servers">[]): string {
  return clusters.map(({ title, servers }) => `--server ${servers[0]} for ${title}`).join(", or ");
}

function nearbyToken({ kind, title, tokenFile }: Nearby): Token {
  if (kind !== "service" || isReadable(tokenFile)) return tokenOf(tokenFile, title);
  throw new PawlError("config", `found ${title}, but you can't read ${tokenFile}; run this with sudo, or log in: \`pawl login\``);
}

/** The environment variable whose token is used instead of a login. */
export function tokenVariable(env: Env): string | undefined {
  return ["PAWL_TOKEN", "PAWL_TOKEN_FILE"].find((name) => env[name]);
}

function namedServers(options: ConnectionOptions, env: Env): readonly string[] | undefined {
  return textsOf(options, env)?.map((text) => serverUrl(text, options.server === undefined ? "PAWL_SERVER" : "--server"));
}

function textsOf({ server }: ConnectionOptions, env: Env): readonly string[] | undefined {
  return (server ?? serverVariable(env))?.split(",").map((text) => text.trim());
}

function noServer(): never {
  throw new PawlError("config", "no server: set --server or PAWL_SERVER (like http://127.0.0.1:7500), or start `pawl dev`");
}

function givenCa({ caFile }: ConnectionOptions, env: Env, known: string | undefined): string | undefined {
  const file = caFile ?? (env["PAWL_CA_FILE"] || known);
  return file === undefined ? undefined : textOf(file);
}

/** Says of a token that is not known to the server where it came from, and of a server that is asked in the wrong way how to ask it. */
export function whoseToken(error: unknown, { token, tokenFrom, loginName }: Token): unknown {
  if (error instanceof PawlError && error.code === "unavailable") {
    return new PawlError(error.code, withAdvice(error.message), { cause: error, outcome: error.outcome });
  }
  if (!(error instanceof PawlError) || token === "" || error.reason !== "bad_token") return error;
  const details = { reason: error.reason, cause: error };
  if (loginName !== undefined) {
    return new PawlError(error.code, `your login as ${loginName} has expired or was ended; run \`pawl login\``, details);
  }
  const { tokenMinChars: least } = limits;
  const short = token.length < least ? `, and has only ${token.length} characters (tokens have at least ${least})` : "";
  return new PawlError(error.code, `${error.message}; the token came from ${tokenFrom}${short}`, details);
}

function givenToken(options: ConnectionOptions, env: Env): Token | undefined {
  if (options.tokenFile !== undefined) return tokenOf(options.tokenFile, `--token-file ${options.tokenFile}`);
  const { PAWL_TOKEN: token, PAWL_TOKEN_FILE: file } = env;
  if (token) return { token: token.trim(), tokenFrom: "PAWL_TOKEN" };
  return file ? tokenOf(file, `PAWL_TOKEN_FILE ${file}`) : undefined;
}

function noToken(): never {
  throw new PawlError("config", "no token: set --token-file, PAWL_TOKEN or PAWL_TOKEN_FILE, or log in: `pawl login`");
}

function tokenOf(file: string, tokenFrom: string): Token {
  return { token: tokenInFile(pathFrom(".", file)), tokenFrom };
}

function textOf(file: string): string {
  return readNamedText(pathFrom(".", file));
}

/** "7500" and "127.0.0.1:7500" mean http on this machine; what is beyond it is asked over https unless http:// is written (N2). */
function serverUrl(text: string, from: string): string {
  const isPort = /^:?\d{1,5}$/.test(text);
  const bare = URL.parse(isPort ? `http://127.0.0.1:${text.replace(":", "")}` : `http://${text}`);
  const isHere = isPort || (bare !== null && isLoopback(bare.hostname.replace(/^\[|\]$/g, "")));
  const url = /^[a-z]+:\/\//i.test(text) ? URL.parse(text) : isHere ? bare : URL.parse(`https://${text}`);
  if (url === null || !/^https?:$/.test(url.protocol) || url.hostname === "" || url.pathname !== "/") {
    throw new PawlError("config", `${from}: expected http(s)://host:port, got ${JSON.stringify(text)}`);
  }
  // URLs take a number, or a part of an address, for a whole one: 1.2 for 1.0.0.2.
  if (isIPv4(url.hostname) && !isLoopback(url.hostname) && !text.includes(url.hostname)) {
    const meant = `${JSON.stringify(text)} would be read as the address ${url.hostname}`;
    throw new PawlError("config", `${from}: ${meant}; use that address or a host name`);
  }
  return url.origin;
}
