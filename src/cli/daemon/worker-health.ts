// Lets `pawl health` check the worker in its container. A worker opens no port and may have no writable folder, so they meet at an
// abstract Unix socket, which disappears with the process.

import { readlinkSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { orElse } from "../../base/values.ts";
import { serviceLimits } from "../../limits/services.ts";

export type WorkerHealth = "absent" | "silent" | "joining" | "joined";

/** Containers that share a network also share abstract sockets, but each has its own mount namespace. */
function socketName(): string {
  return `\0pawl-worker-${orElse(() => readlinkSync("/proc/self/ns/mnt"), "")}`;
}

export function serveWorkerHealth(attached: Promise<void>, warn: (text: string) => void): Server {
  let health: WorkerHealth = "joining";
  // The worker reports a failure to attach itself.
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
    // EAGAIN means that the worker's backlog of connections is full.
    socket.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "EAGAIN" ? "silent" : "absent"));
    for (const event of ["timeout", "close"]) socket.on(event, () => resolve("silent"));
  }).finally(() => socket.destroy());
}
