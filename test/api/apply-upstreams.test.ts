// An apply's steps come some time after its plan, and another job may have taken an id meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createNode } from "../../src/index.ts";
import { temporaryFolder } from "../support/processes.ts";

type Plan = { readonly results: readonly { readonly at: number; readonly plan: { readonly fingerprint: string } }[] };

test("H25i: a new job doesn't follow a stranger that has taken its upstream job's id", async (t) => {
  const node = await createNode({ dataDir: temporaryFolder(t, () => node.stop()) });
  const { jobs, request } = node.client;
  async function post<T>(action: string, body: object): Promise<T> {
    return JSON.parse((await request({ method: "POST", path: `/api/v1/apply/mine/${action}`, body })).text) as T;
  }
  const definitions = [
    { job_id: "first", job_type: "noop", schedule: { cron: "@yearly" } },
    { job_id: "second", job_type: "noop", depends_on: [{ job_id: "first" }] },
  ];
  const items = definitions.map((definition) => ({ kind: "job", name: definition.job_id, definition }));
  const { results } = await post<Plan>("plan", { items });
  await jobs.submit({ job_id: "first", job_type: "noop", schedule: { cron: "@daily" } });
  const begun = await post<{ apply_id: number }>("begin", { planned_on: 0 });
  const steps = results.map(({ at, plan }) => ({ ...items[at], fingerprint: plan.fingerprint }));
  const { failed } = await post<{ failed: unknown[] }>("steps", { apply_id: begun.apply_id, items: steps });
  assert.equal(failed.length, 2, JSON.stringify(failed));
  await assert.rejects(jobs.get("second"), { code: "not_found" });
});
