// Owns: the packed items of the two hot commands. A plan item fires a due time, starts an execution or records a range of missed due
// times; a result item says what became of an attempt. Fixed fields, little-endian, no object per item on the way through the log.

import { ByteWriter, lenientText, shortAscii } from "../base/bytes.ts";
import type { EventSpan } from "../definition/spec.ts";
import { limits } from "../limits.ts";
import { warnedText } from "./warnings.ts";
import { resultCauses, type ResultCause } from "../base/notstarted.ts";
import { introducedIn } from "../base/state-versions.ts";
import { causeOfText } from "../migrations/old-errors.ts";

export const planType = {
  due: 1, start: 2, range: 3, unsure: 4, turn: 5, passed: 6, owed: 7, yield: 8, paused: 9, skip: 10, park: 11, release: 12,
  events: 13, withdraw: 14, expired: 15, expire: 16, crowded: 17, estimate: 18, backlog: 19,
} as const;
/** The types from this one on need state version 9. */
export const FIRST_NEW_PLAN_TYPE = planType.estimate;

/** Bytes of each plan item, type byte included. */
const DUE_BYTES = 31;
const START_BYTES = 17;
const RANGE_BYTES = 43;
const YIELD_BYTES = 19;
const EVENTS_BYTES = 17;
const planBytes: ReadonlyMap<number, number> = new Map([
  [planType.due, DUE_BYTES],
  [planType.start, START_BYTES],
  [planType.range, RANGE_BYTES],
  [planType.unsure, RANGE_BYTES],
  [planType.turn, DUE_BYTES],
  [planType.passed, RANGE_BYTES],
  [planType.owed, DUE_BYTES],
  [planType.yield, YIELD_BYTES],
  [planType.paused, RANGE_BYTES],
  [planType.skip, DUE_BYTES],
  [planType.park, START_BYTES],
  [planType.release, START_BYTES],
  [planType.events, EVENTS_BYTES],
  [planType.withdraw, YIELD_BYTES],
  [planType.expired, RANGE_BYTES],
  [planType.crowded, RANGE_BYTES],
  [planType.expire, START_BYTES],
  [planType.estimate, 1],
  [planType.backlog, RANGE_BYTES],
]);

/** Which types of plan items there are, as bits 1 << type; undefined when one is not known or not whole. */
export function planTypesIn(items: Uint8Array): number | undefined {
  let types = 0;
  for (let at = 0; at < items.length; ) {
    const type = items[at] as number;
    const length = planBytes.get(type);
    if (length === undefined || at + length > items.length) return undefined;
    types |= 1 << type;
    at += length;
  }
  return types;
}

export class PlanWriter {
  count = 0;
  /** Where the newest due or range item moved its job. */
  nextDueMs = 0;
  private readonly out = new ByteWriter(4096);

  /** A due time becomes an execution; with a session it starts at once. `nextDueMs` 0: no further due time. */
  due(job: number, generation: number, revision: number, scheduledAtMs: number, nextDueMs: number, session: number): void {
    this.fire(planType.due, job, generation, revision, scheduledAtMs, nextDueMs, session);
  }

  /** As `due`, but while the job is full it stays due. */
  turn(job: number, generation: number, revision: number, scheduledAtMs: number, nextDueMs: number, session: number): void {
    this.fire(planType.turn, job, generation, revision, scheduledAtMs, nextDueMs, session);
  }

  /** As `due`, but what would stay due becomes a queued execution: the job is about to change. */
  owed(job: number, generation: number, revision: number, scheduledAtMs: number, nextDueMs: number): void {
    this.fire(planType.owed, job, generation, revision, scheduledAtMs, nextDueMs, 0);
  }

  protected fire(
    type: number,
    job: number,
    generation: number,
    revision: number,
    scheduledAtMs: number,
    nextDueMs: number,
    session: number,
  ): void {
    this.row(type, job, generation, revision);
    this.out.f64(scheduledAtMs);
    this.out.f64(nextDueMs);
    this.nextDueMs = nextDueMs;
    this.out.u32(session);
  }

