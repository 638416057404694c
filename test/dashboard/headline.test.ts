// Checks every sentence of the headline, and both badges, on random states. The headline goes through the node's counting and health
// check. The facts come from the job list, the dead letters and the test's own record of nodes and queues.

import assert from "node:assert/strict";
import { test } from "node:test";
import { presentLive } from "../../src/api/routes/stats.ts";
import type { Live } from "../../src/client/types.ts";
import { CachedQuery } from "../../src/cluster/answers/stats/heldback.ts";
import { figuresFor } from "../../src/cluster/overview.ts";
import { badgesOf, headlineOf } from "../../src/dashboard/overview/headline.ts";
import type { WhenSpec } from "../../src/definition/spec.ts";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import type { HealthFacts } from "../../src/jobs/health/facts.ts";
import { stateFacts, waitFacts } from "../../src/jobs/health/state-facts.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { JobView, Waits } from "../../src/jobs/views.ts";
import { CalendarRefresh } from "../../src/planner/schedules/refresh.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { realSystem } from "../../src/system.ts";
import { queriesOf } from "../cluster/answering.ts";
import { Play } from "../jobs/copyplay.ts";
import { at, daily, HOUR, hourly, Machine, NOON, plainClass, SECOND, spec } from "../jobs/machine.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";

const oneIn = (n: number) => fc.noBias(fc.integer({ min: 1, max: n })).map((drawn) => drawn === n);
const anyJob = fc.record({
  kind: fc.constantFrom("hourly", "daily", "once", "alert", "everywhere", "success", "success", "completion"),
  namespace: fc.constantFrom("shop", "shop", "lab"),
  queue: fc.constantFrom("main", "main", "main", "side", "slow"),
  needsGpu: oneIn(8),
  ends: fc.constantFrom("completed", "completed", "completed", "completed", "failed", "retrying"),
  later: fc.constantFrom("", "", "", "", "pause", "trigger", "cancel", "put_aside"),
});
const anyWorld = fc.record({
  jobs: fc.array(anyJob, { maxLength: 12 }),
  down: fc.constantFrom<string[]>([], [], [], ["d"], ["d", "e"]),
  isQueuePaused: oneIn(3),
  isPaused: oneIn(8),
  hasBadClocks: oneIn(10),
  isNextHour: fc.boolean(),
  delayMs: fc.constantFrom(0, 0, 0, 0, 3 * SECOND),
  visible: fc.constantFrom<string[] | undefined>(undefined, ["shop"], ["lab"]),
});
type World = typeof anyWorld extends fc.Arbitrary<infer Value> ? Value : never;
type View = Pick<World, "down" | "visible" | "hasBadClocks">;

const MEMBERS = ["a", "b", "c", "d", "e"];
const HALT = { by: "anna", atMs: NOON, reason: "" };
const RETRY = { ...plainClass.retry, maxAttempts: 1 };
const MANY_RETRIES = { ...plainClass.retry, maxAttempts: 9 };

function whenOf(kind: World["jobs"][number]["kind"], previous: string): WhenSpec {
  if (kind === "success" || kind === "completion") return { kind: "after", upstreams: [{ jobId: previous, on: kind }] };
  if (kind === "alert") return { kind, on: ["warned"], match: {}, everyMs: HOUR };
  return { hourly, daily, once: at(NOON + HOUR), everywhere: hourly }[kind];
}

