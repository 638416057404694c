// Finds the frames in a segment of output, and undoes one flipped bit in each (H48). A frame is its length, its checksum and its body.

import { checksum } from "../../base/checksum.ts";
import { correctByChecksum, correctByTrial } from "../../base/one-bit.ts";

export const HEADER_BYTES = 8;
const LENGTH_BYTES = 4;

export type FrameRange = readonly [from: number, to: number];
/** `end` is where the last complete frame ends. `lostBytes` counts what follows it, and the frames that are beyond repair. */
export type SegmentCheck = { readonly end: number; readonly lostBytes: number; readonly isCorrected: boolean };

function rangeAt(bytes: Buffer, at: number): FrameRange | undefined {
  const from = at + HEADER_BYTES;
  const to = from > bytes.length ? from : from + bytes.readUInt32LE(at);
  return to === from || to > bytes.length ? undefined : [from, to];
}

export function* frameRanges(bytes: Buffer): Generator<FrameRange> {
  for (let range = rangeAt(bytes, 0); range !== undefined; range = rangeAt(bytes, range[1])) yield range;
}

export function hasValidChecksum(bytes: Buffer, from: number, to: number): boolean {
  return checksum(bytes.subarray(from, to)) === bytes.readUInt32LE(from - LENGTH_BYTES);
}

/** Verifies every frame, and corrects `bytes` in place. */
export function correctFrames(bytes: Buffer): SegmentCheck {
  let [at, lostBytes, isCorrected] = [0, 0, false];
  const isSound = (): boolean => {
    const range = rangeAt(bytes, at);
    return range !== undefined && hasValidChecksum(bytes, range[0], range[1]);
  };
  const correctBody = ([from, to]: FrameRange): boolean =>
    correctByChecksum([bytes.subarray(from, to)], bytes.subarray(from - LENGTH_BYTES, from));
  while (at < bytes.length) {
    const wasSound = isSound();
    const hasLength = wasSound || correctByTrial(bytes.subarray(at, at + LENGTH_BYTES), isSound);
    const range = rangeAt(bytes, at);
    if (range === undefined) break;
    if (hasLength || correctBody(range)) isCorrected ||= !wasSound;
    else lostBytes += range[1] - at;
    at = range[1];
  }
  return { end: at, lostBytes: lostBytes + bytes.length - at, isCorrected };
}
