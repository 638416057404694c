// Owns: the connections that requests of http jobs leave on: kept ones, which one request at a time uses, and those for one request alone.
// Dialling and what may be reached is guard.ts's business.
// (C1) A connection for one request dials once: undici dials again for what it believes unsent, this one cannot (H6j).
// (C2) Of a request that left on a kept connection it is known whether anything came back on it.
// (C3) Beyond limits.connectionsAtOnce to one origin, requests queue for whichever comes first: a connection that is free again, or a new
//      one. Each turn of the event loop serves at least limits.requestsPerTurn of them, so none waits for the answer to another.

import type { Socket } from "node:net";
import { Client, type buildConnector } from "undici";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** undici's own timers are off: the attempt's signal is the only clock. */
const common = { allowH2: false, headersTimeout: 0, bodyTimeout: 0, connectTimeout: 0 } as const;

/** Why a client is destroyed. Nobody reads it, and without it undici would make an error with a stack trace each time. */
export const unneeded = new Error("the connection is no longer needed");

/** A connection that serves one request after another. */
export class KeptConnection {
  readonly client: Client;
  /** The newest one; it may have ended. */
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

  /** Whether the request left on a socket that others had used before, which then ended without a byte of an answer (C2). */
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
  /** The last one is taken first, so that surplus connections time out. */
  readonly idle: KeptConnection[];
  readonly waiting: Waiting[];
  /** Requests that have left the queue in this turn. */
  served: number;
  isTurnDue: boolean;
};

/** undici's own pool searches all its connections for every request, and opens one for every request that finds none free. */
export class KeptConnections {
  private readonly system: System;
  private readonly connect: buildConnector.connector;
  private readonly lines = new Map<string, Line>();
  private isClosed = false;

  constructor(system: System, connect: buildConnector.connector) {
    this.system = system;
    this.connect = connect;
  }

  /** Calls `use`, now or later (C3), unless the signal aborts first. It must send one request, and `discard()` if that breaks off. */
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

  /** Requests under way fail with `reason`, and later ones fail at once. */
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
      // With a request that hasn't left yet, undici dials again.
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

/** A new connection for one request (C1). To be destroyed after it. */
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
