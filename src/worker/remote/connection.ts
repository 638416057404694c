// Keeps a worker connected to a cluster member. The worker tries the configured servers in turn, and then the servers that it learned from
// the cluster. It gives up only if it is permanently rejected.
// (L2) After a temporary rejection (name taken, cluster full), the worker retries more slowly and warns once.
// (L3) Members remembered from before a restart may belong to another cluster by now. They are tried only after every configured server,
//      and their rejection is never permanent.
// (L4) While a member is slow to accept a connection, the worker dials the next one too, and keeps the first that opens.

import type { Readable } from "node:stream";
import { WebSocket, type ClientOptions } from "ws";
import { backoffMs } from "../../base/backoff.ts";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { WorkerOffer } from "../../jobs/attach.ts";
import { maxStateVersion } from "../../jobs/versions.ts";
import { USER_AGENT } from "../../base/user-agent.ts";
import { limits } from "../../limits.ts";
import { silenceLimits } from "../../limits/silence.ts";
import type { System, Timer } from "../../system.ts";
import { UPGRADE_DROPPED, type AttachRefusal, type WorkerFrame } from "./messages.ts";
import { OFFER_HEADER, SHELL_USER_HEADER, STATE_VERSION_HEADER } from "./older-workers.ts";
import { encodeWorkerFrames } from "./wire.ts";
import { bootId } from "../../base/bootid.ts";
import { orElse } from "../../base/values.ts";

export type MemberConnectionOptions = {
  readonly servers: readonly string[];
  /** The members' URLs from before a restart (L3). */
  readonly remembered?: readonly string[];
  /** Called for each connection, since the token may be rotated. */
  readonly token: () => string;
  /** CA certificates (PEM) for verifying the cluster's certificate. */
  readonly ca: string | undefined;
  readonly system: System;
  /** Returns the worker's pool and the job types that it can't run at the moment. Called for each connection. */
  readonly offer?: () => Pick<WorkerOffer, "pool" | "withdrawn">;
  readonly shellUser?: string | undefined;
  /** Lets tests substitute a fake connection. */
  readonly dial?: ((url: URL, options: ClientOptions) => Socket) | undefined;
};

/** The HTTP response of a server that refuses the WebSocket upgrade. */
type UpgradeResponse = Readable & { readonly statusCode?: number | undefined };

export interface Socket {
  readonly readyState: number;
  on(event: "open" | "close", listener: () => void): unknown;
  on(event: "pong", listener: (data?: Buffer) => void): unknown;
  on(event: "message", listener: (data: Buffer) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "unexpected-response", listener: (request: unknown, response: UpgradeResponse) => void): unknown;
  once(event: "close", listener: () => void): unknown;
  send(data: Uint8Array): void;
  ping(data?: string): void;
  close(): void;
  terminate(): void;
}

export interface MemberConnectionListener {
  connected(server: string): void;
  disconnected(): void;
  received(data: Uint8Array): void;
  /** The member has processed everything sent before the last ping. */
  answered?(): void;
  checked?(): void;
  learned?(urls: readonly string[]): void;
  failed(error: PawlError): void;
  warn(text: string): void;
}

const WARNINGS_MAX = 16;
/** A pong repeats the data of its ping. */
const CHECK = "check";
const PATH = "/api/v1/workers/connect";

export class MemberConnection {
  private readonly options: MemberConnectionOptions;
  private readonly user: MemberConnectionListener;
  private readonly bootId = bootId() ?? "";
  private told: readonly string[] = [];
  private remembered: readonly string[];
  private isTryingRemembered = false;
  private dials = 0;
  private socket: Socket | undefined;
  /** Earlier connections that haven't opened yet (L4). */
  private readonly slow = new Set<Socket>();
  private next = 0;
  private retries = 0;
  private timer: Timer | undefined;
  private isClosed = false;
  /** Warnings logged since the worker last attached (L2). */
  private readonly warned = new Set<string>();

  constructor(options: MemberConnectionOptions, user: MemberConnectionListener) {
    this.options = options;
    this.user = user;
    this.remembered = (options.remembered ?? []).filter((url) => !options.servers.includes(url));
    this.next = Math.floor(options.system.random() * options.servers.length);
  }

  /** Records the members' addresses. An address without a URL scheme uses the scheme of the first configured server. */
  learn(servers: readonly string[]): void {
    const { protocol } = new URL(this.options.servers[0] as string);
    // Ignore an empty list, which a member sends behind a proxy, and may send just after it starts.
    if (servers.length > 0) this.told = servers.map((server) => (server.includes("://") ? server : `${protocol}//${server}`));
    else if (this.isTryingRemembered) this.told = this.remembered;
    this.remembered = [];
    this.user.learned?.(this.told);
    this.retries = 0;
    this.warned.clear();
  }

