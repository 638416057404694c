// Creates groups whose items wait for a day, and wakes, deletes, redrives and summarizes them through random nodes. Invariant I38 requires:
// - Waking never adds a run, and it is enough to finish every item.
// - A summary runs once, and at most once more for each request. A run follows the last request.
// - For each item, the summary gets an outcome that is no older than that request. A deleted item's attempt has ended by then.

import { GROUP_LABEL } from "../../src/base/derived-ids.ts";
import { supports } from "../../src/base/state-versions.ts";
import type { Replies } from "../../src/jobs/apply/apply.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { origins, type HistoryRow } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import type { Change } from "../../src/jobs/views.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import { at, HOUR, spec } from "../jobs/machine.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";

const NAMESPACE = "grouped";
const ITEMS = 3;
const DAY = 24 * HOUR;
const policy = { namespace: NAMESPACE, priority: "high", hasPayload: true, timeoutMs: 5_000 } as const;
const retry = { maxAttempts: 2, backoff: "fixed", initialMs: DAY, maxMs: DAY, multiplier: 1, jitter: 0 } as const;

type Account = {
  /** The runs that it may still get, apart from redrives. */
  allowed: number;
  isOwed: boolean;
  isDeleted: boolean;
  isLive: boolean;
  /** The sequence number of an item's newest run, now and when its summary was last requested. */
  newest: number;
  newestWhenAsked: number;
};

const itemIds = (summaryId: string): string[] => Array.from({ length: ITEMS }, (_, item) => `${summaryId}.${item}`);

export class Actions {
  readonly counts = { woken: 0, summarizedAgain: 0, deletedItems: 0 };
  private readonly state: State;
  private readonly accounts = new Map<string, Account>();
  private readonly sequenceOfRecord = new Map<number, number>();
  /** The current group of each of several callers. */
  private readonly groups = [0, 0, 0, 0];

  constructor(state: State) {
    this.state = state;
  }

  get owed(): string[] {
    return [...this.accounts].filter(([, { isOwed, isLive }]) => isOwed || isLive).map(([jobId]) => jobId);
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    if (up.length > 0 && supports(this.state, "groupActions")) {
      const changes = isOver() ? this.owed.map((jobId): Change => ({ kind: "wake_job", jobId })) : [this.next(world)];
      for (const change of changes) world.pick(up).assembled?.replica.submit(change, undefined, 200, () => undefined);
    }
    world.at(isOver() ? 400 : world.pick([1, 10, 30, 80]), () => this.begin(world, nodes, isOver));
  }

  private next(world: World): Change {
    const caller = world.pick([...this.groups.keys()]);
    const group = this.groups[caller] as number;
    const summaryId = `${NAMESPACE}-${caller}-${group}`;
    const items = itemIds(summaryId);
    const missing = items.find((jobId) => !this.accounts.has(jobId));
    if (missing !== undefined) {
      const own = { namespace: NAMESPACE, payload: { duration_ms: world.pick([1, 400]), fail: world.chance(0.5) } };
      return { kind: "create", jobId: missing, spec: spec(at(this.state.clockMs + DAY), { ...policy, retry }, own) };
    }
    if (!this.accounts.has(summaryId)) {
      const upstreams = items.map((jobId) => ({ jobId, on: "completion" }) as const);
      const own = { namespace: NAMESPACE, payload: { duration_ms: 1 }, labels: { [GROUP_LABEL]: "list" } };
      return { kind: "create", jobId: summaryId, spec: spec({ kind: "after", upstreams }, policy, own) };
    }
    if (findJob(this.state, summaryId) === 0) {
      // Repair the group as a user would: redrive, and then ask for a new summary right away.
      if (items.some((id) => this.of(id).isLive)) return { kind: "summarize", jobId: summaryId };
      const failed = items.find((id) => findDeadLetter(this.state, id) !== undefined);
      if (failed !== undefined && world.chance(0.8)) return { kind: "redrive", jobId: failed };
      this.groups[caller] = group + 1;
    }
    const jobId = world.pick(items);
    if (world.chance(0.15)) return { kind: "summarize", jobId: summaryId };
    if (world.chance(0.02)) return { kind: "cancel", jobId, running: "leave", finished: "leave" };
    return { kind: world.chance(0.2) ? "redrive" : "wake_job", jobId };
  }

  /** Called after each entry is applied. */
  entry(replies: Replies, events: readonly StoredEvent[], recordOf: (event: StoredEvent) => HistoryRow | undefined): void {
    for (const reply of replies) {
      if (reply?.kind === "done" && reply.status === "woken") this.counts.woken++;
      if (reply?.kind === "done" && reply.status === "summarizing") this.asked(reply.jobId as string);
      // A dead letter has left the table, so no event names it.
      const cancelled = reply?.kind === "done" && reply.status === "cancelled" && this.accounts.get(reply.jobId as string);
      if (cancelled) cancelled.isDeleted = true;
    }
    const { jobs, departed } = this.state;
    for (const event of events) {
      const { job, generation } = event;
      const isHere = job !== 0 && (jobs.pool.has(job) || jobs.pool.isParked(job)) && jobs.generation[job] === generation;
      const jobId = (isHere ? definitionOf(this.state, job).jobId : departed.get(job, generation)) ?? "";
      if (jobId.startsWith(NAMESPACE)) this.event(jobId, event, recordOf(event));
    }
  }

  private of(jobId: string): Account {
    return this.accounts.get(jobId) as Account;
  }

  private asked(summaryId: string): void {
    this.counts.summarizedAgain += Number(!this.of(summaryId).isOwed);
    this.of(summaryId).allowed++;
    this.of(summaryId).isOwed = true;
    for (const jobId of itemIds(summaryId)) this.of(jobId).newestWhenAsked = this.of(jobId).newest;
  }

  private event(jobId: string, { type, sequence }: StoredEvent, record: HistoryRow | undefined): void {
    const fresh = { allowed: 1, isOwed: true, isDeleted: false, isLive: false, newest: 0, newestWhenAsked: 0 };
    if (type === "job.submitted") this.accounts.set(jobId, fresh);
    const account = this.of(jobId);
    if (type === "job.cancelled") Object.assign(account, { isDeleted: true, isOwed: false });
    if (type === "execution.queued") {
      Object.assign(account, { newest: sequence, isLive: true, isOwed: false });
      this.checkOutcomes(jobId, sequence);
    }
    if (record === undefined) return;
    account.isLive = false;
    this.sequenceOfRecord.set(record.ordinal, record.sequence);
    if (origins[record.origin] !== "redrive") demand(account.allowed-- > 0, "I38", `${jobId} ran more often than it was asked to`);
  }

  private checkOutcomes(summaryId: string, sequence: number): void {
    for (const [place, [ordinal]] of (extrasOf(this.state, sequence)?.after ?? []).entries()) {
      const { isDeleted, isLive, newestWhenAsked } = this.of(`${summaryId}.${place}`);
      const isNewest = ordinal === 0 ? isDeleted && !isLive : (this.sequenceOfRecord.get(ordinal) ?? 0) >= Math.max(1, newestWhenAsked);
      demand(isNewest, "I38", `${summaryId} runs with an outdated outcome of item ${place}`);
      this.counts.deletedItems += Number(isDeleted);
    }
  }
}
