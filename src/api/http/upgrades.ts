// Passes each WebSocket upgrade to whoever serves its path, and answers a refusal as the API does.

import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { PawlError } from "../../base/errors.ts";
import { problemOf } from "../problem.ts";

/** Throws to refuse. */
export type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => void;

export function serveUpgrades(server: { on(event: "upgrade", listener: Upgrade): unknown }, byPath: ReadonlyMap<string, Upgrade>): void {
  server.on("upgrade", (request, socket, head) => {
    socket.on("error", () => socket.destroy());
    try {
      const { url = "" } = request;
      const upgrade = byPath.get(url.split("?", 1)[0] ?? "");
      if (upgrade === undefined) throw new PawlError("not_found", `there is nothing to connect to at ${url.slice(0, 100)}`);
      upgrade(request, socket, head);
    } catch (error) {
      refuse(socket, error);
    }
  });
}

function refuse(socket: Duplex, error: unknown): void {
  const { problem, headers } = problemOf(error, false);
  const body = JSON.stringify(problem);
  const rest = { ...headers, "content-type": "application/problem+json", "content-length": Buffer.byteLength(body), connection: "close" };
  const lines = Object.entries(rest).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.end(`HTTP/1.1 ${problem.status} ${problem.title}\r\n${lines.join("")}\r\n${body}`);
}