  connect(): void {
    if (this.isClosed) return;
    const remembered = this.dials++ < this.options.servers.length ? [] : this.remembered;
    const servers = [...new Set([...this.options.servers, ...this.told, ...remembered])];
    const server = servers[this.next++ % servers.length] as string;
    this.isTryingRemembered = remembered.includes(server);
    const { ca, dial = (url, options) => new WebSocket(url, options) } = this.options;
    let socket: Socket;
    try {
      socket = dial(new URL(PATH, server.replace(/^http/, "ws")), {
        headers: {
          authorization: `Bearer ${this.options.token()}`,
          "user-agent": USER_AGENT,
          [STATE_VERSION_HEADER]: String(maxStateVersion),
          "pawl-boot-id": this.bootId,
          [OFFER_HEADER]: JSON.stringify(this.options.offer?.() ?? {}),
          [SHELL_USER_HEADER]: encodeURIComponent(this.options.shellUser ?? ""),
        },
        perMessageDeflate: false,
        maxPayload: limits.memberFrameMaxBytes,
        handshakeTimeout: limits.workerWelcomeMs,
        ...(ca === undefined ? {} : { ca }),
      });
    } catch (error) {
      return this.later(server, messageOf(error));
    }
    this.socket = socket;
    const { isTryingRemembered } = this;
    this.timer = this.options.system.after(silenceLimits.nextDialMs, () => this.dialNext(socket));
    socket.on("open", () => {
      if (this.socket !== socket && !this.slow.has(socket)) return;
      this.keepOnly(socket);
      this.isTryingRemembered = isTryingRemembered;
      this.user.connected(server);
    });
    socket.on("message", (data: Buffer) => this.socket === socket && this.user.received(data));
    socket.on("pong", (data) => this.socket === socket && (String(data) === CHECK ? this.user.checked?.() : this.user.answered?.()));
    socket.on("unexpected-response", (_, response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("end", () => {
        if (this.slow.has(socket)) {
          this.keepOnly(socket);
          this.isTryingRemembered = isTryingRemembered;
        }
        if (this.socket === socket) this.answered(server, response.statusCode ?? 0, Buffer.concat(chunks).toString());
        // A proxy may keep the connection open.
        socket.terminate();
      });
      response.on("error", () => this.lost(socket, server, "the response was cut off"));
    });
    socket.on("error", (error) => this.lost(socket, server, error.message));
    socket.on("close", () => this.lost(socket, server, ""));
  }

  private dialNext(socket: Socket): void {
    if (this.socket !== socket || this.slow.size + 1 >= silenceLimits.dialsMax) return;
    this.slow.add(socket);
    this.connect();
  }

  private keepOnly(kept: Socket | undefined): void {
    const others = [...this.slow, this.socket].filter((socket) => socket !== kept);
    this.timer?.cancel();
    this.slow.clear();
    this.socket = kept;
    for (const socket of others) socket?.terminate();
  }

  private answered(server: string, status: number, body: string): void {
    const { type, detail = `status ${status}` } = orElse(() => JSON.parse(body) as Partial<Record<string, string>> | null, null) ?? {};
    // Only Pawl speaks for a token. A proxy's refusal may pass.
    if ((status === 401 || status === 403) && String(type).startsWith("urn:pawl:problem:") && !this.isTryingRemembered) {
      void this.close();
      return this.user.failed(new PawlError(status === 401 ? "unauthorized" : "forbidden", `${server}: ${detail}`));
    }
    this.later(server, status === 426 ? UPGRADE_DROPPED : detail);
  }

  private lost(socket: Socket, server: string, why: string): void {
    if (this.slow.delete(socket)) this.warnOnce(server, why);
    if (this.socket !== socket) return;
    this.socket = undefined;
    this.user.disconnected();
    this.later(server, why);
  }

  private warnOnce(server: string, why: string): void {
    if (why === "" || this.warned.has(why) || this.warned.size >= WARNINGS_MAX) return;
    this.user.warn(`${server}: ${why}; retrying`);
    this.warned.add(why);
  }

  private later(server: string, why: string): void {
    this.socket = undefined;
    if (this.isClosed) return;
    this.warnOnce(server, why);
    this.timer?.cancel();
    const delayMs = backoffMs(this.retries++, limits.workerReconnectMinMs, limits.workerReconnectMaxMs, this.options.system.random());
    this.timer = this.options.system.after(delayMs, () => this.connect());
  }

  /** Gives up if the hello was invalid, and otherwise retries slowly (L2). */
  refused({ code, text }: AttachRefusal): void {
    if (code === "invalid") {
      void this.close();
      return this.user.failed(new PawlError(code, text));
    }
    this.retries = Math.floor(Math.log2(limits.workerReconnectMaxMs / limits.workerReconnectMinMs));
    const { socket } = this;
    this.socket = undefined;
    socket?.close();
    this.user.disconnected();
    this.later("the cluster", text);
  }

  leaveMember(why = "it stopped responding"): void {
    const { socket } = this;
    this.socket = undefined;
    socket?.terminate();
    this.user.disconnected();
    this.later("the member", why);
  }

  get isOpen(): boolean {
    return this.socket?.readyState === WebSocket.OPEN;
  }

  send(frame: WorkerFrame): void {
    if (this.isOpen) for (const bytes of encodeWorkerFrames(frame)) this.socket?.send(bytes);
  }

  /** The member responds with a pong unless the connection closes first. */
  ping(): void {
    if (this.isOpen) this.socket?.ping();
  }

  check(): void {
    if (this.isOpen) this.socket?.ping(CHECK);
  }

  /** Resolves once pending frames have been sent and the socket has closed. */
  close(): Promise<void> {
    this.isClosed = true;
    const { socket } = this;
    this.keepOnly(socket);
    this.socket = undefined;
    if (socket === undefined || socket.readyState === WebSocket.CLOSED) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.options.system.after(limits.workerReconnectMaxMs, () => {
        socket.terminate();
        resolve();
      });
      socket.once("close", () => {
        timer.cancel();
        resolve();
      });
      socket.close();
    });
  }
}
