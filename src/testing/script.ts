// Owns: what a test says of its world, checked: how long jobs last, which attempts fail, which nodes die. What comes of it is for others.
// (P1) A name that fits no job by the end is a mistake of the test, which would else pass for the wrong reason.

import { PawlError } from "../base/errors.ts";
import { nearest } from "../base/didyoumean.ts";
import { parseDuration, parseInstant } from "../base/time.ts";

/** ISO 8601, like "PT5M". Of two, each attempt lasts something between them, by the seed. */
export type Lasting = string | readonly [least: string, most: string];

/** When something goes wrong: from the beginning and to the end, unless it says otherwise. */
type When = { readonly from?: string | undefined; readonly for?: string | undefined };

export type Failure =
  /** Attempts of a job fail, and its handler is not called: the first `times`, or all. */
  | (When & { readonly job: string; readonly times?: number | undefined; readonly error?: string | undefined })
  /** The node that runs the job dies so long after an attempt began; one time, unless `times` says more. It is back after a minute. */
  | (When & { readonly job: string; readonly node: "dies"; readonly after: string; readonly times?: number | undefined })
  /** All nodes are down. */
  | { readonly nodes: "down"; readonly from: string; readonly for: string };

export type TimeSpan = { readonly fromMs: number; readonly toMs: number };
type OfJob = TimeSpan & { readonly jobId: string; left: number };
type Failing = OfJob & { readonly error: string };
type Dying = OfJob & { readonly afterMs: number };

const ERROR = "simulated failure";

/** Of a test in JavaScript it may be anything. */
function lengthIn(value: unknown, field: string): number {
  return parseDuration(String(value), field);
}

export function spanOf(from: string, lasts: string, names: { readonly from: string; readonly for: string }): TimeSpan {
  const fromMs = parseInstant(String(from), names.from);
  const forMs = lengthIn(lasts, names.for);
  if (forMs === 0) throw new PawlError("invalid", `${names.for}: expected a duration greater than zero, like P3D`, { field: names.for });
  return { fromMs, toMs: fromMs + forMs };
}

export class Script {
  readonly downs: readonly TimeSpan[];
  private readonly whole: TimeSpan;
  private readonly takes: ReadonlyMap<string, readonly [leastMs: number, mostMs: number]>;
  private readonly failing: Failing[] = [];
  private readonly dying: Dying[] = [];
  private readonly random: () => number;

  constructor(whole: TimeSpan, takes: Readonly<Record<string, Lasting>>, failures: readonly Failure[], random: () => number) {
    this.whole = whole;
    this.random = random;
    this.takes = new Map(Object.entries(takes).map(([jobId, lasting]) => [jobId, lastingOf(lasting, `takes.${jobId}`)]));
    const downs: TimeSpan[] = [];
    for (const [i, failure] of failures.entries()) this.take(failure, `failures[${i}]`, downs);
    this.downs = joined(downs);
  }

  private take(failure: Failure, at: string, downs: TimeSpan[]): void {
    if ("nodes" in failure) {
      downs.push(spanOf(failure.from, failure.for, { from: `${at}.from`, for: `${at}.for` }));
      return;
    }
    const { job: jobId, from, for: lasts, times } = failure;
    if (typeof jobId !== "string") throw wrong(at, 'expected { job: "its id" } or { nodes: "down" }');
    if (times !== undefined && !(Number.isSafeInteger(times) && times > 0)) throw wrong(`${at}.times`, "expected 1 or more");
    const fromMs = from === undefined ? this.whole.fromMs : parseInstant(String(from), `${at}.from`);
    const toMs = lasts === undefined ? this.whole.toMs : fromMs + lengthIn(lasts, `${at}.for`);
    const of = { jobId, fromMs, toMs };
    if ("node" in failure) this.dying.push({ ...of, left: times ?? 1, afterMs: lengthIn(failure.after, `${at}.after`) });
    else this.failing.push({ ...of, left: times ?? Number.POSITIVE_INFINITY, error: failure.error ?? ERROR });
  }

  /** How long an attempt lasts that begins now. */
  lastsMs(jobId: string): number {
    const [leastMs, mostMs] = this.takes.get(jobId) ?? [0, 0];
    return leastMs === mostMs ? leastMs : Math.round(leastMs + this.random() * (mostMs - leastMs));
  }

  /** With what an attempt fails that begins now. */
  errorOf(jobId: string, nowMs: number): string | undefined {
    return next(this.failing, jobId, nowMs)?.error;
  }

  /** After how long the node dies that begins an attempt now. */
  diesAfterMs(jobId: string, nowMs: number): number | undefined {
    return next(this.dying, jobId, nowMs)?.afterMs;
  }

  /** (P1) */
  check(isJob: (jobId: string) => boolean, known: readonly string[]): void {
    const named = [
      ...[...this.takes.keys()].map((jobId) => ["takes", jobId] as const),
      ...[...this.failing, ...this.dying].map(({ jobId }) => ["failures", jobId] as const),
    ];
    for (const [field, jobId] of named) {
      if (isJob(jobId)) continue;
      const near = nearest(jobId, known);
      const meant = near === undefined ? "" : `; did you mean ${near}?`;
      throw new PawlError("not_found", `${field}: there is no job ${jobId}${meant}`, { field });
    }
  }
}

function next<Row extends OfJob>(rows: readonly Row[], jobId: string, nowMs: number): Row | undefined {
  const found = rows.find((row) => row.jobId === jobId && row.left > 0 && row.fromMs <= nowMs && nowMs < row.toMs);
  if (found !== undefined) found.left--;
  return found;
}

/** Spans that overlap are one. */
function joined(spans: readonly TimeSpan[]): TimeSpan[] {
  const all: TimeSpan[] = [];
  for (const span of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = all.at(-1);
    if (last === undefined || last.toMs < span.fromMs) all.push(span);
    else all[all.length - 1] = { fromMs: last.fromMs, toMs: Math.max(last.toMs, span.toMs) };
  }
  return all;
}

function lastingOf(lasting: Lasting, field: string): [number, number] {
  const [least, most] = Array.isArray(lasting) ? (lasting as readonly string[]) : [lasting, lasting];
  const [leastMs, mostMs] = [lengthIn(least, field), lengthIn(most, field)];
  if (mostMs < leastMs) throw wrong(field, "expected the shorter duration first");
  return [leastMs, mostMs];
}

export function wrong(field: string, expected: string): PawlError {
  return new PawlError("invalid", `${field}: ${expected}`, { field });
}