  start(slot: number, sequence: number, attempt: number, session: number): void {
    this.run(planType.start, slot, sequence, attempt, session);
  }

  /** The execution waits for its target (H59). */
  park(slot: number, sequence: number, attempt: number): void {
    this.run(planType.park, slot, sequence, attempt, 0);
  }

  /** A parked execution is ready again. */
  release(slot: number, sequence: number, attempt: number): void {
    this.run(planType.release, slot, sequence, attempt, 0);
  }

  /** The execution is too late for another attempt (H62). */
  expire(slot: number, sequence: number, attempt: number): void {
    this.run(planType.expire, slot, sequence, attempt, 0);
  }

  /** Names the first and the last event of the next item (H61). */
  protected events(fromMs: number, toMs: number): void {
    this.out.u8(planType.events);
    this.out.f64(fromMs);
    this.out.f64(toMs);
  }

  /** Says that the count of the next item is an estimate. It goes before that item's events. */
  protected estimate(): void {
    this.out.u8(planType.estimate);
  }

  /** The next command was computed from this revision of a series. If it changes the job, the run for `atMs` is cancelled. */
  withdraw(job: number, generation: number, revision: number, atMs: number): void {
    this.row(planType.withdraw, job, generation, revision);
    this.out.f64(atMs);
  }

  private run(type: number, slot: number, sequence: number, attempt: number, session: number): void {
    this.count++;
    this.out.u8(type);
    this.out.u32(slot);
    this.out.u48(sequence);
    this.out.u16(attempt);
    this.out.u32(session);
  }

  /** `count` due times in [fromMs, toMs] are recorded as missed; the row's due time moves from fromMs to nextDueMs. */
  range(job: number, generation: number, revision: number, fromMs: number, toMs: number, count: number, nextDueMs: number): void {
    this.span(planType.range, job, generation, revision, fromMs, toMs, count, nextDueMs);
  }

  /** As `range`, for due times of which nobody knows what became of them (H15). */
  unsure(job: number, generation: number, revision: number, fromMs: number, toMs: number, count: number, nextDueMs: number): void {
    this.span(planType.unsure, job, generation, revision, fromMs, toMs, count, nextDueMs);
  }

  /** As `range`, for due times in whose place a later one runs. */
  passed(job: number, generation: number, revision: number, fromMs: number, toMs: number, count: number, nextDueMs: number): void {
    this.span(planType.passed, job, generation, revision, fromMs, toMs, count, nextDueMs);
  }

  /** As `range`, for due times that were still waiting when their job was paused. */
  paused(job: number, generation: number, revision: number, fromMs: number, toMs: number, count: number, nextDueMs: number): void {
    this.span(planType.paused, job, generation, revision, fromMs, toMs, count, nextDueMs);
  }

  /** As `range`, for due times that are too late to start. */
  expired(job: number, generation: number, revision: number, fromMs: number, toMs: number, count: number, nextDueMs: number): void {
    this.span(planType.expired, job, generation, revision, fromMs, toMs, count, nextDueMs);
  }

  /** As `range`, for due times that are too many to be queued ahead of a change. */
  backlog(job: number, generation: number, revision: number, fromMs: number, toMs: number, count: number, nextDueMs: number): void {
    this.span(planType.backlog, job, generation, revision, fromMs, toMs, count, nextDueMs);
  }

  /** The job is due at `atMs` and full: its oldest execution is asked to stop. */
  yield(job: number, generation: number, revision: number, atMs: number): void {
    this.row(planType.yield, job, generation, revision);
    this.out.f64(atMs);
  }

  protected span(
    type: number,
    job: number,
    generation: number,
    revision: number,
    fromMs: number,
    toMs: number,
    count: number,
    nextDueMs: number,
  ): void {
    this.row(type, job, generation, revision);
    this.out.f64(fromMs);
    this.out.f64(toMs);
    this.out.f64(count);
    this.out.f64(nextDueMs);
    this.nextDueMs = nextDueMs;
  }

  private row(type: number, job: number, generation: number, revision: number): void {
    this.count++;
    this.out.u8(type);
    this.out.u32(job);
    this.out.u16(generation);
    this.out.u32(revision);
  }

