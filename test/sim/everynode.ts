// Runs every-node jobs in a simulated cluster, and uses the reference state's events to check their invariants (H26).
// (I23) For each scheduled time, a node has at most one history record, which says that the job ran or was missed. The record is required
//       if the node was up at that time. For a member, it is also required if the member had been up earlier. Each node's copy of the job
//       starts only on that node. After every log entry, the copy has the same definition as the job. A node is excused only while
//       it has no copy, and only if it was down or the job table was full.
// (I24) An at-boot job becomes due once each time a worker's machine boots. Restarting only the worker's process doesn't make the job due.

import { supports } from "../../src/base/state-versions.ts";
import { copyId, nodeTag, splitCopyId } from "../../src/definition/copies.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { specOf } from "../../src/jobs/definition.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import type { Change } from "../../src/jobs/views.ts";
import type { SimNode } from "./node.ts";
import { demand, type OwedSince } from "./oracle.ts";
import type { World } from "./world.ts";

const TIMED = "everywhere";
const BOOTED = "booted";
const EVERY_MS = 3_000;
const REQUEST_GAP_MS = 900;
/** How long a calm cluster may take to give a free row to a node that waits for its copy. */
const REFILL_MS = 3_000;
/** The node tag of every member and worker, including those that join later. */
const tags = Array.from({ length: 12 }, (_, at) => [nodeTag(`n${at + 1}`), nodeTag(`w${at + 1}`)]).flat();

function specFor(schedule: JobSpec["schedule"], policy: "skip" | "fire_once"): JobSpec {
  return {
    schedule,
    class: {
      jobType: "noop",
      priority: "high",
      overlap: "allow",
      misfire: { policy, withinMs: 2_000, max: 2 },
      everyNode: true,
      retry: { maxAttempts: 1, backoff: "fixed", initialMs: 1_000, maxMs: 1_000, multiplier: 1, jitter: 0 },
      timeoutMs: 5_000,
      delivery: "at_least_once",
      placement: { tags, mode: "any" },
      hasPayload: false,
    },
    payload: null,
    namespace: "default",
    description: "",
    labels: {},
    paused: false,
  };
}

type Span = { readonly fromMs: number; toMs: number };

class Machine {
  readonly there: Span[] = [];
  /** The periods in which it had a good reason to lack its copy of the recurring job. */
  readonly excused: Span[] = [];
  readonly records = new Set<number>();
  hasCopy = false;
  /** When its wait for a copy began. This is a range if it was left to a leader to note the wait, which causes no event. */
  wait: OwedSince = {};
  isUp = false;
  readonly upTimesMs = new Set<number>();
  bootId: string | undefined;
  /** It booted while there was no room for its copy of the at-boot job. */
  isOwedBoot = false;
  boots = 0;
  bootRuns = 0;
}

export class EveryNode {
  readonly counts = { runs: 0, missed: 0, dropped: 0, boots: 0, required: 0, waited: 0, lateBoots: 0 };
  private readonly state: State;
  private readonly machines = new Map<string, Machine>();
  /** The periods in which the recurring job existed and wasn't paused. */
  private readonly active: Span[] = [];
  private readonly names = new Map<string, string>();
  /** The most rows that the job table can have held during the current log entry. */
  private peakRows = 0;
  private lastFullMs = Number.NEGATIVE_INFINITY;
  /** The state version before the current entry. */
  private version = 1;
  /** Whether the current log entry has changed a job. */
  private hasChanged = false;

  constructor(state: State) {
    this.state = state;
  }

