// One stream to a member (protocol/stream.ts). It keeps the process alive only while a request is open.

import type { Socket } from "node:net";
import WebSocket from "ws";
import { USER_AGENT } from "../../base/user-agent.ts";
import {
  TransportError,
  type StandingCall,
  type Transport,
  type TransportRequest,
  type TransportResponse,
} from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { silenceLimits } from "../../limits/silence.ts";
import { streamLimits } from "../../limits/stream.ts";
import {
  areStreamHeaders,
  EXTENDED_HEADER,
  mayUseStream,
  MORE,
  readStreamMessage,
  STANDING_HEADER,
  STREAM_PATH,
  streamMessage,
  type StreamHeaders,
} from "../../protocol/stream.ts";
import type { System, Timer } from "../../system.ts";
import { abortsOf, bufferedResponse } from "./requests.ts";

/** A stream that `isBulk` carries only large batches. */
export type StreamOptions = {
  readonly server: string;
  readonly authorization: string;
  readonly ca: string | undefined;
  readonly isBulk: boolean;
};

type OpenRequest = {
  /** When it will be overdue, on the stream's clock. */
  dueAtMs: number;
  readonly signal: AbortSignal | undefined;
  readonly giveUp: () => void;
  readonly standing: StandingCall | undefined;
  resolve(response: TransportResponse): void;
  reject(error: TransportError): void;
};

const UNREADABLE = "can't read a message of the stream; is this a Pawl server?";

class MemberStream {
  readonly options: StreamOptions;
  /** A retired stream takes no more requests, and closes after the last response. */
  state: "opening" | "open" | "retired" | "refused" = "opening";
  private readonly system: System;
  private readonly webSocket: WebSocket;
  private readonly open = new Map<number, OpenRequest>();
  private socket: Socket | undefined;
  private timer: Timer | undefined;
  private lastId = 0;
  /** A member of 0.8.0 takes no standing calls and no large batches. */
  private isExtended = false;
  /** Time is counted in ticks, so that a blocked event loop can't make the member look silent. */
  private clockMs = 0;
  private heard = { bytes: 0, atMs: 0 };
  private usedAtMs = 0;
  private pingedAtMs: number | undefined;

  constructor(options: StreamOptions, system: System) {
    const { server, authorization, ca } = options;
    this.options = options;
    this.system = system;
    this.webSocket = new WebSocket(server + STREAM_PATH, {
      ca,
      headers: { authorization, "user-agent": USER_AGENT },
      handshakeTimeout: limits.clientConnectMs,
      maxPayload: limits.clientAnswerMaxBytes,
      perMessageDeflate: false,
      // A mask keeps a web page from choosing the bytes that a proxy sees in clear text. It would cost both ends a pass over each payload.
      generateMask: (mask) => void mask.fill(0),
      finishRequest: (request) => void request.on("socket", (socket) => (this.socket = socket.unref())).end(),
    });
    this.webSocket.on("upgrade", ({ headers }) => (this.isExtended = headers[EXTENDED_HEADER] !== undefined));
    this.webSocket.on("open", () => (this.state = "open"));
    this.webSocket.on("message", (message: Buffer) => this.receive(message));
    this.webSocket.on("error", (error) => this.close(error));
    this.webSocket.on("close", () => this.close());
    this.tick();
  }

  get hasRoom(): boolean {
    if (this.options.isBulk && !this.isExtended) return false;
    return this.state === "open" && this.webSocket.readyState === WebSocket.OPEN && this.open.size < streamLimits.requestsMax;
  }

  get isClosed(): boolean {
    return this.timer === undefined;
  }

  /** Call this only if the stream `hasRoom`. */
  send({ path, headers, body, signal, waitMs = 0, standing: wanted }: TransportRequest): Promise<TransportResponse> {
    return new Promise((resolve, reject) => {
      const id = ++this.lastId;
      const standing = this.isExtended ? wanted : undefined;
      const giveUp = (): void => {
        // No ping would ever show that this connection is dead.
        if (this.options.isBulk) this.state = "retired";
        this.webSocket.send(streamMessage([id]));
        this.fail(id, new Error("no response in time"));
      };
      if (this.open.size === 0) this.socket?.ref();
      this.open.set(id, { dueAtMs: this.clockMs + waitMs, signal, giveUp, standing, resolve, reject });
      abortsOf(signal)?.add(giveUp);
      this.webSocket.send(streamMessage([id, path, ownHeaders(headers, standing)], body));
      standing?.opened((part) => this.open.has(id) && this.webSocket.send(streamMessage([id, MORE], part)));
    });
  }

  private receive(message: Buffer): void {
    const { head: [id, status, headers] = [0], body } = readStreamMessage(message) ?? {};
    if (body !== undefined && status === MORE) return this.receivePart(id, body);
    if (body === undefined || typeof status !== "number" || !areStreamHeaders(headers)) return this.close(new Error(UNREADABLE));
    // Behind a load balancer, only a new connection reaches another member.
    if (status === 503 || headers["connection"] === "close") this.state = "retired";
    this.end(id)?.resolve(bufferedResponse(status, headers, body, true));
  }

