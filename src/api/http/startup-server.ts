// A placeholder server that answers liveness checks during startup. If it can't listen, the real server reports the error later.

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { isLoopback } from "../../base/address.ts";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { realSystem } from "../../system.ts";
import { linger } from "./lingering-close.ts";
import { problemOf } from "../problem.ts";

export type Door = { close(): void };

export function starting(node: string): PawlError {
  return new PawlError("unavailable", `${node} is starting and still loading its data; try again in a moment, or use another node`);
}

type DoorSettings = {
  readonly node: { readonly id: string };
  readonly api: { readonly host: string; readonly port: number };
  readonly tls?: unknown;
};

/** Starts the placeholder server, but only where listening is certain to be allowed: on a fixed loopback port without TLS. */
export async function doorOf({ node, api, tls }: DoorSettings, refusal?: PawlError): Promise<Door | undefined> {
  return isLoopback(api.host) && tls === undefined && api.port !== 0 ? serveStartup(node.id, api, refusal) : undefined;
}

/** Plain HTTP only, because certificates are loaded later. */
export async function serveStartup(
  node: string,
  listen: { readonly host: string; readonly port: number },
  refusal = starting(node),
): Promise<Door> {
  const server = createServer({ maxHeaderSize: limits.headersMaxBytes }, (request, response) => {
    linger(request, realSystem);
    respond(refusal, request, response);
  });
  server.maxConnections = limits.connectionsMax;
  server.timeout = limits.doorSilentMs;
  await new Promise<void>((resolve) => {
    server.once("error", () => resolve());
    server.listen({ ...listen, exclusive: true }, () => resolve());
  });
  // Don't wait for connections to close: accepted requests still get a response, and idle connections time out.
  return { close: () => void server.close() };
}

function respond(refusal: PawlError, { method = "", url }: IncomingMessage, response: ServerResponse): void {
  const isAlive = ["GET", "HEAD"].includes(method) && url?.split("?", 1)[0] === "/livez";
  const { problem } = problemOf(refusal, !["GET", "HEAD"].includes(method));
  const type = isAlive ? "application/json" : "application/problem+json";
  response.writeHead(isAlive ? 200 : problem.status, { "content-type": type, "cache-control": "no-store", connection: "close" });
  response.end(JSON.stringify(isAlive ? { status: "ok" } : problem));
}