  take(): Uint8Array {
    this.count = 0;
    return this.out.take();
  }
}

/** A cursor over plan items: `next()` fills the fields of the item it stands on. */
export class PlanCursor {
  type = 0;
  job = 0;
  generation = 0;
  revision = 0;
  slot = 0;
  sequence = 0;
  attempt = 0;
  session = 0;
  atMs = 0;
  toMs = 0;
  count = 0;
  nextDueMs = 0;
  /** Set for the items of a series. */
  events: EventSpan | undefined;
  isEstimate = false;
  private readonly view: DataView;
  private at = 0;

  constructor(items: Uint8Array) {
    this.view = new DataView(items.buffer, items.byteOffset, items.byteLength);
  }

  next(): boolean {
    const { view } = this;
    let { at } = this;
    if (at >= view.byteLength) return false;
    this.isEstimate = view.getUint8(at) === planType.estimate;
    if (this.isEstimate) at++;
    this.events = view.getUint8(at) === planType.events ? [view.getFloat64(at + 1, true), view.getFloat64(at + 9, true)] : undefined;
    if (this.events !== undefined) at += EVENTS_BYTES;
    this.type = view.getUint8(at);
    if (this.type === planType.start || this.type === planType.park || this.type === planType.release || this.type === planType.expire) {
      this.slot = view.getUint32(at + 1, true);
      this.sequence = view.getUint32(at + 5, true) + view.getUint16(at + 9, true) * 2 ** 32;
      this.attempt = view.getUint16(at + 11, true);
      this.session = view.getUint32(at + 13, true);
      this.at = at + START_BYTES;
      return true;
    }
    this.job = view.getUint32(at + 1, true);
    this.generation = view.getUint16(at + 5, true);
    this.revision = view.getUint32(at + 7, true);
    this.atMs = view.getFloat64(at + 11, true);
    if (this.type === planType.yield || this.type === planType.withdraw) {
      this.at = at + YIELD_BYTES;
      return true;
    }
    if (this.type === planType.due || this.type === planType.turn || this.type === planType.owed || this.type === planType.skip) {
      this.nextDueMs = view.getFloat64(at + 19, true);
      this.session = view.getUint32(at + 27, true);
      this.at = at + DUE_BYTES;
      return true;
    }
    this.toMs = view.getFloat64(at + 19, true);
    this.count = view.getFloat64(at + 27, true);
    this.nextDueMs = view.getFloat64(at + 35, true);
    this.at = at + RANGE_BYTES;
    return true;
  }
}

/**
 * How an attempt ended. The numbers are part of the log's format, and with NAMED have no gaps. From version 3 of the state on, `warned`
 * has completed, with the text of warnings.ts; `gaveUp` wants no retry, and a leader logs it as `failed` without a next attempt.
 * From version 4 on, `snoozed` has a Snooze as its text, and `lost` may have run but left no outcome.
 * From version 7 on, `unsent` couldn't reach its target. It is logged like `failed`, and counts as that unless the run may wait (H59).
 */
export const resultOutcome = {
  completed: 0, failed: 1, timeout: 2, cancelled: 3, notStarted: 4, warned: 6, gaveUp: 7, snoozed: 8, lost: 9, unsent: 10,
} as const;
/** From version 3 of the state on: completed, with the id of its job in place of a text. */
const NAMED = 5;
/** From version 9 of the state on: the text follows one byte, which has the real outcome and its cause. */
const CAUSED = 11;
/** Bytes of a result item before its text: the error, or the result of an attempt that completed. */
const RESULT_BYTES = 41;
/** From version 6 of the state on, the upper half of the outcome's byte has the bits of a text's length beyond 16 (H47). */
const OUTCOME_AT = 14;
const OUTCOME_MASK = 15;
const SHORT_TEXT_MAX_BYTES = 0xffff;
/** A result and its warning. */
const LONG_TEXT_MAX_BYTES = limits.largeValueMaxBytes + limits.resultMaxBytes;

function textBytes(view: DataView, at: number): number {
  return view.getUint16(at + RESULT_BYTES - 2, true) | ((view.getUint8(at + OUTCOME_AT) >> 4) << 16);
}

