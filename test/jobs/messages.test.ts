// Tests what happens to an alert's events when a message can't be delivered. Also covers the cases where events are dropped on purpose.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { News } from "../../src/jobs/about.ts";
import type { PlanWriter } from "../../src/jobs/items.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import type { AlertRow } from "../../src/jobs/alerts/table.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import { limits } from "../../src/limits.ts";
import { at, fieldsOf, HOUR, Machine, SECOND, spec } from "./machine.ts";

const when = { kind: "alert", on: ["failed"], match: {}, everyMs: 10 * SECOND } as const;
const defaultRetry = { maxAttempts: 3, backoff: "exponential", initialMs: 1_000, maxMs: 300_000, multiplier: 2, jitter: 0.1 } as const;

/** A state with one alert, "page". */
class Alerting {
  machine = new Machine();
  session = 0;
  private failures = 0;

  constructor(version: number, part: Partial<ClassSpec> = {}) {
    this.machine.entry([{ kind: "raiseVersion", to: version }]);
    this.restartNode();
    this.machine.create("page", spec(when, { overlap: "queue", retry: defaultRetry, ...part }), 0);
  }

  get alert(): AlertRow {
    return this.machine.state.alerts.rows.get(this.machine.job("page")) as AlertRow;
  }

  restartNode(): void {
    this.session = this.machine.up("node", { incarnation: this.session + 1 });
  }

  fail(count = 1): void {
    const { machine } = this;
    for (let left = count; left > 0; left--) {
      const jobId = `job-${this.failures++}`;
      machine.create(jobId, spec(at(++machine.clockMs)), machine.clockMs);
      machine.fire(jobId, 0, this.session);
      machine.result(machine.only(jobId), "failed", 0, "exit 1");
    }
  }

  /** Advances the clock until the next message is due. */
  due(): number {
    const { machine } = this;
    const dueMs = machine.state.jobs.dueAtMs[machine.job("page")] as number;
    assert.notEqual(dueMs, 0, "no message is due");
    machine.clockMs = Math.max(machine.clockMs, dueMs);
    return dueMs;
  }

  /** Starts the next message, and returns its row. */
  send(): number {
    this.due();
    this.machine.fire("page", 0, this.session);
    return this.machine.liveOf("page").at(-1) as number;
  }

  newsOf(slot: number): News {
    const { state } = this.machine;
    return extrasOf(state, state.live.sequence[slot] as number)?.news as News;
  }

  /** Records the next due message in the history without running it. */
  record(write: (writer: PlanWriter, ...item: [job: number, generation: number, revision: number, dueMs: number]) => void): void {
    const { job, generation, revision } = this.machine.ref("page");
    const dueMs = this.due();
    this.machine.plan((writer) => write(writer, job, generation, revision, dueMs));
  }

  pause(): void {
    const { specJson } = fieldsOf(spec(when, {}, { paused: true }));
    this.machine.one({ kind: "pause", key: undefined, ref: this.machine.ref("page"), specJson });
  }
}

type Ending = readonly [name: string, error: RegExp, end: (play: Alerting) => void, part?: Partial<ClassSpec>];

// oxfmt-ignore
const endings: readonly Ending[] = [
  ["fails", /^HTTP 500$/, (play) => play.machine.result(play.send(), "failed", 0, "HTTP 500")],
  ["is cancelled between two attempts", /^HTTP 500$/, (play) => {
    const { machine } = play;
    const slot = play.send();
    machine.result(slot, "failed", machine.clockMs + SECOND, "HTTP 500");
    machine.one({ kind: "cancelExecution", key: undefined, sequence: machine.state.live.sequence[slot] as number });
  }],
  ["ends as unknown", /node was lost/, (play) => {
    play.send();
    play.restartNode();
  }, { delivery: "at_most_once" }],
  ["is lost with too many nodes", /lost with its node/, (play) => {
    const slot = play.send();
    for (let lost = 0; lost <= limits.lossesMax; lost++) {
      play.machine.start(slot, play.session);
      play.restartNode();
    }
  }],
  ["is given back too often", /not started or lost/, (play) => {
    const slot = play.send();
    play.machine.state.live.setLosses(slot, limits.requeuesMax);
    play.machine.result(slot, "notStarted");
  }],
  ["is skipped", /skipped/, (play) => play.record((writer, ...item) => writer.passed(...item, item[3], 1, 0))],
  ["is missed", /missed/, (play) => play.record((writer, ...item) => writer.range(...item, item[3], 1, 0))],
];

for (const [name, error, end, part] of endings) {
  test(`the events of a message that ${name} go out with the next one, even if nothing else happens`, () => {
    const play = new Alerting(3, part);
    play.fail(2);
    end(play);
    assert.deepEqual(play.machine.restarted().image(), play.machine.image());
    const slot = play.send();
    const { events, undelivered } = play.newsOf(slot);
    assert.deepEqual([events.map(({ jobId }) => jobId), undelivered?.count], [["job-0", "job-1"], 2]);
    assert.match(undelivered?.error ?? "", error);
    play.machine.result(slot, "completed");
    assert.equal(play.machine.state.jobs.dueAtMs[play.machine.job("page")], 0);
  });
}

