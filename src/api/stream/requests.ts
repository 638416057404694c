// Serves one request of a stream with the admission, the checks and the handler of its HTTP route.

import { EventEmitter } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { parse as parseQuery } from "node:querystring";
import { PawlError } from "../../base/errors.ts";
import { memoized } from "../../base/kept.ts";
import { orElse } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import { streamLimits } from "../../limits/stream.ts";
import type { Connections } from "../../net/connections.ts";
import { mayUseStream, type StreamHeaders } from "../../protocol/stream.ts";
import type { System } from "../../system.ts";
import type { Access } from "../access/access.ts";
import type { Admit, EarlyResponse } from "../admission.ts";
import { noConnectionFree } from "../http/client-connections.ts";
import { FORWARDED_FOR } from "../http/proxies.ts";
import { parseBody } from "../json.ts";
import type { ProblemAnswer } from "../problem.ts";
import { handleRequest, paramsIn, validatorCompilerOf, type Arrival, type Route, type StandingLink } from "../registry.ts";
import type { Validator } from "../validation.ts";
import type { UnsentResponses } from "./unsent-responses.ts";

export type StreamParts = {
  readonly routes: readonly Route[];
  readonly admit: Admit;
  readonly access: Access;
  readonly connections: Pick<Connections, "serve">;
  readonly unsent: Pick<UnsentResponses, "watch">;
  readonly system: System;
  /** Also logs what is unexpected. */
  readonly problemFor: (error: unknown, isChange: boolean, url: string) => ProblemAnswer;
};

/** Emits "close" once it is sent, or its caller has stopped waiting, like an HTTP response. */
export class StreamResponse extends EventEmitter implements EarlyResponse {
  readonly headers: Record<string, string> = {};
  status = 200;
  body: string | Uint8Array = "";
  writableEnded = false;
  isClosed = false;
  standing: StandingCall | undefined;
  /** What the request was admitted with. */
  admitted: { readonly url: string; readonly arrival: Arrival; readonly route: Route } | undefined;

  header(name: string, value: string): void {
    this.headers[name] = value;
  }

  closeAfter(): void {
    this.header("connection", "close");
  }

  close(): void {
    this.isClosed = true;
    this.emit("close");
  }
}

export class StandingCall implements StandingLink {
  readonly quietMs: number;
  readonly reply: StandingLink["reply"];
  private take: ((body: Uint8Array) => void) | undefined;
  /** The parts that came before the route listened. */
  private readonly early: Uint8Array[] = [];
  private earlyBytes = 0;

  constructor(header: string, reply: StandingLink["reply"]) {
    this.quietMs = Math.max(0, Math.min(Number(header) || 0, limits.takeWaitMaxMs));
    this.reply = reply;
  }

  listen(take: (body: Uint8Array) => void): void {
    this.take = take;
    for (const body of this.early.splice(0)) take(body);
  }

  /** Most routes never listen. A part that is dropped stays unconfirmed, so the next call repeats it. */
  receive(body: Uint8Array): void {
    if (this.take !== undefined) return this.take(body);
    this.earlyBytes += body.length;
    // A copy, because the body would keep all that was read with it.
    if (this.earlyBytes <= streamLimits.batchMaxBytes && this.early.length < streamLimits.requestsMax)
      this.early.push(new Uint8Array(body));
  }
}

type Checks = { readonly route: Route; readonly checkBody: Validator; readonly checkQuery: Validator };
type Target = Checks & { readonly params: object; readonly query: object; validQuery?: unknown };

export class StreamRequests {
  private readonly parts: StreamParts;
  private readonly checks: readonly Checks[];
  /** A busy caller sends the same few URLs. */
  private readonly targetOf = memoized(limits.takeCallersMax, (url) => this.find(url));

