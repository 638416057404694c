// A minimal server for http jobs to call, so that a benchmark measures the nodes and not their target. It runs in its own thread, keeps
// connections open, counts requests and answers each with 200. It understands only what Pawl sends: HTTP/1.1 with a content-length.

import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { Worker, parentPort, workerData } from "node:worker_threads";

export type Target = { readonly url: string; requests(): Promise<number>; stop(): Promise<void> };

const ROLE = "pawl-bench-target";
const BACKLOG = 65_535;
const BODY = '{"ok":true}';
const RESPONSE = Buffer.from(`HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: ${BODY.length}\r\n\r\n${BODY}`);

/** Listens on a free port of 127.0.0.1. */
export async function startTarget(): Promise<Target> {
  const worker = new Worker(new URL(import.meta.url), { workerData: ROLE });
  const nextNumber = async (): Promise<number> => Number((await once(worker, "message"))[0]);
  const port = await nextNumber();
  return {
    url: `http://127.0.0.1:${port}/hook`,
    requests() {
      worker.postMessage("count", []);
      return nextNumber();
    },
    async stop() {
      await worker.terminate();
    },
  };
}

/** Returns the length of the first request in `text`, or Infinity while its headers are incomplete. */
function requestLength(text: string): number {
  const headEnd = text.indexOf("\r\n\r\n");
  if (headEnd < 0) return Number.POSITIVE_INFINITY;
  return headEnd + 4 + Number(/\r\ncontent-length: *(\d+)/i.exec(text.slice(0, headEnd))?.[1] ?? 0);
}

function respond(socket: Socket, count: () => void): void {
  let unread = "";
  socket.on("error", () => socket.destroy());
  socket.on("data", (chunk: Buffer) => {
    unread += chunk.toString("latin1");
    for (let length = requestLength(unread); length <= unread.length; length = requestLength(unread)) {
      unread = unread.slice(length);
      count();
      socket.write(RESPONSE);
    }
  });
}

if (workerData === ROLE) {
  let requests = 0;
  const server = createServer({ noDelay: true }, (socket) => respond(socket, () => void requests++));
  const sendPort = (): void => parentPort?.postMessage((server.address() as AddressInfo).port, []);
  server.listen({ host: "127.0.0.1", port: 0, backlog: BACKLOG }, sendPort);
  parentPort?.on("message", () => parentPort?.postMessage(requests, []));
}
