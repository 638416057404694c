// Owns: the calls about who may do what: users, tokens, logins, the audit log, and what they send and get.

import type { Caller, ClientCall } from "./caller.ts";
import { companyCalls, type CompanyCalls } from "./oidc.ts";
import type { ChangeOptions, Page, PageOptions } from "./types.ts";

const API = "/api/v1";

/** A grant is one text, like "submitter@reports" or "viewer@*". */
export type User = {
  name: string;
  grants: readonly string[];
  rate: number | null;
  made_at: string;
  made_by: string;
  /** False until the first login by a code. */
  has_password: boolean;
  code_expires_at: string | null;
  /** Present if the user logs in with a company account. */
  company?: true;
};
/** `code` is told once: null when the request was answered before. */
export type UserCode = { name: string; code: string | null; expires_at: string };
export type AccessToken = {
  id: string;
  name: string;
  /** Whose it is, if it is a user's own. */
  owner: string | null;
  grants: readonly string[];
  rate: number | null;
  made_at: string;
  made_by: string;
  expires_at: string | null;
};
export type NewAccessToken = {
  name: string;
  grants?: readonly string[] | undefined;
  /** Like "90d" or "P90D"; a year when absent. */
  expires?: string | undefined;
  rate?: number | undefined;
  /** For the user who asks: it may never do more than he may. */
  own?: boolean | undefined;
};
/** `token` is told once: null when the request was answered before. */
export type MadeToken = { id: string; name: string; expires_at: string; token: string | null };
export type LoggedIn = { name: string; expires_at: string; token?: string };
export type Me = {
  name: string;
  /** Permissions that one has anywhere; `grants` says where. */
  may: readonly string[];
  /** Those that count in all namespaces; absent in answers of an older server. */
  may_everywhere?: readonly string[];
  grants: readonly string[];
  via: string | null;
  expires_at: string | null;
  node_id: string;
  version: string;
  cluster: { id: string; name: string };
  /** Present if the node catches mail in an inbox. */
  inbox?: true;
  /** Present after a company login. */
  company?: true;
};
export type AuditRecord = {
  number: number;
  at: string;
  book: "access" | "work";
  principal: string;
  via?: string;
  from?: string;
  node?: string;
  action: string;
  target?: string;
  namespace?: string;
  /** Of a record that stands for several: how many, and the last of them. */
  count?: number;
  until?: string;
  change?: Readonly<Record<string, readonly [before: unknown, after: unknown]>>;
  previous: string;
  hash: string;
};
export type AuditFilter = {
  book?: "access" | "work" | undefined;
  principal?: string | undefined;
  from?: string | undefined;
  to?: string | undefined;
  limit?: number | undefined;
};

/** What the calls are made of. */
export type AccessParts = {
  readonly caller: Caller;
  readonly json: <T>(call: ClientCall) => Promise<T>;
  readonly page: <T>(caller: Caller, path: string, filter: AuditFilter & PageOptions) => Promise<Page<T>>;
  readonly pages: <T>(caller: Caller, path: string, filter: AuditFilter) => AsyncGenerator<T, void>;
};

type Deleted = { status: "deleted"; name: string };
type UserChange = { grants?: readonly string[] | undefined; rate?: number | null | undefined };
type LoginBy = { name: string; password: string } | { code: string; password?: string };

export type AccessCalls = CompanyCalls & {
  readonly users: {
    list(): Promise<User[]>;
    get(name: string): Promise<User>;
    /** With a code that is good for one login, which sets the password. */
    add(added: { name: string; grants?: readonly string[]; rate?: number | undefined }, options?: ChangeOptions): Promise<UserCode>;
    /** The grants take the place of all that he has. */
    set(name: string, next: UserChange, options?: ChangeOptions): Promise<User>;
    code(name: string, options?: ChangeOptions): Promise<UserCode>;
    /** Ends all his logins. */
    logout(name: string, options?: ChangeOptions): Promise<User>;
    remove(name: string, options?: ChangeOptions): Promise<Deleted>;
  };
  readonly tokens: {
    list(): Promise<AccessToken[]>;
    add(added: NewAccessToken, options?: ChangeOptions): Promise<MadeToken>;
    remove(name: string, options?: ChangeOptions): Promise<Deleted>;
  };
  readonly auth: {
    /** By name and password, or by a code and a new password. The answer has the token of the login. */
    login(by: LoginBy): Promise<LoggedIn>;
    logout(): Promise<{ status: "signed_out" }>;
    setPassword(password: string, next: string): Promise<LoggedIn>;
    me(): Promise<Me>;
  };
  /** Who changed what, newest first. */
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
    ...companyCalls(json),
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
      login: (by) => post("/auth/login", by),
      logout: () => post("/auth/logout"),
      setPassword: (password, next) => post("/auth/password", { password, new_password: next }),
      me: () => get("/auth/me"),
    },
    audit: { list: (filter = {}) => pages(caller, `${API}/audit`, filter), page: (filter = {}) => page(caller, `${API}/audit`, filter) },
  };
}
