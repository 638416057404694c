// Numbers the waiting runs in the order in which they became due, so that a queue's runs of one millisecond go in that order, whatever
// their lines (H46h). The wheel yields such runs as they were armed, which for one-off jobs is the order of their creation.

import { sparseColumn } from "../../base/sparse.ts";
import type { State } from "../../jobs/state.ts";

export class Tickets {
  private readonly state: State;
  /** By place (lines/places.ts). When the numbers wrap around, one tie is broken the wrong way. */
  private readonly numbers: Int32Array;
  private readonly holders: Uint16Array;
  private lowest = 0;
  private highest = 0;

  constructor(state: State) {
    this.state = state;
    this.numbers = sparseColumn<Int32Array>(Int32Array, state.memory.items + 1);
    this.holders = sparseColumn<Uint16Array>(Uint16Array, state.memory.items + 1);
  }

  issue(place: number, item: number, inFront: boolean): void {
    this.numbers[place] = inFront ? --this.lowest : ++this.highest;
    this.holders[place] = this.holderOf(item);
  }

  numberAt(place: number): number {
    return this.numbers[place] as number;
  }

  /** False if the place's job or run has gone, and a new one has its row. */
  isHeldBy(place: number, item: number): boolean {
    return this.holders[place] === this.holderOf(item);
  }

  private holderOf(item: number): number {
    const { jobs, live } = this.state;
    const slot = this.state.liveOfItem(item);
    return ((slot === 0 ? jobs.generation[item] : live.sequence[slot]) as number) & 0xffff;
  }
}
