// Owns: how many connections the API port or the peer port holds, and which of them goes when there is no room for another one.
// How long a request may take is for each server to watch.
// (N1) Who has shown nothing makes room for who may: the oldest connection goes first on which no request with a good credential has come.
//      Connections that showed one stay, and when all have the new one is closed.
// (N2) One address holds at most limits.silentPerAddressMax connections that have shown nothing. A moment of silence is everybody's: many
//      callers that start at once are no flood.
// (N3) A connection that a worker keeps is counted apart, up to limits.workerConnectionsMax: however many workers there are, they take no
//      caller's place.

import type { Socket } from "node:net";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";

/** A connection as both its sockets tell it, that of TLS and the one below. */
type Peer = { readonly remoteAddress?: string | undefined; readonly remotePort?: number | undefined };
type Server = { maxConnections: number; on(event: "connection", listener: (socket: Socket) => void): unknown };
type Open = {
  readonly key: string;
  readonly socket: Socket;
  readonly sinceMs: number;
  readonly address: string;
  isKnown: boolean;
  isWorkers: boolean;
};

export type Connections = {
  /** To be told of each request whose credential was good. */
  readonly known: (peer: Peer) => void;
  /** This connection is a worker's from now on; false when there are as many as may be, and it still counts as a caller's (N3). */
  readonly attached: (peer: Peer) => boolean;
};

export function boundConnections(server: Server, system: System, max: number = limits.connectionsMax): Connections {
  /** The oldest first. */
  const open = new Map<string, Open>();
  const perAddress = new Map<string, number>();
  // One more than are held: Node would close it before anybody could decide whom else to close.
  server.maxConnections = max + 1;
  let workers = 0;
  const countWorkers = (more: number): void => {
    workers += more;
    server.maxConnections += more;
  };

  const unknown = (address: string): Open[] => {
    const beforeMs = system.monotonicMs() - limits.silenceGraceMs;
    const found: Open[] = [];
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

  /** Gone from the count at once: it closes a turn later. */
  const end = ({ key, socket }: Open): void => {
    open.delete(key);
    socket.destroy();
  };

  server.on("connection", (socket) => {
    const address = socket.remoteAddress ?? "";
    const key = keyOf(socket);
    const own = { key, socket, sinceMs: system.monotonicMs(), address, isKnown: false, isWorkers: false };
    open.set(key, own);
    const fromThere = (perAddress.get(address) ?? 0) + 1;
    perAddress.set(address, fromThere);
    socket.once("close", () => {
      if (own.isWorkers) return countWorkers(-1);
      if (open.get(key) === own) open.delete(key);
      leave(address);
    });
    if (fromThere > limits.silentPerAddressMax) {
      for (const other of unknown(address).slice(0, -limits.silentPerAddressMax)) end(other); // (N2)
    }
    if (open.size > max) end(oldestUnknown(open.values()) ?? own); // (N1)
  });
  return {
    known: (peer) => {
      const one = open.get(keyOf(peer));
      if (one !== undefined) one.isKnown = true;
    },
    attached: (peer) => {
      const one = open.get(keyOf(peer));
      if (one === undefined || workers >= limits.workerConnectionsMax) return false;
      one.isWorkers = true;
      open.delete(one.key);
      leave(one.address);
      countWorkers(1);
      return true;
    },
  };
}

/**
 * Node asks a server whether it takes up an `Upgrade`. Some versions (22.21.0 is one) forgot to give those of HTTP/2 that take HTTP/1.1 too
 * anything to ask: any such request, also one without a credential, ended the process.
 * Only WebSockets are taken up: some clients offer h2c with every request, and expect an ordinary answer.
 */
export function decideUpgrades(server: { listenerCount(event: "upgrade"): number }): void {
  const shouldUpgradeCallback = ({ headers }: { readonly headers: { readonly upgrade?: string } }): boolean =>
    headers.upgrade?.toLowerCase() === "websocket" && server.listenerCount("upgrade") > 0;
  Object.assign(server, { shouldUpgradeCallback });
}

function oldestUnknown(open: Iterable<Open>): Open | undefined {
  for (const each of open) if (!each.isKnown) return each;
  return undefined;
}

function keyOf({ remoteAddress, remotePort }: Peer): string {
  return `${remoteAddress} ${remotePort}`;
}
