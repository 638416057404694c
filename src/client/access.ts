// Client calls and types for access control: users, tokens, logins and the audit log.

import type * as answers from "../api/answers.ts";
import type * as schemas from "../protocol/access.ts";
import type { Caller, ClientCall } from "./caller.ts";
import { oidcCalls, type CompanyCalls } from "./oidc.ts";
import type { ChangeOptions, Page, PageOptions } from "./types.ts";
import type { Input, Override, Shape } from "../protocol/derive.ts";

const API = "/api/v1";

/** Each grant is a string like "submitter@reports" or "viewer@*". */
export type User = Shape<typeof schemas.user>;
/** A user's login code. `code` is returned only once, and is null if the same request is sent again. */
export type UserCode = Shape<typeof schemas.userCode>;
export type AccessToken = Shape<typeof schemas.token>;
export type NewAccessToken = Input<Shape<typeof schemas.tokenRequest>>;
/** A newly created token. Its secret, `token`, is returned only once, and is null if the same request is sent again. */
export type MadeToken = Shape<typeof schemas.createdToken>;
export type LoggedIn = Shape<typeof answers.signedIn>;
export type Me = Shape<typeof answers.me>;
export type AuditRecord = Override<
  Shape<typeof schemas.auditRecord>,
  { change?: Readonly<Record<string, readonly [before: unknown, after: unknown]>> }
>;
export type AuditFilter = Input<Omit<Shape<typeof schemas.auditQuery>, "consistency" | "cursor">>;

export type AccessParts = {
  readonly caller: Caller;
  readonly json: <T>(call: ClientCall) => Promise<T>;
  readonly page: <T>(caller: Caller, path: string, filter: AuditFilter & PageOptions) => Promise<Page<T>>;
  readonly pages: <T>(caller: Caller, path: string, filter: AuditFilter) => AsyncGenerator<T, void>;
};

type Deleted = Shape<typeof schemas.deleted>;
type UserChange = Input<Shape<typeof schemas.userChange>>;
type LoginCredentials = { name: string; password: string } | { code: string; password?: string };

export type AccessCalls = CompanyCalls & {
  readonly users: {
    list(): Promise<User[]>;
    get(name: string): Promise<User>;
    /** Returns a one-time login code, which the user needs to set a password. */
    add(added: { name: string; grants?: readonly string[]; rate?: number | undefined }, options?: ChangeOptions): Promise<UserCode>;
    /** `grants` replaces all of the user's grants. */
    set(name: string, next: UserChange, options?: ChangeOptions): Promise<User>;
    code(name: string, options?: ChangeOptions): Promise<UserCode>;
    /** Ends all of the user's sessions. */
    logout(name: string, options?: ChangeOptions): Promise<User>;
    remove(name: string, options?: ChangeOptions): Promise<Deleted>;
  };
  readonly tokens: {
    list(): Promise<AccessToken[]>;
    add(added: NewAccessToken, options?: ChangeOptions): Promise<MadeToken>;
    remove(name: string, options?: ChangeOptions): Promise<Deleted>;
  };
  readonly auth: {
    /** Logs in with a name and password, or with a code and a new password. Returns the session token. */
    login(by: LoginCredentials): Promise<LoggedIn>;
    logout(): Promise<{ status: "signed_out" }>;
    setPassword(password: string, next: string): Promise<LoggedIn>;
    me(): Promise<Me>;
  };
  /** The audit log, newest first. */
  readonly audit: {
    list(filter?: AuditFilter): AsyncGenerator<AuditRecord, void>;
    page(filter?: AuditFilter & PageOptions): Promise<Page<AuditRecord>>;
  };
};

export function accessCalls({ caller, json, page, pages }: AccessParts): AccessCalls {
  const get = <T>(path: string): Promise<T> => json<T>({ method: "GET", path: API + path });
  const post = <T>(path: string, body?: object): Promise<T> => json<T>({ method: "POST", path: API + path, body });
  const change = <T>(method: "POST" | "PUT" | "DELETE", path: string, options: ChangeOptions | undefined, body?: unknown): Promise<T> =>
    json<T>({ method, path: API + path, body, change: true, idempotencyKey: options?.idempotencyKey });
  const user = (name: string, rest = ""): string => `/users/${encodeURIComponent(name)}${rest}`;
  return {
    ...oidcCalls(json),
    users: {
      list: () => get("/users"),
      get: (name) => get(user(name)),
      add: (added, options) => change("POST", "/users", options, added),
      set: (name, next, options) => change("PUT", user(name), options, next),
      code: (name, options) => change("POST", user(name, "/code"), options),
      logout: (name, options) => change("POST", user(name, "/logout"), options),
      remove: (name, options) => change("DELETE", user(name), options),
    },
    tokens: {
      list: () => get("/tokens"),
      add: (added, options) => change("POST", "/tokens", options, added),
      remove: (name, options) => change("DELETE", `/tokens/${encodeURIComponent(name)}`, options),
    },
    auth: {
      // A code sets the password and is then spent, so the refusal of a second try doesn't show that the first failed.
      login: (by) => json({ method: "POST", path: `${API}/auth/login`, body: by, change: "code" in { ...by }, repeatable: true }),
      logout: () => post("/auth/logout"),
      // If the first try succeeded unseen, the second is refused for its old password. As a change, its outcome is then unknown.
      setPassword: (password, next) =>
        json({ method: "POST", path: `${API}/auth/password`, body: { password, new_password: next }, change: true, repeatable: true }),
      me: () => get("/auth/me"),
    },
    audit: { list: (filter = {}) => pages(caller, `${API}/audit`, filter), page: (filter = {}) => page(caller, `${API}/audit`, filter) },
  };
}
