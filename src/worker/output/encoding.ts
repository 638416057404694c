// Owns: turning the stdout and stderr of a job that names an `output_encoding` into UTF-8, before anything stores or shows them.

import { TextDecoder } from "node:util";
import type { OutputSink, OutputStream } from "../executor.ts";

/** Whether `label` is a name from the WHATWG Encoding Standard that this build can decode. */
export function isEncoding(label: string): boolean {
  try {
    return new TextDecoder(label).encoding !== "";
  } catch {
    return false;
  }
}

export class DecodedOutput implements OutputSink {
  private readonly output: OutputSink;
  private readonly decoders: ReadonlyMap<OutputStream, TextDecoder>;

  /** A build that doesn't know the encoding leaves the bytes as they are: that is no reason to fail the job. */
  constructor(encoding: string, output: OutputSink) {
    const streams: readonly OutputStream[] = isEncoding(encoding) ? ["stdout", "stderr"] : [];
    this.output = output;
    this.decoders = new Map(streams.map((stream) => [stream, new TextDecoder(encoding)]));
  }

  write(stream: OutputStream, data: Uint8Array | string): void {
    this.output.write(stream, typeof data === "string" ? data : (this.decoders.get(stream)?.decode(data, { stream: true }) ?? data));
  }

  /** Writes what is left of a character that was cut off. */
  end(): void {
    for (const [stream, decoder] of this.decoders) {
      const rest = decoder.decode();
      if (rest !== "") this.output.write(stream, rest);
    }
  }
}
