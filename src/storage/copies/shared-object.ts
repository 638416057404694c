// An object that incremental backups share: the frames of one closed segment, in the order of their places. Its name has a digest of the
// places and the decoded bodies, so members that framed them differently agree on it. Before that comes the log index of the
// attempt that first uploaded it, so a name that was pruned never returns.

import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { zstdDecompress, zstdDecompressSync } from "node:zlib";
import type { SharedObject } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import { union, type Ranges } from "../../base/ranges.ts";
import { segmentOf } from "../../jobs/finished/bodies.ts";
import { limits } from "../../limits.ts";
import { lengthsIn, PackedFrame, PREAMBLE_BYTES } from "../bodies/bodyframe.ts";

/** It doesn't begin like a backup's name, so that a bucket's lifecycle rule can tell them apart. */
export const SHARED_FOLDER = "shared-bodies/";

const decompress = promisify(zstdDecompress);

export function folderOf(clusterId: string): string {
  return `${SHARED_FOLDER}${clusterId}/`;
}

export function isObjectName(name: string): boolean {
  return parseObjectName(name) !== undefined;
}

export function parseObjectName(name: string): { readonly index: number; readonly digest: string } | undefined {
  const [, index, digest] = /^shared-bodies\/[\w-]+\/(\d+)-(\d{10}-[\da-f]{64})$/.exec(name) ?? [];
  return digest === undefined ? undefined : { index: Number(index), digest };
}

export class ObjectDigest {
  private readonly terms = createHash("sha256");
  private readonly contents = createHash("sha256");
  private places: Ranges = [];
  private turnBytes = 0;

  async add(frames: readonly PackedFrame[]): Promise<void> {
    for (const { bytes, head, encodedTerms } of frames) {
      this.terms.update(encodedTerms);
      // The thread pool costs more than a frame does, so it gets one only now and then, to let the loop turn.
      const isTurnOver = this.turnBytes >= limits.storageSliceBytes;
      const packed = bytes.subarray(head.headBytes);
      const content = isTurnOver ? await decompress(packed) : zstdDecompressSync(packed, { chunkSize: 2 * limits.bodyFrameBytes });
      this.turnBytes = isTurnOver ? 0 : this.turnBytes + content.length;
      this.contents.update(content);
      this.places = union(this.places, [{ from: head.from, to: head.to }]);
    }
  }

  /** Called once, after the last frame. */
  fileName(): string {
    const all = createHash("sha256").update(this.terms.digest()).update(this.contents.digest());
    for (const { from, to } of this.places) all.update(`${from}-${to},`);
    return `${String(segmentOf(this.places[0]?.from ?? 0)).padStart(10, "0")}-${all.digest("hex")}`;
  }
}

/** Throws PawlError("quarantined") unless the pieces are what the name says. `take` sees each frame before that is known. */
export async function readObject(
  { name }: Pick<SharedObject, "name">,
  pieces: AsyncIterable<Uint8Array>,
  take?: (frame: Uint8Array) => void,
): Promise<void> {
  const blame = (what: string): PawlError => new PawlError("quarantined", `a part of ${name} ${what}`);
  const digest = new ObjectDigest();
  let rest: Uint8Array = new Uint8Array(0);
  for await (const piece of pieces) {
    rest = Buffer.concat([rest, piece]);
    while (rest.length >= PREAMBLE_BYTES && lengthsIn(rest, limits.segmentMaxBytes, blame).bytes <= rest.length) {
      const frame = new PackedFrame(rest, blame);
      await digest.add([frame]);
      take?.(frame.bytes);
      rest = rest.subarray(frame.bytes.length);
    }
  }
  if (rest.length > 0 || !name.endsWith(digest.fileName())) throw blame("is missing or wrong");
}
