// The stream: a WebSocket that carries requests of the HTTP API and their responses, for less than HTTP costs. Each message is a line of
// JSON, and then the body. A response is the one that the HTTP route would give.
// A worker's call can also stand: until its response, either side may send more parts of it.

export const STREAM_PATH = "/api/v1/stream";
/** Of a follower's response to a request that may use the stream: the leader's id. */
export const LEADER_HEADER = "pawl-leader";

/** In the response to the upgrade: the member takes standing calls and large batches. */
export const EXTENDED_HEADER = "pawl-stream-extended";
/** Of a request that asks to stand. */
export const STANDING_HEADER = "pawl-standing";
export const MORE = "more";

export type StreamHeaders = Readonly<Record<string, string>>;
/** Every request is a POST. Its id alone says that the caller has stopped waiting. */
export type StreamRequestHead = readonly [id: number, url: string, headers: StreamHeaders] | readonly [id: number];
export type StreamResponseHead = readonly [id: number, status: number, headers: StreamHeaders];
/** A further part of a standing call: results from the worker, or an interim reply from the member. */
export type StreamPartHead = readonly [id: number, more: typeof MORE];

/** The routes that a job passes through: enqueues, a worker's calls, waits for results, and signals. */
const ROUTES = /^\/api\/v1\/(?:jobs|jobs\/batch|results|workers\/[^/?]+\/take|(?:jobs|executions)\/[^/?]+\/signal)(?:\?|$)/;
const NEWLINE = 0x0a;

export function mayUseStream(url: string): boolean {
  return ROUTES.test(url);
}

export function streamMessage(head: StreamRequestHead | StreamResponseHead | StreamPartHead, body: string | Uint8Array = ""): Buffer {
  const line = head[1] === MORE ? `[${head[0]},"${MORE}"]\n` : `${JSON.stringify(head)}\n`;
  if (typeof body === "string") return Buffer.from(line + body);
  const lineBytes = Buffer.byteLength(line);
  const message = Buffer.allocUnsafe(lineBytes + body.length);
  message.write(line);
  message.set(body, lineBytes);
  return message;
}

/** Undefined unless the message starts with a list that starts with an id. */
export function readStreamMessage(message: Buffer): { readonly head: readonly [number, ...unknown[]]; readonly body: Buffer } | undefined {
  const end = message.indexOf(NEWLINE);
  try {
    const head: unknown = JSON.parse(message.toString("utf8", 0, end));
    if (!Array.isArray(head) || !Number.isSafeInteger(head[0])) return undefined;
    return { head: head as [number, ...unknown[]], body: message.subarray(end + 1) };
  } catch {
    return undefined;
  }
}

export function areStreamHeaders(value: unknown): value is StreamHeaders {
  if (typeof value !== "object" || value === null) return false;
  for (const name in value) if (typeof (value as Record<string, unknown>)[name] !== "string") return false;
  return true;
}
