// Owns: how one request reaches one server: over the network by undici, or however an embedding program hands it in.
// (C1) A transport that fails says whether the request may have been sent; only if it surely was not has nothing happened.

import type { Dispatcher, buildConnector } from "undici";
import { messageOf } from "../base/errors.ts";
import { USER_AGENT } from "../base/user-agent.ts";
import { limits } from "../limits.ts";
import { renewable, type Renewal } from "./renewable.ts";

export type TransportRequest = {
  /** Like "https://10.0.0.1:7500". */
  readonly server: string;
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** Path and query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
  readonly signal?: AbortSignal | undefined;
  /** How long the server may hold the request on purpose. The timeout is that much longer. */
  readonly waitMs?: number | undefined;
  /** True if it only asks whether the member is there. */
  readonly isCheck?: boolean | undefined;
  /** Asks for a worker's call to stand. A transport that can't do that sends an ordinary request. */
  readonly standing?: StandingCall | undefined;
};

export type StandingCall = {
  /** After an interim reply, the next reply is due within this time. */
  readonly quietMs: number;
  /** The call stands. `send` adds a body to it, which is lost if the call has ended. */
  opened(send: (body: string) => void): void;
  /** An interim reply has come. */
  replied(text: string): void;
  /** How many have come. */
  replies: number;
};

export type TransportResponse = {
  readonly status: number;
  header(name: string): string | undefined;
  /** The body as it arrives; read it to its end or break off. */
  readonly body: AsyncIterable<Uint8Array>;
  /** The whole body, if the transport has read it already. */
  readonly text?: string | undefined;
  /** It came over the Node.js library's stream. */
  readonly isStreamed?: boolean | undefined;
};

export type Transport = {
  /** Rejects with a TransportError. */
  send(request: TransportRequest): Promise<TransportResponse>;
  close(): Promise<void>;
  /** With this, callers check a member whose response is overdue, and leave it if it is silent. */
  readonly renewal?: Renewal | undefined;
};

export class TransportError extends Error {
  /** False when the request surely never left (C1). */
  readonly maybeSent: boolean;

  constructor(message: string, maybeSent: boolean, cause: unknown) {
    super(message, { cause });
    this.maybeSent = maybeSent;
  }
}

const UNREACHABLE: ReadonlySet<string> = new Set([
  "ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH", "EADDRNOTAVAIL", "UND_ERR_CONNECT_TIMEOUT",
]);

/** Whether nobody was there at all. */
export function isUnreachable({ cause }: TransportError): boolean {
  return UNREACHABLE.has(codeOf(cause));
}

/** Failures before a connection stands: nothing was sent. */
const NOT_SENT: ReadonlySet<string> = new Set([
  ...UNREACHABLE,
  "DEPTH_ZERO_SELF_SIGNED_CERT", "SELF_SIGNED_CERT_IN_CHAIN", "UNABLE_TO_VERIFY_LEAF_SIGNATURE", "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "CERT_HAS_EXPIRED", "CERT_NOT_YET_VALID", "ERR_TLS_CERT_ALTNAME_INVALID", "UND_ERR_INVALID_ARG",
]);

const CURES: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "; renew it (see docs/certificates.md), or correct this machine's clock",
  CERT_NOT_YET_VALID: "; set this machine's clock, which is probably behind",
};

/** `dialing` has the signal of the request that is being handed to undici, which begins a new connection in that same call. */
type Dialing = { signal?: AbortSignal | undefined };
type Network = { readonly agent: Dispatcher; readonly request: typeof import("undici").request; readonly dialing: Dialing };

/** HTTP/1.1 over kept connections. `ca` is the PEM text of the certificate authority to trust instead of the system's. */
export function networkTransport(ca: string | undefined): Transport {
  return renewable(() => pooledTransport(ca));
}

function pooledTransport(ca: string | undefined): Transport {
  let opened: Promise<Network> | undefined;
  let retired: Promise<unknown> | undefined;
  let isClosed = false;
  return {
    send: async (request) => {
      const used = (opened ??= openNetwork(ca));
      const response = await sendBy(await used, request);
      // Behind a load balancer, the kept connections may all lead to this member. Requests that are under way still finish.
      if (response.status === 503 && opened === used && !isClosed) {
        opened = openNetwork(ca);
        retired = Promise.allSettled([retired, used.then(({ agent }) => agent.close())]).then(() => undefined);
      }
      return response;
    },
    close: async () => {
      isClosed = true;
      await (await opened)?.agent.close();
      await retired;
    },
  };
}

/** Loaded with the first request: it takes longer than all else that most commands load. */
async function openNetwork(ca: string | undefined): Promise<Network> {
  const { Agent, request, buildConnector } = await import("undici");
  const dialing: Dialing = {};
  const connector = buildConnector({ allowH2: false, timeout: limits.clientConnectMs, ...(ca === undefined ? {} : { ca }) });
  const agent = new Agent({
    allowH2: false,
    pipelining: 1,
    connect: abortable(connector, dialing),
    // Streams of events are silent for one heartbeat at most.
    bodyTimeout: 3 * limits.streamHeartbeatMs,
  });
  return { agent, request, dialing };
}

/** undici goes on connecting for an aborted request, which would keep the process alive for as long as a member is silent. */
function abortable(connector: buildConnector.connector, dialing: Dialing): buildConnector.connector {
  return (options, done) => {
    const { signal } = dialing;
    const abort = (): void => {
      if (isSocket(socket)) socket.destroy(Object.assign(new Error("the request was aborted"), { code: "UND_ERR_ABORTED" }));
    };
    signal?.addEventListener("abort", abort);
    const socket: unknown = connector(options, (...result) => {
      signal?.removeEventListener("abort", abort);
      done(...result);
    });
  };
}

/** undici's connector returns its socket, although its type doesn't say so. */
function isSocket(value: unknown): value is { destroy(error: Error): void } {
  return typeof value === "object" && value !== null && "destroy" in value;
}

async function sendBy({ agent, request: send, dialing }: Network, request: TransportRequest): Promise<TransportResponse> {
  const { server, path, method, body, signal, waitMs = 0 } = request;
  const headers = { "user-agent": USER_AGENT, ...request.headers };
  try {
    const headersTimeout = limits.clientTimeoutMs + waitMs;
    const options = { dispatcher: agent, method, headers, headersTimeout, body: body ?? null, signal: signal ?? null };
    dialing.signal = signal;
    const responding = send(server + path, options);
    dialing.signal = undefined;
    const response: Dispatcher.ResponseData = await responding;
    return { status: response.statusCode, header: (name) => [response.headers[name]].flat()[0], body: response.body };
  } catch (error) {
    const code = codeOf(error);
    throw new TransportError(`${server}: ${messageOf(error) || code}${CURES[code] ?? ""}`, !NOT_SENT.has(code), error);
  }
}

/** Node joins the failures of several addresses into one error; it is the code of the first that tells. */
function codeOf(error: unknown): string {
  if (error instanceof AggregateError) return codeOf(error.errors[0]);
  return error instanceof Error && "code" in error ? String(error.code) : "";
}