/** Within a node, an outcome travels as one byte, whose upper half has its cause. */
export function withCause(outcome: number, cause: ResultCause | undefined): number {
  return cause === undefined ? outcome : outcome | ((resultCauses.indexOf(cause) + 1) << 4);
}

function mayHaveCause(outcome: number): boolean {
  const { failed, notStarted, gaveUp, unsent } = resultOutcome;
  return outcome === failed || outcome === notStarted || outcome === gaveUp || outcome === unsent;
}

/** What is reported in place of a text that is too long. */
function withoutText(outcome: number): [outcome: number, text: string] {
  if (outcome !== resultOutcome.completed && outcome !== resultOutcome.warned) return [outcome, ""];
  return [resultOutcome.warned, warnedText(`result omitted: the limit in bytes is ${limits.largeValueMaxBytes}`)];
}

export class ResultWriter {
  count = 0;
  private readonly out = new ByteWriter(4096);
  private readonly writesCauses: () => boolean;

  /** `writesCauses` says whether every reader knows them. Otherwise, a reader takes the cause from the text. */
  constructor(writesCauses: () => boolean = () => false) {
    this.writesCauses = writesCauses;
  }

  /**
   * `retryAtMs`: in an entry, when the next attempt is due if this one failed and may be repeated; 0 for never (computed by the leader). Of
   * one that was not started, from version 2 of the state on: when it is due again at the earliest, with the reason as its text. In
   * what a node sends to its leader, how early it may be at most, by the same clock as `endAtMs`; 0 where nothing was asked for.
   */
  add(sequence: number, token: number, caused: number, startAtMs: number, endAtMs: number, retryAtMs: number, text: string): void {
    const outcome = caused & OUTCOME_MASK;
    const isCaused = (text !== "" || caused !== outcome) && mayHaveCause(outcome) && this.writesCauses();
    const code = isCaused ? CAUSED : outcome;
    this.head(sequence, token, code, startAtMs, endAtMs, retryAtMs);
    const { out } = this;
    out.u16(0);
    if (text === "" && !isCaused) return;
    const at = out.length - RESULT_BYTES;
    if (isCaused) out.u8(caused);
    const bytes = Number(isCaused) + out.text(text);
    out.patchU16(at + RESULT_BYTES - 2, bytes);
    if (bytes <= SHORT_TEXT_MAX_BYTES) return;
    if (bytes <= LONG_TEXT_MAX_BYTES) return void (out.written(at)[OUTCOME_AT] = code | ((bytes >> 16) << 4));
    out.cut(at);
    this.count--;
    const [instead, note] = withoutText(caused);
    this.add(sequence, token, instead, startAtMs, endAtMs, retryAtMs, note);
  }

  /** A one-shot has completed without a result. */
  addNamed(sequence: number, token: number, startAtMs: number, endAtMs: number, jobId: string): void {
    this.add(sequence, token, NAMED, startAtMs, endAtMs, 0, jobId);
  }

  /** The item that a cursor stands on, with these times. */
  copy(item: ResultCursor, startAtMs: number, endAtMs: number): void {
    const outcome = withCause(item.outcome, item.cause);
    if (!item.isNamed) return this.add(item.sequence, item.token, outcome, startAtMs, endAtMs, item.retryAtMs, item.text);
    this.head(item.sequence, item.token, NAMED, startAtMs, endAtMs, 0);
    item.copyId(this.out);
  }

  private head(sequence: number, token: number, outcome: number, startAtMs: number, endAtMs: number, retryAtMs: number): void {
    this.count++;
    const { out } = this;
    out.u48(sequence);
    out.f64(token);
    out.u8(outcome);
    out.f64(startAtMs);
    out.f64(endAtMs);
    out.f64(retryAtMs);
  }

  get bytes(): number {
    return this.out.length;
  }

  take(): Uint8Array {
    this.count = 0;
    return this.out.take();
  }
}

/** Whether packed result items end where they say, each with a known outcome: for what comes from another node. */
export function resultsAreWhole(items: Uint8Array): boolean {
  return versionOfResults(items) !== Number.POSITIVE_INFINITY;
}

