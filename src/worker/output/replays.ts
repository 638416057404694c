// A worker that adopts a pod replays the pod's log from the beginning, and readers see only the newest replay. To keep the replays apart,
// output stores treat each replay as a separate attempt with a fractional number. The integer part is the real attempt number, and the
// fraction encodes how many times the pod has been adopted.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";

const REPLAYS = 2 ** 16;
/** If this bit is set in a frame's stream code, the adoption count precedes the frame's data. */
export const REPLAYED = 128;

export function replayNumber(attempt: number, adoptions: number): number {
  return attempt + Math.min(adoptions, REPLAYS - 1) / REPLAYS;
}

export function replayFlag(number: number): number {
  return Number.isInteger(number) ? 0 : REPLAYED;
}

export function writeReplay(out: ByteWriter, number: number): void {
  if (!Number.isInteger(number)) out.u16((number % 1) * REPLAYS);
}

export function readReplay(input: ByteReader, attempt: number, code: number): number {
  return (code & REPLAYED) === 0 ? attempt : replayNumber(attempt, input.u16());
}

type Part = { readonly attempt: number; readonly stream: string };

/**
 * Drops output that a newer replay has superseded, and turns replay numbers back into attempt numbers. The "log" stream is always kept,
 * because it holds each worker's own messages, which aren't replayed.
 */
export function newestReplays<T extends Part>(parts: readonly T[]): (T & { readonly replay?: number })[] {
  const replays = parts.filter(({ attempt, stream }) => !Number.isInteger(attempt) && stream !== "log");
  const isOutdated = ({ attempt, stream }: T): boolean =>
    replays.some((other) => other.stream === stream && other.attempt > attempt && Math.floor(other.attempt) <= attempt);
  return parts
    .filter((part) => !isOutdated(part))
    .sort((a, b) => a.attempt - b.attempt)
    .map((part) =>
      Number.isInteger(part.attempt) ? part : { ...part, attempt: Math.floor(part.attempt), replay: (part.attempt % 1) * REPLAYS },
    );
}