  constructor(parts: StreamParts) {
    this.parts = parts;
    this.checks = parts.routes
      .filter(({ method, path }) => method === "POST" && mayUseStream(path))
      .map((route) => {
        const compile = validatorCompilerOf(route);
        const checkQuery = compile({ schema: route.query, httpPart: "querystring" });
        return { route, checkBody: compile({ schema: route.body, httpPart: "body" }), checkQuery };
      });
  }

  private find(url: string): Target {
    const [, path = "", search = ""] = /^([^?]*)\??(.*)$/s.exec(url) ?? [];
    for (const checks of this.checks) {
      const params = orElse(() => paramsIn(checks.route, path), undefined);
      if (params !== undefined) return { ...checks, params, query: parseQuery(search) };
    }
    throw new PawlError("not_found", `a stream doesn't serve ${path.slice(0, 100)}`, { reason: "unknown_route" });
  }

  /** Fills in the response. Who is calling, and from where, follows from the `upgrade` alone. */
  async serve(upgrade: IncomingMessage, url: string, sent: StreamHeaders, bytes: Buffer, response: StreamResponse): Promise<void> {
    const { admit, access, connections } = this.parts;
    const { socket: peer } = upgrade;
    let isChange = true;
    try {
      const target = this.targetOf(url);
      const { route, checkBody, checkQuery, params, query } = target;
      isChange = route.change;
      const headers = headersOf(upgrade.headers, sent, bytes.length);
      const arrival = { headers, ip: peer.remoteAddress ?? "", host: "", stream: upgrade };
      admit(arrival, route, isChange, response);
      response.admitted = { url, arrival, route };
      if (!connections.serve(peer, response)) throw noConnectionFree();
      if (!route.isList && bytes.length > streamLimits.bodyMaxBytes) throw new PawlError("too_large", "send such a large body over HTTP");
      const body = route.isList ? bytes : valid(checkBody, parseBody(bytes, route.isSecret, route.opaqueFields) ?? null);
      const asked = { url, headers, params, query: (target.validQuery ??= valid(checkQuery, query)), body };
      const link = { peer, headers, response, isClosed: () => response.isClosed, standing: response.standing };
      const result = await handleRequest(route, asked, access.of(arrival), access.addressOf(arrival), link);
      response.status = result.status ?? 200;
      Object.assign(response.headers, result.headers);
      const isEncoded = typeof result.body === "string" || result.body instanceof Uint8Array;
      response.body = isEncoded ? result.body : JSON.stringify(result.body);
    } catch (error) {
      this.refuse(response, error, isChange, url);
    }
  }

  /** Checks the rate limit, as the route itself watches the credential. After a refusal, the response has it, and the call ends. */
  admitPart(response: StreamResponse): boolean {
    if (response.admitted === undefined) return false;
    const { url, arrival, route } = response.admitted;
    try {
      this.parts.access.admit(arrival, this.parts.access.of(arrival), route, route.change);
      return true;
    } catch (error) {
      this.refuse(response, error, route.change, url);
      return false;
    }
  }

  private refuse(response: StreamResponse, error: unknown, isChange: boolean, url: string): void {
    const { problem, headers } = this.parts.problemFor(error, isChange, url);
    response.status = problem.status;
    Object.assign(response.headers, headers);
    response.body = JSON.stringify(problem);
    if (problem.code === "unauthorized" || problem.code === "no_quorum") response.closeAfter();
  }
}

/** Changes `sent`, because a copy would cost more than parsing it did. */
function headersOf(upgrade: IncomingHttpHeaders, sent: StreamHeaders, bytes: number): IncomingHttpHeaders {
  const headers: IncomingHttpHeaders = sent;
  headers.authorization = upgrade.authorization;
  headers.cookie = undefined;
  headers[FORWARDED_FOR] = upgrade[FORWARDED_FOR];
  headers["content-length"] = String(bytes);
  return headers;
}

function valid(check: Validator, value: unknown): unknown {
  const checked = check(value);
  if ("error" in checked) throw checked.error;
  return checked.value;
}
