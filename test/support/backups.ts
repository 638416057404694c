// Makes backups of any size that pass verification. They contain no state, so they can't be restored.

import { createHash } from "node:crypto";
import type { BackupStream, SharedObject } from "../../src/base/backup-address.ts";
import { backupBytes } from "../../src/storage/copies/backup.ts";
import { opBytes, type Chunk } from "../../src/storage/state/copychunk.ts";

type Shape = {
  readonly cluster?: string;
  readonly index: number;
  readonly clusterId?: string;
  readonly takenAtMs?: number;
  readonly mib?: number;
  readonly withoutBodies?: true;
  readonly objects?: readonly SharedObject[] | undefined;
};

export function fakeBackup(shape: Shape): BackupStream {
  const { index, cluster = "prod", clusterId = "one", takenAtMs = Date.UTC(2027, 0, 1), mib = 0, withoutBodies } = shape;
  const put = { put: "x/a", value: createHash("shake128", { outputLength: mib === 0 ? 500 : 1024 * 1024 }).digest() };
  const ops = Math.max(1, mib);
  const end = { checkpoint: 1, index, term: 1, membership: { index: 0, bytes: new Uint8Array(0) }, ops, bytes: ops * opBytes(put) };
  const chunks = Array.from({ length: ops }, (_, number): Chunk => ({
    copy: "c",
    number,
    ops: [put],
    end: number === ops - 1 ? end : undefined,
  }));
  const header = { cluster, clusterId, version: "0.1.0", takenAtMs, objects: shape.objects, ...(withoutBodies && { withoutBodies }) };
  return Object.assign(backupBytes(header, { next: () => Promise.resolve(chunks.shift()) }), { index });
}
