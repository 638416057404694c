// A transport over node:http, which can tell whether a failed request may have been sent.

import http from "node:http";
import https from "node:https";
import type { Socket } from "node:net";
import { PawlError } from "../../base/errors.ts";
import { USER_AGENT } from "../../base/user-agent.ts";
import { TransportError, type Transport, type TransportRequest, type TransportResponse } from "../../client/transport.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";
import { abortsOf, bufferedResponse } from "./requests.ts";

type Origin = { readonly agent: http.Agent; readonly options: http.RequestOptions; readonly basePath: string };

export function httpTransport(ca: string | undefined): Transport {
  const origins = new Map<string, Origin>();
  const open = new Set<http.ClientRequest>();
  return {
    send(request) {
      const origin = origins.get(request.server) ?? originOf(new URL(request.server), ca);
      origins.set(request.server, origin);
      return send(origin, request, open);
    },
    async close() {
      for (const outgoing of open) outgoing.destroy(new Error("the connection was closed"));
      for (const { agent } of origins.values()) agent.destroy();
    },
  };
}

function originOf({ protocol, hostname, port, pathname }: URL, ca: string | undefined): Origin {
  const pool = { keepAlive: true, maxSockets: libraryLimits.socketsPerServerMax, timeout: limits.clientTimeoutMs };
  const agent = protocol === "https:" ? new https.Agent({ ...pool, ca }) : new http.Agent(pool);
  return { agent, options: { agent, protocol, host: hostname.replace(/^\[|\]$/g, ""), port }, basePath: pathname.replace(/\/$/, "") };
}

function send(origin: Origin, request: TransportRequest, open: Set<http.ClientRequest>): Promise<TransportResponse> {
  const { server, method, body, signal, waitMs = 0 } = request;
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) throw new TransportError(`${server}: the request was aborted`, false, signal.reason);
    const headers = { "user-agent": USER_AGENT, ...request.headers };
    const outgoing = http.request({ ...origin.options, method, path: origin.basePath + request.path, headers: printable(headers) });
    let maybeSent = false;
    const end = (): void => {
      open.delete(outgoing);
      abortsOf(signal)?.delete(giveUp);
    };
    const fail = (error: NodeJS.ErrnoException): void => {
      end();
      reject(new TransportError(`${server}: ${error.message || error.code}`, maybeSent, error));
      outgoing.destroy();
    };
    const giveUp = (): void => fail(new Error("no response in time"));
    const connected = (socket: Socket): void => {
      maybeSent = true;
      socket.setTimeout(limits.clientTimeoutMs + waitMs);
    };
    open.add(outgoing);
    abortsOf(signal)?.add(giveUp);
    outgoing.on("error", fail).on("timeout", giveUp);
    outgoing.on("socket", (socket) => {
      if (!socket.connecting) return connected(socket);
      socket.setTimeout(limits.clientConnectMs).once("encrypted" in socket ? "secureConnect" : "connect", () => connected(socket));
    });
    outgoing.on("response", (incoming) => {
      const { socket, statusCode: status = 0 } = incoming;
      readBody(incoming, fail, (bytes) => {
        end();
        // The server may never read the rest of a refused batch, which would block the next request.
        if (status === 503 || (status !== 200 && request.headers["content-type"] === "application/x-ndjson")) socket.destroy();
        // Behind a load balancer, the idle connections may lead to the same member, and only a new one reaches another.
        if (status === 503) for (const idle of Object.values(origin.agent.freeSockets).flat()) idle?.destroy();
        resolve(bufferedResponse(status, incoming.headers, bytes));
      });
    });
    outgoing.end(body);
  });
}

function readBody(incoming: http.IncomingMessage, fail: (error: Error) => void, done: (bytes: Buffer) => void): void {
  const pieces: Buffer[] = [];
  let bytes = 0;
  incoming.on("data", (piece: Buffer) => {
    pieces.push(piece);
    bytes += piece.length;
    if (bytes > limits.clientAnswerMaxBytes) fail(new Error(`the response exceeds ${limits.clientAnswerMaxBytes} bytes`));
  });
  incoming.on("error", () => fail(new Error("the connection closed before the response was complete")));
  incoming.on("end", () => done(Buffer.concat(pieces)));
}

function printable(headers: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  for (const field in headers) {
    if (/[^ -~]/.test(headers[field] as string)) throw new PawlError("invalid", `${field}: expected printable ASCII characters`, { field });
  }
  return headers;
}
