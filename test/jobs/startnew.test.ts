// Tests which jobs are started by the same log entry that creates them (H29).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec, JobSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { Play, web } from "./copyplay.ts";
import { at, HOUR, hourly, NOON, spec } from "./machine.ts";
import { StepPlay } from "./stepplay.ts";
import type { Command } from "../../src/jobs/command.ts";

const now = (part: Partial<ClassSpec> = {}): JobSpec => spec(at(NOON), part);

/** Creates the jobs in one entry, and returns how many live runs each has afterwards. */
function runsOf(jobs: readonly JobSpec[], play = new Play(), before: readonly Command[] = []): number[] {
  const { machine } = play;
  const sessions = machine.state.nodes.rows.map(({ session }) => session);
  const creations = jobs.flatMap((job, n) => play.commands({ kind: "create", jobId: `j${n}`, spec: job }));
  machine.entry([...before, ...creations, { kind: "startNew", most: 4, sessions: [...sessions, 999] }]);
  assert.deepEqual(machine.restarted().image(), machine.image());
  return jobs.map((_, n) => machine.state.jobs.liveCount[machine.job(`j${n}`)] as number);
}

const keyed = now({ concurrencyKey: "default/k" });
const cases: readonly (readonly [string, readonly JobSpec[], readonly number[]])[] = [
  ["only a one-off job that is due starts", [spec(at(NOON + 1)), spec(hourly), { ...now(), paused: true }, now()], [0, 0, 0, 1]],
  ["a concurrency key holds, and no later job overtakes", [keyed, keyed, now()], [1, 0, 0]],
  ["the job that was due first starts first", [keyed, { ...keyed, schedule: at(NOON - 1) }], [0, 1]],
  ["a job that no node can run stays due", [now(web)], [0]],
  ["different priorities are left to the planner", [now({ priority: "low" }), now({ priority: "high" })], [0, 0]],
  ["different queues are left to the planner", [now(), now({ queue: "mail" })], [0, 0]],
  ["a late job is left to its misfire policy", [spec(at(NOON - HOUR))], [0]],
  ["too many jobs for one entry are left to the planner", Array.from({ length: 5 }, () => now()), [0, 0, 0, 0, 0]],
];

for (const [name, jobs, expected] of cases) test(`H29: ${name}`, () => assert.deepEqual(runsOf(jobs), expected));

test("H29: new jobs are spread over the nodes", () => {
  const play = new Play();
  runsOf([now(), now(), now(), now()], play);
  assert.deepEqual([play.machine.running("a"), play.machine.running("b")], [2, 2]);
});

test("H29d: new jobs start in groups only on nodes that call their type light, and within their slots", () => {
  const spread = (count: number, slots: number, type: string, bits: number): number[] => {
    const play = new Play([]);
    const { machine } = play;
    for (const node of ["a", "b", "c"]) machine.up(node, { slots });
    const sessions = [999, ...machine.state.nodes.rows.map(({ session }) => session)];
    const creations = Array.from({ length: count }, (_, n) => play.commands({ kind: "create", jobId: `j${n}`, spec: now() }));
    machine.entry([...creations.flat(), { kind: "startNew", most: count, sessions, light: new Map([[type, bits]]) }]);
    return machine.state.nodes.rows.map(({ running }) => running).sort((a, b) => b - a);
  };
  assert.deepEqual(spread(9, 20, "noop", 0b1110), [8, 1, 0]);
  assert.deepEqual(spread(9, 4, "noop", 0b1110), [4, 4, 1]);
  assert.deepEqual(spread(9, 20, "other", 0b1110), [3, 3, 3]);
  assert.deepEqual(spread(9, 20, "noop", 0b0001), [3, 3, 3]);
});

test("H29: nothing starts in a paused cluster", () => {
  const play = new Play();
  play.set(settingNames.halt, { reason: "", by: "admin", atMs: NOON });
  assert.deepEqual(runsOf([now()], play), [0]);
});

test("H29: a job from an earlier entry doesn't start, because a restarted node wouldn't know that it is new", () => {
  const play = new Play();
  play.add("earlier", now());
  runsOf([], play);
  assert.equal(play.machine.state.live.pool.count, 0);
});

test("H29: a new job doesn't overtake an older one that the same entry makes due", () => {
  for (const change of [{ kind: "trigger" }, { kind: "update", patch: { schedule: at(NOON - 5) } }] as const) {
    const play = new Play();
    play.add("older", spec(at(NOON + HOUR)));
    assert.deepEqual(runsOf([now()], play, play.commands({ ...change, jobId: "older" })), [0], change.kind);
  }
});

test("H29: a signal starts its workflow in the same entry, unless something else is due or keeps it from starting", () => {
  const start = (play: Play): Command => ({ kind: "startNew", most: 4, sessions: play.machine.state.nodes.rows.map((row) => row.session) });
  for (const beside of ["nothing", "a new job", "a cancellation", "a pause", "another entry"]) {
    const play = new StepPlay([]);
    const { machine, state } = play;
    const offer = { types: ["flow", "flow~workflow"], namespaces: [], version: "test", steps: true, cpuMilli: 0, memoryMib: 0 };
    const worker = { node: "w", connection: 1, birth: 1, replaces: 0, turn: 1, newest: 0, slots: 4, lostAfterMs: 15_000 };
    machine.entry([{ kind: "attach", ...worker, tags: [], offer, held: [] }]);
    const slot = play.run("j", { jobType: "flow" });
    play.write(slot, [{ kind: "signal", name: "go", value: "", durationMs: 0, forMs: HOUR }]);
    play.sleep(slot, { seen: 0 });
    const commands = [...play.commands({ kind: "signal", jobId: "j", topic: "go", value: "" })];
    if (beside === "a pause") play.set(settingNames.halt, { reason: "", by: "admin", atMs: NOON });
    if (beside === "another entry") machine.entry(commands.splice(0));
    if (beside === "a cancellation") commands.push(...play.commands({ kind: "cancel", jobId: "j", running: "leave" }));
    if (beside === "a new job" || beside === "another entry") commands.push(...play.commands({ kind: "create", jobId: "k", spec: now() }));
    machine.entry([...commands, start(play)]);
    play.keep();
    assert.equal(state.nodes.find("w")?.running, Number(beside === "nothing"), beside);
  }
});
