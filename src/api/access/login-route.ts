// The login route. Most users log in with a name and password, or with a one-time code and a new password. The route also accepts the admin
// token, or a link from `pawl dashboard`.
// (I1) A wrong name, a wrong password and an already used code all get the same response after the same amount of work.
// (I2) A single log entry both sets the password and consumes the code. If two requests use the same code, only one succeeds.

import { PawlError } from "../../base/errors.ts";
import type { Principal, PrincipalFields } from "../../jobs/access/principals.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import type { System } from "../../system.ts";
import { HttpRefusal, problems } from "../problem.ts";
import type { Callers, Credential, LoginRefusal, NamedSession, Refusals, Requester } from "./authentication.ts";
import { isCode, matchesHash } from "./credentials.ts";
import type { LoginBody } from "../../protocol/access.ts";
import type { Passwords } from "./passwords.ts";
import { awaitFresh, editableFields, trustedOrigin, updatePrincipal, type PrincipalRows } from "./principals.ts";
import { isIPv6 } from "node:net";
import { backoffMs } from "../../base/backoff.ts";
import { limits } from "../../limits.ts";
import { randomBytes } from "node:crypto";
import { HOUR_MS } from "../../base/duration.ts";

export type LoginParts = {
  readonly rows: PrincipalRows;
  readonly callers: Callers;
  readonly codes: SignInCodes;
  readonly passwords: Passwords;
  readonly backOff: BackOff;
  readonly refusals: Refusals;
  readonly system: System;
};

const FAILURE_MESSAGES: Readonly<Record<Exclude<LoginRefusal, "too_many"> | "link", string>> = {
  token: "this isn't the admin token",
  code: "this code was already used or has expired; an admin can create a new one with `pawl user code`",
  link: "this link was already used or has expired; run `pawl dashboard` for a new one",
  password: "wrong name or password",
};

export class LogIn {
  private readonly parts: LoginParts;

  constructor(parts: LoginParts) {
    this.parts = parts;
  }

  /** Returns the user who logged in. For a token or link, returns a browser session instead. Throws "unauthorized" on failure. */
  async by({ name, password, code, token }: LoginBody, origin: ChangeOrigin): Promise<Principal | NamedSession> {
    const address = origin.from ?? "";
    const { callers, codes } = this.parts;
    if (token !== undefined && code === undefined && name === undefined) {
      const session = callers.isAdmin(token) ? callers.sessionFrom({ authorization: `Bearer ${token}` }) : undefined;
      return session ?? this.wrong("token", address);
    }
    if (code !== undefined && token === undefined && name === undefined) {
      const credential = password === undefined ? codes.take(code) : undefined;
      return (credential && callers.sessionFrom(credential)) ?? this.byCode(code, password, origin, address);
    }
    if (name !== undefined && password !== undefined && code === undefined && token === undefined) {
      return this.byPassword(name.trim().toLowerCase(), password, address);
    }
    throw new PawlError("invalid", "a name and password, a code, or the admin token is required");
  }

  /** Changes the password, ends all of the user's logins, and returns the updated user. */
  async changePassword(name: string, current: string, next: string, origin: ChangeOrigin): Promise<Principal> {
    await this.byPassword(name, current, origin.from ?? "");
    return this.setPassword(name, next, origin, "new_password", () => undefined);
  }

  private async byPassword(name: string, password: string, address: string): Promise<Principal> {
    const { passwords } = this.parts;
    const { people } = this.parts.rows;
    const onSuccess = this.begin(name, address);
    const row = people.named(name);
    // Look the user up again after hashing: they may have been deleted or changed their password in the meantime.
    const isRight = await passwords.isRight(password, row?.password);
    const current = people.named(name);
    if (!isRight || current?.kind !== "user" || current.password !== row?.password) return this.wrong("password", address);
    onSuccess();
    return current;
  }

