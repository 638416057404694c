// Limits the connections on the API and peer ports. Each server sets its own request timeouts.
// (N1) At the limit, the oldest unauthenticated connection is closed. If all are authenticated, the incoming connection is closed.
// (N2) One address can hold up to limits.silentPerAddressMax unauthenticated connections. A new connection gets a grace period to
//      authenticate, so that many clients starting at once don't look like a flood. Trusted proxies are exempt.
// (N3) Worker connections are counted separately, up to limits.workerConnectionsMax, so they never crowd out clients. So are
//      connections that have waited for a result, up to limits.resultWaitsMax.

import type { Socket } from "node:net";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";

/** Identifies a connection. The TLS socket and the underlying TCP socket report the same values. */
type Peer = { readonly remoteAddress?: string | undefined; readonly remotePort?: number | undefined };
type Server = { maxConnections: number; on(event: "connection", listener: (socket: Socket) => void): unknown };
type OpenConnection = {
  readonly key: string;
  readonly socket: Socket;
  readonly sinceMs: number;
  readonly address: string;
  isKnown: boolean;
  /** Set if the connection is counted separately (N3). */
  allowance?: Allowance;
};
type Proxies = { has(address: string): boolean };
type Allowance = { left: number };

export type Connections = {
  /** Call this for every authenticated request. */
  readonly known: (peer: Peer) => void;
  /**
   * Counts a connection toward the worker limit instead of the client limit (N3). If the worker limit has been reached, returns false, and
   * the connection still counts as a client connection.
   */
  readonly attached: (peer: Peer) => boolean;
  /**
   * Like `attached`, but for a connection that is waiting for a job's result. Also returns true if the connection is already counted
   * separately from the clients.
   */
  readonly waiting: (peer: Peer) => boolean;
};

export function boundConnections(server: Server, system: System, max: number = limits.connectionsMax, proxies?: Proxies): Connections {
  /** Oldest first. */
  const open = new Map<string, OpenConnection>();
  const perAddress = new Map<string, number>();
  // Allow one connection over the limit, or Node would drop the new connection before we could evict an older one.
  server.maxConnections = max + 1;
  const workers: Allowance = { left: limits.workerConnectionsMax };
  const waiters: Allowance = { left: limits.resultWaitsMax };

  const anonymousFrom = (address: string): OpenConnection[] => {
    const beforeMs = system.monotonicMs() - limits.silenceGraceMs;
    const found: OpenConnection[] = [];
    for (const each of open.values()) {
      if (each.sinceMs > beforeMs) break;
      if (!each.isKnown && each.address === address) found.push(each);
    }
    return found;
  };

  const leave = (address: string): void => {
    const left = (perAddress.get(address) ?? 1) - 1;
    if (left > 0) perAddress.set(address, left);
    else perAddress.delete(address);
  };

  /** Closes the connection and stops counting it immediately, without waiting for its close event. */
  const evict = ({ key, socket }: OpenConnection): void => {
    open.delete(key);
    socket.destroy();
  };

  const moveTo = (allowance: Allowance, connection: OpenConnection | undefined): boolean => {
    if (connection === undefined || allowance.left === 0) return false;
    connection.allowance = allowance;
    open.delete(connection.key);
    leave(connection.address);
    charge(server, allowance, 1);
    return true;
  };

  server.on("connection", (socket) => {
    const address = socket.remoteAddress ?? "";
    const key = peerKey(socket);
    const own: OpenConnection = { key, socket, sinceMs: system.monotonicMs(), address, isKnown: false };
    open.set(key, own);
    const addressCount = (perAddress.get(address) ?? 0) + 1;
    perAddress.set(address, addressCount);
    socket.once("close", () => {
      if (own.allowance !== undefined) return charge(server, own.allowance, -1);
      if (open.get(key) === own) open.delete(key);
      leave(address);
    });
    if (addressCount > limits.silentPerAddressMax && proxies?.has(address) !== true) {
      for (const other of anonymousFrom(address).slice(0, -limits.silentPerAddressMax)) evict(other); // Per-address limit (N2).
    }
    if (open.size > max) evict(oldestAnonymous(open.values()) ?? own); // Enforce the overall limit (N1).
  });
  return {
    known: (peer) => {
      const connection = open.get(peerKey(peer));
      if (connection !== undefined) connection.isKnown = true;
    },
    attached: (peer) => moveTo(workers, open.get(peerKey(peer))),
    waiting: (peer) => !open.has(peerKey(peer)) || moveTo(waiters, open.get(peerKey(peer))),
  };
}

function charge(server: Server, allowance: Allowance, connections: number): void {
  allowance.left -= connections;
  server.maxConnections += connections;
}

/**
 * Sets the server's upgrade callback. Some Node versions, such as 22.21.0, don't set one on HTTP/2 servers that also accept HTTP/1.1.
 * Without it, anyone could crash the process with an `Upgrade` request. The callback accepts only WebSocket upgrades, because some clients
 * offer an h2c upgrade on every request and expect an ordinary response.
 */
export function decideUpgrades(server: { listenerCount(event: "upgrade"): number }): void {
  const shouldUpgradeCallback = ({ headers }: { readonly headers: { readonly upgrade?: string } }): boolean =>
    headers.upgrade?.toLowerCase() === "websocket" && server.listenerCount("upgrade") > 0;
  Object.assign(server, { shouldUpgradeCallback });
}

function oldestAnonymous(open: Iterable<OpenConnection>): OpenConnection | undefined {
  for (const each of open) if (!each.isKnown) return each;
  return undefined;
}

function peerKey({ remoteAddress, remotePort }: Peer): string {
  return `${remoteAddress} ${remotePort}`;
}
