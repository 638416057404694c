// Stores each run's steps in a step log in the database, and tracks each namespace's usage (H30). A log's main row holds its counters and
// its newest steps, so most runs need only that row. Older steps move to immutable rows called pages.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { hashText } from "../../base/checksum.ts";
import { PawlError } from "../../base/errors.ts";
import {
  stepKinds,
  stepLabel,
  utf8Length,
  type StepFault,
  type StepKind,
  type StepTimes,
  type StoredStep,
} from "../../definition/steps.ts";
import type { WaitRequest } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import type { Checkpoint } from "../about.ts";

/** Only a workflow's outcomes have `after`, and only if it is less than their own position. */
export type LoggedStep = StoredStep & StepTimes & Pick<WaitRequest, "after">;

export type StepLog = {
  readonly namespace: string;
  /**
   * The sequence number of the execution that began the log. The steps' idempotency keys are derived from this number, so a redrive that
   * resumes the run leaves it unchanged.
   */
  readonly root: number;
  snoozes: number;
  /** How many failed attempts no longer count toward the retry policy, because the run has stored a new step since they failed. */
  forgiven: number;
  valueBytes: number;
  pages: number;
  /** A short hash of each step's name, concatenated. This usually shows that a name is new without having to read the pages. */
  marks: string;
  tail: Uint8Array;
  /** Since state version 5. */
  extras?: LogExtras | undefined;
};

export type LogExtras = {
  /** The step that failed the run's latest failed attempt. */
  fault?: StepFault | undefined;
  /** Marks the run if it completes. */
  warning?: string | undefined;
  /** The run that a redrive continues, and a dead letter's checkpoint. Since state version 8. */
  firstRun?: number;
  checkpoint?: Checkpoint;
  // The rest is for workflows (H39).
  isWorkflow?: true;
  /** The run's marks, so that a redrive which is cancelled before its first attempt still gets its hook. */
  abilities?: number;
  /** In the order in which they were opened. */
  waits?: readonly OpenWait[] | undefined;
  retries?: number | undefined;
  /** How many outcomes its attempts have been sent. */
  told?: number;
  /** Any run can have a mailbox, and any run can be a child. */
  mailbox?: string | undefined;
  isChild?: true;
  hasFamily?: true;
  /** The part of `valueBytes` that came from signals and children, which have their own limits. */
  receivedBytes?: number;
  /** From the last suspension. `progress` is JSON. */
  ticket?: string | undefined;
  progress?: string | undefined;
  // Since state version 6 (H45).
  note?: string | undefined;
  stopsOnFailure?: true;
  /** The mailbox that a restart has passed from this run to the next. */
  passedMailbox?: string;
  /** With `large_values`: what escaping adds to the values of its own steps (H47). */
  escapeBytes?: number;
  /** The calls that the attempt with this token has stopped. */
  stopped?: { readonly token: number; readonly labels: readonly string[] } | undefined;
  // Since state version 8. Both describe how the last attempt asked to go on.
  /** It has a call to begin once no descendant is at work. */
  awaitsRest?: true | undefined;
  /** An error outside a step has ended an attempt that doesn't count. */
  hasThrown?: true | undefined;
};

/**
 * `after` is that of the wait's first request. `error` is that of a step's last try. A call
 * has `untilMs` only while it is `blocked`, and is then repeated.
 */
export type OpenWait = Pick<WaitRequest, "kind" | "name" | "untilMs" | "tries" | "isUnknown" | "topics" | "stops"> &
  Omit<StepTimes, "endAtMs"> & {
    readonly after: number;
    readonly error?: string;
    readonly deadlineMs?: number;
    readonly blocked?: string;
    /** The backoff has used up one of its step's tries. Since state version 8. */
    readonly isCounted?: true;
  };

/**
 * `runs` counts the unfinished runs that are allowed to store steps, and `waiting` counts the runs that are waiting for capacity to do so.
 * `bytes` is the size of the stored step values, including the values that dead letters hold, and of unread signals. `children` are those
 * of `runs` that share their parent's place.
 */
export type StepUsage = { runs: number; waiting: number; bytes: number; children?: number };

