// What a folder and an S3 bucket have in common. A store only moves bytes: catalog.ts decides which files are backups.

import { PawlError } from "../../base/errors.ts";
import { checksum } from "../../base/checksum.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";

/** Only a store that has `termsOf` gives `writtenAtMs`. */
export type StoreFile = { readonly name: string; readonly bytes: number; readonly isArchived?: true; readonly writtenAtMs?: number };
/** What a bucket's rules mean for a file, by the bucket's clock. */
export type FileTerms = {
  readonly writtenAtMs: number;
  readonly expiresAtMs: number | undefined;
  readonly lockedUntilMs: number | undefined;
};
export type UnfinishedFile = { readonly name: string; readonly remove: () => Promise<void> };

/** A file that can't be listed or read under its name until it is finished. */
export type StoreUpload = { write(bytes: Uint8Array): Promise<void>; finish(): Promise<void>; abandon(): Promise<void> };

export type BackupStore = {
  /** The file's full path or address. */
  locationOf(name: string): string;
  /** Lists the files whose names start with `prefix`, which may begin with a subfolder. It goes no deeper. */
  list(prefix: string): Promise<StoreFile[]>;
  /** Lists uploads that are in progress or were killed. */
  unfinished(prefix: string): Promise<UnfinishedFile[]>;
  /** Throws "not_found" if the file doesn't exist. It may stop after `maxBytes`. */
  read(name: string, maxBytes?: number): AsyncIterable<Uint8Array>;
  /** With a `writer`, the file replaces one of the same name, which another writer may be making at the same time. */
  create(name: string, writer?: string): Promise<StoreUpload>;
  /** Succeeds if the file is already gone. */
  remove(name: string): Promise<void>;
  /** Reads the file, so it must be small. Returns undefined if the store doesn't say. */
  termsOf?(name: string): Promise<FileTerms | undefined>;
  /** Whether a file that was removed still takes up space, as in a bucket with versioning. */
  hasKeptVersions(): boolean;
  close(): Promise<void>;
};

/** `fill` returns whether to keep the file. */
export async function writeFile(
  store: BackupStore,
  name: string,
  writer: string | undefined,
  fill: (file: StoreUpload) => Promise<boolean>,
): Promise<void> {
  const file = await store.create(name, writer);
  try {
    await ((await fill(file)) ? file.finish() : file.abandon());
  } catch (error) {
    await Promise.allSettled([file.abandon()]);
    throw error;
  }
}

/** The file exists, but is in an archive such as Glacier, where it can't be read. */
export class ArchivedError extends PawlError {}

/** The store accepts the key, but doesn't allow or implement this request. */
export class DeniedError extends PawlError {}

/** Lets pruning go on after the store has refused one file, as under a retention policy. An outage still stops it. */
export class StoreRefusals {
  private first: PawlError | undefined;

  /** Returns undefined if the store refused. */
  async despite<T>(act: () => Promise<T>): Promise<T | undefined> {
    try {
      return await act();
    } catch (error) {
      if (!(error instanceof PawlError) || error.code === "unavailable") throw error;
      this.first ??= error;
      return undefined;
    }
  }

  throwFirst(): void {
    if (this.first !== undefined) throw this.first;
  }
}

// The name of a scheduled backup's file: pawl-20270104T060000Z-CLUSTERID-INDEX.pawl.

export type Named = { readonly name: string; readonly clusterId: string; readonly index: number; readonly takenAtMs: number };

export const NAME_PREFIX = "pawl-";
const NAME = /^pawl-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)-([\w-]+)-(\d{1,15})\.pawl$/;

export function nameOf({ clusterId, takenAtMs }: Pick<Named, "clusterId" | "takenAtMs">, index: number): string {
  return `${NAME_PREFIX}${new Date(takenAtMs).toISOString().replaceAll(/[:-]|\.\d+/g, "")}-${clusterId}-${index}.pawl`;
}

export function parseName(name: string): Named | undefined {
  const [clusterId, index] = NAME.exec(name)?.slice(-2) ?? [];
  const takenAtMs = Date.parse(name.replace(NAME, "$1-$2-$3:$4:$5"));
  return clusterId === undefined || Number.isNaN(takenAtMs) ? undefined : { name, clusterId, index: Number(index), takenAtMs };
}

export const MARKER_PREFIX = "attempt-";
/** If a marker can't be deleted, a second one with this suffix says that its attempt is over. */
export const ENDED_SUFFIX = "_ended";

/** An attempt's marker keeps others from deleting shared objects, until the attempt has timed out. */
export function markerName(expiresAtMs: number, attemptId: string): string {
  return `${MARKER_PREFIX}${Math.ceil(expiresAtMs)}-${attemptId}`;
}

export function expiryOf(marker: string): number | undefined {
  const [, digits] = /\/attempt-(\d+)-\w+$/.exec(marker) ?? [];
  return digits === undefined ? undefined : Number(digits);
}

/** Compares a stored file with the bytes that were written to it. Those were checked on their way, so they needn't be unpacked again. */
export class WrittenBytes {
  length = 0;
  private sum = 0;

  add(bytes: Uint8Array): Uint8Array {
    this.length += bytes.length;
    this.sum = checksum(bytes, this.sum);
    return bytes;
  }

  /** Throws errors that say nothing about the file, such as a lost connection. */
  async areIn(store: BackupStore, name: string): Promise<boolean> {
    const read = new WrittenBytes();
    try {
      for await (const piece of store.read(name)) read.add(piece);
    } catch (error) {
      ignoreErrors("not_found")(error);
    }
    return read.length === this.length && read.sum === this.sum;
  }
}
