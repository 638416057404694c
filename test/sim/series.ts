// Sets, pauses and deletes a few series through random nodes, and accounts for their events from the log alone. Invariant I150 requires:
// - Each event that was due while its job was enabled has a record, and no event has two, whatever the edits.
// - A run belongs to an event of the schedule that made it, and isn't due earlier than `before` allows.
// - No attempt starts for an occurrence that a set has removed from a rule, or after its run has expired.
// - A run ends as cancelled only if its occurrence or its job was removed.

import { supports } from "../../src/base/state-versions.ts";
import { scheduleSpecOf } from "../../src/api/job-input/schedule.ts";
import type { EventSpan, JobSpec } from "../../src/definition/spec.ts";
import { decodeAbout } from "../../src/jobs/about.ts";
import type { Replies } from "../../src/jobs/apply/apply.ts";
import { Bulk } from "../../src/jobs/bulk.ts";
import { commandKind, commandsOf, takeKey } from "../../src/jobs/command.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import { PlanCursor } from "../../src/jobs/items.ts";
import type { State } from "../../src/jobs/state.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import type { Change } from "../../src/jobs/views.ts";
import { spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";

export const SERIES_NAMESPACE = "series";
const ids = ["a", "b", "c", "d"].map((name) => `${SERIES_NAMESPACE}-${name}`);
/** A job that is changed while it is due can become due again this much later. */
const SETTLING_MS = 2;
const GRID_MS = 2_000;
const TIDY_ROUNDS = 25;

/** A set's own account of its schedule, which travels in its description. A cron job has the times of the grid, up to its last event. */
type Plan = { readonly isRule: boolean; readonly events: readonly number[]; readonly beforeMs: number; readonly expiresMs?: number };
type Run = { readonly eventMs: number; readonly expiresAtMs: number; isRemoved: boolean; hasStarted: boolean };
type Account = {
  plan: Plan;
  /** When the schedule took effect. Undefined while the job is paused. */
  sinceMs: number | undefined;
  readonly owed: Set<number>;
  readonly ran: Set<number>;
  readonly unrun: EventSpan[];
};

export class SeriesLedger {
  readonly counts = { runs: 0, lateRuns: 0, crowded: 0, removedRuns: 0, retriesAfterEdits: 0, editsAheadOfRuns: 0, expired: 0, ended: 0 };
  private readonly state: State;
  private readonly accounts = new Map<string, Account>();
  private readonly closed: Account[] = [];
  private readonly runs = new Map<number, Run & { readonly account: Account; readonly plan: Plan }>();
  private made = 0;
  private tidyRounds = 0;

  constructor(state: State) {
    this.state = state;
  }

  /** The events that were due by the time that their schedule was last changed, and have no record. */
  get unrecorded(): number[] {
    return [...this.closed, ...this.accounts.values()].flatMap((account) => [...account.owed].filter((atMs) => !hasRecord(account, atMs)));
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    const pauses = ids.map((jobId): Change => ({ kind: "pause", jobId }));
    const changes = isOver() ? pauses : supports(this.state, "freedSlots") ? [this.next(world)] : [];
    for (const change of up.length > 0 ? changes : []) world.pick(up).assembled?.replica.submit(change, undefined, 200, () => undefined);
    const gapMs = isOver() ? 400 : world.pick([1, 1, 50, 300, 900, 1_500]);
    if (!isOver() || this.tidyRounds++ < TIDY_ROUNDS) world.at(gapMs, () => this.begin(world, nodes, isOver));
  }

  private next(world: World): Change {
    const jobId = world.pick(ids);
    if (world.chance(0.03)) return { kind: "cancel", jobId, running: "leave", finished: "leave" };
    if (world.chance(0.2)) return { kind: world.chance(0.2) ? "pause" : "resume", jobId };
    const jobIds = [jobId, ...(world.chance(0.2) ? [world.pick(ids)] : [])];
    return batchOf({ ifExists: "replace" }, ...jobIds.map((id) => [id, this.draw(world, id)] as const));
  }

  private draw(world: World, jobId: string): JobSpec {
    const firstMs = Math.floor(this.state.clockMs / GRID_MS) * GRID_MS - 3 * GRID_MS;
    const grid = Array.from({ length: 15 }, (_, at) => firstMs + at * GRID_MS);
    const kind = world.pick(["rrule", "rrule", "rrule", "cron", "at"] as const);
    const old = this.accounts.get(jobId)?.plan.events ?? [];
    const kept = grid.filter((atMs) => world.chance(old.includes(atMs) ? 0.85 : 0.15));
    const events = kind === "cron" ? grid : kind === "at" || kept.length === 0 ? [world.pick(kept.length > 0 ? kept : grid)] : kept;
    const beforeMs = world.pick([0, 700, 1_500, 5_000]);
    const [first, ...others] = events.map((atMs) => new Date(atMs).toISOString()) as [string, ...string[]];
    const lines = [first, ...others].map((time, at) => `${at === 0 ? "DTSTART" : "RDATE"}:${time.replaceAll(/[-:]|\.\d+/g, "")}`);
    const window = { start_at: first, end_at: others.at(-1) ?? first };
    const times = { rrule: { rrule: lines }, cron: { cron: "*/2 * * * * *", ...window }, at: { at: first } }[kind];
    const schedule = scheduleSpecOf({ ...times, ...((beforeMs > 0 || kind !== "rrule") && { before: `${beforeMs}ms` }) });
    const expiry = world.chance(0.5) && { expiresMs: world.pick([1_000, 2_500]) };
    const plan: Plan = { isRule: kind !== "cron", events, beforeMs, ...expiry };
    const retry = { maxAttempts: 4, backoff: "fixed", initialMs: 900, maxMs: 900, multiplier: 1, jitter: 0 } as const;
    const payload = { duration_ms: world.pick([1, 400]), fail: world.chance(0.5), made: ++this.made };
    return spec(
      schedule,
      { namespace: SERIES_NAMESPACE, priority: "high", hasPayload: true, timeoutMs: 5_000, overlap: "allow", retry, ...expiry },
      { namespace: SERIES_NAMESPACE, payload, description: JSON.stringify(plan) },
    );
  }

  /** Called after each entry is applied. */
  entry(
    data: Uint8Array,
    replies: Replies,
    events: readonly StoredEvent[],
    recordOf: (event: StoredEvent) => HistoryRow | undefined,
  ): void {
    const { jobs, departed } = this.state;
    const { plans, spans } = replies.length === 0 ? { plans: [], spans: new Map() } : readEntry(data, replies);
    for (const event of events) {
      const { job, generation, type, atMs } = event;
      const isHere = job !== 0 && (jobs.pool.has(job) || jobs.pool.isParked(job)) && jobs.generation[job] === generation;
      const jobId = (isHere ? definitionOf(this.state, job).jobId : departed.get(job, generation)) ?? "";
      const account = this.accounts.get(jobId);
      if (!ids.includes(jobId)) continue;
      // A single event whose run was cancelled frees its id, as a one-off job does.
      if (type === "job.submitted" && account !== undefined) this.close(jobId, account);
      if (type === "job.submitted" || type === "job.updated") this.set(jobId, plans.shift() as Plan, event);
      else if (event.sequence !== 0) this.runEvent(jobId, account, event, recordOf(event));
      else if (account === undefined) continue;
      else if (type === "job.resumed") account.sinceMs ??= atMs;
      else if (type === "job.paused" || type === "job.cancelled") this.stop(jobId, account, event);
      else this.unrun(jobId, account, recordOf(event) as HistoryRow, spans.get(`${job} ${event.scheduledAtMs}`));
    }
  }

  private set(jobId: string, plan: Plan, { atMs, job, scheduledAtMs: dueMs }: StoredEvent): void {
    const account = this.accounts.get(jobId) ?? { plan, sinceMs: atMs, owed: new Set(), ran: new Set(), unrun: [] };
    this.accounts.set(jobId, account);
    const { isRule, events, beforeMs } = account.plan;
    if (JSON.stringify([isRule, events, beforeMs]) !== JSON.stringify([plan.isRule, plan.events, plan.beforeMs])) owe(account, atMs);
    for (const run of this.runs.values()) run.isRemoved ||= run.account === account && isRule && !plan.events.includes(run.eventMs);
    account.plan = plan;
    this.counts.editsAheadOfRuns += Number(plan.events.some((eventMs) => eventMs > atMs && account.ran.has(eventMs)));
    this.counts.ended += Number(dueMs === 0 && !this.state.jobs.pool.has(job));
  }

  private stop(jobId: string, account: Account, { type, atMs }: StoredEvent): void {
    owe(account, atMs);
    account.sinceMs = undefined;
    if (type === "job.cancelled") this.close(jobId, account);
  }

  private close(jobId: string, account: Account): void {
    for (const run of this.runs.values()) run.isRemoved ||= run.account === account;
    this.accounts.delete(jobId);
    this.closed.push(account);
  }

  private unrun(jobId: string, account: Account, { note, rangeCount }: HistoryRow, span: EventSpan | undefined): void {
    if (note === "passed") return;
    demand(span !== undefined, "I150", `a record of ${jobId} names no events`);
    const [fromMs, toMs] = span as EventSpan;
    const { length } = account.plan.events.filter((atMs) => atMs >= fromMs && atMs <= toMs && !hasRecord(account, atMs));
    demand(length === rangeCount, "I150", `a record of ${jobId} counts ${rangeCount} events, not ${length}`);
    account.unrun.push([fromMs, toMs]);
    this.counts.crowded += Number(note === "crowded");
    this.counts.expired += Number(note === "expired");
  }

  private runEvent(jobId: string, account: Account | undefined, event: StoredEvent, record: HistoryRow | undefined): void {
    const { type, sequence, atMs } = event;
    if (type === "execution.queued") return this.queued(jobId, account as Account, event);
    const run = this.runs.get(sequence);
    if (run === undefined) return;
    if (type === "execution.started") {
      demand(!run.isRemoved, "I150", `${jobId} starts for ${run.eventMs}, which was removed`);
      demand(atMs <= run.expiresAtMs, "I150", `${jobId} starts at ${atMs}, after it expired`);
      this.counts.retriesAfterEdits += Number(run.hasStarted && run.plan !== run.account.plan);
      run.hasStarted = true;
    }
    if (record === undefined || type === "execution.warned") return;
    this.runs.delete(sequence);
    this.counts.expired += Number(record.note.includes("expired"));
    if (type !== "execution.cancelled") return;
    demand(run.isRemoved, "I150", `the run of ${jobId} for ${run.eventMs} was cancelled: ${record.note}`);
    this.counts.removedRuns++;
    if (run.hasStarted) return;
    // It had its record, and may get another run if it comes back.
    run.account.owed.delete(run.eventMs);
    run.account.ran.delete(run.eventMs);
  }

  private queued(jobId: string, account: Account, { sequence, scheduledAtMs: dueMs }: StoredEvent): void {
    const about = this.state.cold.get(coldKeys.about(sequence));
    const { plan } = account;
    const { eventMs = 0 } = about ? decodeAbout(about) : {};
    demand(plan.events.includes(eventMs), "I150", `${jobId} runs for ${eventMs}, which is none of its events`);
    demand(dueMs >= eventMs - plan.beforeMs && dueMs <= eventMs, "I150", `${jobId} is due at ${dueMs} for ${eventMs}`);
    demand(!hasRecord(account, eventMs), "I150", `${jobId} runs ${eventMs} again`);
    account.ran.add(eventMs);
    const expiresAtMs = dueMs + (plan.expiresMs ?? Number.POSITIVE_INFINITY);
    this.runs.set(sequence, { account, plan, eventMs, expiresAtMs, isRemoved: false, hasStarted: false });
    this.counts.runs++;
    this.counts.lateRuns += Number(dueMs > eventMs - plan.beforeMs);
  }
}

function hasRecord({ ran, unrun }: Account, eventMs: number): boolean {
  return ran.has(eventMs) || unrun.some(([fromMs, toMs]) => fromMs <= eventMs && eventMs <= toMs);
}

/** Notes the events that became due between the last change of the schedule and this one. */
function owe(account: Account, atMs: number): void {
  const { plan, sinceMs } = account;
  if (sinceMs === undefined) return;
  const fromMs = sinceMs + SETTLING_MS;
  for (const eventMs of plan.events) if (eventMs >= fromMs && Math.max(eventMs - plan.beforeMs, fromMs) <= atMs) account.owed.add(eventMs);
  account.sinceMs = atMs;
}

/** The entry's accepted sets in order, and the events that its plan items name, by job and due time. */
function readEntry(data: Uint8Array, replies: Replies): { plans: Plan[]; spans: Map<string, EventSpan> } {
  const [plans, spans] = [new Array<Plan>(), new Map<string, EventSpan>()];
  for (const [position, { kind, body, length }] of [...commandsOf(data)].entries()) {
    const item = new PlanCursor(kind === commandKind.plan ? body.raw(length) : new Uint8Array(0));
    // Of two items for one time, the second is stale.
    while (item.next()) if (item.events && !spans.has(`${item.job} ${item.atMs}`)) spans.set(`${item.job} ${item.atMs}`, item.events);
    const reply = replies[position];
    if (kind !== commandKind.createMany || reply?.kind !== "done") continue;
    takeKey(body);
    const bulk = new Bulk(body.bytes());
    for (let at = 0; at < bulk.count; at++) {
      const isVoid =
        reply.refused?.some((each) => each.at === at) || reply.existing?.some((each) => each.at === at && each.status === "unchanged");
      if (ids.includes(bulk.jobId(at)) && !isVoid) plans.push(JSON.parse(bulk.spec(at).description) as Plan);
    }
  }
  return { plans, spans };
}
