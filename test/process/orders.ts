// Fixture for tests that process orders with durable steps. It runs real worker processes, and mocks the external provider that the steps
// call. The mock honors idempotency keys and records every call.

import assert from "node:assert/strict";
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { defineJob } from "../../src/library/index.ts";
import { TOKEN, type RealNode } from "../support/processes.ts";

export const order = defineJob<{ id: number; wait: string }>("order");

type ProviderCall = Record<"id" | "name" | "key" | "token", string>;

export class Shop {
  readonly calls: ProviderCall[] = [];
  /** A hook that runs after the mock provider has recorded a call, but before it responds to the worker. */
  beforeResponse: () => unknown = () => undefined;
  private readonly receipts = new Map<string, string>();
  private readonly workers = new Map<string, ChildProcess>();
  private readonly server = createServer(async (request, response) => {
    const call = Object.fromEntries(new URLSearchParams(request.url?.slice(1))) as ProviderCall;
    this.calls.push(call);
    if (!this.receipts.has(call.key)) this.receipts.set(call.key, `receipt-${this.receipts.size}`);
    await this.beforeResponse();
    response.end(this.receipts.get(call.key));
  });

  static async open(t: TestContext): Promise<Shop> {
    const shop = new Shop();
    shop.server.keepAliveTimeout = 0;
    await once(shop.server.listen(0, "127.0.0.1"), "listening");
    t.after(() => {
      for (const worker of shop.workers.values()) worker.kill("SIGKILL");
      shop.server.close().closeAllConnections();
    });
    return shop;
  }

  get repeats(): number {
    return this.calls.length - this.receipts.size;
  }

  /** Kills the worker of this name, if there is one, and starts another. */
  deploy(name: string, nodes: readonly RealNode[], release: 1 | 2 = 1): void {
    this.workers.get(name)?.kill("SIGKILL");
    const env = { PAWL_SERVER: nodes.map(({ api }) => api).join(), PAWL_TOKEN: TOKEN, PAWL_WORKER_NAME: name };
    const args = [`http://127.0.0.1:${(this.server.address() as AddressInfo).port}`, String(release)];
    this.workers.set(name, fork(join(import.meta.dirname, "order-worker.ts"), args, { env, execArgv: [] }));
  }

  /**
   * Checks three things for each order:
   * - Each step in `names` took effect exactly once.
   * - No attempt went back to a step that an earlier attempt had moved past.
   * - The order's result contains the receipts for its first and last steps.
   */
  check(results: readonly unknown[], names: readonly string[]): void {
    const byOrder = Map.groupBy(this.calls, ({ id }) => Number(id));
    assert.equal(byOrder.size, results.length);
    for (const [id, result] of results.entries()) {
      const calls = (byOrder.get(id) ?? []).toSorted((one, other) => Number(BigInt(one.token) - BigInt(other.token)));
      const effects = calls.filter(({ key }, at) => key !== calls[at - 1]?.key);
      assert.deepEqual(
        effects.map(({ name }) => name),
        names,
        JSON.stringify(calls),
      );
      assert.deepEqual(
        result,
        [effects[0], effects.at(-1)].map((call) => this.receipts.get(call?.key ?? "")),
      );
    }
    assert.equal(this.receipts.size, results.length * names.length, "no two orders share a key");
  }
}
