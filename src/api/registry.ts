// Owns: what a route is, and the only way to register one. A route says which permission it needs, whether it changes anything and
// what its input looks like; Fastify, the OpenAPI document and the tests all read the same table.
// (A11) Fastify serves no route that is not in the table: one that was added past it stops the start.
// (A12) A route's handler runs only after token, permission, origin and input were checked; handlers never see Fastify.
// (A18) Each row says which permission it needs, where, and of a change how it is written down. One that does not is no `Route`: it does
//       not compile.

import type { EventEmitter } from "node:events";
import { Readable } from "node:stream";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { Static, TObject, TSchema } from "typebox";
import { CALL_HEADER, parseCallHeader } from "../base/call-copies.ts";
import { PawlError } from "../base/errors.ts";
import type { ChangeOrigin } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import type { Permission } from "../jobs/access.ts";
import type { Requester } from "./access/authentication.ts";
import { problem } from "./answers.ts";
import { canonicalHash } from "./json.ts";
import type { ListBody } from "./bodystream.ts";
import { unsupported } from "./problem.ts";
import { isSecretName } from "../worker/secrets/references.ts";
import { isGroupName, isPrincipalName } from "../protocol/access.ts";
import { isJobId, isMemberId, isNamespace, isPlainName, isQueueName } from "./schemas.ts";
import { bodyValidator, validator } from "./validation.ts";
import type { Validator } from "./validation.ts";
import type { OpaqueFields } from "./json.ts";
import { bodyWithoutTrace } from "./job-input/traces.ts";
import { isObject } from "../base/values.ts";

export const PREFIX = "/api/v1";
/** The media type of a list. */
export const NDJSON = "application/x-ndjson";

/** Stands in for an optional body that wasn't sent. An Idempotency-Key from before the route took a body still matches. */
export const NO_BODY = Object.freeze({});

export type Method = "GET" | "POST" | "PUT" | "DELETE";
/** What a path names; each is checked before use, and one that cannot exist is not found. */
export type ParamName =
  | "job_id" | "execution_id" | "member_id" | "node_id" | "queue" | "secret" | "user" | "token" | "namespace" | "operation_id"
  | "calendar" | "mail_id" | "apply_name" | "name" | "group";

/** One request, checked. */
export type Call<Body, Query> = {
  readonly body: Body;
  readonly query: Query;
  readonly url: string;
  header(name: string): string | undefined;
  param(name: ParamName): string;
  /** Who asks, with which key: to be handed on with a change or a question. */
  readonly origin: ChangeOrigin;
  /** The same, and what he may do. */
  readonly caller: Requester;
  /** The connection, for a long poll that came over one. */
  readonly link?: CallLink;
};

export type CallLink = {
  readonly peer: FastifyRequest["socket"];
  readonly headers: FastifyRequest["headers"];
  /** Emits "close". */
  readonly response: EventEmitter & { readonly writableEnded: boolean };
  isClosed(): boolean;
  /** If the caller has asked, over a stream, for the call to stand. */
  readonly standing?: StandingLink | undefined;
};

export type StandingLink = {
  readonly quietMs: number;
  /** Sends an interim reply, and keeps no reference to `body`. */
  reply(body: Uint8Array): void;
  /** `take` gets each further body of the caller's, once it is admitted, including those that came before. */
  listen(take: (body: Uint8Array) => void): void;
};

export type Result = {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | string[]>>;
  /** JSON unless it is a text or a stream, which need `contentType`. */
  readonly body: unknown;
  readonly contentType?: string;
};

/**
 * In which namespace the permission is needed: that of the new job in the body, of the job or execution in the path, of each item of a
 * list. "any": a grant anywhere will do. "cluster": one for all namespaces. The core looks at the first four, from the state that answers.
 */
export type Reach = "body" | "job" | "execution" | "list" | "any" | "cluster";

