// Owns: a reference replica: a state of its own that is fed every committed entry once, in order, from whichever node applied it first.
// Every node's state is compared with it at equal applied index (state machine safety, I4), and the judge reads occurrences from it.

import { checksum } from "../../src/base/checksum.ts";
import { applyEntry, type Replies } from "../../src/jobs/apply/apply.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import { State, timerMemory } from "../../src/jobs/state.ts";
import type { Entry } from "../../src/raft/types.ts";
import { MemoryRows } from "../../src/testing/cluster.ts";
import { capacity, ROOM_MIN } from "./node.ts";
import { demand } from "./oracle.ts";
import { indexEntry } from "../../src/jobs/finished/bodies.ts";

/** States are compared at every so many entries. */
const COMPARE_EVERY = 4;
const DAY_MS = 86_400_000;
const nothing = new Uint8Array(0);
const jobRows = Uint32Array.from({ length: ROOM_MIN }, (_, i) => i + 1);
const liveRows = Uint32Array.from({ length: 2 * capacity.liveMax }, (_, i) => i + 1);

/** Every row of both tables, and all counters, in one number. */
export function digest(state: State): number {
  const jobs = state.jobs.rows.copyRows(jobRows.subarray(0, state.jobsMax));
  return checksum(state.encodeScalars(), checksum(jobs, checksum(state.live.rows.copyRows(liveRows))));
}

export class Reference {
  readonly state: State;
  readonly rows = new MemoryRows();
  /** History records of the newest entry, in order. */
  records: HistoryRow[] = [];
  replies: Replies = [];
  /** The last entry that dropped a segment. */
  droppedAt = 0;
  private kept: { readonly day: number; readonly row: HistoryRow }[] = [];
  private readonly digests: number[] = [];

  constructor() {
    const timers = { arm: () => undefined, disarm: () => undefined, turnBack: () => undefined };
    const roomy = { ...capacity, jobRoom: ROOM_MIN };
    this.state = new State(roomy, timerMemory(roomy), timers, this.rows);
    this.state.historySink = {
      append: (row) => {
        this.records.push({ ...row });
        this.kept.push({ day: Math.max(this.state.historyFromDay, Math.floor(row.endAtMs / DAY_MS)), row: { ...row } });
      },
      dropBefore: (day) => void (this.kept = this.kept.filter((record) => record.day >= day)),
    };
  }

  /** Whether there are hooks or children, which can take the job table's reserve. */
  usesReserve = false;

  apply(entry: Entry): void {
    this.records = [];
    const before = this.state.jobsMax;
    const segments = this.state.segments.list();
    this.replies = applyEntry(this.state, entry.index, entry.kind === "command" ? entry.data : nothing);
    const { jobsMax, jobs } = this.state;
    this.wipe(entry.index);
    if (segments.some(({ number }) => this.state.segments.get(number) === undefined)) this.droppedAt = entry.index;
    demand(jobsMax >= before, "H2c", `the limit of jobs fell from ${before} to ${jobsMax}`);
    // A hook may take a spare row (H37), whose number is in use from then on.
    this.usesReserve ||= jobs.pool.end - 1 > jobsMax && this.state.hooks.has(jobs.pool.end - 1);
    demand(this.usesReserve || jobs.pool.end - 1 <= jobsMax, "H2c", `job number ${jobs.pool.end - 1} is beyond the limit of ${jobsMax}`);
    if (entry.index % COMPARE_EVERY === 0) this.digests[entry.index] = digest(this.state);
  }

  /** Members get there later. */
  private wipe(index: number): void {
    const { erasures, bodies, segments } = this.state;
    const erased = erasures.rows.get(index)?.bodies;
    if (erased === undefined) return;
    this.kept = this.kept.map(({ day, row }) => ({ day, row: erasures.shown(row) }));
    for (const [place, terms] of erased) {
      const body = bodies.body(place);
      if (body !== undefined) segments.sink.append(place, indexEntry(body.jobId, terms));
    }
  }

  /** All that have not aged out, in order. */
  get allRecords(): HistoryRow[] {
    return this.kept.map(({ row }) => row);
  }

  /** What states are to be compared with at this index; undefined where they are not. */
  compared(index: number): number | undefined {
    return this.digests[index];
  }
}
