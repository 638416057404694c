// Serves one request of a stream with the admission, the checks and the handler of its HTTP route.

import { EventEmitter } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { parse as parseQuery } from "node:querystring";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { PawlError } from "../../base/errors.ts";
import { memoized } from "../../base/kept.ts";
import { orElse } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import type { Connections } from "../../net/connections.ts";
import { mayUseStream, type StreamHeaders } from "../../protocol/stream.ts";
import type { System } from "../../system.ts";
import type { Access } from "../access/access.ts";
import type { Admit, EarlyResponse } from "../admission.ts";
import { BodyStream } from "../bodystream.ts";
import { noConnectionFree } from "../http/client-connections.ts";
import { FORWARDED_FOR } from "../http/proxies.ts";
import { parseBody } from "../json.ts";
import type { ProblemAnswer } from "../problem.ts";
import { handleRequest, paramsIn, validatorCompilerOf, type Route } from "../registry.ts";
import type { Validator } from "../validation.ts";

export type StreamParts = {
  readonly routes: readonly Route[];
  readonly admit: Admit;
  readonly access: Access;
  readonly connections: Pick<Connections, "serve">;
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

type Checks = { readonly route: Route; readonly checkBody: Validator; readonly checkQuery: Validator };
type Target = Checks & { readonly params: object; readonly query: object };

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
    const { admit, access, connections, system, problemFor } = this.parts;
    const { socket: peer } = upgrade;
    let isChange = true;
    try {
      const { route, checkBody, checkQuery, params, query } = this.targetOf(url);
      isChange = route.change;
      const headers = headersOf(upgrade.headers, sent, bytes.length);
      const arrival = { headers, ip: peer.remoteAddress ?? "", host: "" };
      admit(arrival, route, isChange, response);
      if (!connections.serve(peer, response)) throw noConnectionFree();
      const body = route.isList
        ? new BodyStream(Readable.from([bytes], { objectMode: false }), system)
        : valid(checkBody, parseBody(bytes, route.isSecret, route.opaqueFields) ?? null);
      const asked = { url, headers, params, query: valid(checkQuery, query), body };
      const link = { peer, headers, response, isClosed: () => response.isClosed };
      const result = await handleRequest(route, asked, access.of(arrival), access.addressOf(arrival), link);
      response.status = result.status ?? 200;
      Object.assign(response.headers, result.headers);
      if (result.body instanceof Readable) response.body = await buffer(result.body);
      else response.body = result.body instanceof Uint8Array ? result.body : JSON.stringify(result.body);
    } catch (error) {
      const { problem, headers } = problemFor(error, isChange, url);
      response.status = problem.status;
      Object.assign(response.headers, headers);
      response.body = JSON.stringify(problem);
      if (problem.code === "unauthorized" || problem.code === "no_quorum") response.closeAfter();
    }
  }
}

function headersOf(upgrade: IncomingHttpHeaders, sent: StreamHeaders, bytes: number): IncomingHttpHeaders {
  const { authorization, [FORWARDED_FOR]: forwardedFor } = upgrade;
  return { ...sent, authorization, cookie: undefined, [FORWARDED_FOR]: forwardedFor, "content-length": String(bytes) };
}

function valid(check: Validator, value: unknown): unknown {
  const checked = check(value);
  if ("error" in checked) throw checked.error;
  return checked.value;
}
