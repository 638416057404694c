// Limits the connections on the API and peer ports. Each server sets its own request timeouts.
// (N1) At the limit, the connection that has been idle longest is closed. If none is idle, or unauthenticated ones hold a quarter of the
//      room, the oldest of those is closed instead. Requests in progress leave limits.connectionsSpare places, so a probe always gets one.
// (N2) One address can hold up to limits.silentPerAddressMax unauthenticated connections. A new connection gets a grace period to
//      authenticate, so that many clients starting at once don't look like a flood. Trusted proxies are exempt.
// (N3) Worker connections are counted separately, up to limits.workerConnectionsMax, so they never crowd out clients. So are
//      connections while they wait for a result, up to limits.resultWaitsMax.

import type { Socket } from "node:net";
import { MINUTE_MS } from "../base/duration.ts";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";

/** Identifies a connection. The TLS socket and the underlying TCP socket report the same values. */
type Peer = { readonly remoteAddress?: string | undefined; readonly remotePort?: number | undefined };
type Server = { maxConnections: number; on(event: "connection", listener: (socket: Socket) => void): unknown };
type Response = { on(event: "close", listener: () => void): unknown };
type Proxies = { has(address: string): boolean };
/** Every open connection is in one group. Each group is ordered by when its connections entered it. */
type Group = Set<OpenConnection>;
type OpenConnection = {
  readonly key: string;
  readonly socket: Socket;
  readonly sinceMs: number;
  readonly address: string;
  /** Undefined once it is closed. */
  group: Group | undefined;
  requests: number;
};

export type ConnectionUse = { readonly open: number; readonly busy: number; readonly max: number; readonly evicted: number };

export function boundConnections(server: Server, system: System, max: number = limits.connectionsMax, proxies?: Proxies): Connections {
  return new Connections(server, system, max, proxies);
}

export class Connections {
  /** Called when a connection is closed for lack of room, at most once a minute. */
  onFull: ((use: ConnectionUse) => void) | undefined;
  private readonly server: Server;
  private readonly system: System;
  private readonly max: number;
  private readonly byPeer = new Map<string, OpenConnection>();
  private readonly anonymous: Group = new Set();
  private readonly idle: Group = new Set();
  private readonly busy: Group = new Set();
  private readonly workers: Group = new Set();
  private readonly waiters: Group = new Set();
  private readonly anonymousByAddress = new Map<string, Group>();
  private evicted = 0;
  private reportedAtMs = -Infinity;

  constructor(server: Server, system: System, max: number, proxies: Proxies | undefined) {
    this.server = server;
    this.system = system;
    this.max = max;
    server.maxConnections = max + 1;
    server.on("connection", (socket) => this.accept(socket, proxies));
  }

  get use(): ConnectionUse {
    return { open: this.anonymous.size + this.idle.size + this.busy.size, busy: this.busy.size, max: this.max, evicted: this.evicted };
  }

  /** Marks a connection as authenticated and in use for as long as it is open. */
  known(peer: Peer): void {
    const connection = this.byPeer.get(peerKey(peer));
    if (connection?.group === this.anonymous) this.move(connection, this.busy);
  }

  /** Marks a connection as authenticated and in use until the response ends. Returns false if the request must be refused (N1). */
  serve(peer: Peer, response: Response): boolean {
    const connection = this.byPeer.get(peerKey(peer));
    if (connection === undefined || connection.group === this.workers) return true;
    if (connection.requests === 0) {
      const hasRoom = this.busy.size < this.max - limits.connectionsSpare;
      this.move(connection, hasRoom ? this.busy : this.idle);
      if (!hasRoom) return false;
    }
    connection.requests++;
    response.on("close", () => {
      if (--connection.requests > 0 || (connection.group !== this.busy && connection.group !== this.waiters)) return;
      this.move(connection, this.idle);
      this.makeRoom();
    });
    return true;
  }

