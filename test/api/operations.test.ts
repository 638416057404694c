// The API for bulk operations on jobs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, face, type Face, type Method } from "./harness.ts";

type ApiResult = { readonly status: number; readonly body: Record<string, unknown> };

async function call({ api }: Face, method: Method, path: string, body?: unknown): Promise<ApiResult> {
  const response = await ask(api, method, `/api/v1/operations${path}`, body);
  return { status: response.statusCode, body: response.json() };
}

test("an operation starts with its selector, reports its status, and can be cancelled", async () => {
  const own = await face();
  const select = { namespace: "prod", labels: { team: "a" }, status: "scheduled", job_type: "http" };
  const started = await call(own, "POST", "", { action: "pause", select, rate: 1_000 });
  const { operation_id: id, ...told } = started.body;
  assert.deepEqual(
    [started.status, told],
    [
      202,
      {
        action: "pause",
        select,
        dry_run: false,
        rate: 1_000,
        status: "running",
        reason: null,
        began_by: "admin",
        began_at: "1970-01-01T00:00:00.001Z",
        ended_at: null,
        done: 0,
        refused: 0,
        left: 0,
        refusals: [],
      },
    ],
  );
  const [change] = own.backend.changes;
  assert.deepEqual(change?.change.kind === "operate" && change.change.select, {
    namespace: "prod",
    labels: { team: "a" },
    status: "scheduled",
    jobType: "http",
  });
  assert.deepEqual((await call(own, "GET", "")).body, [started.body]);
  assert.deepEqual(await call(own, "GET", `/${String(id)}`), { status: 200, body: started.body });
  const { body } = await call(own, "POST", `/${String(id)}/cancel`);
  assert.deepEqual([body["status"], body["reason"]], ["cancelled", "cancelled by admin"]);
});

test("invalid requests, and those that would hit all jobs by mistake, are rejected", async () => {
  const own = await face();
  const table: readonly (readonly [object, number, string])[] = [
    [{ action: "pause", select: {} }, 422, "select"],
    [{ action: "cancel", select: { labels: {} } }, 422, "select.labels"],
    [{ action: "redrive", select: { last_status: "failed" } }, 422, "select.last_status"],
    [{ action: "trigger", select: { paused: false } }, 422, "select"],
    [{ action: "pause", select: { queue: "a", paused: false } }, 422, "select.paused"],
    [{ action: "cancel", select: { alerts: false } }, 422, "select"],
    [{ action: "pause", select: { queue: "a", recurring: false } }, 422, "select.recurring"],
    [{ action: "cancel", select: { search: "" } }, 400, "select.search"],
    [{ action: "cancel", select: { search: "a\nb" } }, 400, "select.search"],
    [{ action: "pause" }, 400, "select"],
    [{ action: "pause", select: { label: "team=a" } }, 400, "select.label"],
    [{ action: "stop", select: {}, all: true }, 400, "action"],
    [{ action: "pause", select: {}, all: true, rate: 0 }, 400, "rate"],
    [{ action: "pause", select: {}, all: true, running: "cancel" }, 422, "running"],
  ];
  for (const [body, status, field] of table) {
    const result = await call(own, "POST", "", body);
    assert.deepEqual([result.status, result.body["field"]], [status, field], JSON.stringify(body));
  }
  assert.equal(own.backend.changes.length, 0);
  assert.equal((await call(own, "POST", "", { action: "pause", select: {}, all: true })).status, 202);
  for (const id of ["99", "0", "x"]) assert.equal((await call(own, "GET", `/${id}`)).status, 404);
});
