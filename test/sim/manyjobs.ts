// Runs bulk operations in a simulated cluster, and checks I16 from the reference state's events: each selected job is changed exactly once,
// despite failovers. Nothing else touches these jobs.

import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import type { OperationRow } from "../../src/jobs/operations/table.ts";
import type { Change } from "../../src/jobs/views.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";

const PREFIX = "mass-";
const JOBS = 8;
/** The rate of each bulk operation, low enough that the leader can change while the operation runs. */
const PER_SECOND = 10;
const REQUEST_GAP_MS = 700;
/** The jobs' interval, short enough that some scheduled times fall within a pause. */
const DUE_MS = 5_000;
/** Bulk pause and resume don't rewrite the definition, so the revision stays at 1. */
const FIRST_REVISION = 1;

// oxfmt-ignore
const spec: JobSpec = {
  schedule: { kind: "every", everyMs: DUE_MS, anchorMs: 0 },
  class: {
    jobType: "noop", priority: "low", overlap: "skip", misfire: { policy: "skip", withinMs: 60_000, max: 2 },
    retry: { maxAttempts: 1, backoff: "fixed", initialMs: 1_000, maxMs: 1_000, multiplier: 1, jitter: 0 },
    timeoutMs: 5_000, delivery: "at_least_once", placement: { tags: [], mode: "all" }, hasPayload: false,
  },
  payload: null, namespace: "default", description: "", labels: {}, paused: false,
};

/** Other workloads start operations too, but without a rate. */
const isOwn = ({ rate }: OperationRow): boolean => rate === PER_SECOND;

export class ManyJobs {
  /** The number of finished operations. */
  ended = 0;
  private readonly state: State;
  private readonly changed = new Map<number, Set<number>>();
  private readonly seen = new Set<number>();
  private asked = 0;

  constructor(state: State) {
    this.state = state;
  }

  /** Submits operations one at a time to random nodes. Unanswered requests are retried with the same idempotency key. */
  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    if (isOver()) return;
    const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
    const change = this.next();
    const key = { scope: `mass${this.asked}`, bodyHash: "b" };
    if (up.length > 0 && change !== undefined) world.pick(up).assembled?.replica.submit(change, key, 200, () => undefined);
    world.at(REQUEST_GAP_MS, () => this.begin(world, nodes, isOver));
  }

  private next(): Change | undefined {
    const { operations, version } = this.state;
    if (version === 1 || operations.running > 0) return undefined;
    if (findJob(this.state, `${PREFIX}0`) === 0) {
      const writer = new BulkWriter();
      for (let at = 0; at < JOBS; at++) writer.add(`${PREFIX}${at}`, spec);
      return { kind: "create_many", batch: writer.take() };
    }
    this.asked = operations.rows.size + 1;
    const action = operations.rows.size % 2 === 0 ? "pause" : "resume";
    const select = version >= 3 && operations.rows.size % 3 !== 0 ? { search: PREFIX.slice(1).toUpperCase() } : { prefix: PREFIX };
    if (version >= 4 && operations.rows.size % 5 === 1) {
      return { kind: "operate", action: "trigger", select: { ...select, paused: false }, rate: PER_SECOND };
    }
    return { kind: "operate", action, select, rate: PER_SECOND };
  }

  event({ type, job, generation }: StoredEvent): void {
    if (type === "execution.started") this.checkStart(job);
    if ((type !== "job.paused" && type !== "job.resumed") || !this.state.jobs.is(job, generation, FIRST_REVISION)) return;
    if (!definitionOf(this.state, job).jobId.startsWith(PREFIX)) return;
    const newest = [...this.state.operations.rows.values()].findLast(isOwn);
    demand(newest !== undefined, "I16", `job ${job} was ${type} by nobody`);
    const { number } = newest as OperationRow;
    const changed = this.changed.get(number) ?? new Set();
    demand(!changed.has(job), "I16", `operation ${number} changed job ${job} twice`);
    this.changed.set(number, changed.add(job));
  }

  /** H22h. Once a job is paused, its triggered runs and its retries go on. */
  private checkStart(job: number): void {
    const { jobs, operations } = this.state;
    const pause = [...operations.rows.values()].find((row) => isOwn(row) && row.action === "pause" && row.endedAtMs === 0);
    if (pause === undefined || !jobs.pool.has(job) || jobs.has(job, jobFlags.paused)) return;
    const { jobId } = definitionOf(this.state, job);
    demand(!jobId.startsWith(PREFIX), "I16", `${jobId} started while operation ${pause.number} was pausing it`);
  }

  /** Called after each entry is applied. */
  entry(): void {
    for (const operation of this.state.operations.rows.values()) {
      if (!isOwn(operation) || operation.endedAtMs === 0 || this.seen.has(operation.number)) continue;
      this.seen.add(operation.number);
      this.ended++;
      if (operation.action === "trigger") this.checkTrigger(operation);
      else this.whole(operation);
    }
  }

  private checkTrigger({ number, done, refused }: OperationRow): void {
    const own = Array.from({ length: JOBS }, (_, at) => findJob(this.state, `${PREFIX}${at}`));
    const { length } = own.filter((job) => job !== 0 && !this.state.jobs.has(job, jobFlags.paused));
    demand(done + refused === length, "I16", `operation ${number} tried to run ${done + refused} jobs, but ${length} aren't paused`);
  }

  private whole({ number, action, done, refused }: OperationRow): void {
    const { jobs } = this.state;
    const changed = this.changed.get(number)?.size ?? 0;
    const message = `operation ${number} tells of ${done} jobs and ${refused} refused, and changed ${changed}`;
    demand(done === changed && refused === 0, "I16", message);
    for (let at = 0; at < JOBS; at++) {
      const job = findJob(this.state, `${PREFIX}${at}`);
      const isRight = job === 0 || jobs.has(job, jobFlags.paused) === (action === "pause");
      demand(isRight, "I16", `operation ${number} (${action}) has left out ${PREFIX}${at}`);
    }
  }

  finished(): void {
    const { running } = this.state.operations;
    demand(running === 0, "I16", `${running} operations do not come to their end`);
  }
}