const NO_USAGE: Readonly<StepUsage> = { runs: 0, waiting: 0, bytes: 0 };
const NO_STEPS = new Uint8Array(0);
const MARK_CHARS = 3;
/** A bit beside a stored step's kind, since state version 5. */
const HAS_AFTER = 128;
const scratch = new ByteWriter(4_096);

export function emptyLog(namespace: string, root: number): StepLog {
  return { namespace, root, snoozes: 0, forgiven: 0, valueBytes: 0, pages: 0, marks: "", tail: NO_STEPS };
}

/** Throws if a row of a step log is missing. The node must stop in that case, because otherwise the lost steps would run again. */
export function required<Row>(row: Row | undefined): Row {
  if (row === undefined) throw new PawlError("quarantined", "the stored steps of a run are missing; resynchronize this node");
  return row;
}

export function stepCount({ marks }: StepLog): number {
  return marks.length / MARK_CHARS;
}

export function lastStep({ tail }: StepLog): LoggedStep | undefined {
  return decodeSteps(tail).at(-1);
}

/** Records that a sleep ended early, at `atMs`. The sleep must be the log's last step. */
export function endSleep(log: StepLog, atMs: number): void {
  const steps = decodeSteps(log.tail);
  const sleep = steps.pop() as LoggedStep;
  log.tail = withSteps(NO_STEPS, [...steps, { ...sleep, endAtMs: Math.min(sleep.endAtMs, atMs) }]);
}

export class StepLogs {
  readonly total: StepUsage = { ...NO_USAGE };
  /** How many steps this process has appended. This count isn't replicated. */
  appended = 0;
  readonly usage = new Map<string, StepUsage>();
  private readonly cold: ColdRows;
  private readonly onDrop: (log: StepLog) => void;

  constructor(cold: ColdRows, onDrop: (log: StepLog) => void) {
    this.onDrop = onDrop;
    this.cold = cold;
  }

  find(sequence: number): StepLog | undefined {
    const row = this.cold.get(coldKeys.stepLog(sequence));
    if (row === undefined) return undefined;
    const input = new ByteReader(row);
    // oxfmt-ignore
    return {
      namespace: input.string(), root: input.u48(), snoozes: input.u16(), forgiven: input.u16(), valueBytes: input.u32(),
      pages: input.u16(), marks: input.string(), tail: input.bytes(),
      extras: input.left === 0 ? undefined : (JSON.parse(input.string()) as LogExtras),
    };
  }

  write(sequence: number, log: StepLog, how: "add" | "put" = "put"): void {
    scratch.string(log.namespace);
    scratch.u48(log.root);
    scratch.u16(log.snoozes);
    scratch.u16(log.forgiven);
    scratch.u32(log.valueBytes);
    scratch.u16(log.pages);
    scratch.string(log.marks);
    scratch.bytes(log.tail);
    if (log.extras !== undefined) scratch.string(JSON.stringify(log.extras));
    this.cold[how](coldKeys.stepLog(sequence), scratch.copy());
  }

  stepsOf({ root, pages, tail }: StepLog): LoggedStep[] {
    const rows = Array.from({ length: pages }, (_, page) => required(this.cold.get(coldKeys.stepPage(root, page), "once")));
    return [...rows, tail].flatMap(decodeSteps);
  }

  firstPage({ root, pages, tail }: StepLog): LoggedStep[] {
    return decodeSteps(pages === 0 ? tail : required(this.cold.get(coldKeys.stepPage(root, 0), "once")));
  }

  /** Reads only the pages that hold the steps from this position on. */
  stepsFrom(log: StepLog, position: number): LoggedStep[] {
    const wanted = stepCount(log) - position;
    if (wanted === 0) return [];
    let steps = decodeSteps(log.tail);
    for (let page = log.pages - 1; steps.length < wanted; page--) {
      steps = [...decodeSteps(required(this.cold.get(coldKeys.stepPage(log.root, page), "once"))), ...steps];
    }
    return steps.slice(-wanted);
  }

  /** A sleep never matches a step of the same name. So if new code turns a sleep into a step, that step isn't skipped. */
  has(log: StepLog, { name, kind }: Omit<StoredStep, "value">): boolean {
    if (!log.marks.includes(markOf(name))) return false;
    return this.stepsOf(log).some((step) => step.name === name && stepLabel(step.kind, name) === stepLabel(kind, name));
  }