/**
 * `change`: true when it changes replicated state: failures then carry an outcome, and the Idempotency-Key is read. `audit`: "command"
 * where the change is written down with its own entry (planner/access/); else the action that is written down before it is done.
 * Of what work says of itself, once a second, it is "never".
 */
type Written =
  | { readonly change: false; readonly audit?: Action | undefined }
  | { readonly change: true; readonly audit: Action | "command" | "never" };
export type Action = `${"member" | "cluster"}.${string}`;

export type Route = RouteBase & Written;

type RouteBase = {
  readonly method: Method;
  readonly path: string;
  /** "public" routes need no token, "signed-in" ones any that is good. */
  readonly permission: Permission | "public" | "signed-in";
  readonly reach: Reach;
  readonly summary: string;
  readonly body: TObject | undefined;
  /** True when the body is a list, with one value of that schema on each line, which the handler reads as it comes. */
  readonly isList: boolean;
  readonly query: TObject;
  readonly answers: Readonly<Record<number, TSchema>>;
  readonly contentType?: string | undefined;
  /** For people and their browsers: not in the description of the API. */
  readonly isPage?: true;
  /** What it answers depends on the URL alone, so that those who allow it get one answer together (http/response-cache.ts). */
  readonly isShared?: true;
  /** It may wait long, and needs to know when its caller hangs up. */
  readonly isLongPoll?: true;
  /** Its body holds what no refusal may show. */
  readonly isSecret?: true;
  /** With `isSecret`: only this optional field is secret, so refusals can explain the others. */
  readonly secretField?: string;
  readonly opaqueFields?: OpaqueFields;
  /** What a body of another form means, if it has one that is taken too. */
  readonly revised?: (body: unknown) => unknown;
  handle(call: Call<unknown, unknown>): Promise<Result> | Result;
};

type Row = Omit<RouteBase, "body" | "isList" | "query" | "handle"> & Written;
type RouteOf<Body extends TObject, Query extends TObject> = Row & {
  readonly body?: Body;
  readonly query: Query;
  handle(call: Call<Static<Body>, Static<Query>>): Promise<Result> | Result;
};
type ListRouteOf<Query extends TObject> = Row & {
  readonly body: TObject;
  readonly query: Query;
  handle(call: Call<ListBody, Static<Query>>): Promise<Result> | Result;
};

const endless: ReadonlySet<string> = new Set(["text/event-stream", "application/octet-stream"]);

/** Makes a row of the table; the handler's input has the types of its schemas, because nothing else reaches it (A12). */
export function route<Body extends TObject, Query extends TObject>(row: RouteOf<Body, Query>): Route {
  return { ...row, body: row.body, isList: false, handle: (call) => row.handle(call as Call<Static<Body>, Static<Query>>) };
}

/** As `route`, but its handler reads the body, and checks each line itself. */
export function listRoute<Query extends TObject>(row: ListRouteOf<Query>): Route {
  return { ...row, isList: true, handle: (call) => row.handle(call as Call<ListBody, Static<Query>>) };
}

export function routeName(route: Pick<Route, "method" | "path">): string {
  return `${route.method} ${route.path}`;
}

/** What is known of a request before its body is read. */
export type Arrival = Pick<FastifyRequest, "headers" | "ip" | "host"> & {
  /** Stands for a library's stream, all of whose requests have the same credential. */
  readonly stream?: object;
};

/** Who sent a request. `hold`: an answer without an end, which ends when he may not have it any more. */
export type Asker = {
  of(request: Arrival): Requester;
  addressOf(request: Arrival): string;
  hold(request: Arrival, stream: Readable): void;
};

