// How `why` explains a blocked job, using a real state machine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { causeAt, causeNow } from "../../src/api/why/cause.ts";
import type { Facts } from "../../src/api/why/facts.ts";
import { TimeFormatter } from "../../src/api/why/moment.ts";
import { fullHistory } from "../../src/api/why/past-state.ts";
import { notStartedError } from "../../src/base/notstarted.ts";
import { answerFor } from "../../src/cluster/overview.ts";
import type { Waits } from "../../src/jobs/views.ts";
import type { WorkerOffer } from "../../src/jobs/attach.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { queriesOf } from "../cluster/answering.ts";
import { after } from "../jobs/chainplay.ts";
import { everywhere, Play } from "../jobs/copyplay.ts";
import { HOUR, Machine, NOON, SECOND, at, hourly, spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";
import { wasNeverStarted } from "../../src/api/why/run-outcome.ts";

class Cluster extends Machine {
  readonly session: number;
  /** What the leader says about the nodes, and which members this node has no link to. */
  heard: Pick<Waits, "silent" | "leaving" | "unfit"> = {};
  unlinked: readonly string[] = [];

  constructor() {
    super();
    this.entry([{ kind: "raiseVersion", to: 3 }]);
    this.session = this.up("a");
  }

  pause(name: string): void {
    this.one({ kind: "put", key: undefined, name, text: JSON.stringify({ by: "alice", reason: "", atMs: NOON }) });
  }

  worker(node: string, given: Partial<WorkerOffer>): number {
    const offer = { types: ["shell"], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0, ...given };
    const usual = { connection: 1, birth: 7, turn: 1, replaces: 0, newest: 0, slots: 4, lostAfterMs: 15_000, held: [] };
    this.entry([{ kind: "attach", node, ...usual, tags: ["gpu"], offer }]);
    return this.state.nodes.find(node)?.session ?? 0;
  }

  oneShot(jobId: string, part: Partial<ClassSpec> = {}): void {
    this.create(jobId, spec(at(NOON), part), NOON);
  }

  /** Returns the explanation and the suggested next step for the time `atMs`, which defaults to the current time. */
  async why(jobId: string, atMs?: number): Promise<[text: string, next: string]> {
    const now = async (): Promise<Waits> => this.heard as Waits;
    const core = { replica: { state: this.state }, wheel: this.wheel, queries: queriesOf(this) };
    const versionOf = (id: string): string | undefined => (this.unlinked.includes(id) ? undefined : "1");
    const answer = await answerFor({ kind: "job", jobId, overdueBeforeMs: this.clockMs }, core, { now }, versionOf);
    assert.ok(answer.kind === "job" && answer.job !== undefined);
    const past = fullHistory(answer.job);
    const facts: Facts = { job: answer.job, past, nowMs: this.clockMs, clock: new TimeFormatter("UTC", NOON), runs: [] };
    const { text, next } = atMs === undefined ? causeNow(facts) : causeAt(facts, { fromMs: atMs, toMs: atMs + 1 });
    return [text, next];
  }
}

const resumeCluster = "`pawl cluster resume` ends the pause";
const resumeQueue = "`pawl queue resume etl` ends the pause";

test("for a due job, why names the blocking pause and only the command that ends it", async () => {
  const cluster = new Cluster();
  cluster.oneShot("job", { queue: "etl" });
  cluster.pause(settingNames.queueHalt("etl"));
  assert.deepEqual(await cluster.why("job"), ["It is due, but is waiting: its queue etl is paused by alice.", resumeQueue]);
  cluster.pause(settingNames.halt);
  assert.deepEqual(await cluster.why("job"), [
    "It is due, but is waiting: the cluster is paused by alice. It also can't start while its queue etl is paused by alice.",
    `${resumeCluster}; ${resumeQueue}`,
  ]);
});

test("for a job that isn't due yet, why warns about the pause and doesn't suggest a trigger", async () => {
  const cluster = new Cluster();
  cluster.create("job", spec(hourly), NOON + HOUR);
  cluster.create("follower", after("job"), 0);
  cluster.pause(settingNames.halt);
  const held = "It can't start while the cluster is paused by alice.";
  assert.deepEqual(await cluster.why("job"), [`It isn't due now. Its next run is at 13:00. ${held}`, resumeCluster]);
  assert.deepEqual(await cluster.why("job", NOON + HOUR), [`It will be due at 13:00. ${held}`, resumeCluster]);
  const [text, next] = await cluster.why("follower");
  assert.equal(text, "It is waiting for job. It also can't start while the cluster is paused by alice.");
  assert.equal(next, `\`pawl job graph follower\` shows the chain; ${resumeCluster}`);
});

test("a pause is named even if the cluster's clock hasn't reached the due time yet", async () => {
  const cluster = new Cluster();
  cluster.create("job", spec(at(NOON + SECOND)), NOON + SECOND);
  cluster.pause(settingNames.halt);
  cluster.clockMs += SECOND;
  assert.deepEqual(await cluster.why("job"), ["It is due, but is waiting: the cluster is paused by alice.", resumeCluster]);
});

test("a pause isn't mentioned for a running job", async () => {
  const cluster = new Cluster();
  cluster.oneShot("job");
  cluster.fire("job", 0, cluster.session);
  cluster.pause(settingNames.halt);
  assert.equal((await cluster.why("job"))[0], "It has been running on a since 12:00.");
});

test("a node that has the tag is named, with what it lacks", async () => {
  const command = { jobType: "shell", namespace: "etl", placement: { tags: ["gpu"], mode: "all" } } as const;
  const cases: readonly (readonly [offer: Partial<WorkerOffer>, isLost: boolean, lack: string])[] = [
    [{ types: ["http"] }, false, "doesn't run shell jobs"],
    [{ namespaces: ["secret"] }, false, "doesn't run jobs in the namespace etl"],
    [{}, true, "is down"],
  ];
  for (const [offer, isLost, lack] of cases) {
    const cluster = new Cluster();
    const session = cluster.worker("w", offer);
    if (isLost) cluster.entry([{ kind: "nodeLost", session }]);
    cluster.oneShot("job", command);
    assert.equal((await cluster.why("job"))[0], `It is due, but is waiting: no available node has the tag gpu (w has it, but ${lack}).`);
  }
});

test("a job that is pinned to a node is explained without its hidden tag", async () => {
  const cluster = new Cluster();
  cluster.entry([{ kind: "nodeLost", session: cluster.worker("w", {}) }]);
  cluster.oneShot("job", { placement: { tags: ["node:w"], mode: "all" } });
  assert.equal((await cluster.why("job"))[0], "It is due, but is waiting: it runs only on w, and w is down.");
});

test("for a job blocked by its key, why counts the holders and doesn't suggest a higher limit", async () => {
  const cluster = new Cluster();
  const concurrencyKey = "default/db";
  for (const jobId of ["one", "two", "three"]) {
    cluster.oneShot(jobId, { concurrencyKey, maxConcurrent: 3 });
    cluster.fire(jobId, 0, cluster.session);
  }
  cluster.oneShot("alone", { concurrencyKey });
  cluster.oneShot("pair", { concurrencyKey, maxConcurrent: 2 });
  const [text, next] = await cluster.why("alone");
  assert.equal(text, "It is due, but is waiting for its concurrency key db: 3 running with it, and this job starts only while none is.");
  assert.match(next, /^`pawl execution ls --status running` .* `pawl execution cancel`/);
  assert.match((await cluster.why("pair"))[0], /3 running with it, and this job starts only while fewer than 2 are\.$/);
});

test("a run that is due for more than a few seconds is waiting its turn, not about to start", async () => {
  const cluster = new Cluster();
  for (const jobId of ["due", "queued", "retrying"]) cluster.oneShot(jobId);
  cluster.fire("queued", 0);
  cluster.fire("retrying", 0, cluster.session);
  cluster.result(cluster.only("retrying"), "failed", NOON + SECOND, "exit 1");
  for (const jobId of ["due", "queued"]) assert.equal((await cluster.why(jobId))[0], "It is due and about to start.");
  cluster.clockMs += 20 * SECOND;
  cluster.entry([]);
  for (const jobId of ["due", "queued", "retrying"]) {
    assert.match((await cluster.why(jobId))[0], /is waiting for its turn\. An older run may have reserved its concurrency key, /, jobId);
  }
});

test("why explains a job that was skipped because its dependency can never be met", async () => {
  const cases = [
    ["failure", "completed", "it runs when first fails, but first succeeded and won't run again"],
    ["success", "cancelled", "it runs when first succeeds, but first was cancelled and won't run again"],
  ] as const;
  for (const [on, outcome, cause] of cases) {
    const cluster = new Cluster();
    cluster.oneShot("first");
    cluster.create("second", after(`first:${on}`), 0);
    cluster.create("third", after("second"), 0);
    cluster.fire("first", 0, cluster.session);
    const slot = cluster.only("first");
    const sequence = cluster.state.live.sequence[slot] as number;
    if (outcome === "cancelled") cluster.one({ kind: "cancelExecution", key: undefined, sequence });
    cluster.result(slot, outcome);
    assert.deepEqual(await cluster.why("second"), [`It was skipped: ${cause}.`, "`pawl job graph second` shows the jobs it depends on"]);
    assert.equal((await cluster.why("second", NOON + HOUR))[0], `It was skipped: ${cause}.`);
    const [text] = await cluster.why("third");
    assert.equal(text, "It was skipped: it runs when second succeeds, but second was skipped and won't run again.");
  }
});

test("a run awaiting a retry is distinguished from one that never started", async () => {
  const cluster = new Cluster();
  cluster.oneShot("job");
  cluster.fire("job", 0, cluster.session);
  cluster.result(cluster.only("job"), "failed", NOON, "exit code 1");
  cluster.pause(settingNames.halt);
  const [text] = await cluster.why("job");
  assert.match(text, /paused by alice\. Attempt 1 didn't succeed, and may have done part of the work\.$/);
});

test("a run counts as never started only if its sole attempt reports that", async () => {
  const cluster = new Cluster();
  cluster.oneShot("job");
  cluster.fire("job", 0, cluster.session);
  cluster.result(cluster.only("job"), "notStarted", NOON, notStartedError(1));
  cluster.pause(settingNames.halt);
  const [text] = await cluster.why("job");
  assert.match(text, / Attempt 1 did no work: /);
  const others = [
    { attempt: 1, losses: 1, error: "its node left" },
    { attempt: 2, losses: 2, error: notStartedError(1) },
    { attempt: 1, error: notStartedError(1) },
  ];
  assert.deepEqual(others.filter(wasNeverStarted), []);
});

test("a node that has gone silent is named before its lease ends", async () => {
  const cluster = new Cluster();
  for (const jobId of ["due", "queued", "retrying"]) cluster.oneShot(jobId);
  cluster.fire("queued", 0);
  cluster.fire("retrying", 0, cluster.session);
  cluster.result(cluster.only("retrying"), "failed", NOON + SECOND, "exit 1");
  cluster.clockMs += 5 * SECOND;
  cluster.entry([]);
  const expect = async (text: RegExp): Promise<void> => {
    for (const jobId of ["due", "queued", "retrying"]) assert.match((await cluster.why(jobId))[0], text, jobId);
  };
  cluster.unlinked = ["a"];
  await expect(/^It is due, but is waiting: a could run it, but is unreachable\./);
  cluster.worker("w", { types: ["noop"] });
  cluster.heard = { silent: ["a"] };
  await expect(/waiting for its turn/);
  cluster.heard = { silent: ["a", "w"], leaving: ["w"] };
  await expect(/: a, w could run it, but are unreachable or shutting down\./);
});

test("why names the failing node that a run avoids, even if no other has room", async () => {
  const cluster = new Cluster();
  for (const jobId of ["due", "queued", "retrying"]) cluster.oneShot(jobId);
  cluster.fire("queued", 0);
  cluster.fire("retrying", 0, cluster.session);
  cluster.result(cluster.only("retrying"), "failed", NOON + SECOND, "exit 1");
  cluster.clockMs += 5 * SECOND;
  cluster.entry([]);
  cluster.heard = { unfit: [{ id: "a", reason: "failing", namespace: "default", jobType: "noop", failures: 5, confirmed: 3 }] };
  for (const jobId of ["due", "queued", "retrying"]) {
    assert.match((await cluster.why(jobId))[0], /a slot on a healthy node: .*a has failed its last 5 attempts/, jobId);
  }
});

test("a deleted job's runs are mentioned for as long as they are going", async () => {
  for (const [job, left] of [
    [spec(hourly), "One of its runs is"],
    [everywhere(hourly), "2 of its runs are"],
  ] as const) {
    const cluster = new Cluster();
    const play = new Play(["b"], cluster);
    play.add("job", job);
    play.leader.pass(HOUR);
    play.leader.settle();
    play.ask({ kind: "cancel", jobId: "job", running: "leave" });
    assert.equal((await cluster.why("job"))[0], `It was deleted at 13:00. ${left} still going.`);
    play.pass(SECOND);
    assert.equal((await cluster.why("job"))[0], "It was deleted at 13:00.");
  }
});

test("why tells how a job's run ended, when the job is kept, paused or stopped", async () => {
  const cluster = new Cluster();
  const play = new Play([], cluster);
  const text = async (jobId: string): Promise<string> => (await cluster.why(jobId))[0];
  for (const jobId of ["item", "paused", "extra"]) cluster.oneShot(jobId);
  for (const on of ["success", "failure"] as const) play.add(on, spec({ kind: "after", upstreams: [{ jobId: "item", on }] }));
  play.leader.settle();
  play.ask({ kind: "pause", jobId: "paused" });
  play.ask({ kind: "trigger", jobId: "extra" });
  cluster.result(cluster.only("item"), "failed", 0, "broken");
  for (const jobId of ["paused", "extra"]) cluster.result(cluster.liveOf(jobId)[0] as number, "completed");
  play.leader.settle();
  for (const jobId of ["failure", "extra"]) cluster.result(cluster.only(jobId), "cancelled");
  assert.match(await text("item"), /failed: broken. The job has ended as failed/);
  assert.match(await text("paused"), /already ended as completed/);
  assert.match(await text("failure"), /^It was cancelled after it started/);
  assert.match(await text("extra"), /The job finished/);
});

test("why counts the failures of replaced runs", async () => {
  const cluster = new Cluster();
  const play = new Play([], cluster);
  cluster.oneShot("j");
  play.leader.settle();
  play.ask(batchOf({ ifExists: "replace" }, ["j", spec(hourly)]));
  cluster.result(cluster.only("j"), "failed", 0, "broken");
  assert.match((await cluster.why("j"))[0], /One attempt has failed.* broken\.$/);
});

/** The worker for videos is busy, and the member that would run the mail is idle. */
function withWaitingVideo(video: Partial<ClassSpec> = {}, mail: Partial<ClassSpec> = {}, version = 6): Cluster {
  const cluster = new Cluster();
  cluster.entry([{ kind: "raiseVersion", to: version }]);
  const session = cluster.worker("gpu", { types: ["noop"] });
  const placement = { tags: ["gpu"], mode: "all" } as const;
  for (const jobId of ["b1", "b2", "b3", "b4"]) {
    cluster.oneShot(jobId, { jobType: "noop", placement });
    cluster.fire(jobId, 0, session);
  }
  cluster.oneShot("video", { jobType: "noop", placement, concurrencyKey: "default/ann", ...video });
  cluster.oneShot("mail", { concurrencyKey: "default/ann", ...mail });
  return cluster;
}

test("H46: why names the earliest job that a run with its key waits for, also once both are queued", async () => {
  const cluster = withWaitingVideo();
  cluster.oneShot("later", { concurrencyKey: "default/ann" });
  const expected = [
    "It is due, but is waiting: the earlier job video with its concurrency key ann hasn't started.",
    "`pawl job why video` shows what that job waits for; jobs in different queues don't wait for each other's turn",
  ];
  assert.deepEqual([await cluster.why("mail"), await cluster.why("later")], [expected, expected]);
  for (const jobId of ["video", "mail"]) cluster.fire(jobId, 0);
  assert.deepEqual(await cluster.why("mail"), expected);
  assert.match((await cluster.why("video"))[0], /no free slot/);
});

test("H46: why names no job that holds nothing back", async () => {
  const paused = withWaitingVideo();
  new Play([], paused).ask({ kind: "pause", jobId: "video" });
  const cases = {
    paused,
    queue: withWaitingVideo({}, { queue: "mail" }),
    priority: withWaitingVideo({}, { priority: "high" }),
    key: withWaitingVideo({ concurrencyKey: "default/bob" }),
    namespace: withWaitingVideo({ namespace: "shop", queue: "default", concurrencyKey: "shop/ann" }),
    shared: withWaitingVideo({ maxConcurrent: 2 }),
    "no node": withWaitingVideo({ placement: { tags: ["none"], mode: "all" } }),
    "no order yet": withWaitingVideo({}, {}, 5),
  };
  for (const [name, cluster] of Object.entries(cases)) assert.equal((await cluster.why("mail"))[0], "It is due and about to start.", name);
});

test("a request that was never sent isn't called a failed attempt, and a parked run names its target", async () => {
  const cluster = new Cluster();
  cluster.entry([{ kind: "raiseVersion", to: 7 }]);
  for (const [jobId, targetWaitMs] of [["held", undefined] as const, ["parked", HOUR] as const]) {
    cluster.create(jobId, spec(at(NOON), { jobType: "http", targetWaitMs }, { payload: { url: "https://cloud.test/secret" } }), NOON);
    cluster.fire(jobId, 0, cluster.session);
  }
  const onHold = "cloud.test: not attempted because 10 connections in a row failed; requests are on hold until noon";
  cluster.result(cluster.only("held"), "notStarted", NOON + HOUR, onHold);
  assert.match((await cluster.why("held"))[0], /A request wasn't sent, which used no attempt: cloud.test: .* It will be retried/);
  const slot = cluster.only("parked");
  cluster.result(slot, "unsent", 0, "cloud.test: connection refused");
  cluster.clockMs += SECOND;
  cluster.plan((writer) => writer.park(slot, cluster.state.live.sequence[slot] as number, 1));
  const [text, next] = await cluster.why("parked");
  assert.match(
    text,
    /waiting for its target https:..cloud.test, which is unreachable, until .* no attempt: cloud.test: connection refused.$/,
  );
  assert.match(next, /check the target/);
});

test("a 503 that used no attempt isn't called a failed one", async () => {
  const cluster = new Cluster();
  cluster.entry([{ kind: "raiseVersion", to: 8 }]);
  cluster.create("hook", spec(at(NOON), { jobType: "http" }, { payload: { url: "https://cloud.test/" } }), NOON);
  cluster.fire("hook", 0, cluster.session);
  cluster.result(cluster.only("hook"), "unsent", NOON + HOUR, "HTTP 503");
  assert.match((await cluster.why("hook"))[0], /Its target is unavailable, which used no attempt: HTTP 503/);
});

test("a job that waits for a slot is told the setting of the nodes that can run its type", async () => {
  const advice = async (jobType: string): Promise<string> => {
    const cluster = new Cluster();
    const session = cluster.worker("busy", { types: [jobType] });
    const part = { jobType, placement: { tags: ["gpu"], mode: "all" } } as const;
    for (const jobId of ["b1", "b2", "b3", "b4", "last"]) cluster.oneShot(jobId, part);
    for (const jobId of ["b1", "b2", "b3", "b4"]) cluster.fire(jobId, 0, session);
    const [text, next] = await cluster.why("last");
    assert.match(text, /no free slot/);
    return next;
  };
  assert.match(await advice("notify"), /; `concurrency` sets how many runs a library's worker takes at once/);
  assert.match(await advice("shell"), /; `worker.slots` sets how many runs a member takes at once, and `--slots` does for a worker$/);
});
