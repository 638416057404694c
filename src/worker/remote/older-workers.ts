// Keeps a job away from older workers that would silently ignore some of the job's fields. Such a worker might, for example, retry a run
// that must not be retried. The member hands the run back without using up an attempt. The run then goes to another node, or waits until
// the worker is upgraded.

import { ByteWriter } from "../../base/bytes.ts";
import { resultOutcome, withCause } from "../../jobs/items.ts";
import { maxStateVersion } from "../../jobs/versions.ts";
import { limits } from "../../limits.ts";
import { detailsOf, type StartDetails } from "../startdetails.ts";
import type { ResultBatch, StartBatch } from "../types.ts";

/** Carries the highest state version that the worker's build understands. */
export const STATE_VERSION_HEADER = "pawl-state-version";
/** Carries the worker's `pool` and `withdrawn` job types as JSON. */
export const OFFER_HEADER = "pawl-offer";
/** Carries the user that the worker runs commands as, percent-encoded. */
export const SHELL_USER_HEADER = "pawl-shell-user";

/** Something that an attempt can need, and that only a worker of the newest state version has. */
export type WorkerFeature = { readonly name: string; isNeededBy(details: StartDetails, jobType: string): boolean };

const newFeatures: readonly WorkerFeature[] = [];

export type SiftedStarts = { readonly starts: StartBatch; readonly givenBack: ResultBatch | undefined };

export function siftForOlder(
  batch: StartBatch,
  { worker, stateVersion }: { readonly worker: string; readonly stateVersion: number },
  wallMs: number,
  features: readonly WorkerFeature[] = newFeatures,
): SiftedStarts {
  if (stateVersion >= maxStateVersion || features.length === 0) return { starts: batch, givenBack: undefined };
  const [taken, refused]: [number[], number[]] = [[], []];
  const texts: string[] = [];
  for (let i = 0; i < batch.count; i++) {
    const details = detailsOf(batch.details, i, batch.sequences[i] as number);
    const jobType = batch.typeNames[batch.types[i] as number] as string;
    const unknown = details && features.find((feature) => feature.isNeededBy(details, jobType))?.name;
    (unknown === undefined ? taken : refused).push(i);
    if (unknown !== undefined) texts.push(`the worker ${worker} runs an older version of Pawl that doesn't support ${unknown}; upgrade it`);
  }
  if (refused.length === 0) return { starts: batch, givenBack: undefined };
  const count = refused.length;
  const all = (value: number): Float64Array => new Float64Array(count).fill(value);
  const givenBack = {
    count,
    texts,
    sequences: pickRows(batch.sequences, refused),
    tokens: pickRows(batch.tokens, refused),
    outcomes: new Uint8Array(count).fill(withCause(resultOutcome.notStarted, "held_back")),
    startAtMs: all(0),
    endAtMs: all(wallMs),
    retryAtMs: all(wallMs + limits.olderWorkerWaitMs),
  };
  return { starts: subBatch(batch, taken), givenBack };
}

function pickRows(column: ArrayLike<number>, rows: readonly number[]): Float64Array {
  return Float64Array.from(rows, (row) => column[row] as number);
}

function subBatch(batch: StartBatch, rows: readonly number[]): StartBatch {
  const { idSpace, ends, bytes } = batch.details;
  const out = new ByteWriter();
  const newEnds = Uint32Array.from(rows, (row) => {
    out.raw(bytes.subarray(ends[row - 1] ?? 0, ends[row]));
    return out.length;
  });
  return {
    ...batch,
    count: rows.length,
    details: { idSpace, ends: newEnds, bytes: out.take() },
    sequences: pickRows(batch.sequences, rows),
    tokens: pickRows(batch.tokens, rows),
    scheduledAtMs: pickRows(batch.scheduledAtMs, rows),
    timeoutsMs: pickRows(batch.timeoutsMs, rows),
    attempts: Uint16Array.from(pickRows(batch.attempts, rows)),
    types: Uint16Array.from(pickRows(batch.types, rows)),
    past: batch.past && Uint8Array.from(pickRows(batch.past, rows)),
  };
}
