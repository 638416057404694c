// A backup store in S3-compatible storage.

import type { S3Address } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { storeLimits } from "../../limits/stores.ts";
import { NAME_PREFIX, parseName, type BackupStore, type FileTerms, type StoreFile, type StoreUpload } from "./store.ts";
import { childrenOf, childText, S3Client, type S3Reply, type S3Request, type StoreOptions } from "./s3-client.ts";
import { layoutInEndpoint, type S3Layout } from "../../migrations/s3-layout.ts";
import type { System } from "../../system.ts";

export async function s3Store(address: S3Address, options: StoreOptions): Promise<BackupStore> {
  const { bucket, prefix } = address;
  const layout = layoutInEndpoint(address, options.endpoint);
  const usual = (): BackupStore => storeIn(new S3Client(bucket, options), bucket, [prefix], options);
  if (layout === undefined) return usual();
  try {
    const folders = await newestFirst(layout, options);
    return folders.length === 0 ? usual() : storeIn(new S3Client(bucket, options, layout.url), layout.bucket, folders, options);
  } catch (error) {
    // A gateway may fail on a path that isn't its own. But an outage must not send a backup to the wrong folder.
    const store = usual();
    if ((await store.list(NAME_PREFIX).catch(ignoreErrors())) !== undefined) return store;
    await store.close();
    throw error;
  }
}

/** Orders the folders by their newest backup, and leaves out those that the server refuses to list. */
async function newestFirst({ url, bucket, folders }: S3Layout, options: StoreOptions): Promise<string[]> {
  const client = new S3Client(bucket, options, url);
  const found: { readonly folder: string; readonly newestMs: number }[] = [];
  try {
    for (const folder of folders) {
      const files = await listFiles(client, bucket, folder, NAME_PREFIX).catch(ignoreErrors("config", "not_found"));
      if (files) found.push({ folder, newestMs: files.reduce((ms, { name }) => Math.max(ms, parseName(name)?.takenAtMs ?? 0), 0) });
    }
  } finally {
    await client.close();
  }
  return found.toSorted((a, b) => b.newestMs - a.newestMs).map(({ folder }) => folder);
}

/** The store is the first folder. The others are only searched for a file that is asked for by name. */
function storeIn(client: S3Client, bucket: string, [folder = "", ...others]: readonly string[], options: StoreOptions): BackupStore {
  const locationOf = (name: string): string => `s3://${bucket}/${folder}${name}`;
  const target = (verb: string, name: string): S3Target => ({ action: `${verb} ${locationOf(name)}`, key: folder + name });
  let hasKeptVersions = false;
  const remove = async (call: Omit<S3Request, "method">): Promise<void> => {
    const reply = await client.call({ ...call, method: "DELETE" }).catch(ignoreErrors("not_found"));
    hasKeptVersions ||= reply?.header("x-amz-delete-marker") === "true";
  };
  return {
    locationOf,
    list: (prefix) => listFiles(client, bucket, folder, prefix),
    // One page is enough, because every backup clears the leftovers of earlier ones.
    async unfinished(prefix) {
      const action = `list unfinished uploads in ${locationOf("")}`;
      const query = { uploads: "", prefix: folder + prefix };
      // rclone answers NoSuchUpload if there is none.
      const reply = await client.call({ action, method: "GET", key: "", query }).catch(ignoreErrors("not_found"));
      if (reply === undefined) return [];
      const uploads = childrenOf(reply.xml, "Upload").filter((upload) => childText(upload, "Key").startsWith(folder + prefix));
      return uploads.map((upload) => {
        const name = childText(upload, "Key").slice(folder.length);
        const own = { uploadId: childText(upload, "UploadId") };
        return { name, remove: () => remove({ ...target("abort the upload of", name), query: own }) };
      });
    },
    async *read(name, maxBytes) {
      let hasBegun = false;
      try {
        for await (const piece of client.download({ ...target("read", name), method: "GET" }, maxBytes)) {
          hasBegun = true;
          yield piece;
        }
      } catch (error) {
        if (hasBegun || others.length === 0 || !(error instanceof PawlError) || error.code !== "not_found") throw error;
        yield* storeIn(client, bucket, others, options).read(name, maxBytes);
      }
    },
    create: (name) => Promise.resolve(new S3Upload(client, target("write", name), options)),
    remove: (name) => remove(target("delete", name)),
    termsOf: async (name) => termsIn((await client.call({ ...target("read", name), method: "GET" })).header),
    hasKeptVersions: () => hasKeptVersions,
    close: () => client.close(),
  };
}

function termsIn(header: S3Reply["header"]): FileTerms | undefined {
  const writtenAtMs = timeOf(header("last-modified"));
  const expiresAtMs = timeOf(/expiry-date="(.*?)"/.exec(header("x-amz-expiration") ?? "")?.[1]);
  const lockedUntilMs = timeOf(header("x-amz-object-lock-retain-until-date"));
  return writtenAtMs === undefined ? undefined : { writtenAtMs, expiresAtMs, lockedUntilMs };
}

