// Connections for http jobs: keep-alive connections that carry one request at a time, and single-use ones.
// (C1) A single-use connection dials only once, so undici can't resend a request that it believes was never sent (H6j).
// (C2) A keep-alive connection tracks whether its current request received any bytes.
// (C3) Beyond limits.connectionsAtOnce per origin, requests queue for a freed or new connection, whichever comes first. Each event loop
//      turn serves at least limits.requestsPerTurn of them, so none waits for another's response.

import type { Socket } from "node:net";
import { Client, type buildConnector } from "undici";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** undici's timeouts are disabled, so only the attempt's signal can time out a request. */
const common = { allowH2: false, headersTimeout: 0, bodyTimeout: 0, connectTimeout: 0 } as const;

/** A shared reason for destroying a client. Without it, undici would create an error and stack trace every time. */
export const unneeded = new Error("the connection is no longer needed");

export class KeptConnection {
  readonly client: Client;
  /** The latest socket, which may have closed. */
  private socket: Socket | undefined;
  /** The socket that the current request found open, and how much had been read from it by then. */
  private reused: Socket | undefined;
  private readBytes = 0;

  constructor(origin: string, connect: buildConnector.connector) {
    const noting: buildConnector.connector = (target, callback) =>
      connect(target, (...answer) => {
        this.socket = answer[1] ?? undefined;
        callback(...answer);
      });
    this.client = new Client(origin, { ...common, pipelining: 1, connect: noting });
  }

  get isOpen(): boolean {
    return this.socket?.destroyed === false;
  }

  reuse(): this {
    this.reused = this.socket;
    this.readBytes = this.socket?.bytesRead ?? 0;
    return this;
  }

  /** Whether the request was sent on a reused socket that closed before any response bytes arrived (C2). */
  get wasFutile(): boolean {
    const { socket } = this;
    return socket !== undefined && socket === this.reused && socket.destroyed && socket.bytesRead === this.readBytes;
  }
}

type Waiting = { readonly signal: AbortSignal; readonly use: (connection: KeptConnection) => void };

/** The connections to one origin, and the requests that wait for one. */
type Line = {
  readonly origin: string;
  readonly all: Set<KeptConnection>;
  /** Used last in, first out, so that surplus connections time out. */
  readonly idle: KeptConnection[];
  readonly waiting: Waiting[];
  /** Requests dequeued in this event loop turn. */
  served: number;
  isTurnDue: boolean;
};

/** Replaces undici's pool, which scans all connections on every request and opens a new one whenever none is free. */
export class KeptConnections {
  private readonly system: System;
  private readonly connect: buildConnector.connector;
  private readonly lines = new Map<string, Line>();
  private isClosed = false;

  constructor(system: System, connect: buildConnector.connector) {
    this.system = system;
    this.connect = connect;
  }

  /** Calls `use` now or later (C3), unless aborted first. `use` must send one request, and call `discard()` if it is cut off. */
  lend(origin: string, signal: AbortSignal, use: Waiting["use"]): void {
    const line = this.lines.get(origin) ?? this.newLine(origin);
    const idle = line.idle.pop();
    if (idle !== undefined) return use(idle.reuse());
    if (line.all.size < limits.connectionsAtOnce && line.waiting.length === 0) return use(this.newConnection(line));
    line.waiting.push({ signal, use });
    this.serveSoon(line);
  }

  discard(origin: string, connection: KeptConnection): void {
    const line = this.lines.get(origin);
    if (line?.all.delete(connection) !== true) return;
    void connection.client.destroy(unneeded);
    const at = line.idle.indexOf(connection);
    if (at >= 0) line.idle.splice(at, 1);
    this.forgetIfUnused(line);
  }

  /** In-flight requests fail with `reason`, and later ones fail immediately. */
  close(reason: Error): void {
    this.isClosed = true;
    for (const { all } of this.lines.values()) for (const { client } of all) void client.destroy(reason);
  }

  private newLine(origin: string): Line {
    const line: Line = { origin, all: new Set(), idle: [], waiting: [], served: 0, isTurnDue: false };
    this.lines.set(origin, line);
    return line;
  }

  private forgetIfUnused(line: Line): void {
    if (line.all.size === 0 && !line.isTurnDue) this.lines.delete(line.origin);
  }

  private newConnection(line: Line): KeptConnection {
    const connection = new KeptConnection(line.origin, this.connect);
    const { client } = connection;
    line.all.add(connection);
    client.on("drain", () => this.release(line, connection));
    client.on("disconnect", () => {
      // If a request is still unsent, undici reconnects.
      if (client.stats.size === 0) this.discard(line.origin, connection);
    });
    if (this.isClosed) void client.destroy(unneeded);
    return connection;
  }

  private release(line: Line, connection: KeptConnection): void {
    if (!connection.isOpen) return this.discard(line.origin, connection);
    const next = nextOf(line);
    if (next === undefined) line.idle.push(connection);
    else next.use(connection.reuse());
  }

  private serveSoon(line: Line): void {
    if (line.isTurnDue) return;
    line.isTurnDue = true;
    line.served = 0;
    this.system.soon(() => {
      while (line.served < limits.requestsPerTurn && line.waiting.length > 0) nextOf(line)?.use(this.newConnection(line));
      line.isTurnDue = false;
      if (line.waiting.length > 0) this.serveSoon(line);
      else this.forgetIfUnused(line);
    });
  }
}

function nextOf(line: Line): Waiting | undefined {
  let next = line.waiting.shift();
  while (next?.signal.aborted === true) next = line.waiting.shift();
  line.served++;
  return next;
}

/** Creates a connection for a single request (C1). The caller must destroy it afterwards. */
export function singleConnection(origin: string, connect: buildConnector.connector): Client {
  let dialled = false;
  return new Client(origin, {
    ...common,
    pipelining: 0,
    connect(target: buildConnector.Options, callback: buildConnector.Callback) {
      const lost = new Error("the connection was lost, and this request won't be resent");
      if (dialled) return queueMicrotask(() => callback(lost, null));
      dialled = true;
      connect(target, callback);
    },
  });
}