test("a message that is skipped while another one is retried keeps its events", () => {
  const play = new Alerting(3, { overlap: "skip" });
  play.fail();
  const slot = play.send();
  play.fail();
  play.send();
  assert.equal(play.machine.history.at(-1)?.how, "skipped");
  play.machine.result(slot, "completed");
  assert.deepEqual(
    play.newsOf(play.send()).events.map(({ jobId }) => jobId),
    ["job-1"],
  );
});

test("returned events come first, are counted once however often they return, and are sent less and less often", () => {
  const play = new Alerting(3);
  play.fail(limits.alertEventsMax + 1);
  const first = play.send();
  play.fail(2);
  play.machine.result(first, "failed", 0, "HTTP 500");
  const second = play.send();
  const { events, more, undelivered } = play.newsOf(second);
  assert.deepEqual([events.length, events[0]?.jobId, more, undelivered?.count], [limits.alertEventsMax, "job-0", 3, 21]);
  play.machine.clockMs += HOUR;
  play.machine.result(second, "failed", 0, "HTTP 502");
  const failedAtMs = play.machine.clockMs;
  assert.deepEqual(play.newsOf(play.send()).undelivered, { count: 23, error: "HTTP 502" });
  assert.equal(play.machine.clockMs - failedAtMs, limits.alertResendMaxMs);
});

test("version 2 leaves a failed message as a dead letter, and the upgrade sends its events", () => {
  const play = new Alerting(2);
  const { machine } = play;
  play.fail();
  const slot = play.send();
  for (let attempt = 1; attempt <= 3; attempt++) {
    machine.start(slot, play.session);
    machine.result(slot, "failed", machine.clockMs, "HTTP 500");
  }
  machine.one({ kind: "mute", key: undefined, ref: machine.ref("page"), untilMs: machine.clockMs + SECOND });
  play.fail();
  const stored = JSON.parse(JSON.stringify(play.alert)) as AlertRow;
  assert.deepEqual(Object.keys(stored), ["events", "more", "sinceMs", "toldAtMs", "mutedUntilMs", "overdueSeenMs", "spec"]);
  assert.deepEqual([stored.events, machine.liveOf("page")], [[], []]);
  for (const to of [3, 3]) machine.entry([{ kind: "raiseVersion", to }]);
  const { events, undelivered } = play.newsOf(play.send());
  assert.deepEqual([events.map(({ jobId }) => jobId), undelivered], [["job-0"], { count: 1, error: "HTTP 500" }]);
});

test("the upgrade says how many earlier messages it can't resend", () => {
  const play = new Alerting(2);
  for (let count = 0; count < 3; count++) {
    play.fail();
    play.machine.result(play.send(), "failed", 0, "HTTP 500");
  }
  play.machine.entry([{ kind: "raiseVersion", to: 3 }]);
  assert.equal(play.newsOf(play.send()).undelivered?.error, "HTTP 500; the alert's history has 2 more that failed and aren't resent");
});

test("a message that was due before a restore keeps its events, and can be redriven", () => {
  const play = new Alerting(3);
  play.fail();
  play.machine.state.unsureUntilMs = play.due();
  play.record((writer, ...item) => writer.unsure(...item, item[3], 1, 0));
  assert.equal(play.machine.history.at(-1)?.how, "unknown");
  play.machine.one({ kind: "redrive", key: undefined, jobId: "page", sequence: 0 });
  assert.deepEqual(
    play.newsOf(play.machine.only("page")).events.map(({ jobId }) => jobId),
    ["job-0"],
  );
});

test("a failed message can't be redriven once a newer one has its events", () => {
  const play = new Alerting(3);
  play.fail();
  play.machine.result(play.send(), "failed");
  play.send();
  const reply = play.machine.one({ kind: "redrive", key: undefined, jobId: "page", sequence: 0 });
  assert.deepEqual([reply.kind === "refused" && reply.code, play.machine.liveOf("page").length], ["conflict", 1]);
});

test("muting drops and counts new events; pausing also drops and counts those that wait", () => {
  const play = new Alerting(3);
  const { machine } = play;
  play.fail(2);
  machine.result(play.send(), "failed", machine.clockMs + SECOND);
  play.fail();
  machine.one({ kind: "mute", key: undefined, ref: machine.ref("page"), untilMs: machine.clockMs + HOUR });
  play.fail(4);
  assert.deepEqual([play.alert.dropped, play.alert.events.length], [4, 1]);
  play.pause();
  assert.deepEqual([play.alert.dropped, play.alert.events, machine.liveOf("page")], [7, [], []]);
  const event = { event: "overdue", atMs: machine.clockMs, text: "" } as const;
  const span = { fromMs: play.alert.overdueSeenMs, untilMs: machine.clockMs };
  machine.entry([{ kind: "notice", alert: machine.job("page"), ...span, events: [event], more: 2 }]);
  assert.equal(play.alert.dropped, 10);
});

test("a replica that restarts stores an alert byte for byte as the others do", () => {
  const [steady, restarting] = [new Alerting(3), new Alerting(3)];
  for (const play of [steady, restarting]) {
    play.fail();
    play.machine.result(play.send(), "failed", 0, "HTTP 500");
    play.machine.result(play.send(), "completed");
    if (play === restarting) play.machine = play.machine.restarted();
    play.fail();
    play.machine.result(play.send(), "failed", 0, "HTTP 500");
  }
  assert.deepEqual(restarting.machine.state.hash(), steady.machine.state.hash());
});