  private receivePart(id: number, body: Buffer): void {
    try {
      const request = this.open.get(id);
      if (request?.standing === undefined) return;
      request.dueAtMs = this.clockMs + request.standing.quietMs;
      request.standing.replied(body.toString());
    } catch (error) {
      if (!(error instanceof TransportError)) throw error;
      this.close(new Error(UNREADABLE));
    }
  }

  private end(id: number): OpenRequest | undefined {
    const request = this.open.get(id);
    if (request === undefined) return undefined;
    this.open.delete(id);
    abortsOf(request.signal)?.delete(request.giveUp);
    this.usedAtMs = this.clockMs;
    if (this.open.size === 0) this.socket?.unref();
    if (this.state === "retired") this.retire();
    return request;
  }

  private fail(id: number, error: Error): void {
    this.end(id)?.reject(new TransportError(`${this.options.server}: ${error.message}`, true, error));
  }

  private tick(): void {
    this.timer = this.system.after(silenceLimits.tickMs, () => {
      this.clockMs += silenceLimits.tickMs;
      this.tick();
      this.watch();
    });
    this.timer.unref?.();
  }

  /** A check over HTTP can't tell that this one connection is dead, so the member is also pinged here, unless that waits behind batches. */
  private watch(): void {
    const { clockMs, open } = this;
    const bytes = this.socket?.bytesRead ?? 0;
    if (bytes !== this.heard.bytes) [this.heard, this.pingedAtMs] = [{ bytes, atMs: clockMs }, undefined];
    if (open.size === 0 && clockMs - this.usedAtMs >= streamLimits.idleMs) return this.close();
    if (clockMs - (this.pingedAtMs ?? clockMs) >= streamLimits.pingMs) return this.close(new Error("no response in time"));
    for (const { dueAtMs, giveUp } of open.values()) {
      if (clockMs - dueAtMs >= limits.clientTimeoutMs) giveUp();
      else if (this.options.isBulk) continue;
      else if (this.pingedAtMs === undefined && clockMs - Math.max(dueAtMs, this.heard.atMs) >= silenceLimits.overdueMs) {
        this.pingedAtMs = clockMs;
        this.webSocket.ping();
      }
    }
  }

  retire(): void {
    if (this.open.size === 0) this.close();
    else this.state = "retired";
  }

  close(error = new Error("the connection closed before the response was complete")): void {
    if (this.timer === undefined) return;
    this.timer.cancel();
    this.timer = undefined;
    // A server that is restarting hasn't refused the upgrade.
    this.state = this.state === "opening" && (error as NodeJS.ErrnoException).code !== "ECONNREFUSED" ? "refused" : "retired";
    for (const id of this.open.keys()) this.fail(id, error);
    this.webSocket.terminate();
  }
}

/** The upgrade had the token, and each route of a stream takes one type of body. */
function ownHeaders(headers: StreamHeaders, standing: StandingCall | undefined): StreamHeaders {
  const own: Record<string, string> = standing ? { [STANDING_HEADER]: String(standing.quietMs) } : {};
  for (const name in headers) if (name !== "authorization" && name !== "content-type") own[name] = headers[name] as string;
  return own;
}

// Sends a busy caller's requests over a stream. Any request can go over HTTP instead, and does until the stream is open.

type Member = { stream: MemberStream | undefined; requests: number; refusedAtMs: number };

export function withStreams(http: Transport, ca: string | undefined, system: System): Transport {
  const members = new Map<string, Member>();
  const retired = new Set<MemberStream>();
  const streamFor = ({ server, headers: { authorization = "" } }: TransportRequest, isBulk: boolean): MemberStream | undefined => {
    const key = isBulk ? `${server} bulk` : server;
    const member = members.get(key) ?? { stream: undefined, requests: 0, refusedAtMs: Number.NEGATIVE_INFINITY };
    members.set(key, member);
    const { stream } = member;
    if (stream?.state === "opening" || (stream?.state === "open" && stream.options.authorization === authorization)) return stream;
    if (stream !== undefined) {
      if (stream.state === "refused") member.refusedAtMs = system.monotonicMs();
      for (const each of retired) if (each.isClosed) retired.delete(each);
      retired.add(stream);
      stream.retire();
      [member.stream, member.requests] = [undefined, 0];
    }
    const mayUpgrade = system.monotonicMs() - member.refusedAtMs >= streamLimits.upgradePauseMs;
    if (++member.requests >= streamLimits.requestsBeforeUpgrade && mayUpgrade) {
      member.stream = new MemberStream({ server, authorization, ca, isBulk }, system);
    }
    return undefined;
  };
  return {
    send(request) {
      const bytes = Buffer.byteLength(request.body ?? "");
      const stream = fitsStream(request, bytes) ? streamFor(request, bytes > streamLimits.bodyMaxBytes) : undefined;
      return stream?.hasRoom === true ? stream.send(request) : http.send(request);
    },
    close() {
      for (const stream of [...retired, ...[...members.values()].map((member) => member.stream)]) stream?.close();
      return http.close();
    },
  };
}

function fitsStream({ method, path, signal }: TransportRequest, bytes: number): boolean {
  const maxBytes = path.startsWith("/api/v1/jobs/batch") ? streamLimits.batchMaxBytes : streamLimits.bodyMaxBytes;
  return method === "POST" && signal?.aborted !== true && mayUseStream(path) && bytes <= maxBytes;
}
