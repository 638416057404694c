// Owns: simulated callers of the API that create, change and delete jobs at random nodes with Idempotency-Keys, repeat what was not
// acknowledged, and remember every answer (P1, P2, I11). Each change of a definition writes its own key into the description.

import { ChangeWriter, unpackChanges, type UnpackedChange } from "../../src/cluster/packed-changes.ts";
import { PawlError } from "../../src/base/errors.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { Bulk, BulkWriter } from "../../src/jobs/bulk.ts";
import type { Actor } from "../../src/jobs/command.ts";
import type { Change, ChangeReply, JobVersion } from "../../src/jobs/views.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { countingEnds } from "../../src/definition/spec.ts";
import type { ClassSpec, JobSpec, ScheduleSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import type { Process, World } from "./world.ts";
import { OFFER } from "./node.ts";
import { ALERT } from "./followers.ts";
import type { SimNode } from "./node.ts";
import { PowerCut } from "../support/simdisk.ts";
import { demand } from "./oracle.ts";
import { groupChange } from "./groups.ts";
import type { History } from "./history.ts";
import type { Judge } from "./judge.ts";

type Attempted = {
  readonly change: Change;
  readonly key: string;
  readonly beganMs: number;
  tries: number;
  outcome: "waiting" | "done" | "rejected" | "unknown";
  everUnknown: boolean;
  /** The process that was asked; undefined between tries. */
  process: Process | undefined;
  reply: ChangeReply | undefined;
};

type Pace = { readonly gapMs: number; readonly everyMs: number; readonly seconds: readonly number[]; readonly jobsMax: number };

/** Busy ones find what needs many things at once, slow ones give faults time to do their work. */
const paces: readonly Pace[] = [
  { gapMs: 100, everyMs: 1000, seconds: [1, 2, 3, 5], jobsMax: 12 },
  { gapMs: 300, everyMs: 3000, seconds: [2, 5, 10], jobsMax: 10 },
  { gapMs: 800, everyMs: 8000, seconds: [5, 10, 20], jobsMax: 8 },
];

const TRIES_MAX = 6;
/** One seed in this many has mapped groups and company logins. */
const GROUPS_EVERY = 5;
/** The change that makes an alert. */
const ALERT_AT = 6;
export const QUEUES = ["etl", "mail"] as const;
/** Jobs in a batch; the largest fill blocks of definitions. */
const BATCHES = [2, 7, 40] as const;

export class Callers {
  readonly attempted: Attempted[] = [];
  private readonly world: World;
  private readonly nodes: readonly SimNode[];
  readonly known: string[] = [];
  /** Told of each change that was acknowledged. */
  acknowledged: (jobId: string, node: SimNode) => void = () => undefined;
  /** Jobs of the changes that were acknowledged last. */
  readonly changed: string[] = [];
  private readonly history: History;
  private quiet = false;
  /** The next change comes just before many jobs are due. */
  private racing = false;
  /** How often jobs are due and callers come, drawn for the whole run. */
  private readonly pace: Pace;
  private quietUntilMs = 0;
  private lastId = 0;
  private token = "";
  private readonly executions: string[] = [];
  /** Names of what operators have set. */
  readonly settings = new Set<string>();

  constructor(world: World, nodes: readonly SimNode[], history: History) {
    this.world = world;
    this.nodes = nodes;
    this.history = history;
    this.pace = world.pick(paces);
  }

  begin(): void {
    if (this.quiet) return;
    if (this.world.chance(0.01)) this.quietUntilMs = this.world.nowMs + this.world.between(1000, 8000);
    if (this.quietUntilMs > this.world.nowMs) return void this.world.at(this.quietUntilMs - this.world.nowMs, () => this.begin());
    const change = this.ask(this.asker());
    const endsToken = change.kind === "principal" && change.value === undefined && change.name === this.token;
    if (endsToken) this.askLate({ number: change.number, principal: change.name });
    this.world.at(this.gap(), () => this.begin());
  }

  private ask(by: Actor): Change {
    const key = `k${this.attempted.length}`;
    const change = { ...this.change(key), by };
    this.submit(key, change);
    return change;
  }

  /** Who is taken away asks until he is told: what he asks meanwhile may be judged before, and get into the log behind it. */
  private askLate(by: Actor): void {
    for (let i = 0; i < 3; i++) this.world.at(this.world.between(0, 8), () => this.ask(by));
  }

  private submit(key: string, change: Change): void {
    const attempted: Attempted = {
      change,
      key,
      beganMs: this.world.nowMs,
      tries: 0,
      outcome: "waiting",
      everUnknown: false,
      process: undefined,
      reply: undefined,
    };
    this.attempted.push(attempted);
    this.attempt(attempted);
  }

  /** Some changes come just before or after a whole second, when many jobs are due: that is where races are. */
  private gap(): number {
    const { world } = this;
    if (world.chance(0.85)) return world.between(0, 2 * this.pace.gapMs);
    const secondMs = Math.ceil(world.nowMs / 1000) * 1000 - world.nowMs;
    this.racing = true;
    return Math.max(0, secondMs + world.between(-10, 6));
  }

  stop(): void {
    this.quiet = true;
  }

  private change(key: string): Change {
    const change = this.drawn(key);
    for (const one of each(change)) {
      const schedule = one.kind === "create" ? one.spec.schedule : one.kind === "update" ? one.patch.schedule : undefined;
      if ((schedule?.kind === "at" || schedule?.kind === "any") && "jobId" in one) this.history.mayEnd(one.jobId);
    }
    return change;
  }

  private drawn(key: string): Change {
    const { world } = this;
    const racing = this.racing && this.known.length > 0 && world.chance(0.6);
    this.racing = false;
    if (racing) return { kind: "update", jobId: world.pick(this.known), patch: { schedule: this.cron(), description: key } };
    if (world.seed % GROUPS_EVERY === 0 && world.chance(0.2)) {
      return groupChange(world, world.pick(this.nodes).assembled?.replica.state);
    }
    const dice = world.random();
    if (dice < 0.03) return this.createMany(key);
    if (dice < 0.06) return this.set();
    if (this.attempted.length === ALERT_AT) return this.watch(key);
    if (this.known.length < 4 || dice < 0.2) return this.create(key);
    if (dice < 0.3) return this.follow(key);
    const jobId = world.pick(this.known);
    if (dice < 0.33) return { kind: "redrive", jobId };
    if (dice < 0.36) return this.grant(key);
    if (dice < 0.37) return { kind: "put_aside", jobId, reason: "seen" };
    if (dice < 0.45) return { kind: "update", jobId, patch: { schedule: this.schedule(), description: key } };
    const note = { payload: { note: world.nowMs }, description: key };
    if (dice < 0.5) return { kind: "update", jobId, patch: note, from: dice < 0.48 ? this.versionOf(jobId) : undefined };
    if (dice < 0.6) return { kind: "pause", jobId };
    if (dice < 0.75) return { kind: "resume", jobId };
    if (dice < 0.85) return { kind: "trigger", jobId };
    if (dice < 0.9 && this.executions.length > 0) return { kind: "cancel_execution", executionId: world.pick(this.executions) };
    const dependants = world.chance(0.3) ? "cancel" : undefined;
    return { kind: "cancel", jobId, running: world.chance(0.5) ? "cancel" : "leave", dependants };
  }

  /** As some node has it, perhaps long after others: what a caller read, and made a change from. */
  private versionOf(jobId: string): JobVersion | undefined {
    const state = this.nodes.find((node) => node.up && node.assembled !== undefined)?.assembled?.replica.state;
    try {
      const job = state === undefined ? 0 : findJob(state, jobId);
      if (state === undefined || job === 0) return undefined;
      return { uid: definitionOf(state, job).uid, revision: state.jobs.revision[job] as number };
    } catch (error) {
      // Its power went with this question.
      if (error instanceof PowerCut) return undefined;
      throw error;
    }
  }

  private create(key: string): Change {
    const jobId = `job-${++this.lastId}`;
    this.known.push(jobId);
    if (this.known.length > this.pace.jobsMax) this.known.shift();
    return { kind: "create", jobId, spec: this.spec(key) };
  }

  /** The admin, or the token of the moment, which may be gone by the time that its change arrives. */
  private asker(): Actor {
    const { world, token } = this;
    const state = this.nodes.find((node) => node.up && node.assembled)?.assembled?.replica.state;
    const row = state?.principals.named(token);
    return row === undefined || world.chance(0.5) ? { number: 0, principal: "admin" } : { number: row.number, principal: row.name };
  }

  /** One token at a time is made, and taken away. */
  private grant(key: string): Change {
    const state = this.nodes.find((node) => node.up && node.assembled)?.assembled?.replica.state;
    const row = state?.principals.named(this.token);
    if (row !== undefined) return { kind: "principal", name: row.name, number: row.number, from: row.index, value: undefined };
    this.token = `token-${key}`;
    return { kind: "principal", name: this.token, number: 0, from: 0, value: { kind: "token", name: this.token, grants: ["submitter@*"] } };
  }

  /** A job that runs after up to three others; it ends with them. */
  private follow(key: string): Change {
    const { world } = this;
    const before = [...new Set([1, 2, 3].slice(0, world.pick([1, 1, 2, 3])).map(() => world.pick(this.known)))];
    const change = this.create(key) as Extract<Change, { kind: "create" }>;
    this.history.mayEnd(change.jobId);
    const upstreams = before.map((jobId) => ({ jobId, on: world.pick(countingEnds) }));
    return { ...change, spec: { ...change.spec, schedule: { kind: "after", upstreams } } };
  }

  private watch(key: string): Change {
    const alert = { kind: "alert", on: ["failed"], match: {}, everyMs: 2_000 } as const;
    const spec = this.spec(key);
    return { kind: "create", jobId: ALERT, spec: { ...spec, schedule: alert, class: { ...spec.class, overlap: "queue" }, paused: false } };
  }

  /** Some jobs as any other, the rest far from due: they are there to share rows with the others. One id may be taken already. */
  private createMany(key: string): Change {
    const { world } = this;
    const writer = new BulkWriter();
    const count = world.pick(BATCHES);
    for (let i = 0; i < count; i++) {
      const one = this.create(key);
      if (one.kind !== "create") continue;
      const jobId = i === 1 && world.chance(0.3) ? world.pick(this.known) : one.jobId;
      const rare: ScheduleSpec = { kind: "every", everyMs: 86_400_000, anchorMs: 0 };
      writer.add(jobId, i < 3 ? one.spec : { ...one.spec, schedule: rare });
    }
    return { kind: "create_many", batch: writer.take() };
  }

  private schedule(): ScheduleSpec {
    const { world } = this;
    const nowMs = Math.floor(world.wallMs);
    const dice = world.random();
    if (dice < 0.35) return { kind: "at", atMs: nowMs + Math.floor(world.between(-500, 5000)) };
    const everyMs = Math.floor(world.between(1, 4) * this.pace.everyMs);
    const every = { kind: "every", everyMs, anchorMs: nowMs + Math.floor(world.between(-5000, 3000)) } as const;
    if (dice < 0.4) return { kind: "any", of: [every], runsMax: world.pick([1, 2, 5]) };
    return dice < 0.7 ? every : this.cron();
  }

  private cron(): ScheduleSpec {
    const seconds = this.world.pick(this.pace.seconds);
    return { kind: "cron", expression: `*/${seconds} * * * * *`, timezone: "UTC", gap: "run_at_gap_end", overlap: "first" };
  }

  private spec(key: string): JobSpec {
    const { world } = this;
    const classSpec: ClassSpec = {
      jobType: "noop",
      priority: world.pick(["high", "medium", "low"]),
      overlap: world.pick(["skip", "allow"]),
      misfire: {
        policy: world.pick(["fire_once", "fire_all", "skip"]),
        withinMs: world.pick([1500, 5000, 60_000]),
        max: world.pick([2, 10]),
      },
      retry: {
        maxAttempts: world.pick([1, 2, 4]),
        backoff: "exponential",
        initialMs: world.pick([200, 4000]),
        maxMs: 8000,
        multiplier: 2,
        jitter: 0.1,
      },
      timeoutMs: world.pick([1000, 5000, 300_000]),
      delivery: world.chance(0.25) ? "at_most_once" : "at_least_once",
      placement: { tags: [], mode: "all" },
      hasPayload: false,
      ...(world.chance(0.4) ? this.limits() : {}),
    };
    return {
      schedule: this.schedule(),
      class: classSpec,
      payload: null,
      namespace: "default",
      description: key,
      labels: {},
      paused: world.chance(0.05),
    };
  }

  /** Some of what a job may ask for beyond its time. */
  private limits(): Partial<ClassSpec> {
    const { world } = this;
    const limits: Partial<ClassSpec> = {
      ...(world.chance(0.6) ? { overlap: world.pick(["queue", "cancel_running", "allow", "skip"] as const) } : {}),
      ...(world.chance(0.4) ? { maxConcurrent: world.pick([1, 2]) } : {}),
      ...(world.chance(0.3) ? { concurrencyKey: world.pick(["default/a", "default/b"]) } : {}),
      ...(world.chance(0.5) ? { queue: world.pick(QUEUES) } : {}),
      ...(world.chance(0.3) ? { resources: { cpuMilli: world.pick([OFFER.cpuMilli / 2, OFFER.cpuMilli]), memoryMib: 0 } } : {}),
    };
    return limits.concurrencyKey === "default/b" && limits.queue === undefined ? { ...limits, rate: "10/2s", burst: 1 } : limits;
  }

  /** What an operator sets; at the end it is all taken away. */
  private set(): Change {
    const { world } = this;
    const halt = { reason: "", by: "admin", atMs: 0 };
    const queue = world.pick(QUEUES);
    const rate = { count: 5, perMs: 2_000, burst: world.pick([0, 3]) };
    const settings = { weight: world.pick([1, 5]), maxConcurrent: world.pick([1, 3, undefined]), rate: world.pick([rate, undefined]) };
    const [name, value] = world.pick([
      [settingNames.queue(queue), settings],
      [settingNames.queue(queue), { ...settings, fair: true }],
      [settingNames.queueHalt(queue), halt],
      [settingNames.nodeHalt(world.pick(this.nodes).id), halt],
      [settingNames.halt, halt],
    ] as const);
    const isSet = this.settings.has(name);
    if (isSet) this.settings.delete(name);
    else this.settings.add(name);
    return { kind: "set", name, value: isSet ? undefined : value, what: "settings" };
  }

  private attempt(attempted: Attempted): void {
    const { world } = this;
    const up = this.nodes.filter((node) => node.up);
    attempted.tries++;
    if (up.length === 0) return this.again(attempted);
    const node = world.pick(up);
    attempted.process = node.process;
    let answered = false;
    const process = node.process;
    node.assembled?.replica.submit(asInCore(attempted.change), { scope: attempted.key, bodyHash: "b" }, 200, (outcome) => {
      demand(!answered, "P2", `change ${attempted.key} was answered twice`);
      answered = true;
      if (process?.alive) this.answered(attempted, outcome, node);
    });
  }

  private answered(attempted: Attempted, outcome: ChangeReply | PawlError, node: SimNode): void {
    if (!(outcome instanceof PawlError)) {
      attempted.outcome = "done";
      attempted.reply = outcome;
      if (outcome.jobId !== undefined) this.changed.push(outcome.jobId);
      if (this.changed.length > 3) this.changed.shift();
      if (outcome.jobId !== undefined) this.acknowledged(outcome.jobId, node);
      if (outcome.executionId) this.executions.push(outcome.executionId);
      if (this.executions.length > 10) this.executions.shift();
      return this.record(attempted, this.world.nowMs, false);
    }
    if (outcome.outcome === "unknown") attempted.everUnknown = true;
    const final = outcome.outcome === "rejected" && !["no_quorum", "unavailable", "overloaded"].includes(outcome.code);
    if (!final) return this.again(attempted);
    attempted.outcome = "rejected";
    if (outcome.code === "disk_full") this.refusedForSpace(attempted.change);
    if (!attempted.everUnknown && outcome.code === "not_found") this.record(attempted, this.world.nowMs, true);
    else if (attempted.everUnknown) this.record(attempted, Number.POSITIVE_INFINITY, false);
  }

  /** Only what makes the cluster larger is, and only while a disk is nearly full, or was until a moment ago. */
  private refusedForSpace(change: Change): void {
    const isLarger = ["create", "create_many", "update", "trigger", "redrive"].includes(change.kind);
    demand(isLarger, "disk full", `${change.kind} was refused for want of space`);
    const sinceMs = this.world.nowMs - limits.proposalTimeoutMs - limits.diskToldMaxMs - 2 * limits.diskCheckMs;
    const isFull = this.nodes.some((node) => node.storage.freeBytes < limits.diskReserveEndBytes || node.wasFullAtMs > sinceMs);
    demand(isFull, "disk full", `${change.kind} was refused though no disk is nearly full`);
  }

  /** What everybody may know of a change, for the history. */
  private record({ change: whole, key, beganMs, reply }: Attempted, endedMs: number, refused: boolean): void {
    for (const change of each(whole, reply)) {
      if (!("jobId" in change) || change.kind === "redrive" || change.kind === "put_aside" || change.kind === "mute") continue;
      if (change.kind === "backfill" || change.kind === "skip" || change.kind === "replace") continue;
      if (change.kind === "release" || change.kind === "summarize" || change.kind === "wake_job") continue;
      const isDefinition = change.kind === "create" || change.kind === "update";
      const from = change.kind === "update" ? change.from?.revision : undefined;
      const stopsRuns = change.kind === "cancel" && change.running === "cancel";
      const text = isDefinition ? { tag: key, from, paused: change.kind === "create" && change.spec.paused } : { stopsRuns };
      this.history.add(change.jobId, { kind: change.kind, beganMs, endedMs, refused, who: key, ...text });
    }
  }

  private again(attempted: Attempted): void {
    attempted.outcome = attempted.everUnknown ? "unknown" : "rejected";
    if (attempted.tries >= TRIES_MAX || this.quiet) {
      if (attempted.everUnknown) this.record(attempted, Number.POSITIVE_INFINITY, false);
      return;
    }
    attempted.outcome = "waiting";
    attempted.process = undefined;
    this.world.at(this.world.between(50, 1500), () => this.attempt(attempted));
  }

  /** Callers of a node that died hear nothing: the outcome is unknown to them, and they try again. */
  nodeDied(process: Process): void {
    for (const attempted of this.attempted) {
      if (attempted.outcome !== "waiting" || attempted.process !== process) continue;
      attempted.everUnknown = true;
      this.again(attempted);
    }
  }

  /** At the end: what was acknowledged is there, what was rejected never happened, and nobody waits. */
  finished(judge: Judge): void {
    for (const { change, outcome, everUnknown, key, reply } of this.attempted) {
      demand(outcome !== "waiting", "P2", `change ${key} was never answered`);
      if (outcome === "done") for (const one of each(change, reply)) judge.acknowledged(one, key, (reply as ChangeReply).index);
      if (outcome === "rejected" && !everUnknown) for (const one of each(change)) judge.rejected(one, key);
    }
  }
}

/** A batch crosses between the threads as bytes, which the core may keep, and write into. */
function asInCore(change: Change): Change {
  if (change.kind !== "create_many") return change;
  if (change.by === undefined) return { ...change, batch: change.batch.slice() };
  changeWriter.batch(0, change.by, undefined, change.batch);
  return (unpackChanges(changeWriter.take(), undefined).changes[0] as UnpackedChange).change;
}

/** As in a node, one writer serves all callers. */
const changeWriter = new ChangeWriter();

type One = Exclude<Change, { kind: "create_many" }>;

/** The changes of single jobs that a change stands for; of a batch those that its reply does not refuse. */
function each(change: Change, reply?: ChangeReply): readonly One[] {
  if (change.kind !== "create_many") return [change];
  const bulk = new Bulk(change.batch);
  const refused = new Set(reply?.refused?.map(({ at }) => at));
  const all = Array.from({ length: bulk.count }, (_, at): One => ({ kind: "create", jobId: bulk.jobId(at), spec: bulk.spec(at) }));
  return all.filter((_, at) => !refused.has(at));
}
