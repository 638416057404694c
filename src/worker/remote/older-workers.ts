// Keeps a job away from older workers that would silently ignore some of the job's fields. Such a worker might, for example, retry a run
// that must not be retried. The member hands the run back without using up an attempt. The run then goes to another node, or waits until
// the worker is upgraded.
// Workers send their version in an HTTP header, because older members would reject an unknown field in the hello message.

import { ByteWriter } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { resultOutcome } from "../../jobs/items.ts";
import { maxStateVersion, newContainerField } from "../../jobs/versions.ts";
import { limits } from "../../limits.ts";
import { detailsOf } from "../startdetails.ts";
import type { ResultBatch, StartBatch } from "../types.ts";

/** This header carries the highest state version that the worker's build understands. Older workers don't send it. */
export const STATE_VERSION_HEADER = "pawl-state-version";
/** A worker sets this header to "1" if it supports durable steps, meaning that it skips the steps that earlier attempts stored. */
export const STEPS_HEADER = "pawl-steps";
/**
 * Carries the worker's `pool` and `withdrawn` job types as JSON. A member shows that it understands this header by including it in its
 * response.
 */
export const OFFER_HEADER = "pawl-offer";

/** Returns the worker's state version if it is older than ours. */
export function olderVersionIn(header: unknown): number | undefined {
  return Number(header) >= maxStateVersion ? undefined : Number(header) || 0;
}

export type SiftedStarts = { readonly starts: StartBatch; readonly givenBack: ResultBatch | undefined };

export function siftForOlder(batch: StartBatch, worker: string, wallMs: number, version = 0): SiftedStarts {
  const [taken, refused]: [number[], number[]] = [[], []];
  const texts: string[] = [];
  for (let i = 0; i < batch.count; i++) {
    const unknown = unsupportedFeature(batch, i, version);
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
    outcomes: new Uint8Array(count).fill(resultOutcome.notStarted),
    startAtMs: all(0),
    endAtMs: all(wallMs),
    retryAtMs: all(wallMs + limits.olderWorkerWaitMs),
  };
  return { starts: subBatch(batch, taken), givenBack };
}

/** If the batch's attempt at index `i` needs a feature that older workers lack, returns the feature's name. */
function unsupportedFeature({ details, sequences, typeNames, types }: StartBatch, i: number, version: number): string | undefined {
  const type = typeNames[types[i] as number];
  const mayIgnoreWait = type === "http" && !supports(version, "targetWaits");
  if (mayIgnoreWait && detailsOf(details, i, sequences[i] as number, "json")?.waitsForTarget) return "wait_for_target";
  if (supports(version, "workerFields") && type !== "container") return undefined;
  const { codes, keepOutputMs, inputs, payload, news, isPod, isLostIfEvicted, takeover } =
    detailsOf(details, i, sequences[i] as number) ?? {};
  // A pod that already runs needs a worker, even an older one, to stop it and to report its end.
  if (isPod && isLostIfEvicted && takeover === undefined && !supports(version, "cronJobSafeguards")) return "lost_if_evicted";
  const need = newContainerField(type, payload);
  if (supports(version, "workerFields")) return need !== undefined && need.version > version ? need.field : undefined;
  if (codes !== undefined) return type === "http" ? "status_codes" : "exit_codes";
  if (inputs !== undefined) return "inputs";
  if (keepOutputMs !== undefined) return "keep_output";
  if (news?.events.some(({ event }) => event === "warned") === true) return "warnings";
  return need?.field;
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
