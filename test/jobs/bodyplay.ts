// Plays the lives of one-off jobs on a state machine, and reads what callers would see of them.

import assert from "node:assert/strict";
import { storedRevisions } from "../../src/api/revisions/routes.ts";
import { DAY_MS } from "../../src/base/duration.ts";
import { executionId } from "../../src/base/token.ts";
import { Expiry } from "../../src/cluster/upkeep/expiry.ts";
import { Filing, type FilingParts } from "../../src/cluster/upkeep/filing.ts";
import { KeepExpiry } from "../../src/cluster/upkeep/keep-expiry.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { specBytes, specFrom } from "../../src/definition/stored.ts";
import { Bulk, BulkWriter, withMode } from "../../src/jobs/bulk.ts";
import type { Command } from "../../src/jobs/command.ts";
import type { Reply } from "../../src/jobs/reply.ts";
import type { Answer, JobFilter, JobView } from "../../src/jobs/views.ts";
import { coldOf, historyOf, queriesOf } from "../cluster/answering.ts";
import { at, Machine, SECOND, smallCapacity, spec } from "./machine.ts";

export class BodyPlay {
  machine = new Machine({ ...smallCapacity, segmentJobs: 8 });

  constructor(version = 5, machine?: Machine) {
    this.machine = machine ?? this.machine;
    this.machine.entry([{ kind: "raiseVersion", to: version }]);
    this.machine.state.idSpace = "abcd1234";
    this.machine.up("n");
  }

  restart(): void {
    const { history } = this.machine;
    this.machine = this.machine.restarted();
    this.machine.history.push(...history);
  }

  specOf(rest: Partial<JobSpec> = {}, jobType = "noop"): JobSpec {
    const named = rest.namespace === undefined ? {} : { namespace: rest.namespace };
    return specFrom(specBytes(spec(at(this.machine.clockMs), { jobType, ...named }, { keepsResult: true, ...rest })));
  }

  create(jobId: string, of: JobSpec = this.specOf()): Reply {
    return this.machine.create(jobId, of, of.schedule.kind === "at" ? of.schedule.atMs : 0);
  }

  set(jobId: string, of: JobSpec): Reply {
    const writer = new BulkWriter();
    writer.add(jobId, of);
    const batch = withMode(writer.take(), { ifExists: "replace" });
    new Bulk(batch).setDueMs(0, of.schedule.kind === "at" ? of.schedule.atMs : this.machine.clockMs + DAY_MS);
    return this.machine.one({ kind: "createMany", key: undefined, batch });
  }

  cancel(jobId: string): Reply {
    return this.machine.one({ kind: "cancel", key: undefined, ref: this.machine.ref(jobId), jobId, cancelRunning: false });
  }

  /** Does nothing unless the job is due. `text` is its result or its error. Returns the run's sequence number. */
  run(jobId: string, outcome: "completed" | "failed" | "warned" = "completed", text = ""): number {
    const { machine } = this;
    const dueAtMs = machine.state.jobs.dueAtMs[machine.job(jobId)] as number;
    if (dueAtMs === 0 || dueAtMs > machine.clockMs) return 0;
    machine.fire(jobId, 0, 1);
    machine.clockMs += SECOND;
    machine.result(machine.only(jobId), outcome, 0, text);
    return machine.state.lastSequence;
  }

  /** Lets the leader propose what it would, until it has nothing left to do. Returns the commands. */
  async upkeep(): Promise<Command[]> {
    const proposed: Command[] = [];
    const propose = (command: Command): void => void this.machine.entry([proposed[proposed.push(command) - 1] as Command]);
    const parts = { state: this.machine.state, cold: coldOf(this.machine), pace: { agingPageMs: 1 } };
    const expiry = new Expiry(parts, { propose, failed: (error) => assert.ifError(error) }, 0);
    for (let nowMs = 1; expiry.nextWakeMs !== Number.POSITIVE_INFINITY; nowMs += 1_000) {
      assert.ok(nowMs < 1e6, "the upkeep ends");
      expiry.tick(nowMs);
      await new Promise(setImmediate);
    }
    return proposed;
  }

  /** Lets time pass on an idle cluster, and the leader propose what each `keep` asks for. */
  async pass(spanMs: number): Promise<void> {
    const { machine } = this;
    machine.clockMs += spanMs;
    const io = { propose: (command: Command): void => void machine.entry([command]), failed: assert.ifError };
    const keeps = new KeepExpiry({ state: machine.state, cold: coldOf(machine), history: historyOf(machine) }, io);
    for (let turn = 0; turn < 4; turn++) {
      keeps.tick(turn * SECOND, () => machine.clockMs);
      await new Promise(setImmediate);
    }
  }

  /** Lets time pass, and a new leader play one round of filing. */
  async file(spanMs = 0, low?: Pick<FilingParts, "diskPace">): Promise<void> {
    const { machine } = this;
    machine.clockMs += spanMs;
    const propose = (command: Command): void => void machine.entry([command]);
    const parts = { state: machine.state, cold: coldOf(machine), history: historyOf(machine), pace: { agingPageMs: 1, filingMs: 0 } };
    const filing = new Filing({ ...parts, ...low }, { propose, failed: assert.ifError }, 0);
    for (let nowMs = 0; nowMs === 0 || filing.nextWakeMs !== Number.POSITIVE_INFINITY; nowMs++) {
      filing.tick(nowMs, () => machine.clockMs);
      await new Promise(setImmediate);
    }
  }

  async keysUnder(prefix: string): Promise<string[]> {
    return (await coldOf(this.machine).page({ gt: prefix, lt: `${prefix}~~`, limit: 1_000 })).map(([key]) => key);
  }

  /** Drops every day before the present one. */
  dropPastDays(): Promise<Command[]> {
    this.machine.entry([{ kind: "dropHistory", beforeDay: Math.floor(this.machine.clockMs / DAY_MS) }]);
    return this.upkeep();
  }

  async job(jobId: string): Promise<JobView | undefined> {
    return ((await queriesOf(this.machine).answer({ kind: "job", jobId })) as Extract<Answer, { kind: "job" }>).job;
  }

  async revisions(jobId: string): Promise<ReturnType<typeof storedRevisions>> {
    const job = await this.job(jobId);
    return job === undefined ? [] : storedRevisions(job);
  }

  async execution(sequence: number): Promise<Extract<Answer, { kind: "execution" }>["execution"]> {
    const query = {
      kind: "execution",
      executionId: executionId(this.machine.state.idSpace, sequence),
      withAttempts: true,
      withSteps: true,
    } as const;
    return ((await queriesOf(this.machine).answer(query)) as Extract<Answer, { kind: "execution" }>).execution;
  }

  async outcome(jobId: string): Promise<Extract<Answer, { kind: "results" }>["outcomes"][number]> {
    const answer = await queriesOf(this.machine).answer({ kind: "results", waitId: 1, waitMs: 0, jobs: [{ jobId }], onlyNews: false });
    return (answer as Extract<Answer, { kind: "results" }>).outcomes[0] as never;
  }

  /** Every page, and how many there were. */
  async list(filter: JobFilter, limit = 100): Promise<{ readonly jobs: JobView[]; readonly pages: number }> {
    const [queries, jobs] = [queriesOf(this.machine), [] as JobView[]];
    for (let pages = 1, cursor: string | undefined; ; pages++) {
      const { page } = (await queries.answer({ kind: "jobs", filter, limit, cursor })) as Extract<Answer, { kind: "jobs" }>;
      jobs.push(...page.items);
      if ((cursor = page.cursor) === undefined) return { jobs, pages };
    }
  }
}
