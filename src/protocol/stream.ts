// The stream: a WebSocket that carries requests of the HTTP API and their responses, for less than HTTP costs. Each message is a line of
// JSON, and then the body. A response is the one that the HTTP route would give.
// A worker's call can also stand: until its response, either side may send more parts of it.

import { memoized } from "../base/kept.ts";
import { RecentTexts } from "../base/recent-texts.ts";

export const STREAM_PATH = "/api/v1/stream";
/** Of a follower's response to a request that may use the stream: the leader's id. */
export const LEADER_HEADER = "pawl-leader";

/** In the response to the upgrade: the member takes standing calls and large batches. */
export const EXTENDED_HEADER = "pawl-stream-extended";
/** Of a request that asks to stand: for how many milliseconds either side may be quiet once it has had a reply. */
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
const LIST = 0x5b;
const ZERO = 0x30;
const ID_MAX_DIGITS = 15;
const COMMA = 0x2c;
const SHARED_HEAD_MAX_BYTES = 1_024;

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

type StreamMessage = { readonly head: readonly [number, ...unknown[]]; readonly body: Buffer };

const recentEnds = new RecentTexts();
const restOf = memoized(64, (text) => JSON.parse(`[${text}`) as readonly unknown[]);

/** Undefined unless the message starts with a list that starts with an id. The head of a response is shared, so don't change it. */
export function readStreamMessage(message: Buffer): StreamMessage | undefined {
  let [id, at] = [0, 1];
  for (; at <= ID_MAX_DIGITS && isDigit(message[at]); at++) id = 10 * id + (message[at] as number) - ZERO;
  const end = message.indexOf(NEWLINE, at);
  if (message[0] !== LIST || at === 1 || end < 0) return undefined;
  const body = message.subarray(end + 1);
  try {
    // Only requests differ beyond their ids. Theirs go on with a path, and are changed by the member.
    const isRepeated = message[at] === COMMA && (isDigit(message[at + 1]) || end === at + `,"${MORE}"]`.length);
    if (isRepeated && end <= SHARED_HEAD_MAX_BYTES) return { head: [id, ...restOf(recentEnds.of(message, at + 1, end))], body };
    const head = JSON.parse(message.toString("utf8", 0, end)) as [number];
    return Number.isSafeInteger(head[0]) ? { head, body } : undefined;
  } catch {
    return undefined;
  }
}

function isDigit(byte = 0): boolean {
  return byte >= ZERO && byte <= ZERO + 9;
}

export function areStreamHeaders(value: unknown): value is StreamHeaders {
  if (typeof value !== "object" || value === null) return false;
  for (const name in value) if (typeof (value as Record<string, unknown>)[name] !== "string") return false;
  return true;
}
