// Tests how warnings reach the history, events and alerts. Also covers runs that give up, and the history of cancelled runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AlertEvent } from "../../src/definition/spec.ts";
import { LeaderDesk } from "../../src/dispatch/desk.ts";
import { ResultCursor, ResultWriter, resultOutcome } from "../../src/jobs/items.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import { showRecord } from "../../src/jobs/views/show.ts";
import { WARNED_BIT, warnedText } from "../../src/jobs/warnings.ts";
import { releasedBy } from "../../src/planner/unblocked.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { noHistory } from "../../src/storage/history/historymarks.ts";
import { emptyHistoryRow, endings } from "../../src/jobs/history.ts";
import { limits } from "../../src/limits.ts";
import { detailedEvents } from "../../src/worker/alerts/context.ts";
import { severityOf, alertTitle } from "../../src/worker/alerts/message.ts";
import { Crashable } from "../storage/bench.ts";
import { at, everySecond, Machine, NOON, SECOND, spec } from "./machine.ts";
import { wording } from "../../src/jobs/refusals.ts";

class Cluster extends Machine {
  readonly session: number;

  constructor(version = 3) {
    super();
    for (let to = 2; to <= version; to++) this.entry([{ kind: "raiseVersion", to }]);
    this.session = this.up("node");
    this.create("a", spec(everySecond), this.clockMs);
  }

  begin(jobId = "a"): number {
    this.clockMs += SECOND;
    this.fire(jobId, jobId === "a" ? this.clockMs : 0, this.session);
    return this.only(jobId);
  }

  /** Returns the result as logged by a leader whose policy is to retry every failure. */
  logged(slot: number, outcome: keyof typeof resultOutcome, text: string): Uint8Array {
    const later = (): number => this.clockMs + SECOND;
    const desk = new LeaderDesk(this.state, 1, 0, { send: () => undefined, wallClock: () => undefined, retryAt: later, later });
    const { sequence, token } = this.state.live;
    const writer = new ResultWriter();
    writer.add(sequence[slot] as number, token[slot] as number, resultOutcome[outcome], this.clockMs, this.clockMs, 0, text);
    desk.receive("node", { kind: "results", session: this.session, items: writer.take() }, 0);
    return desk.takeResultItems(1) as Uint8Array;
  }

  run(outcome: keyof typeof resultOutcome, text = "", jobId = "a") {
    this.entry([{ kind: "results", items: this.logged(this.begin(jobId), outcome, text) }]);
    return showRecord(this.state, this.history.at(-1) ?? emptyHistoryRow(), jobId);
  }

  alert(jobId: string, on: readonly AlertEvent[]): () => readonly string[] {
    this.create(jobId, spec({ kind: "alert", on, match: {}, everyMs: 60_000 }), 0);
    return () => this.state.alerts.take(this.job(jobId), this.clockMs)?.events.map(({ event, text }) => `${event} ${text}`.trim()) ?? [];
  }
}

test("a warning marks a completed run, which keeps its result", () => {
  const cluster = new Cluster();
  const { status, warning, error, reason } = cluster.run("warned", warnedText("exit code 1", '{"rows":7}'));
  assert.deepEqual([status, warning, error, reason], ["completed", "exit code 1", undefined, undefined]);
  assert.deepEqual([extrasOf(cluster.state, 1)?.result, cluster.state.deadLetters], ['{"rows":7}', 0]);
  const types = cluster.state.events.after({ index: 0, at: 0 }, 100)?.map(({ type }) => type);
  assert.deepEqual(types?.slice(-2), ["execution.warned", "execution.completed"]);
  assert.equal(cluster.run("completed").warning, undefined);
  assert.deepEqual(cluster.restarted().image(), cluster.image());
});

test("a run that gives up fails at its first attempt, and is a dead letter", () => {
  const cluster = new Cluster();
  const { status, attempt, error } = cluster.run("gaveUp", "exit code 3");
  assert.deepEqual([status, attempt, error, cluster.state.deadLetters], ["failed", 1, "exit code 3", 1]);
});

