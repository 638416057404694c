// When the leader takes a learner for caught up, if what it knows comes from two of the learner's processes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Steward, type StewardIo } from "../../src/cluster/leading/steward.ts";
import type { Proposals } from "../../src/cluster/leading/proposals.ts";
import type { TrustedClock } from "../../src/cluster/time/clock.ts";
import { Progress } from "../../src/raft/progress.ts";
import type { Raft } from "../../src/raft/raft.ts";
import type { RaftStatus } from "../../src/raft/types.ts";

const COMMIT = 100;

function isCaughtUp(learner: Progress): boolean {
  const status: Pick<RaftStatus, "id" | "commit" | "peers"> = { id: "leader", commit: COMMIT, peers: [learner.status(0)] };
  const raft = { status: () => status } as Raft;
  const proposals = { takeOrders: (): ReturnType<Proposals["takeOrders"]> => [] } as Proposals;
  const clock = { read: () => ({ trusted: true }) } as TrustedClock;
  const capabilitiesOf: StewardIo["housekeeping"]["capabilitiesOf"] = () => undefined;
  const housekeeping = { state: { jobsMax: 1, capacity: { jobsMax: 1 } }, capabilitiesOf };
  const steward = new Steward(raft, proposals, clock, { housekeeping } as StewardIo, 0);
  steward.tick(0);
  return steward.isCaughtUp(learner.id);
}

/** The old process's last acknowledgement arrives before the first reply of its successor, whose log is empty. */
function wipedLearner(): Progress {
  const learner = new Progress("new", COMMIT + 1, true, 0, 10);
  learner.beat(11, true);
  learner.unreachable();
  learner.acknowledged(COMMIT, 0);
  learner.beat(12, true);
  learner.answered(12, 0);
  return learner;
}

test("an empty learner isn't caught up, whatever its earlier process acknowledged", () => {
  const learner = wipedLearner();
  const { match, state, hasAnswered } = learner.status(0);
  assert.deepEqual([match, state, hasAnswered], [COMMIT, "replicate", true]);
  assert.equal(isCaughtUp(learner), false);
});

test("a reply to an older heartbeat doesn't replace the newest one's log index", () => {
  const learner = wipedLearner();
  learner.answered(11, COMMIT);
  assert.equal(isCaughtUp(learner), false);
});

test("the learner is caught up once a heartbeat's reply shows its entries", () => {
  const learner = wipedLearner();
  learner.beat(13, true);
  learner.answered(13, COMMIT);
  assert.equal(isCaughtUp(learner), true);
});
