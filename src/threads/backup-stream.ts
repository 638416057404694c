// Turns the core's chunks into the bytes of a backup. Their rows pass through without being decoded.

import type { BackupOptions, BackupStream, ClosedSegment, SharedObject } from "../base/backup-address.ts";
import { utf8Text } from "../base/bytes.ts";
import type { Range } from "../base/ranges.ts";
import type { CoreToFace, FaceToCore } from "../cluster/port.ts";
import { backupBytes, type BackupHeader, type ChunkSource } from "../storage/copies/backup.ts";

export type SentChunk = Extract<CoreToFace, { kind: "backup_chunk" }>;
type Line = { readonly id: number; ask(message: FaceToCore): Promise<SentChunk>; end(): void };

/** Resolves once the first chunk is there. */
export async function backupStream(
  line: Line,
  header: BackupHeader,
  index: number,
  { share, ...options }: BackupOptions,
): Promise<BackupStream> {
  const { id, ask } = line;
  let first: SentChunk | undefined = await ask({ kind: "backup_begin", id, ...options, isIncremental: share !== undefined });
  let objects: readonly SharedObject[] | undefined;
  if (share !== undefined) {
    const segments = JSON.parse(utf8Text(first.bytes as Uint8Array)) as ClosedSegment[];
    const read = async (places: Range): Promise<Uint8Array> => (await ask({ kind: "backup_next", id, places })).bytes as Uint8Array;
    objects = await share({ clusterId: header.clusterId, index, segments, read }).catch((error: unknown) => {
      line.end();
      throw error;
    });
    first = await ask({ kind: "backup_next", id });
  }
  const next: ChunkSource["next"] = async () => {
    const { bytes, end } = first ?? (await ask({ kind: "backup_next", id }));
    first = undefined;
    return bytes && { bytes, end };
  };
  const pieces = backupBytes({ ...header, objects }, { next });
  // Not a generator: one that was never begun would end without a word.
  const reader: AsyncIterator<Uint8Array> = {
    next: () => pieces.next(),
    return: async () => {
      line.end();
      return { done: true, value: undefined };
    },
  };
  return { index, [Symbol.asyncIterator]: () => reader };
}
