// An in-process transport that calls the API's routes directly, with the same validation and errors as the server.

import { Readable } from "node:stream";
import type { TSchema } from "typebox";
import { admin } from "../api/access/authentication.ts";
import { BodyStream } from "../api/bodystream.ts";
import { parseBody } from "../api/json.ts";
import { problemOf } from "../api/problem.ts";
import { callOf, type Route } from "../api/registry.ts";
import { bodyValidator, validator, type Validator } from "../api/validation.ts";
import { PawlError } from "../base/errors.ts";
import type { Transport, TransportRequest, TransportResponse } from "../client/index.ts";
import { limits } from "../limits.ts";
import { realSystem } from "../system.ts";

/** Cached, because compiling a validator takes longer than most simulations. */
const validators = new WeakMap<TSchema, Validator>();

function validate(schema: TSchema, value: unknown, make: () => Validator): unknown {
  const check = validators.get(schema) ?? make();
  validators.set(schema, check);
  const found = check(value);
  if ("error" in found) throw found.error;
  return found.value;
}

/** With `checksBodies`, it refuses what the server's parser would. */
export function routeTransport(routes: readonly Route[], checksBodies = false): Transport {
  const table = routes.map((row) => ({ row, pattern: patternOf(row.path) }));
  return {
    close: async () => undefined,
    send: async (request) => {
      const [path = "", search] = request.path.split("?", 2);
      for (const { row, pattern } of table) {
        const params = row.method === request.method ? pattern.exec(path)?.groups : undefined;
        if (params !== undefined || (row.method === request.method && row.path === path))
          return callRoute(row, request, params ?? {}, checksBodies, search);
      }
      throw new PawlError("unprocessable", `a simulated cluster doesn't support ${request.method} ${path}`);
    },
  };
}

function patternOf(path: string): RegExp {
  return new RegExp(`^${path.replaceAll(/\{(\w+)\}/g, "(?<$1>[^/]+)")}$`);
}

async function callRoute(
  row: Route,
  { path: url, headers, body }: TransportRequest,
  found: Readonly<Record<string, string>>,
  checksBodies: boolean,
  search = "",
): Promise<TransportResponse> {
  try {
    if (checksBodies && body !== undefined && !row.isList) checkBody(row, Buffer.from(body));
    const params = Object.fromEntries(Object.entries(found).map(([name, value]) => [name, decodeURIComponent(value)]));
    const query = validate(row.query, Object.fromEntries(new URLSearchParams(search)), () => validator(row.query, false));
    const call = callOf(row, { params, headers, body: bodyOf(row, body), query, url }, admin, "");
    const { status = 200, headers: replyHeaders, body: result } = await row.handle(call);
    return toResponse(status, result, replyHeaders);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const { problem } = problemOf(error, row.change);
    return toResponse(problem.status, problem);
  }
}

function checkBody(row: Route, body: Uint8Array): void {
  if (body.length > limits.bodyMaxBytes) throw new PawlError("too_large", `the body is larger than ${limits.bodyMaxBytes} bytes`);
  parseBody(body, row.isSecret, row.opaqueFields);
}

function bodyOf({ body: schema, revised, isList }: Route, text: string | Uint8Array | undefined): unknown {
  if (schema === undefined) return undefined;
  if (isList) return new BodyStream(Readable.from([Buffer.from(text ?? "")]), realSystem);
  const sent: unknown = text === undefined ? undefined : JSON.parse(String(text));
  return validate(schema, sent, () => (revised === undefined ? validator(schema, true) : bodyValidator(schema, revised)));
}

function toResponse(status: number, body: unknown, headers: Readonly<Record<string, string | string[]>> = {}): TransportResponse {
  return { status, header: (name) => [headers[name]].flat()[0], body: bytesOf(body) };
}

async function* bytesOf(body: unknown): AsyncGenerator<Uint8Array> {
  if (body instanceof Uint8Array) yield body;
  else if (body instanceof Readable) for await (const piece of body) yield Buffer.from(piece as string | Uint8Array);
  else yield Buffer.from(typeof body === "string" ? body : JSON.stringify(body));
}
