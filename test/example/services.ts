// Mocks the external services that the example application's jobs call, and records every call.

import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import type { TestContext } from "node:test";

export const RETRY_AFTER_S = 4;
/**
 * How many calls each service answers immediately. Later calls get no response until `gate` is resolved, so that their jobs are still
 * running when the leader is killed.
 */
export const ANSWERED_EARLY = { thumbnail: 300, export: 6 };

type ServiceCall = { readonly service: string; readonly data: Record<string, unknown>; readonly atMs: number; readonly trace: string };

export class ShopServices {
  readonly gate = Promise.withResolvers<void>();
  private readonly ledger: ServiceCall[] = [];

  async listen(t: TestContext): Promise<string> {
    const server = createServer((request, response) => void this.respond(request, response));
    // Never close idle connections. A request could be sent just as its connection closes, and the job would then fail and call again.
    server.keepAliveTimeout = 0;
    t.after(() => server.close().closeAllConnections());
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  calls(service: string): ServiceCall[] {
    return this.ledger.filter((call) => call.service === service);
  }

  values(service: string, field: string): unknown[] {
    return this.calls(service).map(({ data }) => data[field]);
  }

  private async respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const service = String(request.url).slice(1);
    const data = (await json(request)) as ServiceCall["data"];
    this.ledger.push({ service, data, atMs: Date.now(), trace: String(request.headers["traceparent"]) });
    const count = this.calls(service).length;
    if (count > (Reflect.get(ANSWERED_EARLY, service) ?? Infinity)) await this.gate.promise;
    if (service === "crm" && count === 1) response.writeHead(429, { "retry-after": String(RETRY_AFTER_S) });
    response.end();
  }
}
