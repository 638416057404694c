// Finds a store's place when the endpoint already names a bucket, in its path or host. Releases up to 0.4.0 appended the bucket all the
// same, so its name became a folder. A store that has its newest backup there stays there.

import { parseEndpoint, type S3Address } from "../base/backup-address.ts";
import { orElse } from "../base/values.ts";

/** `folders` are where the backups may be. A new store uses the first. */
export type S3Layout = { readonly url: string; readonly bucket: string; readonly folders: readonly string[] };

/** This is only a guess until the server confirms it, because a gateway's path or a host's name can look the same. */
export function layoutInEndpoint({ bucket, prefix }: S3Address, endpoint: string | undefined): S3Layout | undefined {
  if (endpoint === undefined) return undefined;
  const { origin, hostname, pathname } = parseEndpoint(endpoint);
  const path = pathname.split("/").filter((name) => name !== "");
  const isNamed = path.includes(bucket) || hostname.startsWith(`${bucket}.`);
  const [first] = path;
  const rootLength = isNamed ? path.indexOf(bucket) + 1 : 1;
  const url = [origin, ...path.slice(0, rootLength)].join("/");
  const nested = `${[...path.slice(rootLength).map((name) => orElse(() => decodeURIComponent(name), name)), bucket].join("/")}/${prefix}`;
  if (isNamed) return { url, bucket, folders: [prefix, nested] };
  return first === undefined ? undefined : { url, bucket: first, folders: [nested] };
}
