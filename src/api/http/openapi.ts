// Adapts the OpenAPI document for client generators. Replaces repeated schemas with named ones, and adds headers and the server URL.

import type { TSchema } from "typebox";
import { payloadForms } from "../../worker/payload-schemas.ts";
import * as answers from "../answers.ts";
import { PREFIX, type Route } from "../registry.ts";
import * as schemas from "../schemas.ts";
import { takeResponse, takeRequest } from "../workers/take-schemas.ts";

type Json = { readonly [name: string]: unknown };

const memberList = answers.cluster.properties.members;

/** If one schema contains another, list the outer one first. */
const named: Readonly<Record<string, TSchema>> = {
  NewJob: schemas.newJob,
  JobChange: schemas.jobChange,
  Job: answers.job,
  JobSummary: answers.jobs.items,
  Execution: answers.execution,
  Cluster: answers.cluster,
  Member: memberList.items,
  NewMember: schemas.newMember,
  Node: answers.nodes.items,
  Queue: answers.queue,
  QueueChange: schemas.queueChange,
  Output: answers.outputs.items,
  Problem: answers.problem,
  SchedulePreview: schemas.preview,
  SchedulePreviews: answers.previews,
  Schedule: schemas.schedule,
  Retry: schemas.newJob.properties.retry,
  Misfire: schemas.newJob.properties.misfire,
  Placement: schemas.newJob.properties.placement,
  Resources: schemas.newJob.properties.resources,
  DependsOn: schemas.dependsOn,
  Alert: schemas.alert,
  DeadLetter: answers.deadLetters.items,
  AlertState: answers.alerts.items,
  JobGraph: answers.graph,
  TakeRequest: takeRequest,
  TakeAnswer: takeResponse,
  TakenAttempt: takeResponse.properties.attempts.items,
};

const payloadName = (type: string): string => `${type.slice(0, 1).toUpperCase()}${type.slice(1)}Payload`;
const payloads = Object.fromEntries(Object.entries(payloadForms).map(([type, form]) => [payloadName(type), form]));
const payload = {
  description: "Depends on job_type. A plugin defines its own payload",
  anyOf: [...Object.keys(payloads).map((name) => ({ $ref: `#/components/schemas/${name}` })), {}],
};

const staleness = { schema: { type: "integer" }, description: "With consistency=stale: the maximum age of the data" };
const next = { schema: { type: "string" }, description: 'The next page as <URL>; rel="next". Absent on the last page' };
const key = "Makes a change safe to retry: it is applied once, and the first response is replayed for about a day";
const age = "max-age=5 accepts a shared response up to five seconds old. Useful for polling";
const lastEventId = "The id of the last event received. The stream resumes after it";

/** `document` is the output of @fastify/swagger. `url` is the base URL that the caller used. */
export function refineDocument(document: object, routes: readonly Route[], url: string): object {
  const names = new Map(Object.entries(named).map(([name, schema]) => [canonicalJson(simplify(schema)), name]));
  const shared = Object.entries(named).map(([name, schema]) => [name, withPayload(withInnerRefs(simplify(schema), names) as Json)]);
  const { paths, components, ...rest } = simplify(document) as { paths: Record<string, Record<string, Json>>; components: Json };
  const described = Object.entries(paths).map(([path, methods]) => [
    path,
    Object.fromEntries(
      Object.entries(methods).map(([method, operation]) => {
        const route = routes.find((each) => each.path === path && each.method.toLowerCase() === method);
        return [method, withHeaders(withRefs(operation, names) as Json, route)];
      }),
    ),
  ]);
  return {
    ...rest,
    servers: [{ url }],
    paths: Object.fromEntries(described),
    components: { ...components, schemas: { ...Object.fromEntries(shared), ...payloads } },
  };
}

function withPayload(schema: Json): Json {
  const properties = schema["properties"] as Json | undefined;
  return properties?.["payload"] === undefined ? schema : { ...schema, properties: { ...properties, payload } };
}

