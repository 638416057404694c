// Authenticates requests by the admin token, a user's login or an API token.
// - Unknown, revoked and expired credentials get the same response.
// - If a request has a token, its cookie is ignored.
// (W3) Until a node first catches up, it may be missing new credentials, so unknown ones get "unavailable" instead of a 401.

import type { IncomingHttpHeaders } from "node:http";
import { PawlError } from "../../base/errors.ts";
import { everything, Rights, type Permission } from "../../jobs/access.ts";
import type { System } from "../../system.ts";
import { adminTokens, bearerOf } from "../auth.ts";
import type { Backend } from "../backend.ts";
import { HttpRefusal } from "../problem.ts";
import { Sessions, type Session } from "../http/session-cookie.ts";
import { matchesHash, parseTokenId } from "./credentials.ts";
import { adminLogoutsIn, isLoginValid, Logins, Signers, type Login } from "./login-tokens.ts";
import { PrincipalCache, type KnownPrincipal } from "./principals.ts";
import { MINUTE_MS } from "../../base/duration.ts";
import { Exposition } from "../../base/exposition.ts";
import { limits } from "../../limits.ts";

export type Requester = {
  readonly name: string;
  /** The number that identifies the user or token, or 0 for the admin. */
  readonly number: number;
  /** How the caller authenticated, such as "token ci" or "login". Absent for the admin token. */
  readonly via?: string | undefined;
  readonly rights: Rights;
  /** Callers with the same rights have the same scope string. It is empty for the admin. */
  readonly scope: string;
  readonly rate?: number | undefined;
  readonly expiresAtMs?: number | undefined;
  /** Whether the credential is a cookie, which browsers send automatically. */
  readonly isBrowser: boolean;
  readonly login?: Login | undefined;
};

export type Credential = Pick<IncomingHttpHeaders, "authorization" | "cookie">;
export type NamedSession = Session & { readonly name: string };

export const admin: Requester = { name: "admin", number: 0, rights: everything, scope: "", isBrowser: false };

/** The anonymous caller that public routes use. The core rejects every request from this caller. */
export const nobody: Requester = { name: "", number: -1, rights: new Rights([]), scope: "-", isBrowser: false };

export type CallersOptions = {
  readonly backend: Backend;
  readonly tokens: () => readonly string[];
  readonly hasTls: boolean;
  readonly system: System;
  readonly refusals: Refusals;
};

export class Callers {
  readonly people: PrincipalCache;
  readonly sessions: Sessions;
  readonly signers: Signers;
  private readonly adminSigners: Signers;
  private readonly adminPositionOf: (token: string) => number;
  private readonly options: CallersOptions;
  private readonly byConnection = new WeakMap<object, { caller: Requester; tokens: readonly string[]; changes: number }>();

  constructor(options: CallersOptions) {
    this.options = options;
    this.people = new PrincipalCache(options.backend);
    const { backend, hasTls, system, tokens } = options;
    const signersOf = (keys: () => readonly string[]): Signers => new Signers(() => keys().map((key) => key + backend.loginState().epoch));
    // Fall back on the admin tokens for signing, because a cluster that was just created has no cluster key yet.
    this.signers = signersOf(() => [...backend.clusterKeys().slice(0, 1), ...tokens()]);
    const logins = new Logins(this.signers, system);
    this.adminSigners = signersOf(tokens);
    this.sessions = new Sessions(this.adminSigners, logins, hasTls, system);
    this.adminPositionOf = adminTokens(tokens);
  }

  find({ authorization, cookie }: Credential): Requester | undefined {
    const token = bearerOf(authorization);
    if (authorization === undefined) return this.ofCookie(cookie);
    return token === undefined ? undefined : this.ofToken(token);
  }

  /** As find(). A stream sends one token with every request, and it is looked up again only when it may mean something else. */
  private findAgain(headers: IncomingHttpHeaders, connection: object): Requester | undefined {
    const [known, tokens, { changes }] = [this.byConnection.get(connection), this.options.tokens(), this.people];
    const { expiresAtMs = Infinity } = known?.caller ?? {};
    if (known?.tokens === tokens && known.changes === changes && expiresAtMs > this.options.system.wallMs()) return known.caller;
    const caller = this.find(headers);
    if (caller !== undefined && caller.login === undefined) this.byConnection.set(connection, { caller, tokens, changes });
    return caller;
  }

  /** Like find(), but throws for an unknown caller. The error is "unauthorized", or "unavailable" until the node catches up (W3). */
  of(headers: IncomingHttpHeaders, address: string, stream?: object): Requester {
    const caller = stream === undefined ? this.find(headers) : this.findAgain(headers, stream);
    if (caller !== undefined) return caller;
    const { authorization, cookie } = headers;
    const token = bearerOf(authorization);
    if (authorization === undefined && cookie === undefined) throw unauthorized("send the header Authorization: Bearer <token>");
    const mayBeNew = token?.startsWith("pawl_") ?? authorization === undefined;
    if (mayBeNew) this.needCaughtUp();
    if (authorization !== undefined) this.options.refusals.count("token", address);
    if (authorization === undefined) throw unauthorized("send the header Authorization: Bearer <token>");
    throw unauthorized("this token is unknown, expired or revoked");
  }