/** The state version that packed result items need; Infinity unless they are whole. */
export function versionOfResults(items: Uint8Array): number {
  const view = new DataView(items.buffer, items.byteOffset, items.byteLength);
  let at = 0;
  let version = 1;
  while (at + RESULT_BYTES <= items.length) {
    const code = view.getUint8(at + OUTCOME_AT) & OUTCOME_MASK;
    const length = textBytes(view, at);
    if (code > CAUSED || (code === NAMED && length > SHORT_TEXT_MAX_BYTES)) return Number.POSITIVE_INFINITY;
    if (code === CAUSED) {
      const caused = items[at + RESULT_BYTES] ?? 0;
      if (length === 0 || !mayHaveCause(caused & OUTCOME_MASK) || caused >> 4 > resultCauses.length) return Number.POSITIVE_INFINITY;
      version = introducedIn.reasonCodes;
    }
    at += RESULT_BYTES + length;
  }
  return at === items.length ? version : Number.POSITIVE_INFINITY;
}

/** Cuts packed result items into pieces that each fit into a message. */
export function splitResults(items: Uint8Array): Uint8Array[] {
  if (items.length <= limits.resultsMessageBytes) return [items];
  const view = new DataView(items.buffer, items.byteOffset, items.byteLength);
  const pieces: Uint8Array[] = [];
  for (let from = 0, at = 0; at < items.length; from = at) {
    while (at < items.length && at - from < limits.resultsMessageBytes) at += RESULT_BYTES + textBytes(view, at);
    pieces.push(items.subarray(from, at));
  }
  return pieces;
}

/** Such a result says only that the node doesn't hold the attempt. An executor that hands one back also names a time. */
export function isUnheld({ outcome, retryAtMs }: ResultCursor): boolean {
  return outcome === resultOutcome.notStarted && retryAtMs === 0;
}

export class ResultCursor {
  sequence = 0;
  token = 0;
  outcome = 0;
  cause: ResultCause | undefined;
  startAtMs = 0;
  endAtMs = 0;
  retryAtMs = 0;
  text = "";
  /** Bytes of the job's id, where the item has it. */
  private idLength = 0;
  private readonly items: Uint8Array;
  private readonly view: DataView;
  private at = 0;

  constructor(items: Uint8Array) {
    this.items = items;
    this.view = new DataView(items.buffer, items.byteOffset, items.byteLength);
  }

  next(): boolean {
    const { view, at } = this;
    if (at >= view.byteLength) return false;
    this.sequence = view.getUint32(at, true) + view.getUint16(at + 4, true) * 2 ** 32;
    this.token = view.getFloat64(at + 6, true);
    const code = view.getUint8(at + OUTCOME_AT) & OUTCOME_MASK;
    this.outcome = code === NAMED ? resultOutcome.completed : code;
    this.startAtMs = view.getFloat64(at + 15, true);
    this.endAtMs = view.getFloat64(at + 23, true);
    this.retryAtMs = view.getFloat64(at + 31, true);
    const length = textBytes(view, at);
    this.idLength = code === NAMED ? length : 0;
    this.text = length === this.idLength ? "" : lenientText(this.items.subarray(at + (code === CAUSED ? 42 : 41), at + 41 + length));
    if (code === CAUSED) {
      this.outcome = view.getUint8(at + 41) & OUTCOME_MASK;
      this.cause = resultCauses[(view.getUint8(at + 41) >> 4) - 1];
    } else this.cause = this.text !== "" && mayHaveCause(code) ? causeOfText(this.text) : undefined;
    this.at = at + 41 + length;
    return true;
  }

  get isNamed(): boolean {
    return this.idLength > 0;
  }

  /** "" where the item has none. */
  jobId(): string {
    const { items, at, idLength } = this;
    if (idLength === 0) return "";
    return shortAscii(items, at - idLength, idLength) ?? lenientText(items.subarray(at - idLength, at));
  }

  copyId(out: ByteWriter): void {
    out.u16(this.idLength);
    out.part(this.items, this.at - this.idLength, this.idLength);
  }
}
