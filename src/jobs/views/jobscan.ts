// Owns: which rows of the job table a listing is about: what a filter means for a row, and the loop that looks for such rows. Who asks,
// how many rows at a time and how they are shown is the business of src/cluster.
// (N1) Every row that fits is found: what is known of classes is forgotten when the classes in use have changed.
//
// The loop is plain and reads columns: over ten million rows a call per row, which asked for class and status as objects, took 22 to 33 ns
// a row, and this takes 2 to 6, most of it for memory. So a filter that fits nothing costs the whole table 20 to 60 ms of the processor.

import { awaitsResume } from "../apply/admission.ts";
import { endings } from "../history.ts";
import type { ShardClass } from "../tables/classes.ts";
import { ENDING_MASK, endingBits, jobFlags } from "../tables/jobtable.ts";
import { liveState } from "../tables/livetable.ts";
import type { State } from "../state.ts";
import type { JobFilter } from "../views.ts";
import { countedAs } from "../counted.ts";

/** Words of a status that stand for live states, as bits 1 << state; some for several. */
export const liveStatesOf: ReadonlyMap<string, number> = new Map([
  ["queued", (1 << liveState.queued) | (1 << liveState.retrying) | (1 << liveState.sleeping)],
  ["running", (1 << liveState.running) | (1 << liveState.cancelling)],
  ["retrying", 1 << liveState.retrying],
  ["sleeping", 1 << liveState.sleeping],
  ["cancelling", 1 << liveState.cancelling],
]);
const ANY = -1;
/** Up to this many classes are all looked at before a scan, which may then be needless. */
const FEW_CLASSES = 256;

/** One that has failed stays in the table while others wait for it to be redriven. */
function mayBeHeld(status: string | undefined): status is "failed" | "unknown" {
  return status === "failed" || status === "unknown";
}

export function includesDeleted({ withDeleted, countedAs: wanted, status }: JobFilter): boolean {
  return status === undefined && (withDeleted ?? wanted?.includes("running") === true);
}

export class JobScan {
  private readonly state: State;
  private readonly filter: JobFilter;
  /** A row fits only if its flags, cut by the mask, are these. */
  private readonly mask: number;
  private readonly bits: number;
  /** States of the newest execution of a one-shot that fit, as bits; "none" for every other job. */
  private readonly newest: number;
  /** The classes that rows have had, as `2 * class + fits`, by their lowest bits. It grows only with use (N1). */
  private verdicts = new Uint32Array(0);
  private misses = 0;
  private classesSeen = -1;

  constructor(state: State, filter: JobFilter) {
    this.state = state;
    this.filter = filter;
    const { status, lastStatus } = filter;
    const live = status === undefined ? ANY : liveStatesOf.get(status);
    const { used, deleted, paused, oneShot, follows, held } = jobFlags;
    this.newest = live ?? 1 << liveState.none;
    if (status === undefined) [this.mask, this.bits] = [includesDeleted(filter) ? used : used | deleted, used];
    else if (live !== undefined) [this.mask, this.bits] = [used | deleted | oneShot, used | oneShot];
    else if (mayBeHeld(status)) [this.mask, this.bits] = [used | deleted | held | ENDING_MASK, used | held | endingBits(status)];
    else if (status === "paused") [this.mask, this.bits] = [used | deleted | paused, used | paused];
    else [this.mask, this.bits] = [used | deleted | paused | follows | held, status === "waiting" ? used | follows : used];
    if (lastStatus === undefined) return;
    this.mask |= ENDING_MASK;
    this.bits |= endingBits(lastStatus);
  }

  /** Whether every job in the table fits. */
  get isOfAll(): boolean {
    return !this.isOfClasses && this.isLasting;
  }

  /** Whether a job that fits does so until its definition changes. */
  get isLasting(): boolean {
    const { status, countedAs: wanted, lastStatus, startFromMs, startToMs } = this.filter;
    return [status, wanted, lastStatus, startFromMs, startToMs].every((asked) => asked === undefined);
  }

