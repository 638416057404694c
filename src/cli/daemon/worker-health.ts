// Lets `pawl health` check a worker that runs in the same container. A worker opens no port and may have no writable folder, so it reports
// its health on an abstract Unix socket. The socket disappears when the worker exits.

import { readlinkSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { orElse } from "../../base/values.ts";
import { serviceLimits } from "../../limits/services.ts";

export type WorkerHealth = "absent" | "silent" | "joining" | "joined";

/**
 * The name includes the mount namespace, which is unique to this container. A fixed name could clash, because containers that share a
 * network also share abstract sockets.
 */
function socketName(): string {
  return `\0pawl-worker-${orElse(() => readlinkSync("/proc/self/ns/mnt"), "")}`;
}

export function serveWorkerHealth(attached: Promise<void>, warn: (text: string) => void): Server {
  let health: WorkerHealth = "joining";
  // If the worker fails to attach to the cluster, it reports the error elsewhere, so the error is ignored here.
  attached.then(() => (health = "joined")).catch(() => undefined);
  return createServer((socket) => socket.on("error", () => undefined).end(health, () => socket.destroy()))
    .on("error", ({ code }: NodeJS.ErrnoException) => warn(`\`pawl health\` can't check this worker (${code})`))
    .listen(socketName())
    .unref();
}

export async function askWorkerHealth(): Promise<WorkerHealth> {
  const socket = connect({ path: socketName(), timeout: serviceLimits.workerHealthMs });
  return new Promise<WorkerHealth>((resolve) => {
    socket.on("data", (data) => resolve(String(data) === "joined" ? "joined" : "joining"));
    // EAGAIN means that the socket's listen backlog is full, so the worker exists but isn't accepting connections.
    socket.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "EAGAIN" ? "silent" : "absent"));
    for (const event of ["timeout", "close"]) socket.on(event, () => resolve("silent"));
  }).finally(() => socket.destroy());
}
