// A TCP load balancer that behaves like a Kubernetes Service: a member that fails its readiness probe gets no new connections, and
// keeps those that it has.

import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import type { ChaosNode } from "../node.ts";

/** The probe's period and its timeout. */
const PROBE_MS = 1_000;

export class Balancer {
  private readonly nodes: readonly ChaosNode[];
  private readonly unready = new Set<ChaosNode>();
  private readonly servers: Server[] = [];
  private readonly sockets = new Set<Socket>();
  private probes: NodeJS.Timeout | undefined;

  constructor(nodes: readonly ChaosNode[]) {
    this.nodes = nodes;
  }

  /** Returns a URL for one process. Until `balance` is called, it leads to `home`, so that chance doesn't decide whom a fault hits. */
  async listen(home: ChaosNode): Promise<string> {
    let turn = 0;
    const server = createServer({ noDelay: true }, (client) => {
      const ready = this.nodes.filter((node) => !this.unready.has(node));
      const member = this.probes === undefined ? home : ready[turn++ % ready.length];
      if (member === undefined) client.destroy();
      else this.forward(client, new URL(member.options.url));
    });
    this.servers.push(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `${new URL(home.options.url).protocol}//127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** From now on, new connections go to the ready members in turn. */
  balance(): void {
    const probe = async (node: ChaosNode): Promise<void> => {
      if (await node.isReady(PROBE_MS)) this.unready.delete(node);
      else this.unready.add(node);
    };
    this.probes = setInterval(() => void Promise.all(this.nodes.map(probe)), PROBE_MS);
  }

  close(): void {
    clearInterval(this.probes);
    for (const server of this.servers) server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private forward(client: Socket, { hostname, port }: URL): void {
    const member = connect({ host: hostname, port: Number(port), noDelay: true });
    const pass = (from: Socket, to: Socket): void => {
      this.sockets.add(from);
      from.on("close", () => this.sockets.delete(from));
      from.on("error", () => to.destroy());
      from.pipe(to);
    };
    pass(client, member);
    pass(member, client);
  }
}
