// What a leader puts into an entry, over the real planner, desk and proposals; the test applies or loses the entries.

import assert from "node:assert/strict";
import { test } from "node:test";
import { TrustedClock } from "../../src/cluster/time/clock.ts";
import type { HousekeepingParts } from "../../src/cluster/upkeep/housekeeping.ts";
import { Leadership } from "../../src/cluster/leading/leadership.ts";
import { Proposals } from "../../src/cluster/leading/proposals.ts";
import type { Steward } from "../../src/cluster/leading/steward.ts";
import { Timings } from "../../src/cluster/figures/timings.ts";
import { applyEntry } from "../../src/jobs/apply/apply.ts";
import { commandKind, commandsOf } from "../../src/jobs/command.ts";
import { ResultWriter, resultOutcome } from "../../src/jobs/items.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import type { Capacity } from "../../src/jobs/state.ts";
import { at, HOUR, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";

const MINUTE = 60 * SECOND;

/** A leader of one node, whose offers the log takes one after the other and applies none. */
class Leading {
  readonly machine: Machine;
  readonly proposals = new Proposals(1);
  readonly entries: Uint8Array[] = [];
  readonly leadership: Leadership;
  readonly timings = new Timings();
  readonly clock: TrustedClock;
  nowMs = 1_000;
  wallMs = NOON;

  constructor(capacity?: Capacity, slots = 10, voters = ["n"]) {
    this.machine = new Machine(capacity);
    const { state, wheel } = this.machine;
    const system = { ...realSystem, wallMs: () => this.wallMs, monotonicMs: () => this.nowMs, random: () => 0.5 };
    const clock = new TrustedClock(system, "n", (message) => assert.fail(message));
    this.clock = clock;
    clock.setVoters(voters);
    clock.applied(NOON, this.nowMs);
    this.machine.entry([{ kind: "bootstrap", clusterId: "c", idSpace: "s", shard: 0, ...state.capacity }]);
    this.machine.up("n", { slots });
    const housekeeping = { pace: { firstMarkMs: HOUR, markMs: HOUR }, state, history: {} } as HousekeepingParts;
    const { timings } = this;
    const io = { send: () => undefined, alarm: assert.fail, failed: assert.ifError, steward: {} as Steward, housekeeping, timings };
    this.leadership = new Leadership(state, system, clock, this.proposals, wheel, 1, io);
  }

  submit(jobId: string): void {
    this.proposals.submit({ kind: "create", jobId, spec: spec(at(NOON + HOUR)) }, undefined, 300, this.nowMs, () => undefined);
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.wallMs += ms;
    while (this.machine.wheel.advance(this.wallMs));
  }

  propose(): boolean {
    this.nowMs += limits.entryPaceBusyMs;
    while (this.machine.wheel.advance(this.wallMs));
    const offer = (data: Uint8Array): { index: number; term: number } => ({ index: 10 + this.entries.push(data), term: 1 });
    return this.leadership.propose(offer, true);
  }

  kinds(entry: number): Set<number> {
    return new Set([...commandsOf(this.entries[entry] as Uint8Array)].map(({ kind }) => kind));
  }
}

test("H11: a leader has a key stored under its caller's name", () => {
  const leading = new Leading();
  const { machine, proposals } = leading;
  machine.entry([{ kind: "raiseVersion", to: 3 }]);
  for (const scope of ["1", "2"]) {
    const change = { kind: "create", jobId: `job-${scope}`, spec: spec(at(NOON + HOUR)) } as const;
    proposals.submit(change, { scope, nameScope: "ci", bodyHash: "" }, 300, leading.nowMs, () => undefined);
  }
  assert.ok(leading.propose());
  applyEntry(machine.state, machine.state.appliedIndex + 1, leading.entries[0] as Uint8Array);
  assert.deepEqual([machine.job("job-1") !== 0, machine.job("job-2") !== 0], [true, false]);
});

test("H16.6: a flood of changes leaves room in every entry for results, joins and what is due", () => {
  const leading = new Leading();
  leading.machine.create("due", spec(at(NOON)), NOON);
  for (let i = 0; i < 2 * limits.entryItemsMax; i++) leading.submit(`job-${i}`);
  const results = new ResultWriter();
  results.add(1, 0, resultOutcome.completed, NOON, NOON, 0, "");
  leading.leadership.desk.receive("n", { kind: "results", session: 1, items: results.take() }, leading.nowMs);
  const join = { kind: "join", node: "m", incarnation: 1, slots: 1, tags: [], known: 0, held: [] } as const;
  leading.leadership.desk.receive("m", join, leading.nowMs);
  const beat = { kind: "beat", node: "n", session: 1, sentAtMs: 0, wallMs: NOON, leaving: false } as const;
  leading.leadership.desk.receive("n", beat, leading.nowMs);
  assert.ok(leading.propose());
  const { create, results: resultsKind, nodeUp, plan } = commandKind;
  for (const kind of [resultsKind, nodeUp, create, plan]) assert.ok(leading.kinds(0).has(kind), `no command of kind ${kind}`);
  assert.ok(leading.proposals.waiting > 0 && (leading.entries[0] as Uint8Array).length < 2 * limits.appendMaxBytes);
});

test("H16.16: while so many entries are not applied nothing more is proposed, however many are full", () => {
  const leading = new Leading();
  for (let i = 0; i < 2 * limits.entriesInFlightMax * limits.entryItemsMax; i++) leading.submit(`job-${i}`);
  for (let i = 0; i < limits.entriesInFlightMax; i++) assert.ok(leading.propose());
  assert.equal(leading.propose(), false);
  assert.equal(leading.leadership.isHeld, true);
  leading.proposals.applied(11, 1, [], "s", 0);
  assert.ok(leading.propose());
});

test("entries that are not full wait for those before, so that more shares one", () => {
  const leading = new Leading();
  for (let i = 0; i < limits.entriesInFlightUsual; i++) {
    leading.submit(`job-${i}`);
    assert.ok(leading.propose());
  }
  leading.submit("one");
  leading.submit("more");
  assert.equal(leading.propose(), false);
  leading.proposals.applied(11, 1, [], "s", 0);
  assert.ok(leading.propose());
  assert.equal([...commandsOf(leading.entries.at(-1) as Uint8Array)].filter(({ kind }) => kind === commandKind.create).length, 2);
});

test("entries become smaller when those before took long to apply, and large again when they do not", () => {
  const leading = new Leading();
  const rounds = (count: number, tookMs: number): number => {
    for (let round = 0; round < count; round++) {
      assert.ok(leading.propose());
      leading.proposals.applied(10 + leading.entries.length, 1, [], "s", tookMs);
    }
    return (leading.entries.at(-1) as Uint8Array).length;
  };
  for (let i = 0; i < 10 * limits.entryItemsMax; i++) leading.submit(`job-${i}`);
  const large = rounds(1, 0);
  const small = rounds(16, 10 * limits.entryApplyMs);
  assert.ok(large > limits.entryChangesMaxBytes / 2 && small < large / 3, `${large} and ${small} bytes`);
  assert.ok(rounds(4, 0) > small * 2);
});

test("no more results go into an entry than what they cost allows", () => {
  const leading = new Leading();
  const { desk } = leading.leadership;
  const results = new ResultWriter();
  for (let i = 1; i <= 5 * limits.entryItemsMax; i++) results.add(i, 0, resultOutcome.completed, NOON, NOON, 0, "");
  desk.receive("n", { kind: "results", session: 1, items: results.take() }, leading.nowMs);
  const taken = (appliedInMs: number): number => {
    const before = desk.resultsWaiting;
    assert.ok(leading.propose());
    leading.proposals.applied(10 + leading.entries.length, 1, [], "s", appliedInMs);
    return before - desk.resultsWaiting;
  };
  const first = limits.entryItemsRested;
  assert.deepEqual([taken(0), taken(0), taken(0)], [first, 2 * first, 4 * first]);
  assert.equal(taken(10 * limits.entryApplyMs), limits.entryItemsMax);
  const left = taken(0);
  assert.ok(left > 0 && left <= limits.entryItemsMax * 0.8, `${left} results after an entry that took long`);
});

test("an entry whose place another one took was not committed, whatever time has passed", () => {
  const leading = new Leading();
  leading.submit("a");
  assert.ok(leading.propose());
  leading.submit("b");
  assert.ok(leading.propose());
  leading.nowMs += 7;
  leading.proposals.applied(11, 1, [], "s", 0);
  leading.proposals.applied(12, 2, [], "s", 0);
  const { commit, proposalWait } = leading.timings;
  assert.deepEqual([commit.count, commit.longestMs], [1, 7 + limits.entryPaceBusyMs]);
  assert.deepEqual([proposalWait.count, proposalWait.longestMs], [2, limits.entryPaceBusyMs]);
});

for (const [itemsPerSecond, paceMs] of [[500, 2], [2_000, 4], [4_000, 4], [7_000, 7], [20_000, 10]] as const) {
  test(`at ${itemsPerSecond} items a second, entries are ${paceMs} ms apart (L2)`, () => {
    const leading = new Leading();
    const itemsPerEntry = (itemsPerSecond * limits.entryPaceBusyMs) / 1000;
    for (let round = 0; round < 400; round++) {
      for (let i = 0; i < itemsPerEntry; i++) leading.submit("job");
      leading.proposals.applied(10 + leading.entries.length, 1, [], "s", 0);
      leading.propose();
    }
    assert.equal(Math.round(leading.leadership.pacedUntilMs - leading.nowMs), paceMs);
  });
}

test("while due times wait that cannot be started an entry says every few seconds that somebody looks after them (H9)", () => {
  const leading = new Leading();
  leading.machine.create("tagged", spec(at(NOON), { placement: { tags: ["gpu"], mode: "any" } }), NOON);
  leading.machine.create("due", spec(at(NOON)), NOON);
  assert.ok(leading.propose());
  assert.equal(leading.propose(), false, "there is nothing to say");
  leading.nowMs += limits.servedBeatMs;
  assert.ok(leading.propose());
  assert.deepEqual([leading.entries.length, leading.kinds(1).size], [2, 0]);
});

test("H9: what became due while nobody was there is missed already in the first entry after it", () => {
  const leading = new Leading();
  const { machine } = leading;
  const misfire = { policy: "skip", withinMs: 60_000, max: 1 } as const;
  machine.create("late", spec(at(NOON + 1_000), { misfire }), NOON + 1_000);
  leading.wallMs += HOUR;
  assert.ok(leading.propose());
  applyEntry(machine.state, machine.state.appliedIndex + 1, leading.entries[0] as Uint8Array);
  assert.deepEqual(machine.history.map(({ how }) => how), ["missed"]);
});

test("H9: a `within` of a few seconds has its effect on an outage of a few seconds more", () => {
  const cases = [[5_000, 8_000, true], [5_000, 4_000, false], [60_000, 8_000, false], [0, 2_500, false], [0, 3_500, true]] as const;
  for (const [withinMs, awayMs, isMissed] of cases) {
    const leading = new Leading();
    const { machine } = leading;
    machine.create("late", spec(at(NOON + 100), { misfire: { policy: "skip", withinMs, max: 1 } }), NOON + 100);
    leading.pass(awayMs);
    assert.ok(leading.propose());
    applyEntry(machine.state, machine.state.appliedIndex + 1, leading.entries[0] as Uint8Array);
    assert.deepEqual(machine.history.map(({ how }) => how), isMissed ? ["missed"] : [], `within ${withinMs}, away ${awayMs}`);
  }
});

test("H9: time in which nothing was due is no break: what is due after it is not caught up, but skipped beside a run that goes on", () => {
  const leading = new Leading();
  const { machine, leadership } = leading;
  const minutely = { kind: "every", everyMs: MINUTE, anchorMs: 0 } as const;
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  machine.create("job", spec(minutely, { overlap: "skip" }), NOON);
  machine.fire("job", NOON + MINUTE, 1);
  for (let passedMs = 0; passedMs < MINUTE - SECOND; passedMs += SECOND) {
    leading.pass(SECOND);
    assert.equal(leadership.propose(() => assert.fail("there is nothing to say"), machine.wheel.hasDue), false);
  }
  leading.pass(SECOND);
  assert.ok(leading.propose());
  applyEntry(machine.state, machine.state.appliedIndex + 1, leading.entries[0] as Uint8Array);
  assert.deepEqual(machine.history.map(({ how, scheduledAtMs }) => [how, scheduledAtMs - NOON]), [["skipped", MINUTE]]);
});

test("H9: while a copy has no due time yet, a leader does not know that nothing was due", () => {
  const leading = new Leading();
  const { machine } = leading;
  machine.entry([{ kind: "raiseVersion", to: 3 }]);
  machine.create("job", spec({ kind: "every", everyMs: SECOND, anchorMs: 0 }, { everyNode: true }), NOON);
  assert.equal(machine.state.everyNode.copies.size, 1);
  leading.pass(2 * limits.servedGapMs);
  assert.equal(leading.leadership.propose(() => assert.fail("there is nothing to say"), machine.wheel.hasDue), false);
  leading.clock.plans(leading.wallMs);
  assert.equal(leading.clock.servedSinceMs(), leading.wallMs);
});

test("H9: while an entry is on its way a leader does not know that nothing was due", () => {
  const leading = new Leading();
  leading.submit("job");
  assert.ok(leading.propose());
  leading.pass(2 * limits.servedGapMs);
  assert.equal(leading.leadership.propose(() => assert.fail("there is nothing to say"), false), false);
  leading.clock.plans(leading.wallMs);
  assert.equal(leading.clock.servedSinceMs(), leading.wallMs);
});

test("what ended while nobody led ends when it did, not when the cluster's clock stopped; it does not wait for ever (L5)", () => {
  for (const isHeard of [true, false]) {
    const leading = new Leading(undefined, 10, ["n", "o", "p"]);
    const { machine, clock, leadership: { desk } } = leading;
    machine.create("one", spec(at(NOON)), NOON);
    machine.fire("one", NOON, 1);
    leading.wallMs += MINUTE;
    const results = new ResultWriter();
    results.add(machine.state.lastSequence, machine.state.tokenCounter, resultOutcome.completed, NOON, NOON + 30 * SECOND, 0, "");
    desk.receive("n", { kind: "results", session: 1, items: results.take() }, leading.nowMs);
    assert.equal(leading.propose(), false, "the others' clocks are not known");
    if (isHeard) clock.heard("o", leading.wallMs);
    else leading.nowMs += limits.clockDistrustMs;
    assert.ok(leading.propose());
    applyEntry(machine.state, machine.state.appliedIndex + 1, leading.entries[0] as Uint8Array);
    const [ended] = machine.history;
    assert.ok(ended && (ended.endAtMs === NOON + 30 * SECOND) === isHeard);
  }
});

/** A leader of one node with many slots, and as many due jobs as fill so many first entries. */
class Starting extends Leading {
  constructor(entries: number) {
    super({ jobsMax: limits.slotsMax, liveMax: limits.slotsMax }, limits.slotsMax);
    for (let i = 0; i < entries * limits.entryItemsRested; i++) this.machine.create(`job-${i}`, spec(at(NOON)), NOON);
  }

  result(sequence: number): void {
    const results = new ResultWriter();
    results.add(sequence, 0, resultOutcome.completed, NOON, NOON, 0, "");
    this.leadership.desk.receive("n", { kind: "results", session: 1, items: results.take() }, this.nowMs);
  }

  /** Whether there are results in the next entry. */
  next(): boolean {
    this.leadership.desk.receive("n", { kind: "beat", node: "n", session: 1, sentAtMs: 0, wallMs: NOON, leaving: false }, this.nowMs);
    assert.ok(this.propose());
    return this.kinds(this.entries.length - 1).has(commandKind.results);
  }
}

test("results wait while entries are full of starts, but no longer than a moment; then entries grow (L4, L6)", () => {
  const starting = new Starting(2 + limits.entryPeakTimes);
  const sizeOf = (entry: number): number => starting.entries[entry]?.length ?? 0;
  starting.result(1);
  assert.equal(starting.next(), true, "it is not known yet that there is so much to start");
  starting.result(2);
  assert.equal(starting.next(), false);
  starting.nowMs += limits.resultsBehindStartsMs;
  assert.equal(starting.next(), true, "they have waited long enough");
  assert.equal(Math.round(sizeOf(2) / sizeOf(1)), limits.entryPeakTimes);
});

test("results wait for no starts when there are none (L4)", () => {
  const starting = new Starting(2);
  assert.deepEqual([starting.next(), starting.next()], [false, false]);
  starting.result(1);
  assert.equal(starting.next(), true);
});

test("what a node gives back is due at a whole millisecond, whatever its clock counts, and a minute and a half later at most", () => {
  for (const [waitMs, dueInMs] of [[4_999.2, 5_000], [limits.retryAfterMaxMs, limits.givenBackMaxMs]] as const) {
    const leading = new Leading();
    const { machine, leadership } = leading;
    machine.entry([{ kind: "raiseVersion", to: 2 }]);
    machine.create("job", spec(at(NOON)), NOON);
    machine.fire("job", 0, 1);
    const slot = machine.only("job");
    const results = new ResultWriter();
    results.add(machine.state.lastSequence, machine.state.tokenCounter, resultOutcome.notStarted, 0, NOON, NOON + waitMs, "it rests");
    leadership.desk.receive("n", { kind: "results", session: 1, items: results.take() }, leading.nowMs);
    machine.entry([{ kind: "results", items: leadership.desk.takeResultItems(1) ?? assert.fail("it was not taken") }]);
    assert.equal((machine.state.live.timerAtMs[slot] as number) - NOON, dueInMs);
  }
});

test("H28g: a job can be paused although a set of it is always in flight", () => {
  const leading = new Leading();
  const { machine, proposals, entries } = leading;
  machine.entry([{ kind: "raiseVersion", to: 4 }]);
  machine.create("j", spec(at(NOON + HOUR)), NOON + HOUR);
  let [answer, applied] = ["", 0];
  for (let round = 0; answer === ""; round++) {
    const answered = (reply: object): void => void (answer = "status" in reply ? String(reply.status) : "refused");
    if (round === 1) proposals.submit({ kind: "pause", jobId: "j" }, undefined, 300, leading.nowMs, answered);
    // A small entry would hold back the next one anyway.
    const large = spec(at(NOON + HOUR), {}, { payload: "x".repeat(limits.bulkSmallMaxBytes) });
    const set = batchOf({ ifExists: "replace" }, ["j", large]);
    proposals.submit(set, undefined, limits.bulkSmallMaxBytes + 300, leading.nowMs, () => undefined);
    leading.propose();
    if (!leading.leadership.isHeld) continue;
    const replies = applyEntry(machine.state, machine.state.appliedIndex + 1, entries[applied++] as Uint8Array);
    proposals.applied(10 + applied, 1, replies, "s", 0);
  }
  assert.equal(answer, "paused");
});

test("H29: while the log is idle, a change ignores the pace, and its entry may start new jobs", () => {
  const leading = new Leading();
  const { machine, proposals, entries, leadership } = leading;
  machine.entry([{ kind: "raiseVersion", to: 4 }]);
  const propose = (): boolean => leadership.propose((data) => ({ index: entries.push(data), term: 1 }), false);
  leading.submit("first");
  assert.ok(propose());
  leading.submit("second");
  assert.ok(!propose());
  proposals.applied(1, 1, [], "s", 0);
  assert.ok(propose());
  leading.submit("third");
  leading.pass(limits.entryPaceMaxMs);
  assert.ok(propose());
  assert.deepEqual(entries.map((_, entry) => leading.kinds(entry).has(commandKind.startNew)), [true, true, false]);
});

test("H29: enqueued jobs wait for the entry before them, so that their own can start them", () => {
  const leading = new Leading();
  const { machine, proposals, entries, leadership } = leading;
  machine.entry([{ kind: "raiseVersion", to: 4 }]);
  const propose = (): boolean => leadership.propose((data) => ({ index: entries.push(data), term: 1 }), false);
  const proposed = ["first", "second"].map((jobId) => {
    proposals.submit(batchOf({ ifExists: "keep" }, [jobId, spec(at(NOON))]), undefined, 300, leading.nowMs, () => undefined);
    leading.pass(limits.entryPaceMaxMs);
    return propose();
  });
  proposals.applied(1, 1, [], "s", 0);
  assert.deepEqual([...proposed, propose(), leading.kinds(1).has(commandKind.startNew)], [true, false, true, true]);
});

test("H29: no new job starts in its own entry while another is due", () => {
  const leading = new Leading();
  leading.machine.entry([{ kind: "raiseVersion", to: 4 }]);
  leading.machine.create("older", spec(at(NOON)), NOON);
  leading.submit("new");
  assert.ok(leading.propose());
  assert.ok(!leading.kinds(0).has(commandKind.startNew));
});

for (const [what, policy, others, mayStart] of [
  ["starts all that is due", {}, 0, true],
  ["leaves a run waiting", {}, 1, false],
  ["starts a run with a key", { concurrencyKey: "default/k" }, 0, false],
] as const) {
  test(`H29: an entry that ${what} ${mayStart ? "may" : "can't"} start new jobs`, () => {
    const leading = new Leading();
    const { machine, leadership } = leading;
    leadership.desk.receive("n", { kind: "beat", node: "n", session: 1, sentAtMs: 0, wallMs: NOON, leaving: false }, leading.nowMs);
    machine.create("older", spec(at(NOON), policy), NOON);
    if (others > 0) machine.create("homeless", spec(at(NOON), { placement: { tags: ["gpu"], mode: "any" } }), NOON);
    leading.submit("new");
    assert.ok(leading.propose());
    assert.deepEqual([leading.kinds(0).has(commandKind.plan), leading.kinds(0).has(commandKind.startNew)], [true, mayStart]);
  });
}

test("a result ignores the pace while a caller waits for one", () => {
  const leading = new Leading();
  const { proposals, entries, leadership } = leading;
  const propose = (): boolean => leadership.propose((data) => ({ index: entries.push(data), term: 1 }), false);
  leading.submit("first");
  assert.ok(propose());
  proposals.applied(1, 1, [], "s", 0);
  const results = new ResultWriter();
  results.add(1, 0, resultOutcome.completed, NOON, NOON, 0, "");
  leadership.desk.receive("n", { kind: "results", session: 1, items: results.take() }, leading.nowMs);
  assert.ok(!propose());
  leadership.pace.resultAwaited(leading.nowMs);
  assert.ok(propose());
});

test("H29: no new job starts in an entry whose clock is ahead of the wheel", () => {
  const leading = new Leading();
  leading.machine.entry([{ kind: "raiseVersion", to: 4 }]);
  leading.machine.create("older", spec(at(NOON + 1)), NOON + 1);
  leading.nowMs += 2;
  leading.wallMs += 2;
  leading.submit("new");
  assert.ok(leading.leadership.propose((data) => ({ index: leading.entries.push(data), term: 1 }), false));
  assert.ok(!leading.kinds(0).has(commandKind.startNew));
});
