// Generates the routes and types of the Python client from the OpenAPI document. `npm run docs` writes them.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { ask, face } from "../api/harness.ts";
import { PythonTypes, identifier, pascal, wrapLine, type JsonSchema } from "./pytypes.ts";

type Content = Readonly<Record<string, { readonly schema: JsonSchema }>>;
type ApiParameter = { readonly in: string; readonly name: string; readonly required?: boolean; readonly schema: JsonSchema };
type ApiOperation = {
  readonly summary?: string;
  readonly parameters?: readonly ApiParameter[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly content?: Content; readonly headers?: object }>>;
};
export type OpenApiDocument = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, ApiOperation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> };
};
/** A route with its Python method name, such as "jobs.pause". A name without a dot is a method of the client itself. */
type NamedRoute = ApiOperation & { readonly method: string; readonly path: string; readonly name: string };
type BodyCode = { readonly positional: readonly string[]; readonly keywords: readonly string[]; readonly code: string | undefined };

/** Method names that `methodName` can't derive from the path. An empty list means that the route gets no method. */
const names: Readonly<Record<string, readonly string[]>> = {
  "POST /jobs": ["jobs.submit"],
  "POST /jobs/batch": ["jobs.submit_many"],
  "PUT /jobs/{job_id}": ["jobs.update"],
  "DELETE /jobs/{job_id}": ["jobs.cancel"],
  "DELETE /jobs/{job_id}/skip": ["jobs.unskip"],
  "GET /executions/{execution_id}/logs": ["executions.logs", "executions.follow"],
  "POST /schedule-sets": ["schedule_sets.set"],
  "POST /schedule-sets/reset": ["schedule_sets.reset"],
  "GET /job-groups": ["job_groups.get"],
  "POST /dead-letters/redrive": ["dead_letters.redrive_many"],
  "DELETE /dead-letters/{job_id}": ["dead_letters.put_aside"],
  "POST /erasures": ["erasures.start"],
  "POST /operations": ["operations.start"],
  "POST /auth/codes": ["auth.create_code"],
  "POST /auth/password": ["auth.change_password"],
  "POST /users/{user}/code": ["users.create_code"],
  "GET /cluster": ["cluster.status"],
  "GET /cluster/backup/schedule": ["backups.get"],
  "PUT /cluster/backup/schedule": ["backups.schedule"],
  "DELETE /cluster/backup/schedule": ["backups.off"],
  "POST /cluster/key": ["cluster.rotate_key"],
  "POST /cluster/clock/confirm": ["cluster.confirm_clock"],
  "POST /cluster/clock/lower": ["cluster.lower_clock"],
  "POST /cluster/members": ["cluster.add"],
  "DELETE /cluster/members/{member_id}": ["cluster.remove"],
  "POST /cluster/members/{member_id}/promote": ["cluster.promote"],
  "POST /cluster/members/{member_id}/demote": ["cluster.demote"],
  "GET /openapi.json": ["openapi"],
  ...Object.fromEntries(["events", "live", "activity", "forecast", "metrics", "livez", "readyz"].map((name) => [`GET /${name}`, [name]])),
  // These routes get no Python method: they are internal WebSockets, whose protocols change between versions.
  "GET /workers/connect": [],
  "GET /stream": [],
  // No methods for OIDC login, because it needs a person with a browser. Programs use tokens.
  "GET /auth/company": [],
  "POST /auth/company/begin": [],
  "POST /auth/company/finish": [],
};

/**
 * Maps each streaming method to its function in _streams.py. Those functions are written by hand, because the OpenAPI document doesn't
 * describe the items in a stream.
 */
const streams: Readonly<Record<string, string>> = { events: "events", live: "live", "executions.follow": "output" };
const verbs: Readonly<Record<string, string>> = { POST: "create", PUT: "set", DELETE: "remove" };
/** Parameters that the client sets itself, so they don't become method arguments. */
const ownParameters = new Set(["follow", "Last-Event-ID", "Idempotency-Key", "Pawl-Clock"]);
/** Timestamp fields. They are strings in the API, but the client also accepts a datetime. */
const instants = new Set(["at", "from", "to", "start_time"]);
const HEADER = "Generated from Pawl's OpenAPI document by `npm run docs`. Don't edit it.";

export async function openApiDocument(): Promise<OpenApiDocument> {
  const { api } = await face({ ids: () => assert.fail("not called"), get: () => assert.fail("not called") });
  return (await ask(api, "GET", "/api/v1/openapi.json")).json();
}

