// Records the namespace of each job from state version 1, because the classes of those jobs don't include a namespace. A slow background
// scan fills this table after startup (cluster/answers/namespaces/legacyreader.ts). The table isn't replicated, so the state machine's
// decisions must not depend on it.
// - A job that hasn't been scanned yet has no namespace, and is counted only for callers who can see every namespace.
// - If a new job reuses a job number, the old entry is ignored because its generation differs. The new job's class gives its namespace.

import { denseColumn } from "../base/sparse.ts";
import { Space } from "../jobs/tables/groups.ts";

const GENERATIONS = 0x10000;

export class FirstSpaces {
  /** All jobs up to this number have been scanned. */
  upTo = 0;
  private readonly jobsMax: number;
  private readonly nowhere = new Space("", 0);
  private readonly spaces: Space[] = [this.nowhere];
  /** Each job's index into `spaces`, packed with the job's generation. 0 means the class's namespace applies. Allocated lazily. */
  private places: Uint32Array | undefined;

  constructor(jobsMax: number) {
    this.jobsMax = jobsMax;
  }

  /** `fallback` is the namespace according to the job's class. */
  of(job: number, generation: number, fallback: Space): Space {
    if (job > this.upTo) return this.nowhere;
    const found = this.places?.[job] ?? 0;
    return found === 0 || found % GENERATIONS !== generation ? fallback : (this.spaces[Math.floor(found / GENERATIONS)] as Space);
  }

  /** Records a job whose definition and class name different namespaces. */
  add(job: number, generation: number, space: Space): void {
    this.places ??= denseColumn<Uint32Array>(Uint32Array, this.jobsMax + 1);
    let place = this.spaces.indexOf(space);
    if (place < 0) place = this.spaces.push(space) - 1;
    // If the namespace's index doesn't fit in the packed value, store nothing. The job then uses the namespace of its class.
    if (place < GENERATIONS) this.places[job] = place * GENERATIONS + generation;
  }
}
