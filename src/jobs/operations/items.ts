// Encodes the jobs in one step of a bulk operation. Similar adjacent jobs are run-length encoded, so ten million jobs that were created
// together need only a few kilobytes in the log. A redrive lists job ids instead, because finished jobs have no job number.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";

/**
 * One step of a bulk operation, covering the jobs between the cursors `at` and `next`. `rights` is a log index that identifies the version
 * of the requester's permissions that authorized the step.
 */
export type StepFields = {
  readonly number: number;
  readonly at: string;
  readonly next: string;
  readonly isLast: boolean;
  readonly rights: number;
  readonly items: Uint8Array;
};

export function encodeStep(out: ByteWriter, { number, at, next, isLast, rights, items }: StepFields): void {
  out.f64(number);
  out.string(at);
  out.string(next);
  out.u8(isLast ? 1 : 0);
  out.f64(rights);
  out.raw(items);
}

/**
 * A range of consecutive jobs that have the same generation and revision. In a bulk resume, `value` is their next due time. In a
 * deletion's dry run, it is 1 if their dependents would keep them from being deleted (state version 4). If a deletion takes
 * them ahead of their turn, it is the job whose turn it is, where an interrupted step must resume.
 */
export type JobRange = {
  readonly isForbidden: boolean;
  readonly first: number;
  readonly count: number;
  readonly generation: number;
  readonly revision: number;
  readonly value: number;
};
/** `isFreed` is for the dry run of a final cancellation, whose real run would have deleted the jobs that wait for this one. */
export type RedriveStepItem = { readonly isForbidden: boolean; readonly jobId: string; readonly sequence: number; readonly isFreed?: true };

const RUN_MAX = 0xffff;

export class JobRangeWriter {
  count = 0;
  private readonly out = new ByteWriter(1024);
  private run: { -readonly [Field in keyof JobRange]: JobRange[Field] } | undefined;

  get bytes(): number {
    return this.out.length;
  }

  /** Jobs are changed in the order in which they are added. */
  add(job: number, generation: number, revision: number, value: number, isForbidden: boolean): void {
    this.count++;
    const { run } = this;
    const isNext = run !== undefined && job === run.first + run.count && run.count < RUN_MAX;
    const isAlike = isNext && generation === run.generation && revision === run.revision && value === run.value;
    if (isAlike && isForbidden === run.isForbidden) {
      run.count++;
      return;
    }
    this.close();
    this.run = { isForbidden, first: job, count: 1, generation, revision, value };
  }

  private close(): void {
    if (this.run === undefined) return;
    const { isForbidden, first, count, generation, revision, value } = this.run;
    this.out.u8(Number(isForbidden));
    this.out.u32(first);
    this.out.u16(count);
    this.out.u16(generation);
    this.out.u32(revision);
    this.out.f64(value);
    this.run = undefined;
  }

  take(): Uint8Array {
    this.close();
    return this.out.take();
  }
}

export function* decodeRanges(items: Uint8Array): Generator<JobRange, void> {
  const input = new ByteReader(items);
  while (input.left > 0) {
    yield {
      isForbidden: input.u8() === 1,
      first: input.u32(),
      count: input.u16(),
      generation: input.u16(),
      revision: input.u32(),
      value: input.f64(),
    };
  }
}

export function encodeLetters(letters: readonly RedriveStepItem[]): Uint8Array {
  const out = new ByteWriter(1024);
  for (const { isForbidden, jobId, sequence, isFreed } of letters) {
    out.u8(isForbidden ? 1 : isFreed ? 2 : 0);
    out.string(jobId);
    out.u48(sequence);
  }
  return out.take();
}

export function* decodeLetters(items: Uint8Array): Generator<RedriveStepItem, void> {
  const input = new ByteReader(items);
  while (input.left > 0) {
    const mark = input.u8();
    yield { isForbidden: mark === 1, jobId: input.string(), sequence: input.u48(), ...(mark === 2 && { isFreed: true }) };
  }
}
