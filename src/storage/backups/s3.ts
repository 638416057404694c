// A backup store in S3-compatible storage. A large file is uploaded in parts, and appears only when the upload is completed.

import type { S3Address } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import { storeLimits } from "../../limits/stores.ts";
import type { System } from "../../system.ts";
import { S3Client, childText, childrenOf, type S3Request, type StoreOptions } from "./s3-client.ts";
import type { BackupStore, StoreFile, StoreUpload } from "./store.ts";

type Target = Pick<S3Request, "action" | "key">;

export function s3Store({ bucket, prefix: folder }: S3Address, options: StoreOptions): BackupStore {
  const client = new S3Client(bucket, options);
  const locationOf = (name: string): string => `s3://${bucket}/${folder}${name}`;
  const target = (verb: string, name: string): Target => ({ action: `${verb} ${locationOf(name)}`, key: folder + name });
  return {
    locationOf,
    async list(prefix) {
      const objects = await listObjects(client, `list ${locationOf("")}`, folder + prefix);
      return objects.map(({ name, bytes }) => ({ name: name.slice(folder.length), bytes }));
    },
    // One page is enough, because every backup clears the leftovers of earlier ones.
    async unfinished(prefix) {
      const action = `list unfinished uploads in ${locationOf("")}`;
      const { xml } = await client.call({ action, method: "GET", key: "", query: { uploads: "", prefix: folder + prefix } });
      const uploads = childrenOf(xml, "Upload").filter((upload) => childText(upload, "Key").startsWith(folder + prefix));
      return uploads.map((upload) => {
        const name = childText(upload, "Key").slice(folder.length);
        const query = { uploadId: childText(upload, "UploadId") };
        return { name, remove: () => remove(client, { ...target("abort the upload of", name), query }) };
      });
    },
    read: (name) => client.download({ ...target("read", name), method: "GET" }),
    create: (name) => Promise.resolve(new S3Upload(client, target("write", name), options.system)),
    remove: (name) => remove(client, target("delete", name)),
    close: () => client.close(),
  };
}

async function listObjects(client: S3Client, action: string, prefix: string): Promise<StoreFile[]> {
  const found: StoreFile[] = [];
  let token = "";
  for (let page = 0; page < storeLimits.s3PagesMax; page++) {
    const query = { "list-type": "2", "max-keys": "1000", delimiter: "/", prefix, ...(token !== "" && { "continuation-token": token }) };
    const { xml } = await client.call({ action, method: "GET", key: "", query }, "ListBucketResult");
    for (const entry of childrenOf(xml, "Contents")) found.push({ name: childText(entry, "Key"), bytes: Number(childText(entry, "Size")) });
    if (childText(xml, "IsTruncated") !== "true") return found;
    token = childText(xml, "NextContinuationToken");
  }
  throw new PawlError("too_large", `can't ${action}: the list has over ${storeLimits.s3PagesMax} pages; use another prefix`);
}

async function remove(client: S3Client, call: Omit<S3Request, "method">): Promise<void> {
  await client.call({ ...call, method: "DELETE" }).catch((error: unknown) => {
    if (!(error instanceof PawlError && error.code === "not_found")) throw error;
  });
}

class S3Upload implements StoreUpload {
  private readonly client: S3Client;
  private readonly target: Target;
  private readonly system: System;
  /** Some servers require all parts but the last to have the same size. */
  private readonly part = Buffer.allocUnsafe(storeLimits.s3PartBytes);
  private readonly etags: string[] = [];
  private filled = 0;
  private uploadId = "";

  constructor(client: S3Client, target: Target, system: System) {
    this.client = client;
    this.target = target;
    this.system = system;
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
    await client.call({ ...target, method: "POST", query: { uploadId }, body }, "CompleteMultipartUploadResult");
  }

  /** Has its own deadline, because the store's signal may already be aborted. */
  async abandon(): Promise<void> {
    const { client, target, uploadId } = this;
    if (uploadId === "") return;
    const deadline = new AbortController();
    const timer = this.system.after(storeLimits.s3AbortMs, () => deadline.abort());
    await remove(client, { ...target, query: { uploadId }, signal: deadline.signal }).finally(() => timer.cancel());
  }

  private async sendPart(): Promise<void> {
    const { client, target, etags } = this;
    if (etags.length === storeLimits.s3PartsMax) throw new PawlError("too_large", `can't ${target.action}: it's too large; use a folder`);
    if (this.uploadId === "") {
      const { xml } = await client.call({ ...target, method: "POST", query: { uploads: "" } }, "InitiateMultipartUploadResult");
      this.uploadId = childText(xml, "UploadId");
    }
    const query = { partNumber: String(etags.length + 1), uploadId: this.uploadId };
    const { etag } = await client.call({ ...target, method: "PUT", query, body: this.part.subarray(0, this.filled) });
    etags.push(etag);
    this.filled = 0;
  }
}
