// An HTTP/1.1 transport over pooled sockets. It can tell whether a failed request may have been sent, and it costs much less per request
// than node:http (docs/decisions/0096). A connection carries one request at a time, and is reused only after a complete response.

import net from "node:net";
import tls from "node:tls";
import { PawlError } from "../../base/errors.ts";
import { USER_AGENT } from "../../base/user-agent.ts";
import { TransportError, type Transport, type TransportRequest, type TransportResponse } from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";
import { HttpResponse } from "./response.ts";

export function httpTransport(ca: string | undefined): Transport {
  const pools = new Map<string, Pool>();
  return {
    send(request) {
      const pool = pools.get(request.server) ?? new Pool(new URL(request.server), ca);
      pools.set(request.server, pool);
      return new Promise((resolve, reject) => pool.add(new Exchange(pool, request, resolve, reject)));
    },
    close: async () => pools.forEach((pool) => pool.close()),
  };
}

/** A request and its response. */
class Exchange {
  readonly request: TransportRequest;
  readonly bytes: string | Buffer;
  readonly response = new HttpResponse();
  connection: Connection | undefined;
  private readonly pool: Pool;
  private readonly resolve: (response: TransportResponse) => void;
  private readonly reject: (error: TransportError) => void;

  constructor(pool: Pool, request: TransportRequest, resolve: Exchange["resolve"], reject: Exchange["reject"]) {
    const { server, signal } = request;
    if (signal?.aborted === true) throw new TransportError(`${server}: the request was aborted`, false, signal.reason);
    this.pool = pool;
    this.request = request;
    this.bytes = encodeRequest(pool, request);
    this.resolve = resolve;
    this.reject = reject;
    if (signal !== undefined) exchangesOf(signal).add(this);
  }

  readonly abort = (): void => {
    const error = new Error("no response in time");
    if (this.pool.waiting.delete(this)) this.settle(error);
    else this.connection?.close(error);
  };

  settle(error?: NodeJS.ErrnoException): void {
    const { server, signal } = this.request;
    if (signal !== undefined) exchangesOf(signal).delete(this);
    if (error === undefined) this.resolve(this.response);
    else this.reject(new TransportError(`${server}: ${error.message || error.code}`, this.connection?.isConnected === true, error));
  }
}

const bySignal = new WeakMap<AbortSignal, Set<Exchange>>();

/** Callers reuse their signals, and one listener for each costs much less than one for each request. */
function exchangesOf(signal: AbortSignal): Set<Exchange> {
  const known = bySignal.get(signal);
  if (known !== undefined) return known;
  const exchanges = new Set<Exchange>();
  bySignal.set(signal, exchanges);
  signal.addEventListener("abort", () => exchanges.forEach((exchange) => exchange.abort()));
  return exchanges;
}

function encodeRequest({ host, basePath }: Pool, { method, path, headers, body = "" }: TransportRequest): string | Buffer {
  let head = `${method} ${basePath}${printable(path, "path")} HTTP/1.1\r\nhost: ${host}\r\nuser-agent: ${USER_AGENT}\r\n`;
  for (const name of Object.keys(headers)) head += `${name}: ${printable(headers[name] as string, name)}\r\n`;
  head += method === "GET" ? "\r\n" : `content-length: ${Buffer.byteLength(body)}\r\n\r\n`;
  return typeof body === "string" ? head + body : Buffer.concat([Buffer.from(head), body]);
}

/** Validates text for a request's head. A line break in it would allow header injection. */
function printable(text: string, field: string): string {
  if (/[^ -~]/.test(text)) throw new PawlError("invalid", `${field}: expected printable ASCII characters`, { field });
  return text;
}

/** The connections to one server. */
class Pool {
  readonly host: string;
  readonly basePath: string;
  readonly waiting = new Set<Exchange>();
  private readonly url: URL;
  private readonly ca: string | undefined;
  private readonly open = new Set<Connection>();
  /** The most recently used connection is taken first, so that spare ones time out. */
  private idle: Connection[] = [];

  constructor(url: URL, ca: string | undefined) {
    this.url = url;
    this.ca = ca;
    this.host = url.host;
    this.basePath = url.pathname.replace(/\/$/, "");
  }

