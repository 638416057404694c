// Signs, sends and retries requests to one S3 bucket. It uses only the credentials that it is given, and follows no redirects. A transfer
// may take any time, as long as it makes progress.

import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { parseXml, XmlElement } from "@rgrove/parse-xml";
import { AwsV4Signer } from "aws4fetch";
import { errors, request, type Dispatcher } from "undici";
import { backoffMs, retryAfterMs } from "../../base/backoff.ts";
import { parseEndpoint, type S3Access, type S3Credentials } from "../../base/backup-address.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import { firstBytes, isUnknownAuthority, serviceDispatcher, type ServiceOptions } from "../../base/outgoing-http.ts";
import { pause } from "../../base/pause.ts";
import { USER_AGENT } from "../../base/user-agent.ts";
import { storeLimits } from "../../limits/stores.ts";
import type { System } from "../../system.ts";
import { ArchivedError, DeniedError } from "./store.ts";
import { orElse } from "../../base/values.ts";

export type StoreOptions = S3Access & {
  readonly system: System;
  readonly network?: Pick<ServiceOptions, "tls" | "connect">;
  /** What to do about a certificate from an unknown CA. */
  readonly caAdvice?: string;
  /** About the largest file that will be written. */
  readonly expectedBytes?: number;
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
export type S3Reply = { readonly xml: XmlElement | undefined; readonly header: (name: string) => string | undefined };
type Headers = Readonly<Record<string, string>>;

const WRITE_BYTES = 64 * 1024;
const RANGE_NOT_SATISFIABLE = 416;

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
  private hasResponded = false;
  /** An upload looks stalled while its end drains from the buffers of a slow link, so each timeout makes the next one more patient. */
  private uploadTimeouts = 0;

  /** `url` is the bucket's own, if it isn't the bucket's name appended to the endpoint. */
  constructor(bucket: string, options: StoreOptions, url?: string) {
    const { credentials, endpoint, region = "us-east-1", network, timeoutMs = storeLimits.s3TimeoutMs } = options;
    if (credentials === undefined) throw new PawlError("config", `s3://${bucket} needs an access key and its secret key`);
    // Otherwise the error about an invalid header would quote them.
    if (/[^!-~]/.test(credentials.accessKeyId + (credentials.sessionToken ?? ""))) {
      throw new PawlError("config", "the access key or session token contains spaces or other invalid characters");
    }
    const usualUrl = bucketUrl(bucket, region, endpoint);
    this.options = options;
    this.signing = { ...credentials, region };
    this.url = url ?? usualUrl;
    this.agent = serviceDispatcher({ ...network, silenceMs: timeoutMs, allowH2: false });
  }

  /** `root` names the XML element that the response must consist of, so that a stray web server can't pass for an empty bucket. */
  async call(call: S3Request, root?: string): Promise<S3Reply> {
    const headers = await this.checksums(call.body);
    for (let failures = 0; ; failures++) {
      try {
        const response = await this.send(call, headers);
        const xml = await xmlIn(response.body);
        if (response.statusCode >= 300 || xml?.name === "Error") throw this.refusal(call, response, xml);
        if (root === undefined || xml?.name === root) return { xml, header: headerIn(response) };
        throw new PawlError("config", `can't ${call.action}: the response isn't from an S3 server; check the endpoint`);
      } catch (error) {
        if (error instanceof errors.HeadersTimeoutError && call.body !== undefined) this.uploadTimeouts++;
        await this.backOffOrThrow(call, error, failures);
      }
    }
  }

  /** Resumes a broken download where it stopped. */
  async *download(call: S3Request, maxBytes?: number): AsyncGenerator<Uint8Array, void, undefined> {
    const [headers, last] = [await this.checksums(undefined), maxBytes === undefined ? "" : maxBytes - 1];
    for (let [at, failures] = [0, 0]; at < (maxBytes ?? Infinity); failures++) {
      try {
        const response = await this.send(call, at === 0 && last === "" ? headers : { ...headers, range: `bytes=${at}-${last}` });
        if (response.statusCode === RANGE_NOT_SATISFIABLE) return await response.body.dump();
        if (response.statusCode >= 300) throw this.refusal(call, response, await xmlIn(response.body));
        // A server may ignore the range, and start over.
        let received = Number(/^bytes (\d+)-/.exec(headerIn(response)("content-range") ?? "")?.[1] ?? 0);
        for await (const piece of response.body as AsyncIterable<Uint8Array>) {
          received += piece.length;
          if (received <= at) continue;
          const fresh = piece.subarray(at - received);
          [at, failures] = [received, 0];
          yield fresh;
        }
        return;
      } catch (error) {
        await this.backOffOrThrow(call, error, failures);
      }
    }
  }

  close(): Promise<void> {
    return this.agent.destroy();
  }

  private async backOffOrThrow(call: S3Request, error: unknown, earlierFailures: number): Promise<void> {
    const { system, caAdvice } = this.options;
    const signal = call.signal ?? this.options.signal;
    const failure = connectionError(call.action, new URL(this.url).origin, error, caAdvice);
    const attemptsMax = this.hasResponded ? storeLimits.s3AttemptsMax : storeLimits.s3FirstAttemptsMax;
    if (!(failure instanceof TransientError) || earlierFailures + 1 >= attemptsMax || signal?.aborted === true) throw failure;
    const delayMs = backoffMs(earlierFailures, storeLimits.s3RetryMs, storeLimits.s3RetryMaxMs, system.random());
    await pause(system, Math.max(delayMs, Math.min(failure.retryAfterMs, storeLimits.s3RetryAfterMaxMs)), signal);
  }

  /** Buckets with Object Lock require Content-MD5. A large part is hashed in slices, because this thread also serves the API. */
  private async checksums(body: Uint8Array | undefined): Promise<Headers> {
    const [sha256, md5] = [createHash("sha256"), createHash("md5")];
    for (const slice of slices(body ?? new Uint8Array(0), storeLimits.s3PartBytes)) {
      sha256.update(slice);
      md5.update(slice);
      await new Promise<void>((resolve) => this.options.system.soon(resolve));
    }
    return { "x-amz-content-sha256": sha256.digest("hex"), ...(body && { "content-md5": md5.digest("base64") }) };
  }

  private async send({ method, key, query = {}, body, signal }: S3Request, headers: Headers): Promise<Dispatcher.ResponseData> {
    const { system, timeoutMs = storeLimits.s3TimeoutMs } = this.options;
    const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`);
    const url = `${this.url}/${key.split("/").map(encode).join("/")}${search.length > 0 ? "?" : ""}${search.join("&")}`;
    const datetime = new Date(system.wallMs()).toISOString().replaceAll(/[:-]|\.\d+/g, "");
    const { sessionToken = "", ...keys } = this.signing;
    const signed = await new AwsV4Signer({ ...keys, sessionToken, service: "s3", method, url, headers, datetime }).sign();
    const response = await request(url, {
      dispatcher: this.agent,
      method,
      headers: { ...Object.fromEntries(signed.headers), "user-agent": USER_AGENT, ...(body && { "content-length": `${body.length}` }) },
      // Each write restarts the timeout.
      body: body === undefined || body.length <= WRITE_BYTES ? (body ?? null) : Readable.from(slices(body, WRITE_BYTES)),
      headersTimeout: timeoutMs * 2 ** Math.min(body === undefined ? 0 : this.uploadTimeouts, storeLimits.s3TimeoutDoublingsMax),
      signal: signal ?? this.options.signal ?? null,
    });
    this.hasResponded = true;
    return response;
  }

  private refusal({ action }: S3Request, response: Dispatcher.ResponseData, xml: XmlElement | undefined): PawlError {
    const header = headerIn(response);
    const region = header("x-amz-bucket-region") || childText(xml, "Region") || undefined;
    // Some servers accept any region, and name their own in every error.
    const isMisdirected = [301, 307, 400].includes(response.statusCode) && region !== this.signing.region;
    return refusalError(action, {
      status: response.statusCode,
      xml,
      region: isMisdirected ? region : undefined,
      retryAfterMs: retryAfterMs(header, this.options.system.wallMs()),
    });
  }
}

function headerIn({ headers }: Dispatcher.ResponseData): S3Reply["header"] {
  return (name) => headers[name]?.toString();
}

function* slices(bytes: Uint8Array, size: number): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, (char) => `%${Buffer.from(char).toString("hex").toUpperCase()}`);
}

// Turns a failed S3 request into an error that keeps the server's own explanation, and says whether a retry can help.

type S3Refusal = {
  readonly status: number;
  readonly xml: XmlElement | undefined;
  /** The bucket's region, if the server names another than the request did. */
  readonly region?: string | undefined;
  readonly retryAfterMs?: number;
};

class TransientError extends PawlError {
  readonly retryAfterMs: number;

  constructor(message: string, retryAfterMs: number, cause?: unknown) {
    super("unavailable", message, { cause });
    this.retryAfterMs = retryAfterMs;
  }
}

const DETAIL_MAX_CHARS = 600;
const hints: ReadonlyMap<string, string> = new Map([
  ["AccessDenied", "check the access key's permissions"],
  ["InvalidAccessKeyId", "check the access key and the endpoint"],
  ["SignatureDoesNotMatch", "check the secret key"],
  ["RequestTimeTooSkewed", "check this machine's clock"],
  ["PermanentRedirect", "check the region"],
  ["NoSuchBucket", "check the bucket's name, or create it"],
  ["InvalidObjectState", "restore the file from its archive first"],
]);
const READ_DENIED = "check the access key's permissions. It also needs s3:ListBucket, or S3 reports a missing file like this";
/** These come with a status in the 400s, but blame the link or another request. */
const TRANSIENT = /^(?:RequestTimeout|IncompleteBody|BadDigest|XAmzContentSHA256Mismatch|OperationAborted|SlowDown)$/;

export function refusalError(action: string, { status, xml, region, retryAfterMs = 0 }: S3Refusal): PawlError {
  const name = childText(xml, "Code");
  const detail = childText(xml, "Message").trim().replace(/\.$/, "");
  const reason = printable(`${name || `HTTP status ${status}`}${detail && `: ${detail}`}`);
  const usual = name === "AccessDenied" && action.startsWith("read ") ? READ_DENIED : hints.get(name);
  const hint = region === undefined ? usual : `the bucket's region is ${printable(region)}, so set --region or AWS_REGION`;
  const message = `can't ${action}: ${reason}${hint === undefined ? "" : `; ${hint}`}`;
  if (name === "InvalidObjectState") return new ArchivedError("config", message);
  if (name === "AccessDenied") return new DeniedError("config", message);
  if (status === 404) return new PawlError("not_found", message);
  if (status === 501) return new DeniedError("unavailable", message);
  // Completing an upload can fail after the status 200 was sent.
  const isTransient = status < 300 || status === 408 || status === 429 || status >= 500 || TRANSIENT.test(name);
  return isTransient ? new TransientError(message, retryAfterMs) : new PawlError("config", message);
}

/** `caAdvice` says how to trust a private CA, which differs between a node and a command. */
function connectionError(action: string, origin: string, error: unknown, caAdvice = "trust its CA"): PawlError {
  if (error instanceof PawlError) return error;
  const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error);
  const failed = (why: string): string => `can't ${action} at ${origin} (${why})`;
  if (error instanceof Error && isUnknownAuthority(error)) {
    return new PawlError("unavailable", `${failed("its certificate isn't from a trusted CA")}; ${caAdvice}`, { cause: error });
  }
  return new TransientError(failed(/wrong version number|packet length too long/.test(reason) ? "it doesn't use TLS" : reason), 0, error);
}

function printable(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, " ").slice(0, DETAIL_MAX_CHARS);
}

// Reads the XML in S3's responses.

/** Returns undefined if the body is empty, too large or not XML. */
async function xmlIn(body: AsyncIterable<Uint8Array>): Promise<XmlElement | undefined> {
  const bytes = await firstBytes(body, storeLimits.s3XmlMaxBytes + 1);
  if (bytes.length > storeLimits.s3XmlMaxBytes) return undefined;
  return orElse(() => parseXml(bytes.toString().trim()).root ?? undefined, undefined);
}

export function childrenOf(parent: XmlElement | undefined, name: string): XmlElement[] {
  return (parent?.children ?? []).filter((child): child is XmlElement => child instanceof XmlElement && child.name === name);
}

export function childText(parent: XmlElement | undefined, name: string): string {
  return childrenOf(parent, name)[0]?.text ?? "";
}
