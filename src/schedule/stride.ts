// A local time that recurs every N days. DST gaps and overlaps are handled in cron.ts.

import { DAY_SECONDS } from "./civil.ts";

export class Stride {
  /** It always has a next time, however far off its anchor is, so a search needs no horizon. */
  readonly needsNoHorizon = true;
  readonly hasSameTimesEachDay = true;
  private readonly stride: number;
  private readonly first: number;

  /** `first` is a local time in seconds since 1970, as if its zone were UTC. */
  constructor(days: number, first: number) {
    this.stride = days * DAY_SECONDS;
    this.first = first;
  }

  firstFrom(second: number): number {
    return this.first + Math.max(0, Math.ceil((second - this.first) / this.stride)) * this.stride;
  }
}
