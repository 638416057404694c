// A new job behind a backlog that is being cancelled or paused (H22m), with the real planner and state.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import { StoppedJobs } from "../../src/cluster/answers/search/stopped-jobs.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { limits } from "../../src/limits.ts";
import { planLimits } from "../../src/limits/planning.ts";
import { at, spec } from "../jobs/machine.ts";
import { key, Shop } from "./shop.ts";

/** More than a plan can sort out, or take from a key's backlog. */
const BACKLOG = limits.openKeyLinesMax + planLimits.splits + 2_000;

class Campaign extends Shop {
  /** The backlog waits in its line, because the only slot is taken. `keyOf` gives each of its jobs a key. */
  constructor(count: number, keyOf?: (number: number) => string) {
    super({ version: NEWEST_STATE_VERSION, jobsMax: BACKLOG + 100 });
    this.add("busy", 1, {});
    this.leader.settle();
    (this.leader.planner ?? assert.fail()).withheld.stops = new StoppedJobs(this.machine.state, undefined, () => 0);
    for (let from = 0; from < count; from += 1_000) {
      const writer = new BulkWriter();
      for (let number = from; number < Math.min(count, from + 1_000); number++) {
        writer.add(`mail.${number}`, spec(at(this.machine.clockMs), keyOf && key(keyOf(number))));
      }
      this.change({ kind: "create_many", batch: writer.take() });
      this.leader.settle();
    }
    this.leader.pass(1);
  }

  stop(action: "cancel" | "pause", prefix = "mail."): void {
    this.change({ kind: "operate", action, select: { prefix } });
  }

  /** Its policies are those of the backlog. */
  enqueue(jobId: string, keyName?: string): void {
    this.change({ kind: "create", jobId, spec: spec(at(this.machine.clockMs), keyName === undefined ? {} : key(keyName)) });
  }

  /** Frees the slot, and returns the job that the next plan starts. */
  next(): string | undefined {
    const [before, results] = [this.starts.length, this.machine.resultsOf(this.running(), "completed")];
    this.leader.apply(this.leader.plan(results), results);
    return this.starts[before];
  }

  nextWithin(plans: number): string | undefined {
    let started: string | undefined;
    for (let left = plans; left > 0 && started === undefined; left--) started = this.next();
    return started;
  }
}

for (const action of ["cancel", "pause"] as const) {
  test(`H22m: new jobs start at once and in order behind a backlog that a ${action} has yet to reach`, () => {
    const campaign = new Campaign(4 * planLimits.withholds);
    campaign.stop(action);
    for (const jobId of ["first", "second"]) campaign.enqueue(jobId);
    assert.deepEqual([campaign.next(), campaign.next()], ["first", "second"]);
  });
}

test("H22m: a job that was created during one cancellation doesn't hide the one that follows the next", () => {
  const campaign = new Campaign(10);
  campaign.stop("cancel");
  campaign.add("letter", 3 * planLimits.withholds, { timeoutMs: 60_000 });
  for (let plans = 0; plans < 3; plans++) campaign.leader.settle();
  campaign.stop("cancel", "letter.");
  campaign.enqueue("new");
  assert.equal(campaign.next(), "new");
});

test("H22m: an older job that isn't selected goes first once it is found", () => {
  const campaign = new Campaign(100);
  campaign.enqueue("old");
  campaign.leader.pass(1);
  campaign.stop("cancel");
  campaign.enqueue("new");
  assert.deepEqual([campaign.next(), campaign.next(), campaign.nextWithin(3)], ["old", "new", undefined]);
});

test("H22m: a new job waits only for the earlier jobs with its key that stay", () => {
  const campaign = new Campaign(BACKLOG, (number) => `user-${number}`);
  campaign.enqueue("kept", "friend");
  campaign.leader.settle();
  campaign.leader.pass(1);
  campaign.stop("cancel");
  campaign.enqueue("behind", "friend");
  campaign.enqueue("stranger", "nobody");
  campaign.enqueue("customer", `user-${BACKLOG - 1}`);
  assert.deepEqual([campaign.next(), campaign.next()], ["stranger", "customer"]);
  assert.deepEqual([campaign.nextWithin(50), campaign.nextWithin(2)], ["kept", "behind"]);
});
