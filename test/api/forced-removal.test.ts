// When the API lets a forced removal go ahead (H34i). test/sim/bodies.test.ts has it with real copies.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { PawlError } from "../../src/base/errors.ts";
import { soleRecords, withLastAnswers, type hasAnswered } from "../../src/jobs/health/holders-view.ts";
import { limits } from "../../src/limits.ts";
import { fakeCluster } from "./fakebackend.ts";
import { ask, face } from "./harness.ts";

const STALL_SECONDS = limits.removalStallMs / 1_000;

/** n1 still lacks bodies that only `id` has. The fake cluster has a link to n2, and none to n9. */
async function copyingFrom(id: string) {
  const { api, backend, system } = await face();
  const copy = { missing: 100, records: 0, isSilent: false, isGone: false };
  const query = backend.query.bind(backend);
  backend.query = async (asked, consistency) => {
    const answered = await query(asked, consistency);
    if (asked.kind === "cluster" && copy.isGone)
      return { ...answered, answer: { kind: "cluster", cluster: { ...fakeCluster, members: [] } } };
    if (asked.kind !== "bodies") return answered;
    const isNeeded = copy.missing > 0;
    const members = [
      { id: "n1", missing: undefined, ...(!copy.isSilent && { missing: copy.missing, missingRecords: copy.records }), isNeeded: false },
      { id, missing: 0, isNeeded, ...(isNeeded && { sole: { jobs: copy.missing, fromMs: 0, toMs: DAY_MS } }) },
    ];
    return { ...answered, answer: { kind: "bodies", holders: { members, scarce: undefined, lost: undefined, givenUp: undefined } } };
  };
  const force = async (more = "", isForced = true) =>
    (await ask(api, "DELETE", `/api/v1/cluster/members/${id}?force=${isForced}${more}`)).json();
  const nextTurn = (): Promise<void> => new Promise((resolve) => system.soon(resolve));
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      await nextTurn();
      system.advance(1_000);
    }
  };
  /** Resolves once the request has reached its wait. */
  const begin = async (isForced = true) => {
    const before = backend.queries.length;
    const answer = force("", isForced);
    while (backend.queries.length === before) await nextTurn();
    return { answer };
  };
  return { api, backend, copy, force, pass, begin };
}

test("it waits for as long as the copy gains, through silence and an election", async () => {
  const { backend, copy, pass, begin } = await copyingFrom("n2");
  copy.isSilent = true;
  const { answer } = await begin();
  await pass(5);
  backend.failure = new PawlError("no_quorum", "no leader");
  await pass(5);
  [backend.failure, copy.isSilent] = [undefined, false];
  for (; copy.missing > 0; copy.missing -= 25) await pass(STALL_SECONDS - 2);
  assert.equal(backend.membership.length, 0);
  await pass(2);
  assert.deepEqual([(await answer).bodies_lost, backend.membership], [undefined, [{ kind: "remove", id: "n2", force: true }]]);
});

test("a retry joins the wait, and learns what a stalled copy has lost", async () => {
  const { backend, force, pass, begin } = await copyingFrom("n2");
  await begin();
  await pass(15);
  const answer = force();
  await pass(STALL_SECONDS + 2);
  assert.deepEqual((await answer).bodies_lost, { jobs: 100, from: "1970-01-01T00:00:00.000Z", to: "1970-01-02T00:00:00.000Z" });
  assert.equal(backend.membership.length, 1);
});

test("it succeeds if the member is gone, although the leader's answer was lost", async () => {
  const { backend, copy, pass, begin } = await copyingFrom("n2");
  const { answer } = await begin();
  await pass(1);
  Object.assign(backend.cluster, { change: () => Promise.reject(new PawlError("timeout", "cut off", { outcome: "unknown" })) });
  Object.assign(copy, { missing: 0, isGone: true });
  await pass(STALL_SECONDS);
  assert.deepEqual((await answer).members, []);
});

test("dead and revoked members go at once", async () => {
  assert.equal((await (await copyingFrom("n9")).force()).bodies_lost.jobs, 100);
  assert.equal((await (await copyingFrom("n2")).force("&revoke=true")).bodies_lost.jobs, 100);
});

test("a long outage or a stop ends the wait without a removal", async () => {
  const { api, backend, pass, begin } = await copyingFrom("n2");
  const first = await begin();
  await pass(1);
  backend.failure = new PawlError("no_quorum", "no leader");
  await pass(STALL_SECONDS);
  backend.failure = undefined;
  const second = await begin();
  await api.close();
  assert.deepEqual([(await first.answer).code, (await second.answer).code, backend.membership], ["no_quorum", "unavailable", []]);
});

test("any removal waits while the others copy history that only this member has", async () => {
  for (const isForced of [true, false]) {
    const { backend, copy, pass, begin } = await copyingFrom("n2");
    Object.assign(copy, { missing: 0, records: 100 });
    const { answer } = await begin(isForced);
    for (; copy.records > 0; copy.records -= 25) await pass(STALL_SECONDS - 2);
    assert.equal(backend.membership.length, 0);
    await pass(2);
    await answer;
    assert.deepEqual(backend.membership, [{ kind: "remove", id: "n2", force: isForced }]);
  }
});

test("a silent member still lacks the history that it last lacked, and the answer names the loss", async () => {
  for (const isForced of [true, false]) {
    const { backend, copy, pass, begin } = await copyingFrom("n2");
    Object.assign(copy, { missing: 0, records: 8_000, isSilent: true });
    const { answer } = await begin(isForced);
    for (copy.isSilent of [true, false, true]) await pass(5);
    assert.equal(backend.membership.length, 0);
    await pass(STALL_SECONDS);
    assert.equal((await answer).runs_lost, 8_000);
  }
});

test("a retry without force joins the wait for history", async () => {
  const { backend, copy, force, pass, begin } = await copyingFrom("n2");
  Object.assign(copy, { missing: 0, records: 8_000 });
  await begin(false);
  await pass(15);
  const answer = force("", false);
  await pass(STALL_SECONDS - 10);
  assert.deepEqual([backend.membership.length, (await answer).runs_lost], [1, 8_000]);
});

test("only the records that all the others lack are lost, and silence is no answer where there are no bodies", () => {
  const lacking = (id: string, from: number) => ({ id, missing: 0, missingRecords: 100, recordHoles: [{ from, to: from + 100 }] });
  const [whole, silent] = [{ id: "a", missing: 0 }, { id: "b", missing: 0, isSilent: true } as const];
  const cases = [
    [lacking("a", 1), lacking("b", 201)],
    [whole, lacking("b", 1), lacking("c", 201)],
    [whole, silent],
    withLastAnswers<Parameters<typeof hasAnswered>[0]>([whole, silent], [whole, lacking("b", 1)]),
  ];
  assert.deepEqual(
    cases.map((members) => soleRecords(members, "a")),
    [100, 0, undefined, 100],
  );
});
