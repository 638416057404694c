// The CLI's listener on 127.0.0.1. During `pawl login`, the dashboard forwards the provider's response to it.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

export type LoginListener = {
  readonly port: number;
  /** Resolves with the first query string whose `state` parameter matches. The browser waits until `reply` is called. */
  answer(state: string): Promise<{ readonly query: string; readonly reply: (text: string) => Promise<void> }>;
  close(): void;
};

const HEADERS = { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff", "cache-control": "no-store" };

export async function listenForLogin(): Promise<LoginListener> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    answer: (state) =>
      new Promise((resolve) => {
        server.on("request", (request, response) => {
          const url = URL.parse(request.url ?? "", "http://127.0.0.1");
          if (url?.searchParams.get("state") !== state) return void response.writeHead(404, HEADERS).end("This isn't the current login.\n");
          const closed = new Promise<void>((done) => response.once("close", done));
          const reply = (text: string): Promise<void> => {
            response.writeHead(200, HEADERS).end(`${text}\n`);
            return closed;
          };
          resolve({ query: url.search, reply });
        });
      }),
    close: () => server.close().closeAllConnections(),
  };
}
