// How many archived jobs there are of each status, namespace, queue and type (H54). Each count is a cold row that is held in memory.
// - No count is ever too high. So all are exact if they add up to the number of archived jobs, and only then are they used.
// - They fall short after an upgrade, or if there were too many different ones. A recount then starts from zero, and goes through the
//   places in order. A row is left out for as long as its place lies ahead.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import type { Range } from "../../base/ranges.ts";
import { DEFAULT_QUEUE } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { decodeDefinition, settingsOf, type Ended } from "../definition.ts";
import { isAt, placeKey, placeOfKey, type CountPlace, type PlaceFilter } from "../places.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

/** The places that the last recount has left, and the day on which it began. */
export type Recount = Range & { readonly day: number };
type Counter = { readonly status: string; readonly place: CountPlace; count: number };

/** Every other name has a space. */
const RECOUNT = "recount";

export class EndedCounts {
  total = 0;
  /** Tells a reader's cache of each row that goes or changes. */
  onRemoval: ((row: Ended) => void) | undefined;
  recount: Recount = { from: 0, to: 0, day: -1 };
  private readonly counters = new Map<string, Counter>();
  /** The names that this entry has changed, and whether each has a row. */
  private readonly changed = new Map<string, boolean>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  get isFull(): boolean {
    return this.counters.size >= limits.endedCountsMax;
  }

  of(filter: PlaceFilter & { readonly status?: string | undefined }): number {
    let sum = 0;
    for (const { status, place, count } of this.counters.values()) {
      if (status === (filter.status ?? status) && isAt(place, filter)) sum += count;
    }
    return sum;
  }

  typesIn(namespace: string): string[] {
    return [...this.counters.values()].flatMap(({ place }) => (place.namespace === namespace ? place.jobType : []));
  }

  add(row: Ended, change: 1 | -1): void {
    if (change < 0) this.onRemoval?.(row);
    if (row.place === undefined || (row.place >= this.recount.from && row.place < this.recount.to)) return;
    const name = nameOf(row);
    const known = this.counters.get(name);
    if (known === undefined && (change < 0 || this.isFull)) return;
    if (!this.changed.has(name)) this.changed.set(name, known !== undefined);
    const counter = known ?? this.hold(name, 0);
    counter.count += change;
    this.total += change;
    if (counter.count === 0) this.counters.delete(name);
  }

  clear(): void {
    for (const name of this.counters.keys()) if (!this.changed.has(name)) this.changed.set(name, true);
    this.counters.clear();
    this.total = 0;
  }

  setRecount(recount: Recount): void {
    this.recount = recount;
    this.cold.put(coldKeys.endedCounts + RECOUNT, utf8Bytes(JSON.stringify(recount)));
  }

  /** Called after each entry. */
  flush(): void {
    if (this.changed.size === 0) return;
    for (const [name, hasRow] of this.changed) {
      const [key, counter] = [coldKeys.endedCounts + name, this.counters.get(name)];
      if (counter !== undefined) this.cold.put(key, utf8Bytes(String(counter.count)));
      else if (hasRow) this.cold.del(key);
    }
    this.changed.clear();
  }

  restore(name: string, value: Uint8Array): void {
    if (name === RECOUNT) this.recount = JSON.parse(utf8Text(value)) as Recount;
    else this.total += this.hold(name, Number(utf8Text(value))).count;
  }

  private hold(name: string, count: number): Counter {
    const at = name.indexOf(" ");
    const counter = { status: name.slice(0, at), place: placeOfKey(name.slice(at + 1)), count };
    this.counters.set(name, counter);
    return counter;
  }
}

export function countPlaceOf({ outline, definition }: Ended): CountPlace {
  if (outline !== undefined) return { namespace: outline.namespace, jobType: outline.jobType, queue: outline.queue ?? DEFAULT_QUEUE };
  const { namespace, class: shared } = settingsOf(decodeDefinition(definition));
  return { namespace, jobType: shared.jobType, queue: shared.queue ?? DEFAULT_QUEUE };
}

function nameOf(row: Ended): string {
  return `${row.status} ${placeKey(countPlaceOf(row))}`.toWellFormed();
}