export function pythonFiles(document: OpenApiDocument): { readonly path: string; readonly text: string }[] {
  const types = new PythonTypes(document.components.schemas);
  const routes = routesOf(document);
  const groups = Map.groupBy(routes, ({ name }) => (name.includes(".") ? name.slice(0, name.indexOf(".")) : ""));
  const named = [...groups.keys()].filter((group) => group !== "");
  const methods = (group: string): string => (groups.get(group) ?? []).map((route) => renderMethod(route, types)).join("\n\n");
  const start = "    def __init__(self, caller: Caller) -> None:\n        self._caller = caller\n";
  const members = named.map((group) => `        self.${group} = ${pascal(group)}Routes(caller)\n`).join("");
  const classes = named.map((group) => `class ${pascal(group)}Routes:\n${start}\n${methods(group)}`);
  const routesText = [routesHead, ...classes, `class Routes:\n${start}${members}\n${methods("")}`].join("\n\n\n");
  const typesHead = `"""The JSON of the API as types. ${HEADER}"""\n\nfrom typing import Any, Literal, Optional, TypedDict, Union`;
  return [
    { path: "clients/python/src/pawl/_routes.py", text: `${routesText}\n` },
    { path: "clients/python/src/pawl/types.py", text: `${[typesHead, ...types.definitions].join("\n\n\n")}\n` },
  ];
}

const routesHead = `"""A method for each route of the API. ${HEADER}"""

# mypy: disable-error-code="no-any-return"

from __future__ import annotations

import builtins
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any, Literal, Optional, Union

from . import _streams, types
from ._caller import UNSET, Call, Caller, fields_body, json_body, key_or_new, seconds_held, segment`;

function routesOf({ paths }: OpenApiDocument): NamedRoute[] {
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([lower, operation]) => {
      const [method, short] = [lower.toUpperCase(), path.replace("/api/v1", "")];
      return (names[`${method} ${short}`] ?? [methodName(method, short)]).map((name) => ({ ...operation, method, path, name }));
    }),
  );
  for (const [name, same] of Map.groupBy(routes, (route) => route.name)) {
    assert.equal(same.length, 1, `several routes would be client.${name}() in Python; name them in test/python/generator.ts`);
  }
  return routes;
}

/** Derives a method name from a route: POST /jobs/{job_id}/pause becomes jobs.pause, and GET /jobs becomes jobs.list. */
function methodName(method: string, path: string): string {
  const [group = "", ...rest] = path.split("/").slice(1);
  const words = rest.filter((part) => !part.startsWith("{"));
  const verb = verbs[method] ?? (rest.length === 0 ? "list" : "get");
  const needsVerb = words.length === 0 || method === "PUT" || method === "DELETE";
  return `${identifier(group)}.${identifier([...(needsVerb ? [verb] : []), ...words].join("_"))}`;
}

function renderMethod(route: NamedRoute, types: PythonTypes): string {
  const typeName = pascal(route.name);
  const all = route.parameters ?? [];
  const { mediaType, schema, isPaged } = successOf(route);
  const isBatch = mediaType === "application/x-ndjson";
  const body = bodyOf(route, types);
  const given = all
    .filter(({ name }) => !ownParameters.has(name) && !(name === "cursor" && (isPaged || isBatch)))
    .filter(({ name }) => !body.keywords.some((keyword) => keyword.startsWith(`${identifier(name)}:`)));
  const where = (place: string): ApiParameter[] => given.filter((parameter) => parameter.in === place);
  const hasKey = all.some(({ name }) => name === "Idempotency-Key");
  const keywords = [
    ...body.keywords,
    ...[...where("query"), ...where("header")].map((parameter) => renderParameter(parameter, typeName, types)),
    ...(hasKey ? ["idempotency_key: Optional[str] = None"] : []),
  ];
  const positional = [...where("path").map(({ name }) => `${identifier(name)}: str`), ...body.positional];
  const path = route.path.replaceAll(/\{(\w+)\}/g, (_, name: string) => `{segment(${identifier(name)})}`);
  const call = [
    `"${route.method}"`,
    `${path.includes("{") ? "f" : ""}"${path}"`,
    ...(where("query").length > 0 ? [`query=${renderDict(where("query").map(({ name }) => name))}`] : []),
    ...(where("header").length > 0 ? [`headers=${renderDict(where("header").map(({ name }) => name))}`] : []),
    ...(body.code === undefined ? [] : [`body=${body.code}`]),
    ...(hasKey ? ["key=key_or_new(idempotency_key)"] : []),
    ...(["jobs.result", "results.create"].includes(route.name) ? ["wait=seconds_held(wait)"] : []),
  ];
  const [returned, code] = readerOf(route, { mediaType, schema, isPaged }, types);
  const parameters = ["self", ...positional, ...(keywords.length > 0 ? ["*", ...keywords] : [])];
  // Write `builtins.list`, because a method named `list` shadows the builtin inside its class.
  const signature = `    def ${route.name.split(".").at(-1)}(${parameters.join(", ")}) -> ${returned}:`.replaceAll(
    "list[",
    "builtins.list[",
  );
  return [wrapLine(signature), docstringOf(route), wrapLine(`        call = Call(${call.join(", ")})`), `        return ${code}`].join(
    "\n",
  );
}

/** Describes all of a route's 2xx responses as one. */
function successOf({ responses, name }: NamedRoute): { mediaType: string; schema: JsonSchema; isPaged: boolean } {
  const successes = Object.entries(responses).flatMap(([status, response]) => (status.startsWith("2") ? [response] : []));
  const bodies = successes.flatMap(({ content = {} }) => Object.entries(content).slice(0, 1));
  const [[mediaType, first] = ["text/plain", { schema: {} }], ...others] = bodies;
  const schema = others.reduce<JsonSchema>((merged, [, other]) => mergeSchemas(merged, other.schema, name), first.schema);
  return { mediaType, schema, isPaged: "Link" in (successes[0]?.headers ?? {}) && schema.type === "array" };
}