function timeOf(text: string | undefined): number | undefined {
  return Date.parse(text ?? "") || undefined;
}

async function listFiles(client: S3Client, bucket: string, folder: string, namePrefix: string): Promise<StoreFile[]> {
  const [action, prefix] = [`list s3://${bucket}/${folder}`, folder + namePrefix];
  const found: StoreFile[] = [];
  const pagesMax = namePrefix.includes("/") ? storeLimits.s3SharedPagesMax : storeLimits.s3PagesMax;
  let token = "";
  for (let page = 0; page < pagesMax; page++) {
    const query = { "list-type": "2", "max-keys": "1000", delimiter: "/", prefix, ...(token !== "" && { "continuation-token": token }) };
    const { xml } = await client.call({ action, method: "GET", key: "", query }, "ListBucketResult");
    for (const entry of childrenOf(xml, "Contents")) {
      const [name, writtenAtMs] = [childText(entry, "Key").slice(folder.length), timeOf(childText(entry, "LastModified"))];
      const file = { name, bytes: Number(childText(entry, "Size")), ...(writtenAtMs !== undefined && { writtenAtMs }) };
      found.push(/^(GLACIER|DEEP_ARCHIVE)$/.test(childText(entry, "StorageClass")) ? { ...file, isArchived: true } : file);
    }
    if (childText(xml, "IsTruncated") !== "true") return found;
    token = childText(xml, "NextContinuationToken");
  }
  throw new PawlError("too_large", `can't ${action}: the list has over ${pagesMax} pages; use another prefix`);
}

// Writes one file to S3. A large file is uploaded in parts, and appears only when the upload is completed.

export type S3Target = Pick<S3Request, "action" | "key">;

/** Leaves room for a file of twice the expected size. */
export function partBytesFor(expectedBytes: number): number {
  const { s3PartBytes, s3PartMaxBytes, s3PartsMax } = storeLimits;
  return Math.min(s3PartMaxBytes, s3PartBytes * Math.max(1, Math.ceil((2 * expectedBytes) / s3PartsMax / s3PartBytes)));
}

export class S3Upload implements StoreUpload {
  private readonly client: S3Client;
  private readonly target: S3Target;
  private readonly system: System;
  /** Some servers require all parts but the last to have the same size. */
  private readonly part: Buffer;
  private readonly etags: string[] = [];
  private filled = 0;
  private uploadId = "";

  constructor(client: S3Client, target: S3Target, { system, expectedBytes = 0 }: StoreOptions) {
    this.client = client;
    this.target = target;
    this.system = system;
    this.part = Buffer.allocUnsafe(partBytesFor(expectedBytes));
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      if (this.filled === this.part.length) await this.sendPart();
      const piece = bytes.subarray(at, at + this.part.length - this.filled);
      this.part.set(piece, this.filled);
      this.filled += piece.length;
      at += piece.length;
    }
  }

  async finish(): Promise<void> {
    const { client, target, uploadId } = this;
    if (uploadId === "") {
      await client.call({ ...target, method: "PUT", body: this.part.subarray(0, this.filled) });
      return;
    }
    await this.sendPart();
    const parts = this.etags.map((etag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${etag}</ETag></Part>`);
    const body = Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
    try {
      await client.call({ ...target, method: "POST", query: { uploadId }, body }, "CompleteMultipartUploadResult");
    } catch (error) {
      // If the response was lost, the retry finds the upload gone and the file in its place.
      if (!(error instanceof PawlError && error.code === "not_found" && (await this.exists()))) throw error;
    }
  }

  /** Has its own deadline, because the store's signal may already be aborted. */
  async abandon(): Promise<void> {
    const { client, target, uploadId } = this;
    if (uploadId === "") return;
    const deadline = new AbortController();
    const timer = this.system.after(storeLimits.s3AbortMs, () => deadline.abort());
    const abort = client.call({ ...target, method: "DELETE", query: { uploadId }, signal: deadline.signal });
    await abort.catch(ignoreErrors("not_found")).finally(() => timer.cancel());
  }

  private async exists(): Promise<boolean> {
    const pieces = this.client.download({ ...this.target, method: "GET" }, 1);
    const first = await pieces.next().catch(ignoreErrors("not_found"));
    await pieces.return();
    return first !== undefined;
  }

  private async sendPart(): Promise<void> {
    const { client, target, etags } = this;
    if (etags.length === storeLimits.s3PartsMax) throw new PawlError("too_large", `can't ${target.action}: it's too large; use a folder`);
    if (this.uploadId === "") {
      const { xml } = await client.call({ ...target, method: "POST", query: { uploads: "" } }, "InitiateMultipartUploadResult");
      this.uploadId = childText(xml, "UploadId");
    }
    const query = { partNumber: String(etags.length + 1), uploadId: this.uploadId };
    const { header } = await client.call({ ...target, method: "PUT", query, body: this.part.subarray(0, this.filled) });
    etags.push(header("etag") ?? "");
    this.filled = 0;
  }
}
