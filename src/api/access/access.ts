// Entry point for access control: authentication, authorization, and the routes for users, tokens and logins.
// (D1) Permissions are checked twice. Before reading a request's body, the main thread checks that the caller has the permission in at
//      least one namespace. The core then checks the specific namespace, against the same state that the change or query uses.
// (D2) A change with an Idempotency-Key always reaches the core. This way, a retry gets the original response even if the caller has since
//      lost the permission.

import type { EventEmitter } from "node:events";
import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import type { CompanySettings } from "../../base/oidc.ts";
import { PawlError } from "../../base/errors.ts";
import type { System, Timer } from "../../system.ts";
import { refuseCrossSite } from "../auth.ts";
import type { TrustedProxies } from "../http/proxies.ts";
import { groupRoutes } from "../oidc/group-routes.ts";
import { createOidc } from "../oidc/routes.ts";
import { PREFIX, route, type Arrival, type Asker, type Route } from "../registry.ts";
import { signInRoutes } from "../routes/sign-in.ts";
import { BackOff, LogIn, SignInCodes } from "./login-route.ts";
import { Callers, need, nobody, Refusals, type CallersOptions, type Requester } from "./authentication.ts";
import { Passwords } from "./passwords.ts";
import { RateLimiter } from "./rate-limit.ts";
import { tokenRoutes } from "./token-routes.ts";
import { userRoutes } from "./user-routes.ts";
import { limits } from "../../limits.ts";
import { nextLink, pageLimit, pagesSummary, read, span } from "../reading.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import * as forms from "../../protocol/access.ts";

export type Access = Asker & {
  readonly routes: readonly Route[];
  /** Counts of rejected credentials, for /metrics. */
  metrics(): string;
  /** Authenticates the request, or throws an "unauthorized" error. */
  identify(request: Arrival): Requester;
  ofHeaders(headers: IncomingHttpHeaders, address: string): Requester;
  /** Calls `end` when the connection's credential is no longer valid. */
  holdOpen(connection: EventEmitter, headers: IncomingHttpHeaders, caller: Requester, end: () => void): void;
  /** Checks the caller's permission and rate limit. Throws "forbidden" or "overloaded". */
  admit(request: Arrival, caller: Requester, route: Route | undefined, isChange: boolean): void;
  close(): void;
};

export type AccessOptions = Omit<CallersOptions, "refusals"> & {
  readonly warn: (fields: object, message: string) => void;
  /** Whether the admin's tokens may change. */
  readonly isRotating: boolean;
  readonly proxies: TrustedProxies;
  readonly login?: CompanySettings | undefined;
};

export function accessTo(options: AccessOptions): Access {
  const { backend, system, warn, proxies } = options;
  const addressOf = ({ ip, headers }: Arrival): string => proxies.callerOf(ip, headers);
  const refusals = new Refusals(system, warn);
  const callers = new Callers({ ...options, refusals });
  const rows = { backend, people: callers.people };
  const passwords = new Passwords(system);
  const codes = new SignInCodes(system);
  const logIn = new LogIn({ rows, callers, codes, passwords, backOff: new BackOff(system), refusals, system });
  const guard = new RequestGuard(callers, system, options.isRotating);
  const oidc = createOidc(options.login, { rows, callers, system, warn });
  backend.watchPrincipals(() => guard.held.look());
  return {
    routes: [
      ...signInRoutes({ rows, callers, codes, logIn, system, warn }),
      ...oidc.routes,
      ...groupRoutes(rows),
      ...userRoutes(rows, system),
      ...tokenRoutes(rows, system),
      ...auditRoutes(backend),
    ],
    metrics: () => refusals.text() + oidc.metrics(),
    addressOf,
    identify: (request) => callers.of(request.headers, addressOf(request), request.stream),
    ofHeaders: (headers, address) => callers.of(headers, proxies.callerOf(address, headers)),
    holdOpen: (connection, headers, caller, end) => guard.holdOpen(connection, headers, caller, end),
    admit: (request, caller, route, isChange) => guard.admit(request, caller, route, isChange),
    of: (request) => guard.of(request),
    hold: (request, stream) => guard.hold(request, stream),
    close: () => void passwords.close(),
  };
}

/** A property, because an entry in a WeakMap for each request would slow down every garbage collection. */
const CALLER = Symbol("caller");
type Admitted = Arrival & { [CALLER]?: Requester };

class RequestGuard {
  readonly held: OpenStreams;
  private readonly callers: Callers;
  private readonly isRotating: boolean;
  private readonly rates: RateLimiter;