  private async byCode(code: string, password: string | undefined, origin: ChangeOrigin, address: string): Promise<Principal> {
    const onSuccess = this.begin(undefined, address);
    if (!isCode(code)) return this.wrong("code", address, FAILURE_MESSAGES.link);
    // Catch up before the lookup, because the code may have just been created on another node.
    await awaitFresh(this.parts.rows.backend);
    const row = this.withCode(code);
    if (row === undefined) return this.wrong("code", address);
    onSuccess();
    if (password === undefined) {
      throw new PawlError("unprocessable", `password: choose one for ${row.name}`, { field: "password" });
    }
    return this.setPassword(row.name, password, origin, "password", (current) => {
      if (this.withCode(code)?.number !== current.number) this.wrong("code", address);
    });
  }

  private withCode(code: string): Principal | undefined {
    const nowMs = this.parts.system.wallMs();
    const { epoch } = this.parts.rows.backend.loginState();
    let found: Principal | undefined;
    for (const row of this.parts.rows.people.all()) {
      if (row.kind === "user" && row.code !== undefined && row.code.expiresAtMs > nowMs && matchesHash(code + epoch, row.code.hash))
        found = row;
    }
    return found;
  }

  private async setPassword(
    name: string,
    password: string,
    origin: ChangeOrigin,
    field: string,
    check: (row: Principal) => void,
  ): Promise<Principal> {
    const { rows, passwords } = this.parts;
    const hashed = await passwords.keep(password, name, field);
    const next = (row: Principal): PrincipalFields => {
      check(row);
      return { ...editableFields(row), code: undefined, endedLogins: undefined, password: hashed, loginsFrom: (row.loginsFrom ?? 0) + 1 };
    };
    await updatePrincipal(rows, name, next, trustedOrigin(name, origin, field === "password" ? "code" : "login"));
    return rows.people.named(name) ?? this.wrong("code", origin.from ?? "");
  }

  private begin(name: string | undefined, address: string): () => void {
    try {
      return this.parts.backOff.begin(name, address);
    } catch (error) {
      this.parts.refusals.count("too_many", address);
      throw error;
    }
  }

  private wrong(why: Exclude<LoginRefusal, "too_many">, address: string, message = FAILURE_MESSAGES[why]): never {
    this.parts.refusals.count(why, address);
    throw new HttpRefusal(401, "unauthorized", "Not logged in", message);
  }
}

// Per-node backoff after wrong passwords or codes. Failures are counted per source: an address, or a user name paired with an address.
// - An attempt counts as failed until it succeeds, so concurrent attempts can't bypass the limit.
// (B2) When there are too many sources, the least recently seen source is evicted.

type Source = { readonly wrong: number; readonly lastMs: number; readonly untilMs: number };

const noFailures: Source = { wrong: 0, lastMs: 0, untilMs: 0 };

export class BackOff {
  private readonly system: Pick<System, "monotonicMs">;
  /** Ordered by last failure, oldest first. */
  private readonly sources = new Map<string, Source>();

  constructor(system: Pick<System, "monotonicMs">) {
    this.system = system;
  }

  /**
   * Begins a login attempt, which counts as a failure until you call the returned function. Throws if the caller is still locked out by
   * earlier failures. Omit `name` when checking a code that is too long to guess.
   */
  begin(name: string | undefined, address: string): () => void {
    const from = networkOf(address);
    const nameKey = name === undefined ? undefined : `${from} ${name}`;
    const waitMs = Math.max(nameKey === undefined ? 0 : this.waitOf(nameKey), this.waitOf(from));
    if (waitMs > 0) {
      const seconds = Math.ceil(waitMs / 1_000);
      const why = `too many failed logins from this address; try again in ${seconds} s`;
      throw new HttpRefusal(429, "overloaded", problems.overloaded.title, why, { "retry-after": String(seconds) });
    }
    if (nameKey !== undefined) this.count(nameKey, limits.wrongPerNameMax);
    this.count(from, limits.wrongPerAddressMax);
    return () => {
      if (nameKey !== undefined) this.sources.delete(nameKey);
      const { wrong, lastMs, untilMs } = this.sources.get(from) ?? noFailures;
      this.sources.set(from, { wrong: Math.max(0, wrong - 1), lastMs, untilMs: wrong > limits.wrongPerAddressMax ? untilMs : 0 });
    };
  }

