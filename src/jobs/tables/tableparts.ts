// Owns: what is known of parts of the job table, so that searches pass over those in which no row fits: how many jobs ended last in which
// way, and how often definitions were written. Derived, and no replicated state: nothing that apply decides may read it.
// (P1) Counts are exact: each change of a row's last ending passes through `moved`.
// - It costs executions nothing while jobs go on ending as they did before.

/** Rows of a part: as many as definitions can be read in well under a millisecond. */
export const PART_ROWS = 256;
const PART_SHIFT = 8;
/** Endings, and none, which is -1. */
const KINDS_SHIFT = 3;

export function partOf(job: number): number {
  return job >>> PART_SHIFT;
}

export class TableParts {
  /** How often a definition in this part was written since the process began. */
  readonly defined: Uint32Array;
  private readonly endings: Uint16Array;

  /** For rows up to `capacity`. */
  constructor(capacity: number) {
    const parts = partOf(capacity) + 1;
    this.defined = new Uint32Array(parts);
    this.endings = new Uint16Array(parts << KINDS_SHIFT);
  }

  /** (P1) The newest record of a job says another ending than the one before; -1 is none. */
  moved(job: number, from: number, to: number): void {
    const at = (partOf(job) << KINDS_SHIFT) + 1;
    if (from >= 0) this.endings[at + from] = (this.endings[at + from] as number) - 1;
    if (to >= 0) this.endings[at + to] = (this.endings[at + to] as number) + 1;
  }

  wrote(job: number): void {
    const part = partOf(job);
    this.defined[part] = (this.defined[part] as number) + 1;
  }

  /** The first row from `from` on whose part has a job that ended last so; `end` if there is none before it. */
  nextEnded(ending: number, from: number, end: number): number {
    for (let job = from; job < end; job = (partOf(job) + 1) << PART_SHIFT) {
      if (this.endings[(partOf(job) << KINDS_SHIFT) + 1 + ending] !== 0) return job;
    }
    return end;
  }
}