  /** Counts a connection toward the worker limit (N3). If that has been reached, returns false, and it still counts as a client's. */
  attached(peer: Peer): boolean {
    return this.setApart(peer, this.workers, limits.workerConnectionsMax);
  }

  /** Like `attached`, but for a connection that waits for a result, and only until its requests end. */
  waiting(peer: Peer): boolean {
    return this.setApart(peer, this.waiters, limits.resultWaitsMax);
  }

  private setApart(peer: Peer, group: Group, max: number): boolean {
    const connection = this.byPeer.get(peerKey(peer));
    if (connection?.group === group || connection?.group === this.workers) return true;
    if (connection === undefined || group.size >= max) return false;
    this.move(connection, group);
    return true;
  }

  private accept(socket: Socket, proxies: Proxies | undefined): void {
    const [address, sinceMs] = [socket.remoteAddress ?? "", this.system.monotonicMs()];
    const own: OpenConnection = { key: peerKey(socket), socket, sinceMs, address, group: this.anonymous, requests: 0 };
    this.byPeer.set(own.key, own);
    this.anonymous.add(own);
    const neighbors = (this.anonymousByAddress.get(address) ?? new Set<OpenConnection>()).add(own);
    this.anonymousByAddress.set(address, neighbors);
    socket.once("close", () => this.move(own, undefined));
    if (neighbors.size > limits.silentPerAddressMax && proxies?.has(address) !== true) this.trim(neighbors, sinceMs);
    this.makeRoom();
  }

  /** Enforces the limit per address (N2). */
  private trim(neighbors: Group, nowMs: number): void {
    const silent: OpenConnection[] = [];
    for (const each of neighbors) {
      if (nowMs - each.sinceMs < limits.silenceGraceMs) break;
      silent.push(each);
    }
    for (const each of silent.slice(0, -limits.silentPerAddressMax)) this.evict(each);
  }

  /** Enforces the overall limit (N1). */
  private makeRoom(): void {
    if (this.use.open <= this.max) return;
    const [oldest] = this.idle.size === 0 || this.anonymous.size > this.max / 4 ? this.anonymous : this.idle;
    if (oldest !== undefined) this.evict(oldest);
    const nowMs = this.system.monotonicMs();
    if (nowMs - this.reportedAtMs < MINUTE_MS) return;
    this.reportedAtMs = nowMs;
    this.onFull?.(this.use);
  }

  /** Stops counting the connection immediately, without waiting for its close event. */
  private evict(connection: OpenConnection): void {
    this.evicted++;
    this.move(connection, undefined);
    connection.socket.destroy();
  }

  private move(connection: OpenConnection, to: Group | undefined): void {
    const { group, address, key } = connection;
    const neighbors = group === this.anonymous ? this.anonymousByAddress.get(address) : undefined;
    if (neighbors?.delete(connection) === true && neighbors.size === 0) this.anonymousByAddress.delete(address);
    group?.delete(connection);
    connection.group = to?.add(connection);
    if (to === undefined && this.byPeer.get(key) === connection) this.byPeer.delete(key);
    // Allow one connection over the limit, or Node would drop a new connection before we could evict an older one.
    this.server.maxConnections = this.max + 1 + this.workers.size + this.waiters.size;
  }
}

/**
 * Accepts only WebSocket upgrades, because some clients offer an h2c upgrade on every request and expect an ordinary response. It is set on
 * the server itself, because an HTTP/2 server that also accepts HTTP/1.1 has no such option.
 */
export function decideUpgrades(server: { listenerCount(event: "upgrade"): number }): void {
  const shouldUpgradeCallback = ({ headers }: { readonly headers: { readonly upgrade?: string } }): boolean =>
    headers.upgrade?.toLowerCase() === "websocket" && server.listenerCount("upgrade") > 0;
  Object.assign(server, { shouldUpgradeCallback });
}

function peerKey({ remoteAddress, remotePort }: Peer): string {
  return `${remoteAddress} ${remotePort}`;
}