/** Runs the jobs once, then changes jobs, queues and nodes, and lets the leader start what it can. */
function build(world: World): Play {
  const play = new Play([]);
  const { machine, leader } = play;
  for (const id of MEMBERS) machine.up(id, { slots: 50 });
  play.set(settingNames.queue("slow"), { weight: 1, rate: { count: 1, perMs: 24 * HOUR, burst: 0 } });
  for (const [i, { kind, namespace, queue, needsGpu, ends }] of world.jobs.entries()) {
    const placement = { tags: needsGpu ? ["gpu"] : [], mode: "all" } as const;
    const policies = {
      namespace,
      queue,
      placement,
      retry: ends === "retrying" ? MANY_RETRIES : RETRY,
      ...(kind === "everywhere" && { everyNode: true as const }),
    };
    play.add(`j${i}`, spec(whenOf(kind, `j${i - 1}`), policies, { namespace }));
  }
  leader.pass(HOUR);
  while (leader.settle() > 0) {
    for (const [i, { ends }] of world.jobs.entries()) {
      const slots = [`j${i}`, ...play.copies(`j${i}`)].flatMap((id) => machine.liveOf(id));
      for (const slot of slots.filter((each) => machine.stateOf(each) === "running")) {
        machine.result(slot, ends === "completed" ? ends : "failed", ends === "retrying" ? NOON + 9 * HOUR : 0);
      }
    }
  }
  if (world.isQueuePaused) play.set(settingNames.queueHalt("side"), HALT);
  if (world.isPaused) play.set(settingNames.halt, HALT);
  for (const id of world.down) play.lose(id);
  if (world.isNextHour) leader.pass(HOUR);
  for (const [i, { later: kind }] of world.jobs.entries()) {
    const change = { jobId: `j${i}`, running: "leave", reason: "known" } as const;
    if (kind !== "" && machine.job(change.jobId) !== 0) play.ask({ kind, ...change });
  }
  leader.pass(world.delayMs);
  leader.settle();
  leader.pass(5 * SECOND);
  leader.settle();
  machine.entry([]);
  return play;
}

const queriesAt = (machine: Machine) =>
  queriesOf(machine, { ...realSystem, wallMs: () => machine.clockMs, monotonicMs: () => 0, after: () => ({ cancel: () => undefined }) });

async function liveOf({ machine, leader }: Play, { down, visible, hasBadClocks }: View, more: Partial<HealthFacts> = {}): Promise<Live> {
  const { state, wheel, clockMs: nowMs } = machine;
  const waits = (onNoNode?: (job: number) => void): Waits =>
    leader.planner?.waits(nowMs, onNoNode && { onNoNode }) ?? assert.fail("no leader");
  const core = { replica: { state }, wheel, queries: queriesAt(machine) };
  const ask = async (): Promise<Waits> => waits();
  const figures = await figuresFor({ kind: "cluster", namespaces: visible, withHeldBack: true }, core, { now: ask });
  const members = MEMBERS.map((id) => {
    return { id, role: "voter", version: "1", healthy: !down.includes(id), state: down.includes(id) ? "unreachable" : "up" } as const;
  });
  const time = { aheadMs: 0, isTrusted: !hasBadClocks, isAgreed: !hasBadClocks };
  const findings = judgeHealth({ ...stateFacts(state), ...waitFacts(state, waits), nowMs, hasMajority: true, members, time, ...more });
  const health = { judgedBy: "a", members, findings };
  return presentLive({ figures, members, leaderId: "a", halt: state.settings.halt, health }, visible) as Live;
}

/** Returns how many jobs each phrase is true of. */
async function factsOf({ machine }: Play, world: World): Promise<Map<string, number>> {
  const queries = queriesAt(machine);
  const listed = await queries.answer({ kind: "jobs", filter: {}, limit: 1_000 });
  const letters = await queries.answer({ kind: "dead_letters", filter: {}, limit: 1_000 });
  assert.ok(listed.kind === "jobs" && letters.kind === "dead_letters");
  const jobs = new Map(listed.page.items.filter(({ jobId }) => machine.job(jobId) !== 0).map((job) => [job.jobId, job]));
  const isInPausedQueue = (job: JobView): boolean => world.isQueuePaused && job.spec.class.queue === "side";
  const phraseOf = (job: JobView): string => {
    const { schedule, class: policies } = job.spec;
    const [, node] = job.jobId.split("@");
    const isQueued = machine.liveOf(job.jobId).some((slot) => machine.stateOf(slot) === "queued");
    const isDue = isQueued || (job.nextDueAtMs ?? Number.POSITIVE_INFINITY) <= machine.clockMs;
    const hasNoNode = policies.placement.tags.includes("gpu") || world.down.includes(node ?? "");
    const hasRun = job.nextDueAtMs !== undefined || job.runningCount > 0;
    // A finished job is listed by how it ended, even if it was paused afterward.
    if (job.spec.paused && !["completed", "failed"].includes(job.status)) return "paused";
    // Only the copies of an every-node job run.
    if (policies.everyNode && node === undefined) return hasNoNode ? "next run" : "";
    if (hasNoNode && isDue && node === undefined) return "due job";
    if (letters.page.items.some(({ jobId }) => jobId === job.jobId)) return hasNoNode || isInPausedQueue(job) ? "" : "only fails";
    if (schedule.kind === "alert" || (schedule.kind !== "after" && !hasRun)) return "";
    if (hasNoNode) return "next run";
    if (isInPausedQueue(job)) return "paused queue";
    if (isDue) return "waiting to start";
    const edge = schedule.kind === "after" && !hasRun ? schedule.upstreams[0] : undefined;
    const upstream = jobs.get(edge?.jobId ?? "");
    const before = upstream === undefined ? "on time" : phraseOf(upstream);
    return before === "on time" || (before === "only fails" && edge?.on === "completion") ? "on time" : "blocked upstream";
  };
  const sees = ({ namespace }: { readonly namespace: string }): boolean => world.visible?.includes(namespace) ?? true;
  const phrases = [...jobs.values()]
    .filter((job) => sees(job.spec))
    .flatMap((job) => {
      const isRetrying = machine.liveOf(job.jobId).some((slot) => machine.stateOf(slot) === "retrying");
      return isRetrying ? ["retrying", phraseOf(job).replace("on time", "")] : phraseOf(job);
    });
  phrases.push(...letters.page.items.filter(sees).map(() => "you"));
  return new Map(PHRASES.map((phrase) => [phrase, phrases.filter((each) => each === phrase).length]));
}

