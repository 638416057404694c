// Owns: sending the request of an "http" job and reading its answer. What the request is stands in request.ts, which addresses it
// may reach in guard.ts; the exchange, connections, what an answer means and the words for failures are in http/.
// (H1) No redirect is followed, nothing is decompressed, nothing is cached.
// (H2) Of an at_most_once attempt no request is ever written twice: it has a connection of its own, which dials once. Any other is sent
//      once more, on a new connection, when the kept one that it left on ends at once, without a byte of an answer: it was closed.
// (H3) Of a response limits.responseMaxBytes are kept; the rest is read and thrown away, since many targets stop working when nobody
//      reads. The status decides; an answer that breaks off before its end is a failure.
// (H4) The time allowed is the attempt's: its signal ends dialling, waiting and reading.

import type { Executor, RunContext, RunOutcome } from "./executor.ts";
import type { GuardOptions } from "./guard.ts";
import type { KeptConnection } from "./http/connections.ts";
import type { Sending } from "./http/exchange.ts";
import type { System } from "../system.ts";
import { messageOf } from "../base/errors.ts";
import { MemoryBudget } from "../base/memory-budget.ts";
import { limits } from "../limits.ts";
import { checkpointText } from "../handler/values.ts";
import { failedWith, succeeded } from "./executor.ts";
import { Guard } from "./guard.ts";
import { Circuits } from "./http/circuit-breaker.ts";
import { KeptConnections, singleConnection, unneeded } from "./http/connections.ts";
import { Exchange } from "./http/exchange.ts";
import { signatureHeaders } from "./http/signatures.ts";
import { TargetProbes } from "./http/target-probes.ts";
import { targetOf } from "../definition/targets.ts";
import { toldPayloads } from "./alerts/webhook.ts";
import { checkRequest, parseRequest } from "./request.ts";
import { missingSecret, withAddressesRevealed } from "./secrets/references.ts";
import { urlSecretOf } from "../definition/secret-addresses.ts";

type Send = (payload: unknown, context: RunContext) => Promise<RunOutcome> | RunOutcome;

export function httpExecutor(options: GuardOptions): Executor {
  const { system } = options;
  const guard = new Guard(options);
  const circuits = new Circuits(system);
  const connect = circuits.watching(guard.connect);
  const probes = new TargetProbes(system, guard.connect);
  const kept = new KeptConnections(system, connect);
  const partialResults = new MemoryBudget(system, limits.partialResultsMaxBytes);
  const exchangeAlone = (sending: Sending): Promise<RunOutcome> => new Promise((resolve) => {
    const client = singleConnection(sending.origin, connect);
    const exchange = new Exchange(sending, (outcome) => {
      void client.destroy(unneeded);
      resolve(outcome);
    });
    exchange.send(client);
  });
  const exchangeKept = (sending: Sending): Promise<RunOutcome> => new Promise((resolve) => {
    const { origin, context: { signal } } = sending;
    let connection: KeptConnection | undefined;
    let lateMs = 0;
    const exchange = new Exchange(sending, (outcome, isComplete) => {
      if (isComplete || connection === undefined) return resolve(outcome);
      const isFutile = connection.wasFutile && !signal.aborted && system.monotonicMs() < lateMs;
      kept.discard(origin, connection);
      resolve(isFutile ? exchangeAlone({ ...sending, context: { ...sending.context, hasSent: true }, watch: undefined }) : outcome);
    });
    kept.lend(origin, signal, (lent) => {
      connection = lent;
      lateMs = system.monotonicMs() + limits.staleConnectionMs;
      exchange.send(lent.client);
    });
  });
  const send: Send = (payload, context) => {
    const request = parseRequest(payload, context.secretOf ?? missingSecret);
    const signatures = signatureHeaders(request, context, system.wallMs());
    const { origin } = request.url;
    const mayWait = context.waitsForTarget === true && !context.hasSent;
    const restMs = !context.hasSent && !mayWait ? circuits.restMs(origin) : 0;
    if (restMs > 0) return givenBack(request.url, restMs, system);
    if (context.signal.aborted) return failedWith(messageOf(context.signal.reason));
    const isSecret = urlSecretOf(context.payload) !== undefined;
    const watch = mayWait ? probes.watch(targetOf(context.payload, context.namespace), request.url, isSecret) : undefined;
    const sending = { request, origin, signatures, context, circuits, partialResults, system, watch };
    return context.deliverOnce ? exchangeAlone(sending) : exchangeKept(sending);
  };
  return {
    type: "http",
    validate: checkRequest,
    run(context) {
      const { news, executionId } = context;
      const payload = withAddressesRevealed(context.payload, context.secretOf ?? missingSecret);
      return news === undefined ? send(payload, context) : sendInTurn(toldPayloads(payload, news, executionId), context, send);
    },
    open: (host) => void (probes.report = (targets) => host.cannotReach?.(targets)),
    restingCount: () => circuits.openCount,
    close() {
      kept.close(new Error("the node is stopping"));
      probes.close();
      guard.close();
    },
  };
}

/** A retry continues at the request that failed, so a rate limit can't starve the last ones, and no resolved incident opens again. */
async function sendInTurn(payloads: readonly unknown[], context: RunContext, send: Send): Promise<RunOutcome> {
  // A receiver can save a checkpoint too, so only an exact match counts.
  const checkpointAt = (sent: number): string => checkpointText({ message: context.executionId, sent });
  const first = Math.max(0, payloads.findIndex((_, at) => checkpointAt(at) === context.checkpoint));
  let outcome = succeeded;
  for (let at = first; at < payloads.length && outcome.ok; at++) {
    outcome = await send(payloads[at], at === first ? context : { ...context, hasSent: true });
    if (!outcome.ok && at > first) context.save?.(checkpointAt(at));
  }
  return outcome;
}

/** Thousands may wait for the same target: the first that comes back tries it, and the others know by then. */
function givenBack({ host }: URL, restMs: number, system: System): RunOutcome {
  const until = new Date(system.wallMs() + restMs).toISOString();
  const waitMs = Math.ceil(restMs * (1 + system.random() / 2));
  const why = `${limits.circuitFailures} connections in a row failed`;
  const error = `${host}: not attempted because ${why}; requests are on hold until ${until}`;
  return { ok: false, error, waitMs, isGivenBack: true, cause: "held_back" };
}
