// The login route. Most users log in with a name and password, or with a one-time code and a new password. The route also accepts the admin
// token, or a link from `pawl dashboard`.
// (I1) A wrong name, a wrong password and an already used code all get the same response after the same amount of work.
// (I2) A single log entry both sets the password and consumes the code. If two requests use the same code, only one succeeds.

import { PawlError } from "../../base/errors.ts";
import type { Principal, PrincipalFields } from "../../jobs/tables/principals.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import type { System } from "../../system.ts";
import { HttpRefusal } from "../problem.ts";
import type { BackOff } from "./login-backoff.ts";
import type { Callers, NamedSession } from "./authentication.ts";
import { matchesHash, isCode } from "./credentials.ts";
import type { LoginBody } from "../../protocol/access.ts";
import type { Passwords } from "./passwords.ts";
import type { LoginRefusal, Refusals } from "./auth-failures.ts";
import { updatePrincipal, editableFields, awaitFresh, trustedOrigin, type PrincipalRows } from "./principal-changes.ts";
import type { SignInCodes } from "./sign-in-codes.ts";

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
