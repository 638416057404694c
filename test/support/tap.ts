// A TCP proxy in front of one member, which counts what passes, and can cut or swallow it.

import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import type { TestContext } from "node:test";

export class Tap {
  url = "";
  /** POST requests over HTTP, and upgrades. */
  posts = 0;
  upgrades = 0;
  cuts = 0;
  /** Whether upgrades are turned into ordinary requests, as by a proxy that knows nothing of them. */
  dropsUpgrades = false;
  /** Returns how many of these bytes pass before their connection is cut, or undefined to let it be. */
  cutAfter: (bytes: number, isStream: boolean) => number | undefined = () => undefined;
  readonly streams = new Set<Socket>();
  private readonly swallowed = new WeakSet<Socket>();

  static async open(t: TestContext, api: string): Promise<Tap> {
    const tap = new Tap();
    const sockets = new Set<Socket>();
    const server = createServer({ noDelay: true }, (caller) => {
      sockets.add(caller);
      tap.join(caller, connect({ host: "127.0.0.1", port: Number(new URL(api).port), noDelay: true }));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    tap.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return tap;
  }

  /** From now on, nothing passes on the streams that are open, and nothing says so. */
  swallowStreams(): void {
    for (const socket of this.streams) this.swallowed.add(socket);
  }

  private join(caller: Socket, member: Socket): void {
    for (const [from, to] of [[caller, member] as const, [member, caller] as const]) {
      from.on("error", () => undefined).on("close", () => to.destroySoon());
      from.on("data", (sent: Buffer) => {
        if (this.swallowed.has(caller)) return;
        const bytes = from === caller ? this.seen(caller, sent) : sent;
        const passing = this.cutAfter(bytes.length, this.streams.has(caller));
        to.write(bytes.subarray(0, passing));
        if (passing === undefined) return;
        this.cuts++;
        from.destroy();
      });
    }
    caller.on("close", () => this.streams.delete(caller));
  }

  private seen(caller: Socket, bytes: Buffer): Buffer {
    const text = bytes.toString("latin1");
    if (text.startsWith("POST /")) this.posts++;
    if (!text.startsWith("GET /api/v1/stream ")) return bytes;
    this.upgrades++;
    if (this.dropsUpgrades) return Buffer.from(text.replace(/^upgrade: .*\r\n/im, ""), "latin1");
    this.streams.add(caller);
    return bytes;
  }
}
