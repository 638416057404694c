// What members say to each other about the bodies of finished jobs.

import { PawlError } from "../../base/errors.ts";
import type { Range, Ranges } from "../../base/ranges.ts";

export type BodyFrame =
  | ({ readonly kind: "ask" } & Range)
  /** Frames (storage/bodies/bodyframe.ts) from the place that was asked for. A removed body comes as an empty one. */
  | { readonly kind: "batch"; readonly from: number; readonly bytes: Uint8Array }
  /** The sender lacks the first place that was asked for, and all up to `to`. */
  | ({ readonly kind: "lacks" } & Range)
  /** To be answered once `index` is applied. `atMs` is the asker's own time, and comes back in the answer. */
  | { readonly kind: "poll"; readonly index: number; readonly atMs: number }
  /** How far a member has wiped erasures from its disk (bodies/keeper.ts). */
  | { readonly kind: "ask_wiped"; readonly poll: number }
  | { readonly kind: "wiped"; readonly poll: number; readonly index: number; readonly waits?: string | undefined }
  | ({ readonly kind: "report" } & HoldingsReport);

/** While a member `isRepairing` a file, it doesn't know what it lacks. */
export type DamageReport = { readonly records: Ranges; readonly isRepairing: boolean };
export type HoldingsReport = { readonly atMs: number; readonly missing: Ranges; readonly damage?: DamageReport };

export function encodeBodyFrame(frame: BodyFrame): unknown[] {
  if (frame.kind === "batch") return [frame.kind, frame.from, frame.bytes];
  if (frame.kind === "ask_wiped") return [frame.kind, frame.poll];
  if (frame.kind === "wiped") return [frame.kind, frame.poll, frame.index, ...(frame.waits === undefined ? [] : [frame.waits])];
  if (frame.kind === "poll") return [frame.kind, frame.index, frame.atMs];
  if (frame.kind !== "report") return [frame.kind, frame.from, frame.to];
  const { damage } = frame;
  return [frame.kind, frame.atMs, flat(frame.missing), ...(damage ? [flat(damage.records), damage.isRepairing] : [])];
}

export function decodeBodyFrame([kind, first, second, third, fourth]: readonly unknown[]): BodyFrame {
  if (kind === "ask" || kind === "lacks") return { kind, from: whole(first), to: whole(second) };
  if (kind === "batch" && second instanceof Uint8Array) return { kind, from: whole(first), bytes: second };
  if (kind === "ask_wiped") return { kind, poll: whole(first) };
  if (kind === "wiped") return { kind, poll: whole(first), index: whole(second), ...(typeof third === "string" && { waits: third }) };
  if (kind === "poll") return { kind, index: whole(first), atMs: whole(second) };
  if (kind !== "report" || !Array.isArray(second)) throw invalid();
  const damage = Array.isArray(third) && { records: rangesIn(third), isRepairing: fourth === true };
  return { kind, atMs: whole(first), missing: rangesIn(second), ...(damage && { damage }) };
}

function flat(ranges: Ranges): number[] {
  return ranges.flatMap(({ from, to }) => [from, to]);
}

function rangesIn(ends: readonly unknown[]): Ranges {
  return Array.from({ length: Math.ceil(ends.length / 2) }, (_, at) => ({ from: whole(ends[2 * at]), to: whole(ends[2 * at + 1]) }));
}

function whole(value: unknown): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) throw invalid();
  return value;
}

function invalid(): PawlError {
  return new PawlError("invalid", "malformed message about bodies; the other node may run a newer Pawl");
}