/** How each sentence about a number of jobs ends. */
const PHRASES = ["you", "retrying", "due job", "on time", "paused", "paused queue", "waiting to start", "next run", "blocked upstream"];

async function check(world: World): Promise<void> {
  const play = build(world);
  const [now, facts] = [await liveOf(play, world), await factsOf(play, world)];
  const all = headlineOf(now).map(({ text }) => text);
  const unchecked = new Set(all);
  const take = (pattern: RegExp): string | undefined => all.find((text) => pattern.test(text) && unchecked.delete(text));
  const same = (said: unknown, fact: unknown, what: string): void =>
    assert.equal(said, fact, `${what} should be ${String(fact)}: ${all.join(". ")}`);
  const codes = now.health?.problems.map(({ code }) => code) ?? [];
  assert.deepEqual(badgesOf(now), { failures: facts.get("you"), cluster: codes.length });

  same(take(/unreachable$/), [undefined, "d is unreachable", "d and e are unreachable"][world.down.length], "members");
  if (world.down.length > 0) assert.match(all[0] ?? "", /unreachable/);
  same(Boolean(take(/^The cluster is paused$/)), world.isPaused, "pause");
  same(Boolean(take(/clocks disagree$/)), world.hasBadClocks, "clocks");
  if (world.isQueuePaused) take(/^The queue side is paused$/);
  if (codes.includes("no_node")) take(/^Runs are due that no node can take$/);
  take(new RegExp(`^The cluster has ${codes.length} problems in all$`));
  const isLate = world.delayMs > 0 && Boolean(take(/^Runs are starting late$/));
  const isCalm = codes.length === 0 && !isLate && [...facts].every(([phrase, jobs]) => phrase === "on time" || jobs === 0);
  same(Boolean(take(/^All is well$/)), isCalm && facts.get("on time") !== 0, "all is well");
  same(Boolean(take(/^Nothing is scheduled$/)), isCalm && facts.get("on time") === 0, "nothing is scheduled");
  if (world.isPaused || world.hasBadClocks || isLate) facts.set("on time", 0);
  for (const [phrase, jobs] of facts) same(Number(take(new RegExp(`\\d.* ${phrase}s?$`))?.match(/\d+/)?.[0] ?? 0), jobs, phrase);
  assert.deepEqual([...unchecked], [], "no fact supports these sentences");
}

test("the headline says what is true and leaves nothing out", async () => {
  await fc.assert(fc.property(anyWorld, check), { numRuns: sized(15, 120) });
});

test("a finished job doesn't count as paused", async () => {
  const job = { namespace: "shop", queue: "main", needsGpu: false, ends: "failed" } as const;
  const calm = { down: [], isQueuePaused: false, isPaused: false, hasBadClocks: false, isNextHour: false, visible: undefined };
  const first = { ...job, kind: "once", later: "pause" } as const;
  await check({ ...calm, delayMs: 0, jobs: [first, { ...job, kind: "success", later: "" }] });
});