/** Objects are merged, because a union of TypedDicts would reject code that reads a field of only one of them. */
function mergeSchemas(a: JsonSchema, b: JsonSchema, route: string): JsonSchema {
  if (isDeepStrictEqual(a, b)) return a;
  assert.ok(a.$ref === undefined && b.$ref === undefined, `can't merge the responses of ${route}; see test/python/generator.ts`);
  if (a.enum && b.enum) return { enum: [...new Set([...a.enum, ...b.enum])] };
  if (!a.properties || !b.properties) return { anyOf: [a, b] };
  const properties = { ...a.properties };
  for (const [field, schema] of Object.entries(b.properties)) properties[field] = mergeSchemas(properties[field] ?? schema, schema, route);
  return { type: "object", properties, required: a.required?.filter((field) => b.required?.includes(field)) ?? [] };
}

function readerOf(
  { name }: NamedRoute,
  { mediaType, schema, isPaged }: { mediaType: string; schema: JsonSchema; isPaged: boolean },
  types: PythonTypes,
): [returned: string, code: string] {
  const stream = streams[name];
  if (stream !== undefined) return ["Iterator[dict[str, Any]]", `_streams.${stream}(self._caller, call)`];
  if (isPaged) return [`Iterator[${types.qualified(schema.items ?? {}, `${pascal(name)}Item`)}]`, "self._caller.pages(call)"];
  if (mediaType === "application/json") return [types.qualified(schema, `${pascal(name)}Response`), "self._caller.json(call)"];
  if (mediaType === "application/octet-stream") return ["Iterator[bytes]", "_streams.download(self._caller, call)"];
  if (mediaType === "application/x-ndjson") {
    const lines = schema.anyOf?.filter((line) => line.required?.includes("line") === true) ?? [];
    return [`list[${types.qualified({ anyOf: lines }, `${pascal(name)}Line`)}]`, "_streams.batch(self._caller, call, jobs)"];
  }
  assert.match(mediaType, /^text\/(plain|html)/, `the Python client can't read what ${name} returns; see test/python/generator.ts`);
  return ["str", "self._caller.text(call)"];
}

/** A body with a named schema becomes one argument. The fields of any other body become keyword arguments. */
function bodyOf({ requestBody, name }: NamedRoute, types: PythonTypes): BodyCode {
  const [mediaType, content] = Object.entries(requestBody?.content ?? {})[0] ?? [];
  if (content === undefined) return { positional: [], keywords: [], code: undefined };
  const { properties, required = [] } = content.schema;
  if (properties === undefined) {
    const type = types.qualified(content.schema, `${pascal(name)}Request`);
    if (mediaType === "application/x-ndjson") return { positional: [`jobs: Iterable[${type}]`], keywords: [], code: undefined };
    return { positional: [`body: ${type}`], keywords: [], code: "json_body(body)" };
  }
  const fields = Object.entries(properties).map(([field, schema]) => {
    const type = withDatetime(name, field, types.qualified(schema, pascal(name) + pascal(field)));
    if (required.includes(field)) return { field, isAlways: true, keyword: `${identifier(field)}: ${type}` };
    const isNullable = type.startsWith("Optional[");
    return { field, isAlways: isNullable, keyword: `${identifier(field)}: ${isNullable ? `${type} = UNSET` : `Optional[${type}] = None`}` };
  });
  const always = renderDict(fields.filter(({ isAlways }) => isAlways).map(({ field }) => field));
  const optional = renderDict(fields.filter(({ isAlways }) => !isAlways).map(({ field }) => field));
  return { positional: [], keywords: fields.map(({ keyword }) => keyword), code: `fields_body(${always}, ${optional})` };
}

function renderParameter({ name, schema, required }: ApiParameter, typeName: string, types: PythonTypes): string {
  const plain = withDatetime("", name, types.qualified(schema, typeName + pascal(name)));
  const type = /^Literal\[("true"|"false"|, )+\]$/.test(plain) ? "bool" : plain;
  return `${identifier(name.toLowerCase())}: ${required === true ? type : `Optional[${type}] = None`}`;
}

function withDatetime(route: string, name: string, type: string): string {
  // In a leadership transfer, `to` is a member id rather than a time.
  return type === "str" && instants.has(name) && !["cluster.transfer", "backups.schedule"].includes(route) ? "Union[str, datetime]" : type;
}

function renderDict(fields: readonly string[]): string {
  return `{${fields.map((field) => `"${field}": ${identifier(field.toLowerCase())}`).join(", ")}}`;
}

function docstringOf({ method, path, summary = "" }: NamedRoute): string {
  const lines = summary.replaceAll(/["\\]/g, "\\$&").match(/\S.{0,127}(?=\s|$)/g) ?? [];
  return [`        """${method} ${path}\n`, ...lines.map((line) => `        ${line}`), '        """'].join("\n");
}