  add(exchange: Exchange): void {
    const connection = this.idle.pop() ?? (this.open.size < libraryLimits.socketsPerServerMax ? this.connect() : undefined);
    if (connection === undefined) this.waiting.add(exchange);
    else connection.send(exchange);
  }

  private connect(): Connection {
    const { url, ca } = this;
    const isTls = url.protocol === "https:";
    const address = { host: url.hostname.replace(/^\[|\]$/g, ""), port: Number(url.port || (isTls ? 443 : 80)) };
    const named = net.isIP(address.host) === 0 && { servername: address.host };
    const socket = isTls ? tls.connect({ ...address, ...named, ca }) : net.connect(address);
    const connection = new Connection(this, socket, isTls ? "secureConnect" : "connect");
    this.open.add(connection);
    return connection;
  }

  release(connection: Connection): void {
    this.idle.push(connection);
    if (this.waiting.size > 0) this.sendOldest();
  }

  remove(connection: Connection): void {
    this.idle = this.idle.filter((other) => other !== connection);
    if (this.open.delete(connection)) this.sendOldest();
  }

  private sendOldest(): void {
    const [oldest] = this.waiting;
    if (oldest === undefined) return;
    this.waiting.delete(oldest);
    this.add(oldest);
  }

  closeIdle(): void {
    for (const connection of this.idle.splice(0)) connection.close();
  }

  close(): void {
    for (const exchange of this.waiting) exchange.abort();
    for (const connection of this.open) connection.close();
  }
}

class Connection {
  /** While this is false, no request can have been sent on this connection. */
  isConnected = false;
  private readonly pool: Pool;
  private readonly socket: net.Socket;
  private exchange: Exchange | undefined;

  constructor(pool: Pool, socket: net.Socket, readyEvent: string) {
    this.pool = pool;
    this.socket = socket;
    socket.setNoDelay(true).setTimeout(limits.clientConnectMs);
    socket.once(readyEvent, () => {
      this.isConnected = true;
      if (this.exchange !== undefined) this.send(this.exchange);
    });
    socket.on("data", (piece: Buffer) => this.receive(piece));
    socket.on("timeout", () => this.close(new Error("no response in time")));
    socket.on("error", (error) => this.close(error));
    socket.on("end", () => (this.exchange?.response.end() === true ? this.complete(this.exchange) : this.close()));
    socket.on("close", () => this.close());
  }

  send(exchange: Exchange): void {
    this.exchange = exchange;
    exchange.connection = this;
    if (!this.isConnected) return;
    // The same timeout later closes the connection if it stays idle.
    const timeoutMs = limits.clientTimeoutMs + (exchange.request.waitMs ?? 0);
    if (this.socket.timeout !== timeoutMs) this.socket.setTimeout(timeoutMs);
    this.socket.ref().write(exchange.bytes);
  }

  private receive(piece: Buffer): void {
    const { exchange } = this;
    if (exchange === undefined) return this.close();
    try {
      if (!exchange.response.push(piece)) return;
    } catch (error) {
      return this.close(error as Error);
    }
    this.complete(exchange);
  }

  private complete(exchange: Exchange): void {
    const { response, request } = exchange;
    this.exchange = undefined;
    exchange.settle();
    // Don't reuse the connection after a refused batch. The server may never read the rest of it, which would block the next request.
    const isRefusedBatch = response.status !== 200 && request.headers["content-type"] === "application/x-ndjson";
    // Behind a load balancer, the idle connections may lead to the same member, and only a new one reaches another.
    const isUnavailable = response.status === 503;
    if (isUnavailable) this.pool.closeIdle();
    const { idleMaxMs } = response;
    if (!response.keepsAlive || isRefusedBatch || isUnavailable || idleMaxMs <= 0) return this.close();
    if (idleMaxMs < (this.socket.timeout as number)) this.socket.setTimeout(idleMaxMs);
    this.socket.unref();
    this.pool.release(this);
  }

  close(error?: Error): void {
    this.exchange?.settle(error ?? new Error("the connection closed before the response was complete"));
    this.exchange = undefined;
    this.socket.destroy();
    this.pool.remove(this);
  }
}
