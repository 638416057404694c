// Upserts ("sets"), pauses and cancels a few one-off jobs by sending requests to random nodes. The expected behavior is derived from the
// requests in the log. Invariant I31 requires:
// - A run starts after a job's last upsert, unless the job is deleted.
// - Every attempt has the payload of the latest upsert, and starts no earlier than that upsert allows.
// - Upserts never postpone a run beyond `at_latest`, and two attempts of a job never overlap.
// - A run that was replaced either completes or is cancelled.
// - Failed attempts count across replaced runs, and three in a row are reported.
// - A job that is submitted with `keep` is created once, however often it is submitted.
// - No attempt starts between an upsert with `hold` and the next upsert without it, or a resume.

import { supports } from "../../src/base/state-versions.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import type { Replies } from "../../src/jobs/apply/apply.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { Bulk } from "../../src/jobs/bulk.ts";
import { commandKind, commandsOf, takeKey } from "../../src/jobs/command.ts";
import { specOf } from "../../src/jobs/definition.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf, findDefinition } from "../../src/jobs/tables/definitionrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";
import { ResultCursor, resultOutcome } from "../../src/jobs/items.ts";

const NAMESPACE = "upserted";
const AT_LATEST_MS = 900;
const TIDY_ROUNDS = 25;
const ids = ["a", "b", "c"].map((name) => `${NAMESPACE}-${name}`);

type LoggedSet = { readonly tag: string; readonly atMs: number; readonly hold: boolean };
type Account = {
  last: LoggedSet;
  /** The time of the earliest upsert that hasn't been followed by a run yet, or 0 if there is none. */
  owedSinceMs: number;
  /** The latest due time that `at_latest` allows. */
  latestMs: number;
  /** The run whose attempt is in progress, or 0. */
  running: number;
  isOnHold?: boolean;
  /** Failed attempts since a run last completed or failed for good. */
  failures: number;
};

export class Upserts {
  readonly counts = {
    starts: 0,
    setsWhileRunning: 0,
    replacedFailures: 0,
    deadlines: 0,
    deletedWhileRunning: 0,
    kept: 0,
    dueOnHold: 0,
    streaks: 0,
  };
  private readonly state: State;
  private readonly accounts = new Map<string, Account>();
  private readonly replaced = new Set<number>();
  private readonly orphans = new Set<number>();
  private readonly created = new Set<string>();
  private made = 0;
  private tidyRounds = 0;

  constructor(state: State) {
    this.state = state;
  }

  get owed(): string[] {
    return [...this.accounts].filter(([, { owedSinceMs }]) => owedSinceMs !== 0).map(([jobId]) => jobId);
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    const changes = isOver() ? ids.map((jobId): Change => ({ kind: "resume", jobId })) : this.state.version < 4 ? [] : [this.next(world)];
    for (const change of up.length > 0 ? changes : []) world.pick(up).assembled?.replica.submit(change, undefined, 200, () => undefined);
    const gapMs = isOver() ? 400 : world.pick([1, 1, 5, 50, 200, 600]);
    if (!isOver() || this.owed.length > 0 || this.tidyRounds++ < TIDY_ROUNDS) world.at(gapMs, () => this.begin(world, nodes, isOver));
  }

  private next(world: World): Change {
    const jobId = world.pick(ids);
    if (world.chance(0.08)) return { kind: "cancel", jobId, running: "leave", finished: "leave" };
    if (world.chance(0.15)) return { kind: world.chance(0.15) ? "pause" : "resume", jobId };
    if (world.chance(0.1)) return batchOf({ ifExists: "keep" }, [`${NAMESPACE}-kept-${this.made >> 6}`, this.draw(world)]);
    const jobs = [jobId, ...(world.chance(0.2) ? [world.pick(ids)] : [])].map((id) => [id, this.draw(world)] as const);
    return batchOf(
      { ifExists: "replace", atLatestMs: AT_LATEST_MS, hold: supports(this.state, "orderedChanges") && this.made % 5 === 0 },
      ...jobs,
    );
  }

  private draw(world: World): JobSpec {
    const retry = { maxAttempts: world.pick([1, 2]), backoff: "fixed", initialMs: 300, maxMs: 300, multiplier: 1, jitter: 0 } as const;
    const overlap = world.pick(["allow", "skip"] as const);
    const payload = { duration_ms: world.pick([1, 400]), fail: world.chance(0.4) };
    return spec(
      at(this.state.clockMs + world.pick([-2_000, 0, 300, 800, 5_000])),
      { namespace: NAMESPACE, priority: "high", hasPayload: true, timeoutMs: 5_000, overlap, retry },
      { namespace: NAMESPACE, payload, description: String(++this.made) },
    );
  }

  /** Called after each entry is applied. */
  entry(data: Uint8Array, replies: Replies, events: readonly StoredEvent[]): void {
    const { jobs, departed } = this.state;
    const sets = replies.length === 0 ? [] : this.setsIn(data, replies);
    const failed = replies.length === 0 ? new Set<number>() : failedTokensIn(data);
    for (const event of events) {
      const { job, generation, type } = event;
      const isHere = job !== 0 && (jobs.pool.has(job) || jobs.pool.isParked(job)) && jobs.generation[job] === generation;
      const jobId = (isHere ? definitionOf(this.state, job).jobId : departed.get(job, generation)) ?? "";
      const isSet = type === "job.submitted" || type === "job.updated";
      this.countFailures(jobId, event, failed);
      if (ids.includes(jobId) && isSet) this.set(jobId, sets.shift() as LoggedSet, event);
      else if (ids.includes(jobId)) this.event(jobId, this.accounts.get(jobId) as Account, event);
      else if (jobId.startsWith(NAMESPACE) && isSet) {
        demand(!this.created.has(jobId), "I31", `${jobId} should have been kept`);
        this.created.add(jobId);
      }
    }
    for (const [jobId, account] of this.accounts) this.checkStreak(jobId, account);
    demand(sets.length === 0, "I31", "a set was acknowledged, but changed nothing");
    for (const jobId of this.owed) demand(findJob(this.state, jobId) !== 0, "I31", `${jobId} has finished without a run for its last set`);
  }

