// How `pawl cluster grow` parses its job count, and how `pawl cluster status` shows the limit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseJobCount, jobsLine } from "../../src/cli/commands/cluster-status.ts";
import type { Cluster, ClusterMember } from "../../src/client/index.ts";

test("the number of jobs is given in millions or in full", () => {
  assert.deepEqual(["50M", "12.5m", "50000000", "100_000_000"].map(parseJobCount), [50_000_000, 12_500_000, 50_000_000, 100_000_000]);
  for (const text of ["", "50", "101M", "-20M", "5e7", "50 M", "50G", "20000000.5"]) {
    assert.throws(() => parseJobCount(text), { code: "invalid", message: /^--jobs: expected a number of jobs from 10M to 100M/ }, text);
  }
});

test("the status shows the limit, and member capacities if they differ", () => {
  const line = (...capacities: (number | null)[]): string | undefined => {
    const members = capacities.map((capacity, at) => ({ id: `n${at + 1}`, job_capacity: capacity }) as ClusterMember);
    return jobsLine({ jobs: 1_200, jobs_max: 10_000_000, members } as Cluster);
  };
  assert.equal(line(10_000_000, null), "jobs: 1,200 of 10,000,000");
  assert.equal(line(50_000_000, null, 10_000_000), "jobs: 1,200 of 10,000,000; n1 has room for 50,000,000, n3 has room for 10,000,000");
});