/** Registers the table. Call it once, before anything else can add routes. */
export function mount(app: FastifyInstance, routes: readonly Route[], asker: Asker): void {
  const declared = new Map(routes.map((row) => [routeName({ ...row, path: fastifyPath(row.path) }), row]));
  if (declared.size !== routes.length) throw new PawlError("config", "the route table names a route twice (A11)");
  app.addHook("onRoute", ({ method, url }) => {
    for (const each of [method].flat()) {
      if (declared.has(`${each === "HEAD" ? "GET" : each} ${url}`)) continue;
      const why = "is not in the table of src/api/registry.ts, so nobody said who may call it (A11)";
      throw new PawlError("config", `the route ${each} ${url} ${why}`);
    }
  });
  app.setSerializerCompiler(() => (value) => JSON.stringify(value));
  for (const row of routes) mountRoute(app, row, asker);
}

/** The route behind a request; undefined when there is none. */
export function routeOf(request: FastifyRequest): Route | undefined {
  const { config } = request.routeOptions;
  return config !== undefined && "route" in config ? (config.route as Route) : undefined;
}

/** The methods that the table has for a path of a request. */
export function methodsOf(routes: readonly Route[], path: string): Method[] {
  return routes.filter((row) => paramsIn(row, path, String) !== undefined).map((row) => row.method);
}

/** The parameters in a request's path, or undefined if it isn't the route's. */
export function paramsIn(row: Route, path: string, decode = decodeURIComponent): Record<string, string> | undefined {
  const [parts, asked] = [row.path.split("/"), path.split("/")];
  const fits = (part: string, i: number): boolean => part === asked[i] || (part.startsWith("{") && asked[i] !== "");
  if (parts.length !== asked.length || !parts.every(fits)) return undefined;
  return Object.fromEntries(parts.flatMap((part, i) => (part.startsWith("{") ? [[part.slice(1, -1), decode(asked[i] as string)]] : [])));
}

function mountRoute(app: FastifyInstance, row: Route, asker: Asker): void {
  app.route({
    method: row.method,
    url: fastifyPath(row.path),
    // Whoever asks for the head of an answer without an end would wait for it.
    exposeHeadRoute: row.method === "GET" && !endless.has(row.contentType ?? ""),
    config: { route: row },
    ...(row.permission === "public" ? { bodyLimit: limits.publicBodyMaxBytes } : {}),
    schema: {
      ...(row.isPage === true ? { hide: true } : {}),
      operationId: operationId(row),
      summary: row.summary,
      ...(row.permission === "public" ? { security: [] } : {}),
      ...bodyOf(row),
      querystring: row.query,
      response: { ...answersOf(row), default: content("application/problem+json", problem) },
    },
    validatorCompiler: validatorCompilerOf(row),
    handler: async (request, reply) => {
      if (row.body === undefined) refuseBody(request.body);
      if (row.isList && !request.body) throw unsupported(NDJSON);
      const result = await handleRequest(row, request, asker.of(request), asker.addressOf(request), linkOf(request, reply));
      if (result.body instanceof Readable) asker.hold(request, result.body);
      if (request.method !== "HEAD" || !(result.body instanceof Readable)) return answer(reply, result);
      result.body.destroy();
      return answer(reply, { ...result, body: "" });
    },
  });
}

export function validatorCompilerOf(row: Route): (part: { schema: unknown; httpPart?: string | undefined }) => Validator {
  if (row.revised !== undefined) return validatorOfBoth(row.revised);
  if (row.secretField !== undefined) return validatorHiding(row.secretField);
  if (row.isSecret === true) return silentValidator;
  // What has not been read cannot be checked.
  return row.isList ? validatorOfQuery : ({ schema, httpPart }) => validator(schema as TSchema, httpPart === "body");
}

/** For a request that has been admitted and checked (A12). */
export function handleRequest(row: Route, request: Asked, caller: Requester, from: string, link: CallLink): Promise<Result> | Result {
  const asked = callOf(row, request, caller, from);
  const call = row.reach === "list" && !row.change ? { ...asked, origin: { ...asked.origin, signal: hangUpOf(link) } } : asked;
  return row.handle(row.isLongPoll ? { ...call, link } : call);
}

