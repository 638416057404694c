// Tests the routes that accept ?consistency=stale. They must work without a majority and report how old their data is. Also checks that the
// client knows which routes these are.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { stalePathOf } from "../../src/client/stale-reads.ts";
import { ask, face, type Face } from "./harness.ts";

const HINT = "?consistency=stale";

/** Creates an API that has one resource of each kind but no quorum. `pathOf` inserts the resources' ids into a route's path. */
async function withoutMajority(): Promise<Face & { readonly pathOf: (template: string) => string }> {
  const own = await face();
  const { api, backend } = own;
  backend.vault.take(["k".repeat(43)]);
  await ask(api, "POST", "/api/v1/jobs", { job_id: "x", job_type: "noop", schedule: { every: "PT1H" } });
  await ask(api, "POST", "/api/v1/jobs", { job_id: "default:noop:x:0", job_type: "noop", schedule: { every: "PT1H" } });
  await ask(api, "POST", "/api/v1/users", { name: "x" });
  await ask(api, "PUT", "/api/v1/secrets/x", { value: "a value of some length" });
  await ask(api, "PUT", "/api/v1/queues/x", { weight: 2 });
  await ask(api, "PUT", "/api/v1/calendars/x", { weekend: ["SUN"] });
  const operation = (await ask(api, "POST", "/api/v1/operations", { action: "pause", select: {}, all: true })).json().operation_id;
  const execution = { jobId: "x", jobType: "noop", kind: "scheduled", scheduledAtMs: 1, status: "running", attempt: 1 } as const;
  backend.executions.set("c-1", { ...execution, executionId: "c-1" });
  backend.outputs.set("c-1", []);
  backend.graph = { nodes: [], edges: [], more: 0 };
  const query = backend.query.bind(backend);
  backend.query = (request, consistency) => {
    return consistency === "stale" ? query(request, consistency) : Promise.reject(new PawlError("no_quorum", "no majority"));
  };
  const pathOf = (template: string): string => {
    return template
      .replace(/job-groups$/, "$&?job_type=noop&key=x")
      .replace("{operation_id}", operation)
      .replace("{execution_id}", "c-1")
      .replace(/\{\w+\}/, "x");
  };
  return { ...own, pathOf };
}

test("every quorum read has a stale variant that reports its age", async () => {
  const { api, pathOf } = await withoutMajority();
  const endless = ["/api/v1/events", "/api/v1/live"];
  const backup = "/api/v1/cluster/backup";
  assert.equal(stalePathOf(backup), undefined, "the client must not fall back to a stale backup");
  for (const route of api.routes.filter(({ method, path }) => method === "GET" && !endless.includes(path) && path !== backup)) {
    const path = pathOf(route.path);
    const takesStale = "consistency" in route.query.properties;
    assert.equal(stalePathOf(path) !== undefined, takesStale, `the client and the server disagree about ${path}`);
    // Skip the logs routes: output isn't part of the replicated state, so staleness doesn't apply to it.
    if (path.endsWith("/logs")) continue;
    const fresh = await ask(api, "GET", path);
    assert.equal(fresh.statusCode === 503, takesStale || path.endsWith("/result"), path);
    if (!takesStale) continue;
    assert.ok(fresh.json().detail.endsWith(HINT), path);
    const stale = await ask(api, "GET", path + (path.includes("?") ? HINT.replace("?", "&") : HINT));
    assert.deepEqual([stale.statusCode, stale.headers["pawl-staleness-ms"]], [200, "7"], `${path}: ${stale.body}`);
  }
});

test("multi-read queries can be stale too", async () => {
  const { api } = await withoutMajority();
  assert.equal((await ask(api, "GET", `/api/v1/jobs/x/why${HINT}&at=09:00`)).statusCode, 200);
  const listed = await ask(api, "GET", `/api/v1/executions/c-1/logs${HINT}`);
  assert.equal(listed.statusCode, 200);
});

test("a change that has to read first doesn't suggest a stale read", async () => {
  const { api } = await withoutMajority();
  const response = await ask(api, "POST", "/api/v1/nodes/n1/drain", {});
  assert.deepEqual([response.statusCode, response.json().detail], [503, "no majority"]);
});
