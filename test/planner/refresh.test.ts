// Changes calendars while jobs are scheduled, with failovers and delayed refreshes. Each run is checked against the calendar in force at
// its scheduled time. PAWL_SEED picks another seed.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AnySpec } from "../../src/definition/spec.ts";
import { CalendarRefresh } from "../../src/planner/schedules/refresh.ts";
import { withDays } from "../../src/planner/schedules/calendars.ts";
import { firstDue, ScheduleBook } from "../../src/planner/schedulebook.ts";
import { specBytes } from "../../src/definition/stored.ts";
import { calendarsOf } from "../../src/cluster/answers/calendars.ts";
import { HOUR, Machine, NOON, spec } from "../jobs/machine.ts";
import { seeded } from "../schedule/random.ts";
import { SEED } from "../support/seeds.ts";
import { Leader } from "./leader.ts";

const DAY = 24 * HOUR;
const DAYS = 12;

const fourADay: AnySpec = {
  kind: "any",
  calendar: { name: "off", onHoliday: "skip" },
  of: [{ kind: "cron", expression: "0 0,6,12,18 * * *", timezone: "UTC", gap: "run_at_gap_end", overlap: "first" }],
};
const dateOf = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);

function set(machine: Machine, dates: readonly string[]): void {
  const text = JSON.stringify({ dates: dates.map((date) => ({ date })), weekend: [] });
  assert.equal(machine.one({ kind: "calendar", key: undefined, name: "off", by: "anna", text }).kind, "done");
}

/** Runs the calendar refresh to completion, as a leader does over several turns. */
function refresh(machine: Machine, book: ScheduleBook): void {
  const refresher = new CalendarRefresh(machine.state, book);
  for (let turns = 0; machine.state.calendars.refreshes.size > 0; turns++) {
    assert.ok(turns < 10, "the look at due times finds no end");
    const command = refresher.look(machine.clockMs, machine.state.appliedIndex, () => false);
    if (command) machine.entry([command]);
  }
}

test("each run follows the calendar in force at its time, despite failovers and late refreshes", (t) => {
  t.diagnostic(`PAWL_SEED=${SEED}`);
  const random = seeded(SEED);
  for (let round = 0; round < 60; round++) {
    const leader = new Leader(new Machine({ jobsMax: 10, liveMax: 200 }));
    const { machine } = leader;
    machine.up("n", { slots: 200 });
    let dates: string[] = [];
    set(machine, dates);
    const long = { timeoutMs: 100 * DAY, misfire: { policy: "fire_all", withinMs: 10 * DAY, max: 100 } } as const;
    machine.create("a", spec(fourADay, long), firstDue(withDays(machine.state, fourADay), NOON));
    let book = new ScheduleBook(machine.state);
    leader.elect(book);
    const expected: number[] = [];
    let edits = 0;
    while (machine.clockMs < NOON + DAYS * DAY) {
      leader.pass(HOUR);
      const { clockMs } = machine;
      if (clockMs % (6 * HOUR) === 0 && !dates.includes(dateOf(clockMs))) expected.push(clockMs);
      // Edit the calendar only after the previous edit has reached every job. Otherwise some jobs would never see the previous edit.
      if (machine.state.calendars.refreshes.size === 0 && random(8) === 0) {
        edits++;
        dates = Array.from({ length: random(4) }, () => dateOf(clockMs + random(3) * DAY));
        set(machine, dates);
      }
      if (random(8) === 0) {
        book = new ScheduleBook(machine.state);
        leader.elect(book);
      }
      if (random(3) === 0) refresh(machine, book);
      leader.settle();
    }
    refresh(machine, book);
    leader.settle();
    const ran = machine
      .liveOf("a")
      .map((slot) => machine.state.live.scheduledAtMs[slot] as number)
      .sort((a, b) => a - b);
    const format = (times: readonly number[]): string[] => times.map((atMs) => new Date(atMs).toISOString().slice(5, 13));
    assert.ok(edits > 0);
    assert.deepEqual(format(ran), format(expected), `round ${round}`);
  }
});