  /** Whether a job in the table can have the wanted status. */
  get isOfTable(): boolean {
    const { status } = this.filter;
    const isInTable = status === undefined || status === "scheduled" || status === "waiting" || status === "paused";
    return isInTable || liveStatesOf.has(status) || mayBeHeld(status);
  }

  /** How many times longer a row can take than usual: among many classes, each may have one that is in no cache. */
  get slowness(): number {
    return this.isOfClasses && this.state.classes.end > FEW_CLASSES ? 16 : 1;
  }

  /** False when no row fits, whatever rows there are. */
  get mayFind(): boolean {
    if (!this.isOfTable) return false;
    const { classes } = this.state;
    return !this.isOfClasses || classes.end > FEW_CLASSES || classes.fitting((shared) => this.hasClass(shared)).includes(1);
  }

  /** The first row from `from` on that is worth a look, `end` if there is none before it. */
  skip(from: number, end: number): number {
    const { status, lastStatus = mayBeHeld(status) ? status : undefined } = this.filter;
    return lastStatus === undefined ? from : this.state.jobs.parts.nextEnded(endings.indexOf(lastStatus), from, end);
  }

  /** The first row in [from, end) that fits, `end` if there is none. */
  next(from: number, end: number): number {
    const { mask, bits, newest, isOfClasses } = this;
    if (isOfClasses && this.classesSeen !== this.state.classes.changes) this.forgetClasses(16);
    const { startFromMs = 0, startToMs = Number.POSITIVE_INFINITY, countedAs: wanted } = this.filter;
    const nowMs = Math.max(this.state.clockMs, this.filter.nowMs ?? 0);
    const { flags, class: classOf, dueAtMs, lastAtMs, liveHead } = this.state.jobs;
    const { state: states } = this.state.live;
    const isAnyTime = startFromMs <= 0 && startToMs === Number.POSITIVE_INFINITY;
    for (let job = from; job < end; job++) {
      const has = flags[job] as number;
      if ((has & mask) !== bits) continue;
      if (isOfClasses && !this.fitsClass(classOf[job] as number)) continue;
      if (!isAnyTime) {
        const dueMs = dueAtMs[job] as number;
        const startMs = dueMs === 0 ? (lastAtMs[job] as number) : dueMs;
        if (!(startMs >= startFromMs && startMs < startToMs)) continue;
      }
      if (wanted !== undefined && countedAs(this.state, job, wanted, nowMs) === undefined) continue;
      if (newest === ANY) return job;
      const head = (has & jobFlags.oneShot) === 0 ? 0 : (liveHead[job] as number);
      if (((newest >>> (head === 0 || awaitsResume(this.state, head) ? liveState.none : (states[head] as number))) & 1) !== 0) return job;
    }
    return end;
  }

  /** Whether the filter asks for something that a class has. */
  private get isOfClasses(): boolean {
    const { jobType, queue, namespaces } = this.filter;
    return jobType !== undefined || queue !== undefined || namespaces !== undefined;
  }

  private forgetClasses(room: number): void {
    this.classesSeen = this.state.classes.changes;
    this.verdicts = new Uint32Array(room);
    this.misses = 0;
  }

  private fitsClass(ref: number): boolean {
    const known = this.verdicts[ref & (this.verdicts.length - 1)] as number;
    if (known >>> 1 === ref) return (known & 1) === 1;
    if (++this.misses > this.verdicts.length) this.forgetClasses(4 * this.verdicts.length);
    const fits = this.hasClass(this.state.classes.value(ref));
    this.verdicts[ref & (this.verdicts.length - 1)] = 2 * ref + Number(fits);
    return fits;
  }

  private hasClass({ spec, queue, space }: ShardClass): boolean {
    const { jobType, queue: name, namespaces } = this.filter;
    if ((jobType !== undefined && spec.jobType !== jobType) || (name !== undefined && queue.name !== name)) return false;
    // Whoever shows a job looks again.
    const isUnsure = this.state.hasFirstJobs && spec.namespace === undefined;
    return namespaces === undefined || isUnsure || namespaces.includes(space.name);
  }
}
