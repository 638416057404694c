// What a device reaches through its uplink: a name server, and the server that collects its readings.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { freePorts } from "../../support/processes.ts";

const DNS_HEADER_BYTES = 12;
const [NO_ERROR, SERVER_FAILURE] = [0x8180, 0x8182];
const LOOPBACK_RECORD = Buffer.from("c00c000100010000000000047f000001", "hex");
/** The response to one reading in this many is lost, so that the device has to send it again. */
const LOST_EVERY = 25;

export class Cloud {
  /** A resolver only asks port 53, so each test process takes a loopback address of its own. */
  readonly nameServer: string = `127.53.${(process.pid >> 8) % 256}.${process.pid % 256}`;
  /** By reading, the idempotency key of each request. */
  readonly keys = new Map<string, string[]>();
  port = 0;
  private isReachable = true;
  private readonly server = createServer((request, response) => {
    const receive = (body: unknown): void => {
      const { id } = body as { id: string };
      const earlier = this.keys.get(id) ?? [];
      this.keys.set(id, [...earlier, String(request.headers["idempotency-key"])]);
      if (earlier.length === 0 && this.keys.size % LOST_EVERY === 0) response.destroy();
      else response.end();
    };
    json(request).then(receive, () => response.destroy());
  });

  static async start(t: TestContext): Promise<Cloud> {
    const cloud = new Cloud();
    [cloud.port = 0] = await freePorts(1);
    await cloud.connect();
    t.after(() => cloud.disconnect());
    return cloud;
  }

  /** Needs root. */
  async serveNames(t: TestContext): Promise<void> {
    const socket = createSocket("udp4", (query, { port, address }) => socket.send(this.resolve(query), port, address));
    await once(socket.bind(53, this.nameServer), "listening");
    t.after(() => void socket.close());
  }

  async connect(): Promise<void> {
    await once(this.server.listen(this.port, "127.0.0.1"), "listening");
    this.isReachable = true;
  }

  disconnect(): void {
    this.isReachable = false;
    this.server.close().closeAllConnections();
  }

  /** Every name is 127.0.0.1. Without an uplink, the lookup fails as it does on a router. */
  private resolve(query: Buffer): Buffer {
    const typeAt = query.indexOf(0, DNS_HEADER_BYTES) + 1;
    const records = this.isReachable && query.readUInt16BE(typeAt) === 1 ? [LOOPBACK_RECORD] : [];
    const reply = Buffer.concat([query.subarray(0, typeAt + 4), ...records]).fill(0, 6, DNS_HEADER_BYTES);
    reply.writeUInt16BE(this.isReachable ? NO_ERROR : SERVER_FAILURE, 2);
    reply.writeUInt16BE(records.length, 6);
    return reply;
  }
}
