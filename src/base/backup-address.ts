// Parses the address of a backup store: a folder, or s3://BUCKET/PREFIX. The stores themselves are in storage/backups/.

import { PawlError } from "./errors.ts";
import type { Range, Ranges } from "./ranges.ts";

export type S3Address = { readonly kind: "s3"; readonly bucket: string; readonly prefix: string };
export type StoreAddress = { readonly kind: "folder"; readonly path: string } | S3Address;

export type S3Credentials = { readonly accessKeyId: string; readonly secretAccessKey: string; readonly sessionToken?: string | undefined };
export type S3Access = {
  /** Amazon S3 by default. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly credentials?: S3Credentials | undefined;
};

/** A backup that is produced as it is read. It includes the log at least up to `index`. */
export type BackupStream = AsyncIterable<Uint8Array> & { readonly index: number };

/** Within one process, the stamp changes whenever the bodies may have. */
export type ClosedSegment = { readonly places: Ranges; readonly stamp: string };

/** What an incremental backup keeps out of its file. `read` returns the frames of the range's first places. */
export type ClosedBodies = {
  readonly clusterId: string;
  readonly index: number;
  readonly segments: readonly ClosedSegment[];
  read(range: Range): Promise<Uint8Array>;
};

/** Part of a backup's format. `name` is relative to its folder, and `readIndex` is the index of the last backup that read it back. */
export type SharedObject = { readonly name: string; readonly places: Ranges; readonly bytes: number; readonly readIndex: number };

export type BackupOptions = {
  /** How long the reader may pause. */
  readonly idleMs?: number | undefined;
  readonly withoutBodies?: boolean | undefined;
  /** Makes the backup incremental. It must store all the segments, and runs before the state is copied. */
  readonly share?: ((bodies: ClosedBodies) => Promise<readonly SharedObject[]>) | undefined;
};

/** The options, as they cross to the core thread. */
export type BackupRequest = Omit<BackupOptions, "share"> & { readonly isIncremental?: boolean };

export function hasScheme(text: string): boolean {
  return /^[a-z][a-z\d+]+:\/\//i.test(text);
}

/** The prefix of an S3 address is empty or ends with a slash. */
export function parseStoreAddress(text: string): StoreAddress {
  const isPrintable = /^[^\p{Cc}\p{Cs}]+$/u.test(text);
  if (isPrintable && !hasScheme(text)) return { kind: "folder", path: text };
  const [, bucket, path = ""] = /^s3:\/\/([a-z\d][\w.-]{1,254})(?:\/(.*))?$/.exec(text) ?? [];
  const folders = path.split("/").filter((name) => name !== "");
  // The message leaves out the address, because a mistaken one may contain keys.
  if (!isPrintable || bucket === undefined || folders.some((name) => name === "." || name === "..")) {
    throw new PawlError("invalid", "expected a folder, or an address like s3://BUCKET/PREFIX");
  }
  return { kind: "s3", bucket, prefix: folders.map((name) => `${name}/`).join("") };
}

export function parseEndpoint(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && /^https?:$/.test(url.protocol) && url.username + url.password + url.search + url.hash === "") return url;
  throw new PawlError("invalid", "endpoint: expected a URL like https://s3.example.com, without a login or query", { field: "endpoint" });
}
