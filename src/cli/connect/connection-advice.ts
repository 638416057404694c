// Explains the errors that come from a wrong scheme, port or CA.

/** Matches Node's errors for a response that isn't TLS. */
const NO_TLS = /wrong version number|packet length too long|EPROTO|http request/i;

const API_PORT = "use the API port (`api.listen`, usually 7500), not the peer port";
/** Node's connection errors, each with the advice to show instead. The first match wins. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/no application protocol|certificate required|does not match the HTTP\/1\.1 protocol/i, `this is not Pawl's API; ${API_PORT}`],
  [
    /self.signed certificate|unable to verify the first certificate|unable to get local issuer|certificate signature failure/i,
    "its certificate isn't from a CA that you trust; pass the cluster's ca.pem with --ca-file or PAWL_CA_FILE",
  ],
  [NO_TLS, "it doesn't use TLS on this port; if it's safe to send the token unencrypted, use http://"],
  [/^http:.*(other side closed|ECONNRESET)/, "it closed the connection without responding; if it uses TLS, use https://"],
];

/** Replaces known connection errors with advice. `message` may have several "URL: error" parts, separated by semicolons. */
export function withAdvice(message: string): string {
  return message.replaceAll(/(https?:\/\/[^\s/]+): (?:(?!; https?:\/\/).)*/gs, (whole, server: string) => {
    const advice = ADVICE.find(([pattern]) => pattern.test(whole))?.[1];
    return advice === undefined ? whole : `${server}: ${advice}`;
  });
}