/** Converts a schema to plain JSON, using only keywords that client generators support. Drops `unlisted` fields. */
function simplify(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(simplify);
  if (typeof value !== "object" || value === null) return value;
  const { patternProperties, ...fields } = value as Json;
  const listed = Object.entries(fields).filter(([, field]) => (field as Json | null | undefined)?.["deprecated"] !== true);
  const out = Object.fromEntries(listed.map(([name, field]) => [name, simplify(field)]));
  if ("const" in out) {
    out["enum"] = [out["const"]];
    delete out["const"];
  }
  // Generators expect maps to use additionalProperties.
  if (typeof patternProperties === "object" && patternProperties !== null) {
    out["additionalProperties"] = simplify(Object.values(patternProperties)[0]);
  }
  return out;
}

/** Serializes with sorted keys, so equal schemas give equal strings. */
function canonicalJson(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => {
    if (typeof part !== "object" || part === null || Array.isArray(part)) return part;
    return Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}

function withRefs(value: unknown, names: ReadonlyMap<string, string>): unknown {
  if (typeof value !== "object" || value === null) return value;
  const name = names.get(canonicalJson(value));
  return name === undefined ? withInnerRefs(value, names) : { $ref: `#/components/schemas/${name}` };
}

function withInnerRefs(value: unknown, names: ReadonlyMap<string, string>): unknown {
  if (Array.isArray(value)) return value.map((each) => withRefs(each, names));
  return Object.fromEntries(Object.entries(value as Json).map(([field, each]) => [field, withRefs(each, names)]));
}

const JOB = `${PREFIX}/jobs/{job_id}`;
const ifMatch = "The ETag or revision that the change is based on. Returns 412 if the job has changed since";
const version = { description: "The version of the definition, for If-Match", schema: { type: "string" } };
const clock =
  "The reading of your clock from which you counted schedule_time, in milliseconds since 1970. A single node that distrusts its " +
  "machine's clock then counts from its own time. If only some lines of a batch are meant, add a digit for each line: `; lines=101`";
const TIMED = /^(?:POST .*\/v1\/jobs(?:\/batch|\/\{job_id\}\/signal)?|PUT .*\/jobs\/\{job_id\})$/;

function withHeaders(operation: Json, route: Route | undefined): Json {
  if (route === undefined) return operation;
  const schema = { type: "string" };
  const header = (name: string, description: string): Json => ({ in: "header", name, required: false, schema, description });
  const requestHeaders = [
    ...(route.change ? [header("Idempotency-Key", key)] : []),
    ...(route.path === JOB && route.method === "PUT" ? [header("If-Match", ifMatch)] : []),
    ...(TIMED.test(`${route.method} ${route.path}`) ? [header("Pawl-Clock", clock)] : []),
    ...(route.isShared === true ? [header("Cache-Control", age)] : []),
    ...(route.contentType === "text/event-stream" ? [header("Last-Event-ID", lastEventId)] : []),
  ];
  const query = route.query.properties;
  const responseHeaders = {
    ...("cursor" in query && route.method === "GET" ? { Link: next } : {}),
    ...(route.path === JOB && route.method === "GET" ? { ETag: version } : {}),
    ...("consistency" in query ? { "Pawl-Staleness-Ms": staleness } : {}),
  };
  const responses = operation["responses"] as Readonly<Record<string, Json>>;
  const entries = Object.entries(responses).map(([status, response]) => {
    return [
      status,
      status.startsWith("2") && Object.keys(responseHeaders).length > 0 ? { ...response, headers: responseHeaders } : response,
    ];
  });
  const parameters = [...((operation["parameters"] as unknown[] | undefined) ?? []), ...requestHeaders];
  const isOptional = route.revised?.(undefined) !== undefined;
  const body = isOptional ? { requestBody: { ...(operation["requestBody"] as Json), required: false } } : {};
  return { ...operation, ...body, ...(parameters.length === 0 ? {} : { parameters }), responses: Object.fromEntries(entries) };
}
