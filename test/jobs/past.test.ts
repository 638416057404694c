// Tests a job's change history: who paused, resumed, rescheduled or deleted it, and its earlier schedules.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "../../src/jobs/command.ts";
import { decodeDefinition } from "../../src/jobs/definition.ts";
import { pastOf, type Past, type Turn } from "../../src/jobs/past.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { specBytes } from "../../src/definition/stored.ts";
import { limits } from "../../src/limits.ts";
import { daily, fieldsOf, HOUR, hourly, Machine, NOON, spec } from "./machine.ts";

function machine(version = 2): Machine {
  const all = new Machine();
  if (version > 1) all.entry([{ kind: "raiseVersion", to: version }]);
  all.create("report", spec(hourly), NOON + HOUR);
  return all;
}

function as(principal: string, command: Command): Command {
  const event = { book: "work", action: "job.change", target: "report" } as const;
  return { kind: "as", actor: { number: 0, principal, index: 0 }, event, command };
}

function past(all: Machine): Past | undefined {
  return pastOf(definitionOf(all.state, all.job("report")), all.ref("report").revision);
}

function change(all: Machine, by: string, kind: "pause" | "resume", minutes: number): void {
  all.clockMs = NOON + minutes * 60_000;
  const specJson = specBytes(spec(hourly, {}, { paused: kind === "pause" }));
  const ref = all.ref("report");
  const shared = { key: undefined, ref, specJson };
  const reply = all.one(as(by, kind === "pause" ? { kind, ...shared } : { kind, ...shared, nextDueMs: NOON + HOUR }));
  assert.equal(reply.kind, "done");
}

function reschedule(all: Machine, by: string, schedule: typeof hourly, description = ""): void {
  const fields = fieldsOf(spec(schedule, {}, { description }));
  all.one(as(by, { kind: "update", key: undefined, ref: all.ref("report"), nextDueMs: NOON + 24 * HOUR, reschedule: true, ...fields }));
}

test("each change is recorded with its author, up to deletion and across a restart", () => {
  let all = machine();
  assert.deepEqual(past(all), { sinceMs: NOON, turns: [] });
  change(all, "alice", "pause", 1);
  change(all, "bob", "resume", 2);
  reschedule(all, "carol", daily);
  reschedule(all, "carol", daily, "the same times");
  all = all.restarted();
  const turns: Turn[] = [
    { atMs: NOON + 60_000, did: "pause", by: "alice" },
    { atMs: NOON + 120_000, did: "resume", by: "bob" },
    { atMs: NOON + 120_000, did: "reschedule", by: "carol", schedule: hourly },
  ];
  assert.deepEqual(past(all), { sinceMs: NOON, turns });
  const cancel = { kind: "cancel", key: undefined, ref: all.ref("report"), jobId: "report", cancelRunning: false } as const;
  all.one(as("dave", cancel));
  const ended = findEnded(all.state, "report");
  assert.ok(ended);
  const told = pastOf(decodeDefinition(ended.definition), ended.revision);
  assert.deepEqual(told?.turns.at(-1), { atMs: NOON + 120_000, did: "delete", by: "dave" });
});

test("only the newest changes are kept, and anything earlier is unknown", () => {
  const all = machine();
  const changes = limits.turnsKeptMax + 3;
  for (let at = 1; at <= changes; at++) change(all, "alice", at % 2 === 1 ? "pause" : "resume", at);
  const { sinceMs, turns } = past(all) as Past;
  assert.equal(turns.length, limits.turnsKeptMax);
  assert.equal(sinceMs, NOON + 3 * 60_000);
  assert.equal(turns[0]?.atMs, NOON + 4 * 60_000);
});

test("state version 1 keeps no changes, and the gap is known after an upgrade", () => {
  const all = machine(1);
  const specJson = specBytes(spec(hourly, {}, { paused: true }));
  all.one({ kind: "pause", key: undefined, ref: all.ref("report"), specJson });
  assert.equal(definitionOf(all.state, all.job("report")).past, undefined);
  assert.equal(past(all), undefined);
  all.entry([{ kind: "raiseVersion", to: 2 }]);
  change(all, "bob", "resume", 5);
  assert.deepEqual(past(all), { sinceMs: NOON + 300_000, turns: [{ atMs: NOON + 300_000, did: "resume", by: "bob" }] });
});