  constructor(callers: Callers, system: System, isRotating: boolean) {
    this.callers = callers;
    this.isRotating = isRotating;
    this.rates = new RateLimiter(system);
    this.held = new OpenStreams(system);
  }

  admit(request: Arrival, caller: Requester, route: Route | undefined, isChange: boolean): void {
    const { "sec-fetch-site": site, origin, "idempotency-key": key } = request.headers;
    if ((site !== undefined || origin !== undefined) && (caller.isBrowser || isChange)) {
      refuseCrossSite({ site: [site].flat()[0], origin, host: request.host });
    }
    // A node that hasn't caught up may not know that the caller has logged out. The leader wouldn't notice either, because it rechecks only
    // permissions.
    if (isChange && caller.login !== undefined) this.callers.needCaughtUp();
    this.rates.take(caller);
    const owner = this.callers.people.of(caller.number)?.owner;
    if (owner !== undefined) this.rates.take(owner);
    const isRepeatable = route?.change === true && route.audit === "command" && key !== undefined;
    if (route !== undefined && !isRepeatable) checkRoute(route, caller);
    (request as Admitted)[CALLER] = caller;
  }

  of(request: Arrival): Requester {
    return (request as Admitted)[CALLER] ?? nobody;
  }

  /** Closes the stream when the credential becomes invalid or its rights change. A client that still has access can reconnect. */
  hold(request: Arrival, stream: Readable): void {
    const caller = (request as Admitted)[CALLER];
    if (caller !== undefined) this.holdOpen(stream, request.headers, caller, () => stream.destroy());
  }

  holdOpen(connection: EventEmitter, headers: IncomingHttpHeaders, caller: Requester, end: () => void): void {
    // A fixed admin token never expires, so there is nothing to watch.
    if (caller.number === 0 && !caller.isBrowser && !this.isRotating) return;
    this.held.hold(connection, caller.scope, () => this.callers.find(headers)?.scope, end);
  }
}

/** Hides error details from callers who lack permission. They can get this far if they send an Idempotency-Key (D2). */
export function discreet(route: Route): Route {
  if (route.audit !== "command" || route.reach !== "cluster") return route;
  const handle: Route["handle"] = async (call) => {
    try {
      return await route.handle(call);
    } catch (error) {
      if (error instanceof PawlError && ["not_found", "invalid", "unprocessable"].includes(error.code)) checkRoute(route, call.caller);
      throw error;
    }
  };
  return { ...route, handle };
}

function checkRoute({ permission, reach }: Route, caller: Requester): void {
  if (permission !== "public" && permission !== "signed-in") need(caller, permission, reach === "cluster" ? "*" : undefined);
}

// Closes streaming responses (events, live output, backups) when their caller loses access.
// (E1) Access is rechecked when users or tokens change, and also periodically, because credentials expire.

type WatchedStream = { readonly scope: string; readonly scopeNow: () => string | undefined; readonly end: () => void };

class OpenStreams {
  private readonly system: System;
  private readonly open = new Map<EventEmitter, WatchedStream>();
  private timer: Timer | undefined;

  constructor(system: System) {
    this.system = system;
  }

  /** `scopeNow` returns the credential's current scope, or undefined once it is invalid. */
  hold(stream: EventEmitter, scope: string, scopeNow: () => string | undefined, end: () => void): void {
    this.open.set(stream, { scope, scopeNow, end });
    stream.once("close", () => {
      this.open.delete(stream);
      if (this.open.size > 0) return;
      this.timer?.cancel();
      this.timer = undefined;
    });
    this.timer ??= this.system.after(limits.heldLookMs, () => this.lookAgain());
  }

  private lookAgain(): void {
    this.timer = this.system.after(limits.heldLookMs, () => this.lookAgain());
    this.look();
  }

  look(): void {
    for (const { scope, scopeNow, end } of this.open.values()) if (scopeNow() !== scope) end();
  }
}

/** The route that lists audit log records. */
function auditRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/audit`, "audit:read", "list"),
      summary: `Lists audit records, newest first: who changed what, when and from where. ${pagesSummary}`,
      query: forms.auditQuery,
      answers: { 200: forms.auditRecords },
      handle: async ({ query, url, origin }) => {
        const { book = "access", principal, search, cursor } = query;
        const request = {
          kind: "audit",
          book,
          principal,
          search,
          cursor,
          limit: pageLimit(query.limit),
          ...span(query.from, query.to),
        } as const;
        const { answer, headers } = await read(backend, origin, request, query.consistency);
        return { body: answer.page.items, headers: { ...headers, ...nextLink(url, answer.page.cursor) } };
      },
    }),
  ];
}
