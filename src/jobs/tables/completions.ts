// How many runs completed in each minute of the last hour, and how long they took, by namespace, type and queue. The current minute is part
// of the scalars, and each earlier one is a cold row. They are stored because the history has no namespaces or queues, and an hour of it is
// too long to read.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { MINUTE_MS } from "../../base/duration.ts";
import { supports } from "../../base/state-versions.ts";
import type { ShardClass } from "./classes.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import { addTo, bucketOf, type Durations } from "../durations.ts";
import type { HistoryRow } from "../history.ts";
import { placeKey } from "../places.ts";

export const COUNTED_MINUTES = 60;
/** Added to a stored count that is followed by durations. */
const TIMED = 2 ** 31;

type Clock = { readonly version: number; readonly clockMs: number; readonly lastOrdinal: number };
export type Counter = { count: number; readonly durations: Durations };

export class CompletedRuns {
  /** The history up to this ordinal is from before the upgrade that began the counting. Undefined until then. */
  uncountedOrdinal: number | undefined;
  /** The current minute, since 1970. */
  minute = 0;
  /** The earlier minutes that have a row. The list is replaced whenever a row changes. */
  stored: readonly number[] = [];
  private counters = new Map<string, Counter>();
  /** Spares building a key for each run. */
  private byClass = new WeakMap<ShardClass, Counter>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  /** Called for each entry, and whenever the clock or the version may have changed within one. */
  turn(state: Clock): void {
    const minute = Math.floor(state.clockMs / MINUTE_MS);
    if ((minute === this.minute && this.uncountedOrdinal !== undefined) || !supports(state, "keptCounts")) return;
    this.uncountedOrdinal ??= state.lastOrdinal;
    // After the clock was set back, later minutes are dropped too. They would count again when their time comes.
    const isKept = (each: number): boolean => each <= minute && each > minute - COUNTED_MINUTES;
    const ended = this.counters.size > 0 && isKept(this.minute) ? [this.minute] : [];
    if (ended.length > 0) this.cold.put(coldKeys.completions(this.minute), this.encodeCounters());
    this.take(this.stored.includes(minute) ? this.countsIn(minute) : new Map());
    for (const each of this.stored) if (!isKept(each) || each === minute) this.cold.del(coldKeys.completions(each));
    this.stored = [...this.stored.filter((each) => isKept(each) && each !== minute), ...ended];
    this.minute = minute;
  }

  /** Counts the run in `state.record` in its class's queue. Its type and namespace can differ from those of the class. */
  add(state: Clock & { readonly record: HistoryRow }, shared: ShardClass, jobType: string, namespace: string): void {
    this.turn(state);
    const isOfClass = jobType === shared.spec.jobType && namespace === shared.space.name;
    let counter = isOfClass ? this.byClass.get(shared) : undefined;
    if (counter === undefined) {
      const key = placeKey({ namespace, jobType, queue: shared.queue.name });
      this.counters.set(key, (counter = this.counters.get(key) ?? { count: 0, durations: new Map() }));
      if (isOfClass) this.byClass.set(shared, counter);
    }
    counter.count++;
    const { startAtMs, endAtMs } = state.record;
    if (startAtMs > 0 && supports(state, "keptDurations")) addTo(counter.durations, bucketOf(endAtMs - startAtMs), 1);
  }

  /** Of the current minute, or a stored one, by `placeKey`. */
  countsIn(minute: number): Iterable<[key: string, counter: Counter]> {
    return minute === this.minute ? this.counters : decodeCounts(this.cold.get(coldKeys.completions(minute)) as Uint8Array);
  }

  private take(counts: Iterable<[string, Counter]>): void {
    this.counters = new Map(counts);
    this.byClass = new WeakMap();
  }

  private encodeCounters(): Uint8Array {
    const out = new ByteWriter(64);
    for (const [key, { count, durations }] of this.counters) {
      out.string(key);
      out.u32(durations.size > 0 ? count + TIMED : count);
      if (durations.size > 0) out.u16(durations.size);
      for (const [bucket, runs] of durations) {
        out.u16(bucket);
        out.u32(runs);
      }
    }
    return out.take();
  }

  encode(out: ByteWriter): void {
    out.f64(this.uncountedOrdinal ?? -1);
    out.u32(this.minute);
    out.u8(this.stored.length);
    for (const minute of this.stored) out.u32(minute);
    out.bytes(this.encodeCounters());
  }

  restore(input: ByteReader): void {
    const ordinal = input.f64();
    this.uncountedOrdinal = ordinal < 0 ? undefined : ordinal;
    this.minute = input.u32();
    this.stored = Array.from({ length: input.u8() }, () => input.u32());
    this.take(decodeCounts(input.bytes()));
  }
}

function* decodeCounts(value: Uint8Array): Generator<[string, Counter], void> {
  for (const input = new ByteReader(value); input.left > 0;) {
    const [key, count, durations] = [input.string(), input.u32(), new Map<number, number>()];
    for (let left = count >= TIMED ? input.u16() : 0; left > 0; left--) durations.set(input.u16(), input.u32());
    yield [key, { count: count % TIMED, durations }];
  }
}
