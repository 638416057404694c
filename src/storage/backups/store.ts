// What a folder and an S3 bucket have in common. A store only moves bytes: catalog.ts decides which files are backups.

import { PawlError } from "../../base/errors.ts";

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