function hangUpOf({ response }: CallLink): AbortSignal {
  const hangUp = new AbortController();
  response.once("close", () => response.writableEnded || hangUp.abort());
  return hangUp.signal;
}

function linkOf({ socket, headers }: FastifyRequest, { raw }: FastifyReply): CallLink {
  return { peer: socket, headers, response: raw, isClosed: () => socket.destroyed };
}

function bodyOf({ body, isList }: Route): { body?: object } {
  if (body === undefined) return {};
  return { body: isList ? { description: "One per line", content: { [NDJSON]: { schema: body } } } : body };
}

function validatorOfQuery({ schema, httpPart }: { schema: unknown; httpPart?: string | undefined }): Validator {
  return httpPart === "body" ? (value) => ({ value }) : validator(schema as TSchema, false);
}

/** Refuses a body without a word of what is in it. */
function silentValidator({ schema, httpPart }: { schema: unknown; httpPart?: string | undefined }, field?: string): Validator {
  const check = validator(schema as TSchema, httpPart === "body");
  if (httpPart !== "body") return check;
  const fields = Object.keys((schema as TObject).properties).join(" and ");
  const message = `${field ?? "the body"}: expected an object with ${fields}, both strings`;
  const refusal = new PawlError("invalid", message, { field: field ?? "body" });
  return (value) => {
    const checked = check(value);
    return "error" in checked ? { error: refusal } : checked;
  };
}

function validatorHiding(field: string) {
  return ({ schema, httpPart }: { schema: unknown; httpPart?: string | undefined }): Validator => {
    const check = validator(schema as TSchema, httpPart === "body");
    if (httpPart !== "body") return check;
    const checkSecret = silentValidator({ schema: (schema as TObject).properties[field], httpPart }, field);
    return (value) => {
      if (!isObject(value)) return check(null);
      const secret = field in value ? checkSecret(value[field]) : undefined;
      return secret !== undefined && "error" in secret ? secret : check(value);
    };
  };
}

function validatorOfBoth(revised: (body: unknown) => unknown) {
  return ({ schema, httpPart }: { schema: unknown; httpPart?: string | undefined }): Validator =>
    httpPart === "body" ? bodyValidator(schema as TSchema, revised) : validator(schema as TSchema, false);
}

/** Throws unless the route of a request takes a body of this form. */
export function requireForm(request: FastifyRequest, isList: boolean): void {
  const takesList = routeOf(request)?.isList ?? isList;
  if (takesList === isList) return;
  throw unsupported(takesList ? NDJSON : "application/json");
}

/** "get_jobs_job_id": unique, because method and path are. */
function operationId({ method, path }: Route): string {
  return `${method} ${path.replace(PREFIX, "")}`.toLowerCase().replaceAll(/[^a-z_]+/g, "_").replace(/_$/, "");
}

function answersOf({ answers, contentType = "application/json" }: Route): Record<string, object> {
  return Object.fromEntries(Object.entries(answers).map(([status, schema]) => [status, content(contentType, schema)]));
}

function content(type: string, schema: TSchema): object {
  return { description: "description" in schema ? schema.description : "Success", content: { [type]: { schema } } };
}

/** "{job_id}" of the table is ":job_id" in Fastify. */
function fastifyPath(path: string): string {
  return path.replaceAll(/\{(\w+)\}/g, ":$1");
}

/** What of a request a route sees. */
export type Asked = Pick<FastifyRequest, "params" | "headers" | "body" | "query" | "url">;

