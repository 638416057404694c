// Signs, sends and retries requests to one S3 bucket. It uses only the credentials that it is given, and follows no redirects.

import { createHash } from "node:crypto";
import { XmlElement, parseXml } from "@rgrove/parse-xml";
import { AwsV4Signer } from "aws4fetch";
import { request, type Dispatcher } from "undici";
import { backoffMs } from "../../base/backoff.ts";
import { parseEndpoint, type S3Access, type S3Credentials } from "../../base/backup-address.ts";
import { PawlError, messageOf, type ErrorCode } from "../../base/errors.ts";
import { firstBytes, serviceDispatcher, type ServiceOptions } from "../../base/outgoing-http.ts";
import { orElse } from "../../base/values.ts";
import { storeLimits } from "../../limits/stores.ts";
import type { System } from "../../system.ts";

export type StoreOptions = S3Access & {
  readonly system: System;
  readonly network?: Pick<ServiceOptions, "tls" | "connect">;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
};

export type S3Request = {
  /** For error messages, such as "read s3://ops/a.pawl". */
  readonly action: string;
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Replaces the store's signal. */
  readonly signal?: AbortSignal;
};
export type S3Reply = { readonly xml: XmlElement | undefined; readonly etag: string };

const DETAIL_MAX_CHARS = 300;
const hints: Readonly<Record<string, string>> = {
  AccessDenied: "check the access key's permissions",
  InvalidAccessKeyId: "check the access key and the endpoint",
  SignatureDoesNotMatch: "check the secret key",
  RequestTimeTooSkewed: "check this machine's clock",
  PermanentRedirect: "check the region",
  NoSuchBucket: "check the bucket's name, or create it",
};

export function childrenOf(parent: XmlElement | undefined, name: string): XmlElement[] {
  return (parent?.children ?? []).filter((child): child is XmlElement => child instanceof XmlElement && child.name === name);
}

export function childText(parent: XmlElement | undefined, name: string): string {
  return childrenOf(parent, name)[0]?.text ?? "";
}

export function bucketUrl(bucket: string, region: string, endpoint: string | undefined): string {
  if (!/^[\w-]+$/.test(region)) throw new PawlError("invalid", "region: expected a name like eu-west-1", { field: "region" });
  if (endpoint !== undefined) return `${parseEndpoint(endpoint).href.replace(/\/$/, "")}/${bucket}`;
  // Amazon's certificate doesn't cover bucket names with dots.
  return /^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.s3.${region}.amazonaws.com` : `https://s3.${region}.amazonaws.com/${bucket}`;
}

export class S3Client {
  private readonly options: StoreOptions;
  private readonly signing: S3Credentials & { readonly region: string };
  private readonly url: string;
  private readonly agent: Dispatcher;

  constructor(bucket: string, options: StoreOptions) {
    const { credentials, endpoint, region = "us-east-1", network, timeoutMs = storeLimits.s3TimeoutMs } = options;
    if (credentials === undefined) throw new PawlError("config", `s3://${bucket} needs an access key and its secret key`);
    // Otherwise the error about an invalid header would quote them.
    if (/[^!-~]/.test(credentials.accessKeyId + (credentials.sessionToken ?? ""))) {
      throw new PawlError("config", "the access key or session token contains spaces or other invalid characters");
    }
    this.options = options;
    this.signing = { ...credentials, region };
    this.url = bucketUrl(bucket, region, endpoint);
    this.agent = serviceDispatcher({ ...network, silenceMs: timeoutMs, allowH2: false });
  }

  /** `root` names the XML element that the response must consist of, so that a stray web server can't pass for an empty bucket. */
  call(call: S3Request, root?: string): Promise<S3Reply> {
    return this.retrying(call, async ({ body, headers, statusCode }) => {
      const xml = await xmlIn(body);
      // Completing an upload can fail after the status 200 was sent.
      if (xml?.name === "Error") throw refusal(call, statusCode, xml);
      if (root === undefined || xml?.name === root) return { xml, etag: String(headers["etag"] ?? "") };
      throw new PawlError("config", `can't ${call.action}: the response isn't from an S3 server; check the endpoint`);
    });
  }

