// The job library's entry point for platforms that have `fetch` but not Node.js. Everything works there except `work`.

import { messageOf, PawlError } from "../base/errors.ts";
import { portableSystem } from "../system/portable.ts";
import { createConnection } from "./connection.ts";
import { ClusterLink } from "./link.ts";
import { checkedToken, linkOptions, serverUrls } from "./settings.ts";
import type { PawlConnection } from "./connection-types.ts";
import type { ConnectOptions } from "./types.ts";
import { USER_AGENT } from "../base/user-agent.ts";
import { TransportError, type Transport, type TransportRequest, type TransportResponse } from "../client/transport.ts";
import { limits } from "../limits.ts";

export * from "./exports.ts";

export function connect(options: ConnectOptions = {}): PawlConnection {
  for (const name of ["tokenFile", "ca", "node"] as const) if (options?.[name] !== undefined) throw needsNode(`the option ${name}`);
  const env = globalThis.process?.env ?? {};
  const settings = linkOptions(options, portableSystem, () => ({
    servers: serverUrls(options.servers ?? env["PAWL_SERVER"]),
    token: checkedToken(options.token ?? env["PAWL_TOKEN"]),
    transport: fetchTransport,
  }));
  return createConnection(new ClusterLink(settings), { work: () => Promise.reject(needsNode("work()")) });
}

function needsNode(what: string): PawlError {
  return new PawlError("config", `${what} needs Node.js; if you bundle this program, build it for the platform "node"`);
}

// A transport over the platform's `fetch`.

export const fetchTransport: Transport = { send, close: async () => undefined };

async function send({ server, path, method, headers, body, signal, waitMs = 0 }: TransportRequest): Promise<TransportResponse> {
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  const timer = portableSystem.after(limits.clientTimeoutMs + waitMs, () => stop.abort(new Error("no response in time")));
  signal?.addEventListener("abort", abort);
  try {
    signal?.throwIfAborted();
    const request = { method, headers: { "user-agent": USER_AGENT, ...headers }, body: body ?? null, signal: stop.signal };
    // Don't follow redirects. A redirect could turn a POST into a GET, and a successful GET would look as if the job had been stored.
    const response = await fetch(server + path, { ...request, redirect: "manual" });
    const bytes = new Uint8Array(await response.arrayBuffer());
    return { status: response.status, header: (name) => response.headers.get(name) ?? undefined, body: onePiece(bytes) };
  } catch (error) {
    // `fetch` doesn't report whether the request was sent, so assume that it may have been.
    throw new TransportError(`${server}: ${messageOf(error)}`, true, error);
  } finally {
    timer.cancel();
    signal?.removeEventListener("abort", abort);
  }
}

async function* onePiece(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