test("only alerts that ask for warnings hear of them, and a warning after a failure is a recovery too", () => {
  const cluster = new Cluster();
  const [warned, others] = [cluster.alert("w", ["warned"]), cluster.alert("o", ["failed", "recovered"])];
  cluster.run("completed");
  cluster.run("warned", warnedText("exit code 1"));
  cluster.run("gaveUp", "exit code 3");
  cluster.run("warned", warnedText("exit code 2"));
  assert.deepEqual(warned(), ["warned exit code 1", "warned exit code 2"]);
  assert.deepEqual(others(), ["failed exit code 3", "recovered"]);
});

test("in a message, warnings are less severe than failures and leave them the details", () => {
  const warnings = ["a", "b", "c"].map((jobId) => ({ event: "warned", atMs: NOON, jobId, executionId: jobId, text: "" }) as const);
  const mixed = { events: [...warnings, { event: "failed", atMs: NOON, jobId: "d", executionId: "d", text: "" } as const], more: 0 };
  const alone = { events: warnings, more: 0 };
  assert.deepEqual(
    [severityOf(alone), severityOf(mixed), alertTitle(alone)],
    ["warning", "error", "a completed with a warning, and 2 more"],
  );
  const recovery = { event: "recovered", atMs: NOON, jobId: "nightly", text: "" } as const;
  assert.equal(alertTitle({ events: [recovery, ...mixed.events], more: 0 }), "d failed, and 4 more");
  assert.deepEqual(
    detailedEvents(mixed).map(({ jobId }) => jobId),
    ["d", "a", "b"],
  );
});

test("a chain counts a warning as a success", () => {
  const cluster = new Cluster();
  for (const on of ["success", "failure"] as const) cluster.create(on, spec({ kind: "after", upstreams: [{ jobId: "a", on }] }), 0);
  const items = cluster.logged(cluster.begin(), "warned", warnedText("exit code 1"));
  const item = new ResultCursor(items);
  item.next();
  assert.deepEqual(releasedBy(cluster.state, item), [cluster.job("success")]);
  cluster.entry([{ kind: "results", items }]);
  assert.deepEqual(
    ["success", "failure"].map((id) => cluster.state.jobs.dueAtMs[cluster.job(id)] !== 0),
    [true, false],
  );
});

test("the history finds warnings among other notes, in written blocks and in the newest rows", () => {
  const store = HistoryStore.open(new Crashable(1).disk.files, 0, noHistory);
  const count = 3 * limits.historyBlockRecordsMax + 10;
  const warned = [count - 1, 5];
  for (let ordinal = 1; ordinal <= count; ordinal++) {
    const isFailed = ordinal % 100 === 0;
    const how = { ending: endings.indexOf(isFailed ? "failed" : "completed"), note: isFailed || warned.includes(ordinal) ? "code 1" : "" };
    store.append({ ...emptyHistoryRow(), ordinal, sequence: ordinal, job: 1, scheduledAtMs: NOON, endAtMs: NOON, ...how });
  }
  assert.deepEqual(
    store.scan({ endingMask: WARNED_BIT, limit: 10 }).rows.map(({ ordinal }) => ordinal),
    warned,
  );
  assert.equal(store.scan({ endingMask: 1, limit: 2 }).rows[1]?.ordinal, count - 1);
});

test("a run that is cancelled between attempts keeps its last error", () => {
  const notes = [2, 3].map((version) => {
    const cluster = new Cluster(version);
    return (["failed", "notStarted"] as const).map((outcome) => {
      const slot = cluster.begin();
      cluster.result(slot, outcome, cluster.clockMs + SECOND, "exit code 1");
      cluster.one({ kind: "cancelExecution", key: undefined, sequence: cluster.state.live.sequence[slot] as number });
      return cluster.history.at(-1)?.note;
    });
  });
  const never = "cancelled before it started";
  const waited = "cancelled while it waited for its next attempt; last error: exit code 1";
  assert.deepEqual(notes, [
    [never, never],
    [waited, waited],
  ]);
});

test("the refusal of an ended job's id offers another id first, and says what deleting does", () => {
  const cluster = new Cluster();
  cluster.create("once", spec(at(NOON)), NOON);
  cluster.run("completed", "", "once");
  const reply = cluster.create("once", spec(at(NOON)), NOON);
  assert.ok(reply.kind === "refused");
  assert.match(wording(reply), /has already finished \(completed\); choose another job_id.* then shows as cancelled, but its runs stay/);
});
