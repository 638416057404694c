// Which files of output a node has, which one is written next, and which one goes. It touches no disk: files.ts does.
// Output of a job with `keep_output` lies in timed segments, whose names say when they expire. All other output lies in plain ones.
// When room is short, the oldest plain segment goes. Timed ones go early only while they take more than half of the room.

import { limits } from "../../limits.ts";

/** `untilMs` is 0 in a plain segment. Nothing more is written to one that `isClosed`. */
export type OutputSegment = { readonly number: number; readonly untilMs: number; bytes: number; isClosed: boolean };

const NAME = /^(\d{8})(?:-until-(\d{1,15}))?\.out$/;
const SECOND_MS = 1_000;

export function segmentName({ number, untilMs }: OutputSegment): string {
  return `${String(number).padStart(8, "0")}${untilMs === 0 ? "" : `-until-${untilMs}`}.out`;
}

/** Undefined for any other file. A timed segment of an earlier process may end in a torn frame, so it is closed. */
export function segmentNamed(name: string, sizeOf: (name: string) => number): OutputSegment | undefined {
  const [, number, until] = NAME.exec(name) ?? [];
  if (number === undefined) return undefined;
  return { number: Number(number), untilMs: Number(until ?? 0), bytes: sizeOf(name), isClosed: until !== undefined };
}

/**
 * When output that is written now expires. It is rounded up by at most an eighth of `keepMs`, or a second, to a power of two, so that all
 * jobs together share a few hundred expiry times.
 */
export function expiryOf(nowMs: number, keepMs: number): number {
  let stepMs = SECOND_MS;
  while (2 * stepMs <= keepMs / limits.outputExpirySteps) stepMs *= 2;
  return Math.ceil((nowMs + keepMs) / stepMs) * stepMs;
}

export class OutputSegments {
  private readonly maxBytes: number;
  private readonly segmentMaxBytes: number;
  /** Each in the order in which they go. */
  private readonly plain: OutputSegment[] = [];
  private readonly timed: OutputSegment[] = [];
  private plainBytes = 0;
  private timedBytes = 0;
  private lastNumber = 0;

  constructor(maxBytes: number, found: readonly OutputSegment[]) {
    this.maxBytes = maxBytes;
    this.segmentMaxBytes = Math.min(limits.outputSegmentMaxBytes, Math.ceil(maxBytes / 2));
    for (const segment of found.toSorted(inOrder)) {
      this.listOf(segment.untilMs).push(segment);
      this.count(segment, segment.bytes);
      this.lastNumber = Math.max(this.lastNumber, segment.number);
    }
  }

  get bytes(): number {
    return this.plainBytes + this.timedBytes;
  }

  get newestPlain(): OutputSegment | undefined {
    return this.plain.at(-1);
  }

  get nextExpiryMs(): number | undefined {
    return this.timed[0]?.untilMs;
  }

  /** In this order, an execution's frames come as they were written: they are all plain or all timed, and later ones expire later. */
  readable(nowMs: number): readonly OutputSegment[] {
    return [...this.plain, ...this.timed.filter(({ untilMs }) => untilMs > nowMs)];
  }

  /** Takes out the segments that must go before `bytes` more are written. */
  makeRoom(bytes: number): readonly OutputSegment[] {
    const gone: OutputSegment[] = [];
    while (this.bytes + bytes > this.maxBytes && this.plain.length + this.timed.length > 0) {
      const isTimedOver = this.plain.length === 0 || this.timedBytes > this.maxBytes / 2;
      gone.push(this.takeFirst(isTimedOver ? this.timed : this.plain));
    }
    return gone;
  }

  takeExpired(nowMs: number): readonly OutputSegment[] {
    const gone: OutputSegment[] = [];
    while ((this.nextExpiryMs ?? Number.POSITIVE_INFINITY) <= nowMs) gone.push(this.takeFirst(this.timed));
    return gone;
  }

  /** Where `bytes` that expire at `untilMs` are to be written. */
  segmentFor(untilMs: number, bytes: number): OutputSegment {
    const list = this.listOf(untilMs);
    const at = list.findLastIndex((each) => each.untilMs <= untilMs);
    const last = list[at];
    if (last?.untilMs === untilMs && !last.isClosed && last.bytes + bytes <= this.segmentMaxBytes) return last;
    const segment = { number: ++this.lastNumber, untilMs, bytes: 0, isClosed: false };
    list.splice(at + 1, 0, segment);
    return segment;
  }

  /** Its file has grown, or was cut. */
  resize(segment: OutputSegment, bytes: number): void {
    this.count(segment, bytes - segment.bytes);
    segment.bytes = bytes;
  }

  private takeFirst(list: OutputSegment[]): OutputSegment {
    const segment = list.shift() as OutputSegment;
    this.count(segment, -segment.bytes);
    return segment;
  }

  private count({ untilMs }: OutputSegment, bytes: number): void {
    if (untilMs === 0) this.plainBytes += bytes;
    else this.timedBytes += bytes;
  }

  private listOf(untilMs: number): OutputSegment[] {
    return untilMs === 0 ? this.plain : this.timed;
  }
}

function inOrder(a: OutputSegment, b: OutputSegment): number {
  return a.untilMs - b.untilMs || a.number - b.number;
}
