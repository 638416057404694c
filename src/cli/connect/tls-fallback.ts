// Owns: servers beyond this machine that were named without a scheme: they are asked over TLS first, and without it only when they speak
// none, as older versions asked all of them. A wrong certificate is no such case: it is told, and nothing is sent.
// Also owns the advice for a server that was asked with the wrong scheme, port or certificate authority.

import { TransportError, type Transport } from "../../client/transport.ts";

/** Node's words for an answer that is no TLS. */
const NO_TLS = /wrong version number|packet length too long|EPROTO|http request/i;

const API_PORT = "use the API port (`api.listen`, usually 7500), not the peer port";
/** What Node reports after "URL: ", and what to say instead. The first match counts. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/no application protocol|certificate required|does not match the HTTP\/1\.1 protocol/i, `this is not Pawl's API; ${API_PORT}`],
  [
    /self.signed certificate|unable to verify the first certificate|unable to get local issuer|certificate signature failure/i,
    "its certificate isn't from a CA that you trust; pass the cluster's ca.pem with --ca-file or PAWL_CA_FILE",
  ],
  [NO_TLS, "it doesn't use TLS on this port; if it's safe to send the token unencrypted, use http://"],
  [/^http:.*(other side closed|ECONNRESET)/, "it closed the connection without responding; if it uses TLS, use https://"],
];

/** A message may list several servers, each as "URL: what happened", separated by semicolons. */
export function withAdvice(message: string): string {
  return message.replaceAll(/(https?:\/\/[^\s/]+): (?:(?!; https?:\/\/).)*/gs, (whole, server: string) => {
    const advice = ADVICE.find(([pattern]) => pattern.test(whole))?.[1];
    return advice === undefined ? whole : `${server}: ${advice}`;
  });
}

/** `guessed`: origins whose https was not written by anybody. `warn` is called once for each that speaks no TLS. */
export function clearTextToo(transport: Transport, guessed: readonly string[], warn: (server: string) => void): Transport {
  const clear = new Set<string>();
  const inClear = (server: string): string => server.replace(/^https:/, "http:");
  return {
    send: async (request) => {
      const { server } = request;
      if (clear.has(server)) return transport.send({ ...request, server: inClear(server) });
      try {
        return await transport.send(request);
      } catch (error) {
        // There was no connection yet, so nothing was sent.
        if (!guessed.includes(server) || !(error instanceof TransportError) || !NO_TLS.test(error.message)) throw error;
        clear.add(server);
        warn(inClear(server));
        return transport.send({ ...request, server: inClear(server) });
      }
    },
    close: () => transport.close(),
  };
}