test("a calendar in use can't be deleted, and a job can't use a missing calendar", () => {
  const machine = new Machine();
  const remove = () => machine.one({ kind: "calendar", key: undefined, name: "off", by: "anna", text: "" });
  const create = (dueMs: number) => machine.create("a", spec(fourADay), dueMs);
  const codeOf = (reply: ReturnType<typeof remove>): string => (reply.kind === "refused" ? reply.code : reply.kind);
  assert.deepEqual([codeOf(remove()), codeOf(create(NOON + HOUR))], ["not_found", "unprocessable"]);
  set(machine, []);
  assert.deepEqual([codeOf(create(0)), codeOf(create(NOON + HOUR)), codeOf(remove())], ["unprocessable", "done", "in_use"]);
});

test("a calendar survives a restart, and unrefreshed jobs still wait for the refresh", () => {
  const machine = new Machine();
  set(machine, []);
  machine.create("a", spec(fourADay), NOON + 6 * HOUR);
  set(machine, [dateOf(NOON)]);
  const again = machine.restarted();
  again.clockMs = NOON + 6 * HOUR;
  again.fire("a", NOON + 12 * HOUR);
  assert.equal(again.liveOf("a").length, 0, "it was due on a day that is a holiday now");
  refresh(again, new ScheduleBook(again.state));
  assert.equal(again.state.jobs.dueAtMs[again.job("a")], NOON + 12 * HOUR);
});

/** Returns the ids of the jobs that the calendar leaves without any future run. */
function stoppedIn({ state }: Machine): string[] {
  return calendarsOf(state, "off").flatMap(({ stopped }) => stopped.map(({ jobId }) => jobId));
}

test("a job that its calendar leaves without runs is reported and kept until the calendar is fixed", () => {
  const leader = new Leader(new Machine());
  const { machine } = leader;
  machine.up("n");
  set(machine, []);
  machine.create("a", spec(fourADay, { timeoutMs: 100 * DAY }), NOON + 6 * HOUR);
  machine.create("other", spec(fourADay), NOON + 6 * HOUR);
  leader.pass(6 * HOUR);
  leader.settle();
  const everyDay = JSON.stringify({ dates: [], weekend: ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"] });
  machine.one({ kind: "calendar", key: undefined, name: "off", by: "anna", text: everyDay });
  refresh(machine, new ScheduleBook(machine.state));
  assert.deepEqual(stoppedIn(machine), ["a", "other"]);
  for (const slot of machine.liveOf("a")) machine.result(slot, "completed");
  assert.deepEqual(stoppedIn(machine), ["a", "other"], "its last run is no end of the job");
  machine.one({ kind: "pause", key: undefined, ref: machine.ref("other"), specJson: specBytes(spec(fourADay, {}, { paused: true })) });
  assert.deepEqual([stoppedIn(machine), stoppedIn(machine.restarted())], [["a"], ["a"]]);
  set(machine, []);
  refresh(machine, new ScheduleBook(machine.state));
  assert.deepEqual([stoppedIn(machine), machine.state.jobs.dueAtMs[machine.job("a")]], [[], NOON + 12 * HOUR]);
});

test("a calendar change doesn't restart a job whose schedule has ended", () => {
  const leader = new Leader(new Machine());
  const { machine } = leader;
  machine.up("n");
  set(machine, []);
  const days = fourADay.calendar;
  machine.create("once", spec({ ...fourADay, calendar: days, runsMax: 1 }, { timeoutMs: 100 * DAY }), NOON + 6 * HOUR);
  machine.create("today", spec({ ...fourADay, calendar: days, endMs: NOON + 20 * HOUR }), NOON + 6 * HOUR);
  leader.pass(6 * HOUR);
  leader.settle();
  for (const slot of machine.liveOf("today")) machine.result(slot, "completed");
  set(machine, [dateOf(NOON + DAY)]);
  refresh(machine, new ScheduleBook(machine.state));
  assert.deepEqual([machine.state.jobs.dueAtMs[machine.job("once")], machine.liveOf("once").length], [0, 1]);
  assert.equal(machine.job("today"), 0, "all that was left of its window is a day off: it has ended");
  assert.deepEqual(stoppedIn(machine), []);
});