test("counts cover more jobs than a step scans, and more problems than a frame lists", async () => {
  const play = new Play(["a"], new Machine({ jobsMax: 1_000, liveMax: 100 }));
  const view = { down: [], visible: undefined, hasBadClocks: false };
  const said = async (): Promise<string[]> => headlineOf(await liveOf(play, view)).map(({ text }) => text);
  play.leader.elect();
  for (let i = 0; i < 700; i++) play.machine.create(`paused-${i}`, spec(daily, {}, { paused: true }), 0);
  assert.deepEqual(await said(), ["700 jobs are paused"]);
  play.add("active", spec(hourly));
  assert.deepEqual(await said(), ["1 job runs on time", "700 are paused"]);
  const emptyPools = Array.from({ length: 25 }, (_, i) => `pool-${i}`);
  assert.equal(badgesOf(await liveOf(play, view, { emptyPools })).cluster, 25);
});

test("an upstream job that has completed for good blocks nothing", async () => {
  const play = new Play(["a"]);
  play.add("early", spec(at(NOON + HOUR)));
  play.add("late", spec(at(NOON + 5 * HOUR)));
  play.add("both", spec({ kind: "after", upstreams: ["early", "late"].map((jobId) => ({ jobId, on: "success" })) }));
  play.pass(HOUR);
  const counts = (await liveOf(play, { down: [], visible: undefined, hasBadClocks: false })).jobs_by_condition;
  assert.deepEqual([counts?.on_time, counts?.blocked], [2, 0]);
});

test("pausing a queue doesn't hold back a one-off job that is running", async () => {
  const play = new Play(["a"]);
  play.add("once", spec(at(NOON + HOUR), { queue: "side" }));
  play.leader.pass(HOUR);
  play.leader.settle();
  assert.deepEqual(
    play.machine.liveOf("once").map((slot) => play.machine.stateOf(slot)),
    ["running"],
  );
  play.set(settingNames.queueHalt("side"), HALT);
  const counts = (await liveOf(play, { down: [], visible: undefined, hasBadClocks: false })).jobs_by_condition;
  assert.deepEqual([counts?.on_time, counts?.queue_paused], [1, 0]);
});

test("all is not well while a calendar excludes every run of a job", async () => {
  const play = new Play(["a"]);
  const sundays = { kind: "cron", expression: "0 0 * * SUN", timezone: "UTC", gap: "run_at_gap_end", overlap: "first" } as const;
  play.ask({ kind: "calendar", name: "off", value: { dates: [], weekend: [] } });
  play.add("weekly", spec({ kind: "any", of: [sundays], calendar: { name: "off", onHoliday: "skip" } }));
  play.add("other", spec(hourly));
  play.ask({ kind: "calendar", name: "off", value: { dates: [], weekend: ["SUN"] } });
  play.pass(SECOND);
  const { state, clockMs } = play.machine;
  const refresh = new CalendarRefresh(state, new ScheduleBook(state)).look(clockMs, state.appliedIndex, () => false);
  play.machine.entry([refresh ?? assert.fail("nothing to refresh")]);
  const said = headlineOf(await liveOf(play, { down: [], visible: undefined, hasBadClocks: false })).map(({ text }) => text);
  assert.deepEqual(said, ["1 job runs on time", "1 is only due on days off"]);
});

test("a slow count doesn't delay a frame, and an old one isn't shown", async () => {
  let nowMs = 0;
  let scan = Promise.withResolvers<{ value: number; spentMs: number }>();
  const query = new CachedQuery({ monotonicMs: () => nowMs }, 100, () => scan.promise);
  const shown = (): Promise<number | undefined> => query.within(realSystem, { waitMs: 0, graceMs: 1_000 });
  assert.equal(await shown(), undefined);
  scan.resolve({ value: 7, spentMs: 1 });
  assert.equal(await shown(), 7);
  scan = Promise.withResolvers();
  nowMs = 1_099;
  assert.equal(await shown(), 7);
  nowMs = 1_100;
  assert.equal(await shown(), undefined);
});
