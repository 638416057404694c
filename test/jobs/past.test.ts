// Tests a job's change history: who paused, resumed, rescheduled or deleted it, and its earlier schedules.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "../../src/jobs/command.ts";
import { decodeDefinition } from "../../src/jobs/definition.ts";
import { readChanges, type ChangeHistory, type Turn } from "../../src/jobs/past.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { specBytes } from "../../src/definition/stored.ts";
import { limits } from "../../src/limits.ts";
import { daily, fieldsOf, HOUR, hourly, Machine, NOON, spec } from "./machine.ts";

function newMachine(version = 2): Machine {
  const replica = new Machine();
  if (version > 1) replica.entry([{ kind: "raiseVersion", to: version }]);
  replica.create("report", spec(hourly), NOON + HOUR);
  return replica;
}

function as(principal: string, command: Command): Command {
  const event = { book: "work", action: "job.change", target: "report" } as const;
  return { kind: "as", actor: { number: 0, principal, index: 0 }, event, command };
}

function past(replica: Machine): ChangeHistory | undefined {
  return readChanges(definitionOf(replica.state, replica.job("report")), replica.ref("report").revision);
}

function change(replica: Machine, by: string, kind: "pause" | "resume", minutes: number): void {
  replica.clockMs = NOON + minutes * 60_000;
  const specJson = specBytes(spec(hourly, {}, { paused: kind === "pause" }));
  const ref = replica.ref("report");
  const shared = { key: undefined, ref, specJson };
  const reply = replica.one(as(by, kind === "pause" ? { kind, ...shared } : { kind, ...shared, nextDueMs: NOON + HOUR }));
  assert.equal(reply.kind, "done");
}

function reschedule(replica: Machine, by: string, schedule: typeof hourly, description = ""): void {
  const fields = fieldsOf(spec(schedule, {}, { description }));
  replica.one(
    as(by, { kind: "update", key: undefined, ref: replica.ref("report"), nextDueMs: NOON + 24 * HOUR, reschedule: true, ...fields }),
  );
}

test("each change is recorded with its author, up to deletion and across a restart", () => {
  let replica = newMachine();
  assert.deepEqual(past(replica), { sinceMs: NOON, turns: [] });
  change(replica, "alice", "pause", 1);
  change(replica, "bob", "resume", 2);
  reschedule(replica, "carol", daily);
  reschedule(replica, "carol", daily, "the same times");
  replica = replica.restarted();
  const turns: Turn[] = [
    { atMs: NOON + 60_000, did: "pause", by: "alice" },
    { atMs: NOON + 120_000, did: "resume", by: "bob" },
    { atMs: NOON + 120_000, did: "reschedule", by: "carol", schedule: hourly },
  ];
  assert.deepEqual(past(replica), { sinceMs: NOON, turns });
  const cancel = { kind: "cancel", key: undefined, ref: replica.ref("report"), jobId: "report", cancelRunning: false } as const;
  replica.one(as("dave", cancel));
  const ended = findEnded(replica.state, "report");
  assert.ok(ended);
  const history = readChanges(decodeDefinition(ended.definition), ended.revision);
  assert.deepEqual(history?.turns.at(-1), { atMs: NOON + 120_000, did: "delete", by: "dave" });
});

test("only the newest changes are kept, and anything earlier is unknown", () => {
  const replica = newMachine();
  const changes = limits.turnsKeptMax + 3;
  for (let at = 1; at <= changes; at++) change(replica, "alice", at % 2 === 1 ? "pause" : "resume", at);
  const { sinceMs, turns } = past(replica) as ChangeHistory;
  assert.equal(turns.length, limits.turnsKeptMax);
  assert.equal(sinceMs, NOON + 3 * 60_000);
  assert.equal(turns[0]?.atMs, NOON + 4 * 60_000);
});

test("state version 1 keeps no changes, and the gap is known after an upgrade", () => {
  const replica = newMachine(1);
  const specJson = specBytes(spec(hourly, {}, { paused: true }));
  replica.one({ kind: "pause", key: undefined, ref: replica.ref("report"), specJson });
  assert.equal(definitionOf(replica.state, replica.job("report")).past, undefined);
  assert.equal(past(replica), undefined);
  replica.entry([{ kind: "raiseVersion", to: 2 }]);
  change(replica, "bob", "resume", 5);
  assert.deepEqual(past(replica), { sinceMs: NOON + 300_000, turns: [{ atMs: NOON + 300_000, did: "resume", by: "bob" }] });
});
