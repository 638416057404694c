// The OpenAPI document as a client generator sees it: named schemas, headers, the server URL and accepted values.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TSchema } from "typebox";
import { Value } from "typebox/value";
import { PawlError } from "../../src/base/errors.ts";
import { realSystem } from "../../src/system.ts";
import { noopExecutor } from "../../src/worker/noop.ts";
import { parseRequest } from "../../src/worker/request.ts";
import { parseCommand } from "../../src/worker/shell/command.ts";
import { ask, face } from "./harness.ts";

type Parameter = { readonly in: string; readonly name: string };
type Operation = {
  readonly parameters?: readonly Parameter[];
  readonly responses: Readonly<Record<string, { readonly headers?: object }>>;
};
type Document = {
  readonly servers: readonly { readonly url: string }[];
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, { readonly properties: Readonly<Record<string, object>> }>> };
};

async function document(): Promise<Document> {
  const { api } = await face();
  return (await ask(api, "GET", "/api/v1/openapi.json", undefined, { host: "pawl.example:7500" })).json();
}

test("every named schema is referenced, and none is also inlined", async () => {
  const { components, paths, servers } = await document();
  assert.deepEqual(servers, [{ url: "http://pawl.example:7500" }]);
  const text = JSON.stringify({ paths, components });
  const unused = Object.keys(components.schemas).filter((name) => !text.includes(`"#/components/schemas/${name}"`));
  assert.deepEqual(unused, []);
  const inline = Object.entries(paths).filter(([, methods]) => JSON.stringify(methods).includes('"scheduled_at":'));
  assert.deepEqual(
    inline.map(([path]) => path),
    [],
  );
});

test("enums list the accepted values", async () => {
  const { components } = await document();
  assert.deepEqual(components.schemas["NewJob"]?.properties["overlap"], { enum: ["allow", "skip", "queue", "cancel_running"] });
});

test("each job type's payload schema matches what its executor accepts", async () => {
  const { components } = await document();
  const { NewJob, JobChange, Job, HttpPayload, ShellPayload, NoopPayload } = components.schemas;
  for (const schema of [NewJob, JobChange, Job]) assert.match(JSON.stringify(schema?.properties["payload"]), /schemas\/HttpPayload/);
  const executors = { http: parseRequest, shell: parseCommand, noop: noopExecutor(realSystem).validate };
  const url = "http://127.0.0.1/";
  const cases: readonly (readonly [keyof typeof executors, object | undefined, object, boolean])[] = [
    ["http", HttpPayload, { url, method: "PUT", headers: { a: "b" }, body: { n: 1 }, expected_status: [200, 404] }, true],
    ["http", HttpPayload, { url, expected_status: 204, body: "text" }, true],
    ["http", HttpPayload, { method: "GET" }, false],
    ["http", HttpPayload, { url, expected_status: 100 }, false],
    ["http", HttpPayload, { url, headers: { a: 1 } }, false],
    ["http", HttpPayload, { url, argv: ["a"] }, false],
    ["shell", ShellPayload, { argv: ["cat", "-n"], env: { A: "b" }, cwd: "/", stdin: "x" }, true],
    ["shell", ShellPayload, { command: "cat | wc" }, true],
    ["shell", ShellPayload, { argv: [] }, false],
    ["shell", ShellPayload, { command: "a", env: { A: 1 } }, false],
    ["noop", NoopPayload, { duration_ms: 5, fail: 2, data: "x" }, true],
    ["noop", NoopPayload, { duration_ms: -1 }, false],
    ["noop", NoopPayload, { fail: "yes" }, false],
  ];
  for (const [type, form, value, fits] of cases) {
    const what = `${type} ${JSON.stringify(value)}`;
    assert.equal(Value.Check(form as TSchema, value), fits, what);
    if (fits) executors[type](value);
    else assert.throws(() => executors[type](value), PawlError, what);
  }
});

test("headers that callers need are documented", async () => {
  const { paths } = await document();
  const headers = (path: string, method: string): string[] =>
    (paths[path]?.[method]?.parameters ?? []).filter((each) => each.in === "header").map(({ name }) => name);
  assert.ok(headers("/api/v1/jobs", "post").includes("Idempotency-Key"));
  assert.ok(!headers("/api/v1/jobs", "get").includes("Idempotency-Key"));
  assert.deepEqual(
    headers("/api/v1/jobs/{job_id}", "put").filter((name) => name === "If-Match"),
    ["If-Match"],
  );
  assert.deepEqual(headers("/api/v1/events", "get"), ["Last-Event-ID"]);
  const responseHeaders = paths["/api/v1/jobs"]?.["get"]?.responses["200"]?.headers ?? {};
  assert.deepEqual(Object.keys(responseHeaders), ["Link", "Pawl-Staleness-Ms"]);
});
