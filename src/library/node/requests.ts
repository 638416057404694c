// What requests over HTTP and over a stream have in common.

import type { TransportResponse } from "../../client/transport.ts";

type ResponseHeaders = Readonly<Record<string, string | string[] | undefined>>;

const bySignal = new WeakMap<AbortSignal, Set<() => void>>();

/** The functions to call when the signal aborts. Callers reuse their signals, and a listener for each request would be costly. */
export function abortsOf(signal: AbortSignal | undefined): Set<() => void> | undefined {
  const known = signal && bySignal.get(signal);
  if (signal === undefined || known !== undefined) return known;
  const aborts = new Set<() => void>();
  bySignal.set(signal, aborts);
  signal.addEventListener("abort", () => aborts.forEach((abort) => abort()));
  return aborts;
}

class BufferedResponse implements TransportResponse {
  readonly status: number;
  readonly text: string;
  readonly isStreamed: boolean;
  private readonly headers: ResponseHeaders;

  constructor(status: number, headers: ResponseHeaders, text: string, isStreamed: boolean) {
    this.isStreamed = isStreamed;
    this.status = status;
    this.headers = headers;
    this.text = text;
  }

  header(name: string): string | undefined {
    return this.headers[name]?.toString();
  }

  get body(): AsyncIterable<Uint8Array> {
    return (async function* (text) {
      yield Buffer.from(text);
    })(this.text);
  }
}

export function bufferedResponse(status: number, headers: ResponseHeaders, body: Buffer, isStreamed = false): TransportResponse {
  return new BufferedResponse(status, headers, body.toString(), isStreamed);
}