  /** The caller must write the log afterward. */
  append(log: StepLog, step: LoggedStep, how: "add" | "put" = "add"): void {
    const isPageFull = log.tail.length >= limits.stepPageBytes;
    if (isPageFull) this.cold[how](coldKeys.stepPage(log.root, log.pages++), new Uint8Array(log.tail));
    const bytes = utf8Length(step.value);
    log.tail = withSteps(isPageFull ? NO_STEPS : log.tail, [step.after === stepCount(log) ? { ...step, after: undefined } : step]);
    log.marks += markOf(step.name);
    log.valueBytes += bytes;
    this.count(log.namespace, "bytes", bytes);
    this.appended++;
  }

  /** Detaches the step log from an execution and returns it, so that another execution can continue the log. */
  take(sequence: number): StepLog | undefined {
    const log = this.find(sequence);
    if (log !== undefined) this.cold.del(coldKeys.stepLog(sequence));
    return log;
  }

  drop(sequence: number): void {
    const log = this.take(sequence);
    if (log === undefined) return;
    this.clear(log);
    if (log.extras !== undefined) this.onDrop(log);
  }

  /** Keeps only these steps. The caller must write the log afterward. */
  rewrite(log: StepLog, steps: readonly LoggedStep[]): void {
    this.clear(log);
    Object.assign(log, { valueBytes: 0, pages: 0, marks: "", tail: NO_STEPS });
    for (const step of steps) this.append(log, step, "put");
    this.appended -= steps.length;
  }

  private clear(log: StepLog): void {
    for (let page = 0; page < log.pages; page++) this.cold.del(coldKeys.stepPage(log.root, page));
    this.count(log.namespace, "bytes", -log.valueBytes);
  }

  usageOf(namespace: string): Readonly<StepUsage> {
    return this.usage.get(namespace) ?? NO_USAGE;
  }

  count(namespace: string, what: keyof StepUsage, by: number): void {
    const usage = this.usage.get(namespace) ?? { ...NO_USAGE };
    usage[what] = (usage[what] ?? 0) + by;
    if (what !== "children") this.total[what] += by;
    else if (usage.children === 0) delete usage.children;
    if (usage.runs + usage.waiting + usage.bytes === 0) this.usage.delete(namespace);
    else this.usage.set(namespace, usage);
  }

  /**
   * Encodes each namespace's usage. Writes nothing if no namespace uses steps, so that older state versions keep their format. Because this
   * field is optional, it must come last among the state's scalar fields.
   */
  encode(out: ByteWriter): void {
    if (this.usage.size > 0) out.string(JSON.stringify([...this.usage].sort(([one], [other]) => (one < other ? -1 : 1))));
  }

  restore(input: ByteReader): void {
    if (input.left === 0) return;
    for (const [namespace, usage] of JSON.parse(input.string()) as [string, StepUsage][]) {
      for (const what of ["runs", "waiting", "bytes", "children"] as const) this.count(namespace, what, usage[what] ?? 0);
    }
  }
}

function markOf(name: string): string {
  const hash = hashText(name);
  return String.fromCharCode(hash & 127, (hash >>> 7) & 127, (hash >>> 14) & 127);
}

function withSteps(before: Uint8Array, steps: readonly LoggedStep[]): Uint8Array {
  scratch.raw(before);
  for (const { name, kind, value, attempt, startAtMs, endAtMs, after } of steps) {
    scratch.string(name);
    scratch.u8(stepKinds.indexOf(kind) | (after === undefined ? 0 : HAS_AFTER));
    scratch.string(value);
    scratch.u16(attempt);
    scratch.f64(startAtMs);
    scratch.f64(endAtMs);
    if (after !== undefined) scratch.u16(after);
  }
  return scratch.copy();
}

function decodeSteps(row: Uint8Array): LoggedStep[] {
  const steps: LoggedStep[] = [];
  for (const input = new ByteReader(row); input.left > 0;) {
    const [name, code, value] = [input.string(), input.u8(), input.string()];
    const kind = stepKinds[code & ~HAS_AFTER] as StepKind;
    const step = { name, kind, value, attempt: input.u16(), startAtMs: input.f64(), endAtMs: input.f64() };
    steps.push(code < HAS_AFTER ? step : { ...step, after: input.u16() });
  }
  return steps;
}
