// Adds a ledger's jobs to the data of a sole member that was killed. It logs and applies the entries that a leader would, so state,
// history, bodies and filters are the real ones. It leaves out the API, consensus and the handler. It can be killed at any moment.

import { setTimeout as wait } from "node:timers/promises";
import { promisify } from "node:util";
import { jobSpecOf } from "../../src/api/parse.ts";
import { ByteWriter } from "../../src/base/bytes.ts";
import { allAtOnce } from "../../src/base/parts.ts";
import { openStored, type Stored } from "../../src/cluster/recovery/stored.ts";
import { applyEntry } from "../../src/jobs/apply/apply.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { beginEntry, writeCommand, type Command } from "../../src/jobs/command.ts";
import { PlanWriter, resultOutcome, ResultWriter } from "../../src/jobs/items.ts";
import { limits } from "../../src/limits.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { planChange } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import type { Entry } from "../../src/raft/types.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { takeCheckpoint } from "../../src/storage/state/checkpoint.ts";
import { realSystem } from "../../src/system.ts";
import { WORK } from "../cluster.ts";
import { contentsOf, idOf, requestOf, timeOf, type Ledger } from "./ledger.ts";
import { until } from "./rig.ts";

const JOBS_PER_ENTRY = 1_000;
const JOBS_PER_CHECKPOINT = 25_000;
const QUIET_SHARE = 0.02;
const ADMIN = { number: 0, principal: "admin", from: "127.0.0.1", node: "bench-1" };
const types = { jobTypes: () => [WORK], validatePayload: () => undefined };

/** `saved` is told at each checkpoint how many jobs were added, and how many there are. */
export function fill(dataDir: string, ledger: Ledger, saved: (added: number, jobs: number) => void): Promise<void> {
  return withStored(dataDir, async (stored) => {
    const [filler, { state }] = [new Filler(stored, ledger), stored];
    filler.replay();
    do {
      const from = state.endedJobs;
      while (state.endedJobs < Math.min(ledger.jobs, from + JOBS_PER_CHECKPOINT)) await filler.runJobs();
      await filler.checkpoint();
      saved(state.endedJobs - from, state.endedJobs);
    } while (state.endedJobs < ledger.jobs);
  });
}

/** Writes the indexes of the files of bodies and lets LevelDB finish its compactions, so that no measurement pays for what a fill left. */
export function finishUpkeep(dataDir: string, ledger: Ledger, quietMs: number): Promise<void> {
  const isQuiet = async (): Promise<boolean> => {
    const before = process.cpuUsage();
    await wait(quietMs);
    return process.cpuUsage(before).user / 1_000 < QUIET_SHARE * quietMs;
  };
  return withStored(dataDir, async (stored) => {
    const { bodies } = stored.history;
    for (let parts = bodies.sealNext(); parts !== undefined; parts = bodies.sealNext()) allAtOnce(parts);
    await new Filler(stored, ledger).checkpoint();
    await until("compactions to end", isQuiet);
  });
}

async function withStored(dataDir: string, use: (stored: Stored<HistoryStore>) => Promise<void>): Promise<void> {
  const disk = new LevelDisk(dataDir, realSystem.soon);
  const capacity = { jobsMax: limits.jobsMax, liveMax: limits.liveExecutionsMax };
  const stored = await openStored(disk, capacity, realSystem.soon, (marks) => HistoryStore.open(disk.files, 0, marks));
  try {
    stored.history.bodies.attach(stored.state.segments);
    stored.state.useBodies(stored.history.bodies);
    await use(stored);
  } finally {
    await stored.close();
    await disk.close();
  }
}

class Filler {
  private readonly stored: Stored<HistoryStore>;
  private readonly ledger: Ledger;
  private readonly book: ScheduleBook;
  private readonly term: number;
  private readonly batch = new BulkWriter();
  private readonly out = new ByteWriter();
  private writes = 0;

  constructor(stored: Stored<HistoryStore>, ledger: Ledger) {
    this.stored = stored;
    this.ledger = ledger;
    this.book = new ScheduleBook(stored.state);
    this.term = stored.log.term(stored.log.lastIndex) as number;
  }