  private waitOf(source: string): number {
    return (this.sources.get(source)?.untilMs ?? 0) - this.system.monotonicMs();
  }

  private count(source: string, max: number): void {
    const nowMs = this.system.monotonicMs();
    const known = this.sources.get(source) ?? noFailures;
    const isExpired = nowMs - Math.max(known.lastMs, known.untilMs) > limits.wrongForgottenMs;
    const wrong = isExpired ? 1 : known.wrong + 1;
    const waitMs = wrong < max ? 0 : backoffMs(wrong - max, limits.backOffMinMs, limits.backOffMaxMs);
    this.sources.delete(source);
    this.sources.set(source, { wrong, lastMs: nowMs, untilMs: nowMs + waitMs });
    const oldest = this.sources.keys().next().value;
    if (this.sources.size > limits.wrongSourcesMax && oldest !== undefined) this.sources.delete(oldest);
  }
}

/** Groups IPv6 addresses by their /64 prefix, because an ISP gives each customer a whole /64. */
function networkOf(address: string): string {
  const bare = address.replace(/^::ffff:(?=\d+\.)/i, "");
  if (!isIPv6(bare)) return bare;
  const [head = "", tail] = bare.split("%", 1)[0]?.split("::") ?? [];
  const groups = head === "" ? [] : head.split(":");
  const after = tail === undefined || tail === "" ? [] : tail.split(":");
  const whole = tail === undefined ? groups : [...groups, ...Array<string>(8 - groups.length - after.length).fill("0"), ...after];
  return `${whole
    .slice(0, 4)
    .map((group) => group.replace(/^0+(?=.)/, ""))
    .join(":")}::/64`;
}

// Short-lived, single-use codes for `pawl dashboard`. A code works only on this node, and only while its creator's credential is valid.

/** When a code is used, its credential is cleared. The entry stays for an hour, so it still counts toward the hourly limit. */
type Code = { readonly maker: string; readonly madeAtMs: number; readonly expiresAtMs: number; credential: Credential | undefined };

export class SignInCodes {
  private readonly system: Pick<System, "wallMs">;
  /** Ordered oldest first. */
  private readonly codes = new Map<string, Code>();

  constructor(system: Pick<System, "wallMs">) {
    this.system = system;
  }

  make({ name, number }: Requester, credential: Credential, validMs: number): { readonly code: string; readonly expiresAtMs: number } {
    const nowMs = this.system.wallMs();
    const recent = [...this.codes.values()].filter(({ maker, madeAtMs }) => maker === name && madeAtMs > nowMs - HOUR_MS);
    if (number !== 0 && recent.length >= limits.signInCodesPerHourMax) {
      const why = `${name} has created ${recent.length} dashboard links in the last hour, which is the limit; try again later`;
      throw new HttpRefusal(429, "overloaded", problems.overloaded.title, why);
    }
    for (const [code, { expiresAtMs }] of this.codes) {
      if (this.codes.size >= limits.signInCodesMax || expiresAtMs <= nowMs - HOUR_MS) this.codes.delete(code);
    }
    const made = { code: randomBytes(24).toString("base64url"), expiresAtMs: nowMs + validMs };
    this.codes.set(made.code, { maker: name, madeAtMs: nowMs, expiresAtMs: made.expiresAtMs, credential });
    return made;
  }

  take(code: string): Credential | undefined {
    const found = this.codes.get(code);
    if (found === undefined) return undefined;
    const { credential, expiresAtMs } = found;
    found.credential = undefined;
    return expiresAtMs > this.system.wallMs() ? credential : undefined;
  }
}