  async *download(call: S3Request): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* await this.retrying(call, ({ body }) => Promise.resolve(body));
    } catch (error) {
      throw this.failure(call, error);
    }
  }

  close(): Promise<void> {
    return this.agent.destroy();
  }

  private async retrying<T>(call: S3Request, read: (response: Dispatcher.ResponseData) => Promise<T>): Promise<T> {
    const signal = call.signal ?? this.options.signal ?? null;
    for (let attempt = 1; ; attempt++) {
      try {
        const response = await this.send(call, signal);
        if (response.statusCode >= 300) throw refusal(call, response.statusCode, await xmlIn(response.body));
        return await read(response);
      } catch (error) {
        const failure = this.failure(call, error);
        if (failure.code !== "unavailable" || attempt === storeLimits.s3AttemptsMax || signal?.aborted === true) throw failure;
      }
      await new Promise<void>(
        (resolve) => void this.options.system.after(backoffMs(attempt - 1, storeLimits.s3RetryMs, Infinity), resolve),
      );
    }
  }

  private async send({ method, key, query = {}, body }: S3Request, signal: AbortSignal | null): Promise<Dispatcher.ResponseData> {
    const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`);
    const url = `${this.url}/${key.split("/").map(encode).join("/")}${search.length > 0 ? "?" : ""}${search.join("&")}`;
    const hash = (algorithm: string): Buffer =>
      createHash(algorithm)
        .update(body ?? "")
        .digest();
    // Buckets with Object Lock require Content-MD5.
    const headers = {
      "x-amz-content-sha256": hash("sha256").toString("hex"),
      ...(body && { "content-md5": hash("md5").toString("base64") }),
    };
    const datetime = new Date(this.options.system.wallMs()).toISOString().replaceAll(/[:-]|\.\d+/g, "");
    const { sessionToken = "", ...keys } = this.signing;
    const signed = await new AwsV4Signer({ ...keys, sessionToken, service: "s3", method, url, headers, datetime }).sign();
    return request(url, { dispatcher: this.agent, method, headers: Object.fromEntries(signed.headers), body: body ?? null, signal });
  }

  private failure({ action }: S3Request, error: unknown): PawlError {
    if (error instanceof PawlError) return error;
    const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error);
    return new PawlError("unavailable", `can't ${action} at ${new URL(this.url).origin}: ${reason}`, { cause: error });
  }
}

function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, (char) => `%${Buffer.from(char).toString("hex").toUpperCase()}`);
}

/** Returns undefined if the body is empty, too large or not XML. */
async function xmlIn(body: AsyncIterable<Uint8Array>): Promise<XmlElement | undefined> {
  const bytes = await firstBytes(body, storeLimits.s3XmlMaxBytes + 1);
  if (bytes.length > storeLimits.s3XmlMaxBytes) return undefined;
  return orElse(() => parseXml(bytes.toString().trim()).root ?? undefined, undefined);
}

function refusal({ action }: S3Request, status: number, xml: XmlElement | undefined): PawlError {
  const name = childText(xml, "Code");
  const detail = Object.hasOwn(hints, name) ? hints[name] : childText(xml, "Message");
  const reason = [name || `HTTP status ${status}`, detail].filter(Boolean).join("; ");
  const code = name === "RequestTimeout" ? "unavailable" : codeOf(status);
  return new PawlError(code, `can't ${action}: ${reason.replaceAll(/\p{Cc}/gu, " ").slice(0, DETAIL_MAX_CHARS)}`);
}

function codeOf(status: number): ErrorCode {
  if (status === 404) return "not_found";
  return status < 300 || status === 429 || status >= 500 ? "unavailable" : "config";
}
