// A deleted job whose run hasn't started is stored once from state version 9. Nobody can tell that from what version 8 stores.

import assert from "node:assert/strict";
import { test } from "node:test";
import { introducedIn } from "../../src/base/state-versions.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { queriesOf } from "../cluster/answering.ts";
import { Cluster } from "../planner/operating.ts";
import { at, HOUR, NOON, spec } from "./machine.ts";

const kinds: Readonly<Record<string, Partial<JobSpec>>> = {
  plain: {},
  labelled: { labels: { user: "7" }, payload: { to: "ann" }, owner: "bob" },
  kept: { keep: { completedMs: HOUR, failedMs: HOUR } },
};
const ways: Readonly<Record<string, (cluster: Cluster) => unknown>> = {
  "by its id": (cluster) => cluster.change({ kind: "cancel", jobId: "job", running: "leave" }),
  "in bulk": (cluster) => cluster.finish(cluster.begin({ action: "cancel", select: {} })),
  finally: (cluster) => cluster.finish(cluster.begin({ action: "cancel", select: {}, final: true })),
  "after a pause": async (cluster) => {
    cluster.machine.fire("job", 0);
    for (const action of ["pause", "cancel"] as const) await cluster.finish(cluster.begin({ action, select: {} }));
  },
  "after a change": (cluster) => {
    cluster.machine.fire("job", 0);
    cluster.change({ kind: "pause", jobId: "job" });
    cluster.change({ kind: "cancel", jobId: "job", running: "leave" });
  },
};

async function deleted(version: number, more: Partial<JobSpec>, remove: (cluster: Cluster) => unknown) {
  const cluster = new Cluster();
  const { machine } = cluster;
  machine.entry([{ kind: "raiseVersion", to: version }]);
  machine.create("job", spec(at(NOON), {}, more), NOON);
  machine.clockMs += 1_000;
  const after = machine.state.events.newest();
  await remove(cluster);
  const queries = queriesOf(machine);
  const seen = await Promise.all([
    queries.answer({ kind: "job", jobId: "job" }),
    queries.answer({ kind: "jobs", filter: { status: "cancelled" }, limit: 10 }),
    queries.answer({ kind: "job_counts", filter: { label: { key: "user", value: "7" } }, byStatus: "all" }),
    queries.answer({ kind: "executions", filter: { jobId: "job" }, limit: 10 }),
    queries.answer({ kind: "executions", filter: {}, limit: 10 }),
    queries.answer({ kind: "events", after, limit: 100 }),
    queries.answer({ kind: "operations" }),
  ]);
  const isListed = machine.cold.get(coldKeys.unfiledJob("job")) !== undefined;
  assert.equal(machine.restarted().state.hash().hash, machine.state.hash().hash);
  return { isListed, seen: [...seen, machine.state.jobs.pool.count, machine.create("job", spec(at(NOON + HOUR)), NOON + HOUR)] };
}

for (const [way, remove] of Object.entries(ways)) {
  test(`a due job that is deleted ${way} looks as it did, and leaves nothing to file`, async () => {
    for (const more of Object.values(kinds)) {
      const before = await deleted(introducedIn.shortDeletions - 1, more, remove);
      const now = await deleted(introducedIn.shortDeletions, more, remove);
      assert.deepEqual(now.seen, before.seen);
      assert.deepEqual([before.isListed, now.isListed], [true, false]);
    }
  });
}