  /** Creates the recurring job and the at-boot job, then occasionally changes the recurring job. */
  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    if (isOver()) return;
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    const change = this.state.version < 3 ? undefined : this.next(world);
    if (up.length > 0 && change !== undefined) world.pick(up).assembled?.replica.submit(change, undefined, 200, () => undefined);
    world.at(REQUEST_GAP_MS, () => this.begin(world, nodes, isOver));
  }

  private next(world: World): Change | undefined {
    const job = findJob(this.state, TIMED);
    const spec = specFor({ kind: "every", everyMs: EVERY_MS, anchorMs: 0 }, world.pick(["skip", "fire_once"] as const));
    // In a crowded table, the first job's copies leave no room for the second job, so the order varies.
    const addsBooted = findJob(this.state, BOOTED) === 0 && (job !== 0 || world.seed % 2 === 1);
    if (addsBooted) return { kind: "create", jobId: BOOTED, spec: specFor({ kind: "boot" }, "fire_once") };
    if (job === 0) return { kind: "create", jobId: TIMED, spec };
    if (this.state.jobs.has(job, jobFlags.paused)) return { kind: "resume", jobId: TIMED };
    if (world.chance(0.05)) return { kind: "pause", jobId: TIMED };
    return world.chance(0.1) ? { kind: "update", jobId: TIMED, patch: { description: String(world.nowMs) } } : undefined;
  }

  private machine(name: string): Machine {
    const machine = this.machines.get(name) ?? new Machine();
    this.machines.set(name, machine);
    return machine;
  }

  private nameOf({ job, generation }: StoredEvent): string {
    const { jobs, departed } = this.state;
    const key = `${job}:${generation}`;
    const isHere = jobs.pool.has(job) && jobs.generation[job] === generation;
    const name = this.names.get(key) ?? (isHere ? definitionOf(this.state, job).jobId : departed.get(job, generation)) ?? "";
    if (!this.names.has(key)) this.peakRows++;
    this.names.set(key, name);
    return name;
  }

  event(event: StoredEvent, record: HistoryRow | undefined): void {
    const { type, atMs } = event;
    const node = this.state.nodes.number(event.node);
    if ((type === "node.up" || type === "node.down") && node !== undefined) this.nodeChanged(node.id, type === "node.up", atMs);
    this.hasChanged ||= type.startsWith("job.");
    const jobId = event.job === 0 ? "" : this.nameOf(event);
    if (jobId === TIMED) this.parentChanged(event);
    if (jobId === TIMED || jobId === BOOTED) demand(type.startsWith("job."), "I23", `${jobId} itself has an event ${type}`);
    const copy = splitCopyId(jobId);
    if (copy === undefined) return;
    if (type === "execution.started") demand(node?.id === copy.node, "I23", `${jobId} started on ${node?.id}`);
    if (copy.parentId === TIMED) this.timed(copy.node, event, record);
    if (copy.parentId !== BOOTED) return;
    if (type === "job.submitted") this.countOwedBoot(this.machine(copy.node));
    else if (["execution.queued", "execution.missed", "execution.skipped"].includes(type)) this.machine(copy.node).bootRuns++;
  }

  private countOwedBoot(machine: Machine): void {
    machine.boots += Number(machine.isOwedBoot);
    this.counts.lateBoots += Number(machine.isOwedBoot);
    machine.isOwedBoot = false;
  }

  private nodeChanged(name: string, isUp: boolean, atMs: number): void {
    const machine = this.machine(name);
    machine.isUp = isUp;
    if (isUp) machine.upTimesMs.add(atMs);
    if (isUp) open(machine.there, atMs);
    else if (isWorker(name)) close(machine.there, atMs);
    this.beginWait(name, atMs, true);
  }

  private parentChanged({ type, atMs }: StoredEvent): void {
    if (type === "job.submitted" || type === "job.resumed") open(this.active, atMs);
    if (type === "job.paused") close(this.active, atMs);
    for (const [name, machine] of this.machines) {
      if (type === "job.paused") machine.wait = {};
      else this.beginWait(name, atMs, type !== "job.resumed" || supports(this.version, "owedToWaitingNodes"));
    }
  }

  private beginWait(name: string, atMs: number, isNoted: boolean): void {
    const { hasCopy, wait, isUp } = this.machine(name);
    if (hasCopy || !within(this.active, Number.POSITIVE_INFINITY)) return;
    if (isUp || !isWorker(name)) wait.earliestMs ??= atMs;
    if (isUp && isNoted && supports(this.version, "trackedCopies")) wait.latestMs ??= atMs;
  }

  /** Since when a new copy answers for the scheduled times, going by events alone (H26h). */
  owedSince(jobId: string): OwedSince | undefined {
    const copy = splitCopyId(jobId);
    return copy?.parentId === TIMED ? this.machine(copy.node).wait : undefined;
  }

  private timed(name: string, { type, scheduledAtMs, atMs }: StoredEvent, record: HistoryRow | undefined): void {
    const machine = this.machine(name);
    const { records, there, excused, wait } = machine;
    if (type === "job.submitted") {
      machine.hasCopy = true;
      close(excused, wait.latestMs ?? atMs);
      if (atMs - (wait.latestMs ?? atMs) > EVERY_MS) this.counts.waited++;
    }
    if (type === "job.cancelled") {
      this.counts.dropped++;
      demand((this.state.nodes.find(name)?.session ?? 0) === 0 || there.at(-1)?.fromMs === atMs, "I23", `${name} is up and lost its copy`);
      // A removed member loses its copy of the job, so stop expecting runs on that member.
      close(there, atMs);
      machine.hasCopy = false;
      machine.wait = {};
      this.beginWait(name, atMs, false);
    }
    if (type !== "execution.queued" && type !== "execution.missed" && type !== "execution.skipped") return;
    for (let dueMs = scheduledAtMs; dueMs <= (record?.rangeToMs ?? scheduledAtMs); dueMs += EVERY_MS) {
      demand(!records.has(dueMs), "I23", `${name} has two records for ${dueMs}`);
      demand(within(this.active, dueMs), "I23", `${name} has a record for ${dueMs}, when its parent was paused`);
      records.add(dueMs);
      this.counts[type === "execution.queued" ? "runs" : "missed"]++;
    }
  }

  /** Called after each entry is applied. */
  entry(): void {
    const { state } = this;
    const { everyNode, jobs, nodes } = state;
    const wasFull = this.peakRows >= state.jobsMax;
    if (wasFull) this.lastFullMs = state.clockMs;
    this.peakRows = jobs.pool.count;
    this.version = state.version;
    for (const [copy, { parent, node }] of this.hasChanged ? everyNode.copies : []) {
      const [own, parentSpec] = [specOf(definitionOf(state, copy)), specOf(definitionOf(state, parent))];
      const isLike = own.description === parentSpec.description && jobs.has(copy, jobFlags.paused) === jobs.has(parent, jobFlags.paused);
      demand(isLike, "I23", `the copy for ${node} is not like its parent`);
    }
    this.hasChanged = false;
    for (const { id, worker } of nodes.rows) {
      const machine = this.machine(id);
      if (worker === undefined || worker.offer.bootId === machine.bootId) continue;
      machine.bootId = worker.offer.bootId;
      const copy = findJob(state, copyId(BOOTED, id));
      const isNew = copy === 0 || definitionOf(state, copy).createdAtMs === state.clockMs;
      machine.isOwedBoot ||= wasFull && copy === 0 && findJob(state, BOOTED) !== 0 && supports(state, "owedToWaitingNodes");
      if (wasFull && isNew && !jobs.dueAtMs[copy]) continue;
      // Don't count this boot if the run for the previous boot hasn't started yet. That single run covers both boots.
      if (findJob(state, BOOTED) !== 0 && (copy === 0 || jobs.dueAtMs[copy] === 0 || machine.boots === machine.bootRuns)) machine.boots++;
    }
    for (const [name, { boots, bootRuns, hasCopy, excused, isUp }] of this.machines) {
      if (this.active.length > 0 && !hasCopy && (wasFull || !isUp)) open(excused, state.clockMs);
      demand(bootRuns <= boots, "I24", `${name} has ${bootRuns} runs for ${boots} boots`);
    }
  }

  finished(untilMs: number): void {
    const firstMs = (Math.floor((this.active[0]?.fromMs ?? untilMs) / EVERY_MS) + 1) * EVERY_MS;
    for (const [name, { there, excused, records, hasCopy, isUp, boots, bootRuns }] of this.machines) {
      const lacksCopy = isUp && !hasCopy && this.active.length > 0;
      demand(!lacksCopy || this.lastFullMs > untilMs - REFILL_MS, "I23", `${name} has no copy, although there is room`);
      for (let dueMs = firstMs; dueMs <= untilMs; dueMs += EVERY_MS) {
        const isOwed = within(this.active, dueMs) && within(there, dueMs) && !within(excused, dueMs);
        demand(!isOwed || records.has(dueMs), "I23", `${name} has no record for ${dueMs}`);
        this.counts.required += Number(isOwed);
      }
      this.counts.boots += boots;
      // One run may be missing if the same log entry both created the job and reported the boot.
      demand(bootRuns >= boots - Number(this.bootedWithJob(name)), "I24", `${name} has ${bootRuns} runs for ${boots} boots`);
    }
  }

  private bootedWithJob(name: string): boolean {
    const job = findJob(this.state, BOOTED);
    return job !== 0 && this.machine(name).upTimesMs.has(definitionOf(this.state, job).createdAtMs);
  }
}

function isWorker(name: string): boolean {
  return name.startsWith("w");
}

function open(spans: Span[], atMs: number): void {
  if (spans.at(-1)?.toMs !== Number.POSITIVE_INFINITY) spans.push({ fromMs: atMs, toMs: Number.POSITIVE_INFINITY });
}

function close(spans: Span[], atMs: number): void {
  const last = spans.at(-1);
  if (last !== undefined) last.toMs = Math.min(last.toMs, atMs);
}

function within(spans: readonly Span[], atMs: number): boolean {
  return spans.some(({ fromMs, toMs }) => atMs > fromMs && atMs <= toMs);
}
