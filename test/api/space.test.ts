// The routes that free disk space (H49): what they refuse, and what they propose.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { EarlyRemoval } from "../../src/jobs/finished/space.ts";
import { fakeCluster } from "./fakebackend.ts";
import { ask, face } from "./harness.ts";

type Post = (path: string, body: object) => Promise<Record<string, unknown>>;

async function watched(differing?: string): Promise<{ post: Post; proposed: EarlyRemoval[] }> {
  const { api, backend } = await face();
  const [proposed, query] = [[] as EarlyRemoval[], backend.query.bind(backend)];
  backend.change = async (change) => ({ status: "changed", index: change.kind === "free_space" ? proposed.push(change.freeing) : 0 });
  backend.query = async (...asked) => {
    const answered = await query(...asked);
    if (asked[0].kind !== "cluster" || differing === undefined) return answered;
    const findings = [{ code: "settings_differ", class: "warning", subject: differing, text: "it differs", command: "" } as const];
    return { ...answered, answer: { kind: "cluster", cluster: { ...fakeCluster, health: { judgedBy: "n1", members: [], findings } } } };
  };
  return { post: async (path, body) => (await ask(api, "POST", `/api/v1/cluster/space/${path}`, body)).json(), proposed };
}

test("a dry run and a wrong day change nothing, and a drop with many ranges takes several entries", async () => {
  const { post, proposed } = await watched();
  for (const through of ["2026-02-30", "2026-13-01", "2062-10-04", "2026-10-04T00:00:00Z", "yesterday", "", 7, undefined]) {
    const { code, field } = await post("free", { through });
    assert.deepEqual([code, field], ["invalid", "through"], String(through));
  }
  const planned = { through: "2026-10-04", jobs: 8_001, bytes: 1, kept: 8_000 };
  assert.deepEqual(await post("free", { through: "today", dry_run: true }), { status: "dry_run", ...planned });
  assert.equal(proposed.length, 0);
  assert.deepEqual(await post("free", { through: "2026-10-04" }), { status: "dropped", ...planned });
  assert.equal(proposed.map((each) => each.what === "bodies" && each.ranges.length).join(), "8000,1");
});

test("retention catches up, unless it is a dry run or the members disagree on how long to keep", async () => {
  const { post, proposed } = await watched("worker.slots");
  assert.deepEqual(await post("expire", { dry_run: true }), { status: "dry_run", today: "2026-10-04", through: "2026-09-03", days: 9 });
  await post("expire", {});
  assert.deepEqual(proposed, [{ what: "days", throughDay: 20_699 }]);
  const differing = await watched("history.retention_days");
  assert.deepEqual([(await differing.post("expire", {}))["code"], differing.proposed], ["conflict", []]);
});
