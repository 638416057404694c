// Owns: sending the request of an "http" job and reading its answer. What the request is stands in request.ts, which addresses it
// may reach in guard.ts; connections, what an answer means and the words for failures are in http/.
// (H1) No redirect is followed, nothing is decompressed, nothing is cached.
// (H2) Of an at_most_once attempt at most one request is ever written: it has a connection of its own, which dials once. Any other is sent
//      once more, on a new connection, when the kept one that it left on ends at once, without a byte of an answer: it was closed.
// (H3) Of a response limits.responseMaxBytes are kept; the rest is read and thrown away, since many targets stop working when nobody
//      reads. The status decides; an answer that breaks off before its end is a failure.
// (H4) The time allowed is the attempt's: its signal ends dialling, waiting and reading.

import { request as send } from "undici";
import type { Dispatcher } from "undici";
import type { Executor, RunContext, RunOutcome } from "./executor.ts";
import type { GuardOptions } from "./guard.ts";
import type { HttpRequest } from "./request.ts";
import type { System } from "../system.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { failedWith, succeeded } from "./executor.ts";
import { Guard } from "./guard.ts";
import { BodyText, BodyValue, askedWaitMs, statusError } from "./http/answer.ts";
import { Circuits } from "./http/circuits.ts";
import { Passage, keptConnections, singleConnection } from "./http/connections.ts";
import { failureText } from "./http/failures.ts";
import { signatureHeaders } from "./http/signing.ts";
import { toldPayload } from "./http/telling.ts";
import { parseRequest, pawlHeaders } from "./request.ts";
import { missingSecret } from "./secrets/references.ts";

export function httpExecutor(options: GuardOptions): Executor {
  const guard = new Guard(options);
  const circuits = new Circuits(options.system);
  const connect = circuits.watching(guard.connect);
  const kept = keptConnections(connect);
  const exchangeAlone = async (request: HttpRequest, context: RunContext): Promise<RunOutcome> => {
    const client = singleConnection(request.url.origin, connect);
    try {
      return await exchange(client, request, context, circuits, options);
    } finally {
      await client.destroy();
    }
  };
  const exchangeKept = async (request: HttpRequest, context: RunContext): Promise<RunOutcome> => {
    const passage = new Passage();
    const lateMs = options.system.monotonicMs() + limits.staleConnectionMs;
    const outcome = await exchange(kept, request, context, circuits, options, passage);
    const isFutile = !outcome.ok && passage.wasFutile && !context.signal.aborted && options.system.monotonicMs() < lateMs;
    return isFutile ? exchangeAlone(request, context) : outcome;
  };
  return {
    type: "http",
    validate: (payload) => void parseRequest(payload),
    run(context) {
      const { payload, news, executionId, secretOf = missingSecret } = context;
      const unsigned = parseRequest(news === undefined ? payload : toldPayload(payload, news, executionId), secretOf);
      const signatures = signatureHeaders(unsigned, context, options.system.wallMs());
      const request = { ...unsigned, headers: { ...unsigned.headers, ...signatures } };
      const restMs = context.mayGiveBack === true ? circuits.restMs(request.url.origin) : 0;
      if (restMs > 0) return givenBack(request.url, restMs, options.system);
      return context.deliverOnce ? exchangeAlone(request, context) : exchangeKept(request, context);
    },
    restingCount: () => circuits.openCount,
    close() {
      void kept.destroy(new Error("the node stops"));
      guard.close();
    },
  };
}

async function exchange(
  dispatcher: Dispatcher,
  request: HttpRequest,
  context: RunContext,
  circuits: Circuits,
  { system }: GuardOptions,
  passage?: Passage,
): Promise<RunOutcome> {
  try {
    const answer = send(request.url, {
      dispatcher,
      method: request.method as Dispatcher.HttpMethod,
      headers: { "user-agent": "pawl", ...request.headers, ...pawlHeaders(context) },
      body: request.body ?? null,
      signal: context.signal,
      opaque: passage,
    });
    // undici looks at the signal only when it is connected; it then sends nothing.
    const { statusCode, headers, body } = await Promise.race([answer, abortOf(context.signal)]);
    circuits.answered(request.url.origin);
    const waitMs = askedWaitMs(headers, system.wallMs());
    const error = statusError(request, statusCode, headers, waitMs);
    const text = new BodyText(headers, context.output);
    const value = context.keepsResult === true && error === undefined ? new BodyValue(headers) : undefined;
    for await (const chunk of body as AsyncIterable<Uint8Array>) {
      text.write(chunk);
      value?.write(chunk);
    }
    if (error !== undefined) return failedWith(error, waitMs);
    return value?.outcome(context) ?? succeeded;
  } catch (error) {
    if (error instanceof PawlError && error.cause !== undefined) {
      context.logger.warn({ executionId: context.executionId, reason: messageOf(error.cause) }, "a request was refused");
    }
    return failedWith(context.signal.aborted ? messageOf(context.signal.reason) : failureText(error, request.url));
  }
}

/** Thousands may wait for the same target: the first that comes back tries it, and the others know by then. */
function givenBack({ host }: URL, restMs: number, system: System): RunOutcome {
  const until = new Date(system.wallMs() + restMs).toISOString();
  const waitMs = Math.ceil(restMs * (1 + system.random() / 2));
  const why = `no connection came about ${limits.circuitFailures} times in a row`;
  const error = `${host}: not tried, since ${why}; it is given a rest until ${until}`;
  return { ok: false, error, waitMs, isGivenBack: true };
}

/** Rejects when the signal aborts. */
function abortOf(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error), { once: true }));
}
