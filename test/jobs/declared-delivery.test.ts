// A worker's declaration of at-most-once marks a run only from state version 8 (H16.2).

import assert from "node:assert/strict";
import { test } from "node:test";
import { submittableTypes } from "../../src/jobs/abilities.ts";
import { isAtMostOnce } from "../../src/jobs/delivery.ts";
import { Cluster, offer, worker } from "../cluster/callcluster.ts";

test("before that, the declaration is an ordinary type, as it is for a member of 0.7.0", () => {
  const types = ["pay", "pay~atMostOnce"];
  const seen = [7, 8].map((version) => {
    const cluster = new Cluster(version);
    cluster.call({ worker: { ...worker, offer: { ...offer, types } } });
    cluster.assign("a", { jobType: "pay" });
    const { state } = cluster.machine;
    return [isAtMostOnce(state, cluster.machine.only("a")), submittableTypes(state, types)];
  });
  assert.deepEqual(seen, [
    [false, types],
    [true, ["pay"]],
  ]);
});
