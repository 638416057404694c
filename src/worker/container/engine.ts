// A client for the Docker Engine API on the Unix socket of the local Docker or Podman.
// (N1) Each request opens its own connection. The engine could close a reused connection, causing a request to be lost or sent twice.
// (N2) Every request has a timeout, except "pull", "attach" and "wait", which last as long as the work does.

import { Agent, request, type Dispatcher } from "undici";
import { firstBytes } from "../../base/outgoing-http.ts";
import { orElse } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** The preferred API version. If the engine doesn't support it, the closest supported version is used. */
const API_MINOR_PREFERRED = 44;
const API_MINOR_MIN = 40;

export class EngineError extends Error {
  readonly status: number;

  constructor(status: number, reason: string) {
    super(reason);
    this.status = status;
  }
}

/** Whether a request failed because the engine is gone or hung, as opposed to rejecting it. */
export function isOutage(error: unknown): boolean {
  return error instanceof EngineError ? error.status === 504 : !(error instanceof SyntaxError);
}

/** Whether a request certainly never reached the engine. */
export function wasNeverSent(error: unknown): boolean {
  return error instanceof Error && "syscall" in error && error.syscall === "connect";
}

export type EngineRequest = {
  readonly method?: "GET" | "POST" | "PUT" | "DELETE";
  readonly query?: Readonly<Record<string, string>>;
  /** An object is sent as JSON, bytes as a tar archive. */
  readonly body?: object | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
};

export class Engine {
  readonly socket: string;
  isPodman = false;
  /** Whether the last ping failed because this user may not open the socket. */
  isDenied = false;
  private readonly system: System;
  private readonly agent: Agent;
  private version = "";

  constructor(socket: string, system: System) {
    this.socket = socket;
    this.system = system;
    // `pipelining: 0` disables keep-alive (N1).
    this.agent = new Agent({ connect: { socketPath: socket }, pipelining: 0, headersTimeout: 0, bodyTimeout: 0, allowH2: false });
  }

  /** Pings the engine and negotiates the API version. Returns whether the engine is usable. */
  async answers(timeoutMs: number = limits.engineHelloMs): Promise<boolean> {
    try {
      return await this.bounded(timeoutMs, async (signal) => {
        const { statusCode, headers, body } = await this.send("/_ping", { signal });
        await body.dump();
        this.isDenied = false;
        if (statusCode !== 200) return false;
        this.isPodman = "libpod-api-version" in headers;
        const minor = minorOf(headers["api-version"]);
        this.version = `/v1.${minor <= API_MINOR_PREFERRED ? minor : Math.max(API_MINOR_PREFERRED, await this.oldestMinor(signal))}`;
        return minor >= API_MINOR_MIN;
      });
    } catch (error) {
      this.isDenied = (error as NodeJS.ErrnoException).code === "EACCES";
      return false;
    }
  }

  private async oldestMinor(signal: AbortSignal): Promise<number> {
    const text = await readText((await this.send("/version", { signal })).body);
    // Use a regex instead of JSON.parse, because a proxy in front of the socket may send an error that isn't JSON.
    return minorOf(/"MinAPIVersion"\s*:\s*"([^"]*)"/.exec(text)?.[1]);
  }

  /** Returns the JSON response to a short request, or undefined if it is empty. Throws EngineError or an undici error. */
  ask(path: string, ask: EngineRequest = {}): Promise<unknown> {
    return this.bounded(limits.engineAnswerMs, async (signal) => {
      const text = await readText(await this.stream(path, { ...ask, signal }));
      return text === "" ? undefined : (JSON.parse(text) as unknown);
    });
  }

  /** Streams the response until `signal` aborts. Throws EngineError or an undici error. */
  async stream(path: string, ask: EngineRequest): Promise<AsyncIterable<Uint8Array>> {
    const { statusCode, body } = await this.send(this.version + path, ask);
    if (statusCode < 400) return body;
    const text = await readText(body);
    throw new EngineError(statusCode, parseErrorMessage(text));
  }

  /** Reads the start of a response, stopping as soon as at least `maxBytes` have arrived. */
  beginningOf(path: string, ask: EngineRequest, maxBytes: number): Promise<Buffer> {
    return this.bounded(limits.engineAnswerMs, async (signal) => firstBytes(await this.stream(path, { ...ask, signal }), maxBytes));
  }

  private send(path: string, { method = "GET", query = {}, body, headers = {}, signal }: EngineRequest): Promise<Dispatcher.ResponseData> {
    const url = `http://localhost${path}?${new URLSearchParams(query).toString()}`;
    const isArchive = body instanceof Uint8Array;
    return request(url, {
      dispatcher: this.agent,
      method,
      signal: signal ?? null,
      body: body === undefined || isArchive ? (body ?? null) : JSON.stringify(body),
      headers: { ...headers, ...(body !== undefined && { "content-type": isArchive ? "application/x-tar" : "application/json" }) },
    });
  }

  /** Runs `action` with a timeout (N2). */
  private async bounded<T>(timeoutMs: number, action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const controller = new AbortController();
    const timer = this.system.after(timeoutMs, () => controller.abort(new EngineError(504, `no response within ${timeoutMs / 1_000} s`)));
    try {
      return await action(controller.signal);
    } finally {
      timer.cancel();
    }
  }
}

function minorOf(version: string | readonly string[] | undefined): number {
  return Number(/^1\.(\d+)$/.exec(String(version))?.[1] ?? API_MINOR_MIN);
}

export async function read(response: AsyncIterable<Uint8Array>, onChunk: (chunk: Uint8Array) => void): Promise<void> {
  for await (const chunk of response) onChunk(chunk);
}

export async function* linesOf(response: AsyncIterable<Uint8Array>): AsyncIterable<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of response) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > limits.engineAnswerMaxBytes) throw new EngineError(502, "the response is too large");
    yield* lines;
  }
  yield rest;
}

async function readText(body: AsyncIterable<Uint8Array>): Promise<string> {
  const bytes = await firstBytes(body, limits.engineAnswerMaxBytes + 1);
  if (bytes.length > limits.engineAnswerMaxBytes) throw new EngineError(502, "the response is too large");
  return bytes.toString();
}

/** Engine errors have the form {"message": "..."}. */
function parseErrorMessage(text: string): string {
  const message = orElse(() => (JSON.parse(text) as { readonly message?: unknown }).message, undefined);
  return typeof message === "string" ? message : text;
}
