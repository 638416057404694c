// A worker that takes over a pod replays its log from the beginning, and readers get only the newest replay. Stores keep the replays apart
// as if they were attempts: a replay's number is that of its attempt, plus a fraction that counts the adoptions.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";

const REPLAYS = 2 ** 16;
/** This bit in a frame's stream code says that the count precedes the data. */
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

/** Also restores the attempt numbers. The "log" stream has each worker's own remarks, which aren't replayed. */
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