  private countFailures(jobId: string, { type, sequence, token }: StoredEvent, failed: ReadonlySet<number>): void {
    const account = this.accounts.get(jobId);
    if (account === undefined || this.orphans.has(sequence)) return;
    if (type === "job.cancelled" && account.running !== 0) this.orphans.add(account.running);
    if (["job.cancelled", "execution.completed", "execution.failed"].includes(type)) account.failures = 0;
    else if (sequence === account.running && failed.has(token)) account.failures++;
  }

  private checkStreak(jobId: string, { failures, owedSinceMs }: Account): void {
    const streak = this.state.streaks.of(findJob(this.state, jobId));
    // Until it is replaced, a run counts its own attempts.
    if (streak === undefined && owedSinceMs === 0) return;
    demand((streak?.failures ?? 0) === failures, "I31", `${jobId} has failed ${failures} times in a row, not ${streak?.failures}`);
    demand((streak?.reportedIn !== undefined) === failures >= 3, "I31", `${jobId} is misreported after ${failures} failures`);
    this.counts.streaks += Number(failures > 0);
  }

  private setsIn(data: Uint8Array, replies: Replies): LoggedSet[] {
    return [...commandsOf(data)].flatMap(({ kind, body }, position) => {
      if (kind !== commandKind.createMany) return [];
      takeKey(body);
      const [bulk, reply] = [new Bulk(body.bytes()), replies[position]];
      if (bulk.mode === undefined) return [];
      const { refused = [], existing = [] } = reply?.kind === "done" ? reply : {};
      demand(reply?.kind === "done" && refused.every(({ code }) => code === "capacity"), "I31", `a set got ${JSON.stringify(reply)}`);
      this.counts.kept += existing.filter(({ status }) => status === "kept").length;
      const all = Array.from({ length: bulk.count }, (_, place) => ({
        tag: bulk.spec(place).description,
        atMs: bulk.baseMs(place),
        hold: bulk.mode?.hold === true,
      }));
      return bulk.mode.ifExists === "keep" ? [] : all.filter((_, place) => !refused.some((each) => each.at === place));
    });
  }

  private set(jobId: string, last: LoggedSet, { atMs, scheduledAtMs: dueMs }: StoredEvent): void {
    const account = this.accounts.get(jobId) ?? { last, owedSinceMs: 0, latestMs: 0, running: 0, failures: 0 };
    this.accounts.set(jobId, account);
    account.last = last;
    account.isOnHold = last.hold;
    this.counts.dueOnHold += Number(last.hold && dueMs <= atMs);
    account.owedSinceMs ||= atMs;
    account.latestMs = account.owedSinceMs + AT_LATEST_MS;
    // Allow 5 ms of slack. Each due time of a job must be later than the previous due time, so every run that this log entry created can
    // delay the new due time by a millisecond.
    const allowedMs = Math.max(atMs + 5, Math.min(last.atMs, account.latestMs));
    demand(dueMs <= allowedMs, "I31", `${jobId} is due at ${dueMs}, after ${allowedMs}`);
    if (account.running === 0) return;
    this.replaced.add(account.running);
    this.counts.setsWhileRunning++;
  }

  private event(jobId: string, account: Account, event: StoredEvent): void {
    const { type, sequence } = event;
    if (type === "job.resumed") account.isOnHold = false;
    if (type === "execution.started") return this.started(jobId, account, event);
    if (type === "job.cancelled") account.owedSinceMs = 0;
    if (type === "job.cancelled" && account.running !== 0) this.counts.deletedWhileRunning++;
    if (sequence === 0 || sequence !== account.running || type === "execution.warned") return;
    account.running = 0;
    if (!this.replaced.has(sequence) || type === "execution.completed") return;
    demand(type === "execution.cancelled", "I31", `a replaced run of ${jobId} led to ${type}`);
    this.counts.replacedFailures++;
  }

  private started(jobId: string, account: Account, { job, sequence, atMs }: StoredEvent): void {
    const { live } = this.state;
    const { last, latestMs, running } = account;
    demand(account.isOnHold !== true, "I31", `${jobId} starts while it is on hold`);
    demand(running === 0, "I31", `two attempts of ${jobId} overlap`);
    demand(atMs >= Math.min(last.atMs, latestMs), "I31", `${jobId} starts early`);
    const definition = findDefinition(this.state, job, live.version[live.find(sequence)] as number);
    demand(definition !== undefined && specOf(definition).description === last.tag, "I31", `${jobId} starts with an old payload`);
    account.running = sequence;
    account.owedSinceMs = 0;
    this.counts.starts++;
    this.counts.deadlines += Number(atMs < last.atMs);
  }
}

function failedTokensIn(data: Uint8Array): Set<number> {
  const tokens = new Set<number>();
  for (const { kind, body, length } of commandsOf(data)) {
    if (kind !== commandKind.results) continue;
    for (const item = new ResultCursor(body.raw(length)); item.next();) {
      if (item.outcome === resultOutcome.failed || item.outcome === resultOutcome.timeout) tokens.add(item.token);
    }
  }
  return tokens;
}
