// The API's connections: how many it keeps, how it reports their number, and how a member that can't serve sends its clients away.

import { readFileSync } from "node:fs";
import type { FastifyReply } from "fastify";
import { PawlError } from "../../base/errors.ts";
import { Exposition } from "../../base/exposition.ts";
import { formatCount, orElse } from "../../base/values.ts";
import type { Finding } from "../../jobs/health/facts.ts";
import { limits } from "../../limits.ts";
import type { ConnectionUse } from "../../net/connections.ts";

/** Clients get up to half of the process's files, so that they can't starve its databases. Only Linux reports the file limit. */
export function connectionLimit(processLimits = orElse(() => readFileSync("/proc/self/limits", "utf8"), "")): number {
  const files = /^Max open files +(\d+)/m.exec(processLimits)?.[1];
  const clients = files === undefined ? limits.connectionsMax : Math.min(Math.floor(Number(files) / 2), limits.connectionsRaisedMax);
  return Math.max(clients, limits.connectionsMax) + limits.connectionsSpare;
}

export function noConnectionFree(): PawlError {
  return new PawlError("overloaded", "all of this node's connections are in use; retry shortly, or try another node");
}

export function connectionMetrics({ open, busy, max, evicted }: ConnectionUse): string {
  return new Exposition()
    .gauge("pawl_api_connections", "Open connections of clients, besides workers and waits for results.", open)
    .gauge("pawl_api_connections_busy", "Connections of clients with a request in progress.", busy)
    .gauge("pawl_api_connections_max", "The limit for pawl_api_connections.", max)
    .counter("pawl_api_connections_evicted_total", "Connections that were closed to make room for new ones.", evicted).text;
}

/** Only a note, because closing idle connections does no harm. */
export function connectionNotes(nodeId: string, { open, busy, max }: ConnectionUse): Finding[] {
  if (open < max / 2) return [];
  const text = `${nodeId} has ${formatCount(open)} of ${formatCount(max)} API connections open, and ${formatCount(busy)} in use`;
  return [{ code: "many_connections", class: "note", nodeId, text, command: "ss -tn state established" }];
}

/** A TCP load balancer picks a member only for a new connection, so this is the way to move a client. */
export function closeAfter(reply: FastifyReply): void {
  const { stream } = reply.raw as { readonly stream?: { readonly session?: { close(): void } } };
  if (stream === undefined) return void reply.header("connection", "close");
  // Closing an HTTP/2 session refuses the requests that are on their way, so only a failure is worth it.
  const { session } = stream;
  reply.raw.once("finish", () => {
    if (reply.statusCode >= 503) session?.close();
  });
}