export function callOf(row: Route, request: Asked, caller: Requester, from: string): Call<unknown, unknown> {
  const params = request.params as Readonly<Record<string, string>>;
  const key = row.change ? idempotencyKey(request.headers["idempotency-key"]) : undefined;
  const call = row.change ? parseCallHeader(request.headers[CALL_HEADER]) : undefined;
  const origin: { -readonly [Name in keyof ChangeOrigin]: ChangeOrigin[Name] } = { principal: caller.name, from, route: routeName(row) };
  if (caller.number !== 0) Object.assign(origin, { number: caller.number, via: caller.via });
  if (key !== undefined) origin.key = key;
  if (call !== undefined) origin.call = call;
  // Of a list each chunk has its own.
  if (key !== undefined && !row.isList) {
    const sent = request.body === NO_BODY ? null : request.body;
    origin.bodyHash = canonicalHash(params, withoutHold(request.query), bodyWithoutTrace(sent) ?? null);
  }
  return {
    body: request.body,
    query: request.query,
    url: request.url,
    header: (name) => firstOf(request.headers[name]),
    param: (name) => checkedParam(name, params[name] ?? ""),
    caller,
    origin,
  };
}

function firstOf(header: string | string[] | undefined): string | undefined {
  return Array.isArray(header) ? header[0] : header;
}

/** `hold` doesn't count for an Idempotency-Key. When an outbox repeats a row, later rows may have arrived since. */
function withoutHold(query: unknown): unknown {
  return isObject(query) && "hold" in query ? { ...query, hold: undefined } : query;
}

const paramFits: Readonly<Record<ParamName, (value: string) => boolean>> = {
  job_id: isJobId,
  execution_id: (value) => /^[a-z0-9]{1,16}-[a-z0-9]{1,11}$/.test(value),
  member_id: isMemberId,
  node_id: isMemberId,
  name: isMemberId,
  queue: isQueueName,
  secret: isSecretName,
  user: isPrincipalName,
  token: isPrincipalName,
  namespace: isNamespace,
  operation_id: (value) => /^[1-9][0-9]{0,14}$/.test(value),
  calendar: isPlainName,
  apply_name: isPlainName,
  group: isGroupName,
  mail_id: (value) => /^[1-9][0-9]{0,14}$/.test(value),
};

/** Of what a change can make: who misspells it asks why it is not there. */
const names: Readonly<Partial<Record<ParamName, string>>> = {
  queue: "letters, digits, . _ and -, optionally after a namespace and a colon",
  name: "letters, digits, . _ and -, starting with a letter or digit",
  calendar: "letters, digits, . _ and -",
  secret: "letters, digits, . _ and -, starting and ending with a letter or digit",
  namespace: "lowercase letters, digits and inner hyphens",
};

function checkedParam(name: ParamName, value: string): string {
  if (paramFits[name](value)) return value;
  const shown = JSON.stringify(value.slice(0, limits.jobIdMaxChars));
  const form = names[name] === undefined ? "" : `; a valid name has 1 to 63 characters: ${names[name]}`;
  const reason = name === "job_id" ? "no_such_job" : name === "execution_id" ? "malformed_execution_id" : undefined;
  throw new PawlError("not_found", `there is no ${name} ${shown}${form}`, { field: name, reason });
}

function idempotencyKey(header: string | string[] | undefined): string | undefined {
  if (header === undefined) return undefined;
  const key = typeof header === "string" ? header : "";
  if (/^[\x21-\x7e]+$/.test(key) && key.length <= limits.idempotencyKeyMaxChars) return key;
  const field = "Idempotency-Key";
  throw new PawlError("invalid", `${field}: expected 1 to ${limits.idempotencyKeyMaxChars} printable characters without spaces`, { field });
}

function refuseBody(body: unknown): void {
  const empty = body === undefined || body === null || (typeof body === "object" && Object.keys(body).length === 0);
  if (empty) return;
  const field = typeof body === "object" && !Array.isArray(body) ? Object.keys(body)[0] : undefined;
  throw new PawlError("invalid", `${field === undefined ? "" : `${field}: `}this route takes no body`, { field });
}

function answer(reply: FastifyReply, result: Result): FastifyReply {
  reply.code(result.status ?? 200).headers({ ...result.headers });
  if (result.contentType !== undefined) reply.type(result.contentType);
  else if (!(result.body instanceof Readable)) reply.type("application/json; charset=utf-8");
  return reply.send(result.body);
}