  needCaughtUp(): void {
    const { ready, wasReady = ready } = this.options.backend.health();
    if (!wasReady) throw new PawlError("unavailable", "this node hasn't caught up yet, so it can't check credentials");
  }

  isAdmin(token: string): boolean {
    return this.adminPositionOf(token) >= 0;
  }

  /**
   * Starts a browser session for the credential's owner. The session can't outlive the credential. Returns undefined if the credential is
   * invalid.
   */
  sessionFrom(credential: Credential): NamedSession | undefined {
    const caller = this.find(credential);
    if (caller === undefined) return undefined;
    const { name, number, login, expiresAtMs } = caller;
    const holder = this.people.of(number)?.row ?? { number, ...adminLogoutsIn(this.options.backend.loginState()) };
    // Reuse the browser's current login instead of starting a new one. Otherwise a browser could renew its session forever.
    if (caller.isBrowser) return { name, ...this.sessions.begin(holder, login) };
    const keyId = login?.keyId ?? this.adminSigners.all()[this.adminPositionOf(bearerOf(credential.authorization) ?? "")]?.keyId;
    return { name, ...this.sessions.begin(holder, { parentId: login?.id, keyId, expiresAtMs }) };
  }

  private ofToken(token: string): Requester | undefined {
    if (this.isAdmin(token)) return admin;
    const login = this.sessions.logins.read("terminal", token);
    if (login !== undefined) return this.ofLogin(login, false);
    const id = parseTokenId(token);
    const row = id === undefined ? undefined : this.people.withId(id);
    if (!matchesHash(token, row?.hash) || row === undefined || (row.expiresAtMs ?? Infinity) <= this.options.system.wallMs())
      return undefined;
    const known = this.people.of(row.number);
    return known && { ...callerOf(known), expiresAtMs: row.expiresAtMs, isBrowser: false };
  }

  private ofCookie(cookie: string | undefined): Requester | undefined {
    return this.sessions
      .of(cookie)
      .map((login) => this.ofLogin(login, true))
      .find((caller) => caller !== undefined);
  }

  private ofLogin(login: Login, isBrowser: boolean): Requester | undefined {
    const own = { expiresAtMs: login.expiresAtMs, isBrowser, login };
    const known = this.people.of(login.number);
    if (known?.row.kind !== "user" && !isBrowser) return undefined;
    if (known !== undefined) return isLoginValid(known.row, login) ? { ...callerOf(known), ...own } : undefined;
    // An admin session must be signed with an admin token, never with the cluster key.
    const isAdmin = login.number === 0 && this.adminSigners.withKeyId(login.keyId) !== undefined;
    return isAdmin && isLoginValid(adminLogoutsIn(this.options.backend.loginState()), login) ? { ...admin, ...own } : undefined;
  }
}

function callerOf({ row, owner, rights, scope }: KnownPrincipal): Pick<Requester, "name" | "number" | "via" | "rights" | "scope" | "rate"> {
  const via = row.kind === "user" ? "login" : `token ${row.name}`;
  return { name: (owner ?? row).name, number: row.number, via, rights, scope, rate: row.rate };
}

function unauthorized(why: string): HttpRefusal {
  return new HttpRefusal(401, "unauthorized", "Authentication required", why, { "www-authenticate": 'Bearer realm="pawl"' }, "bad_token");
}

/** Throws "forbidden" if the caller lacks the permission. For `namespace`, "*" means all, and undefined means at least one. */
export function need({ name, rights }: Requester, permission: Permission, namespace: string | undefined): void {
  if (namespace === undefined ? rights.mayAnywhere(permission) : rights.may(permission, namespace)) return;
  const where = namespace === undefined ? "" : namespace === "*" ? " for all namespaces" : ` in ${namespace}`;
  throw new PawlError("forbidden", `${name} lacks ${permission}${where}`);
}

// Counts rejected credentials for /metrics, and logs one warning per address per minute. Never logs the credential itself.

const reasons = ["token", "password", "code", "too_many"] as const;
export type LoginRefusal = (typeof reasons)[number];

export class Refusals {
  private readonly counts = new Map<LoginRefusal, number>(reasons.map((why) => [why, 0]));
  private readonly system: Pick<System, "monotonicMs">;
  private readonly warn: (fields: object, message: string) => void;
  private minute = 0;
  private readonly told = new Set<string>();

  constructor(system: Pick<System, "monotonicMs">, warn: (fields: object, message: string) => void) {
    this.system = system;
    this.warn = warn;
  }

  count(why: LoginRefusal, address: string): void {
    this.counts.set(why, (this.counts.get(why) ?? 0) + 1);
    const minute = Math.floor(this.system.monotonicMs() / MINUTE_MS);
    if (minute !== this.minute) this.told.clear();
    this.minute = minute;
    if (this.told.has(address) || this.told.size >= limits.refusedSourcesToldMax) return;
    this.told.add(address);
    this.warn({ from: address, why }, "a credential was refused; further refusals from this address within a minute are only counted");
  }

  text(): string {
    const help = "Credentials that this node refused.";
    return new Exposition().labelled("pawl_refused_credentials_total", "counter", help, "why", [...this.counts]).text;
  }
}