  replay(): void {
    const { state, log } = this.stored;
    for (let index = state.appliedIndex + 1; index <= log.lastIndex; index++) {
      const { kind, data } = log.entries(index, index, 0)[0] as Entry;
      applyEntry(state, index, kind === "command" ? data : new Uint8Array(0));
    }
  }

  /** One write has all entries of these jobs, so a kill leaves none unfinished. */
  async runJobs(): Promise<void> {
    const { ledger, term } = this;
    const { state, log, wheel } = this.stored;
    const from = state.endedJobs;
    const to = Math.min(from + JOBS_PER_ENTRY, from < ledger.early ? ledger.early : ledger.jobs);
    const atMs = Math.max(state.clockMs, timeOf(ledger, to - 1));
    const entries = [this.apply(atMs, this.creation(from, to, atMs))];
    const jobs = [...state.jobs.createdDue];
    entries.push(this.apply(atMs + 1, this.starts(jobs)));
    entries.push(this.apply(atMs + 3, this.results(jobs, from, atMs + 2), { kind: "archive", most: jobs.length }));
    if (state.endedJobs !== to) throw new Error(`${state.endedJobs} jobs have finished instead of ${to}`);
    while (wheel.advance(state.clockMs));
    const hardState = { ...log.hardState, term, commit: state.appliedIndex };
    await promisify(log.write.bind(log))({ number: ++this.writes, truncateFrom: undefined, entries, hardState });
  }

  private creation(from: number, to: number, atMs: number): Command {
    const { ledger, batch } = this;
    const spec = { ...jobSpecOf(requestOf(ledger, from), types, atMs, undefined, { kind: "at", atMs }) };
    for (let number = from; number < to; number++) batch.add(idOf(ledger, number), Object.assign(spec, contentsOf(ledger, number)));
    const change = { kind: "create_many", batch: batch.take(), by: ADMIN } as const;
    const judged = judge(this.stored.state, change, () => false);
    const { command } = planChange(this.stored.state, this.book, change, undefined, atMs);
    return judged === undefined ? command : { kind: "as", ...judged, command };
  }

  private starts(due: readonly number[]): Command {
    const { jobs, nodes } = this.stored.state;
    const [plan, session] = [new PlanWriter(), nodes.rows[0]?.session ?? 0];
    for (const job of due) plan.due(job, jobs.generation[job] as number, 1, jobs.dueAtMs[job] as number, 0, session);
    return { kind: "plan", items: plan.take() };
  }

  private results(running: readonly number[], from: number, atMs: number): Command {
    const [{ jobs, live }, results] = [this.stored.state, new ResultWriter()];
    for (const [at, job] of running.entries()) {
      const slot = jobs.liveHead[job] as number;
      const text = `{"number":${from + at}}`;
      results.add(live.sequence[slot] as number, live.token[slot] as number, resultOutcome.completed, atMs, atMs, 0, text);
    }
    return { kind: "results", items: results.take() };
  }

  private apply(clockMs: number, ...commands: readonly Command[]): Entry {
    const { state } = this.stored;
    beginEntry(this.out, { clockMs, elapsedMs: clockMs - state.clockMs });
    for (const command of commands) writeCommand(this.out, command);
    const entry = { index: state.appliedIndex + 1, term: this.term, kind: "command", data: this.out.copy() } as const;
    applyEntry(state, entry.index, entry.data);
    return entry;
  }

  async checkpoint(): Promise<void> {
    const { state, store, history, log, cold } = this.stored;
    const [{ appliedIndex }, position, membership] = [state, log.position(), store.restored?.membership];
    if (membership === undefined) throw new Error("the node has taken no checkpoint");
    const at = { appliedIndex, appliedTerm: this.term, scalars: state.encodeScalars(), position, membership };
    await promisify(takeCheckpoint)(store, history, at);
    log.compact(appliedIndex, position.number, 0);
    for (const filter of cold.filters) while (await filter.step((range) => cold.storedKeys(range)));
  }
}
