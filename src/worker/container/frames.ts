// Splits a container's multiplexed output into stdout and stderr. Each frame starts with an 8-byte header: the stream number, three zero
// bytes and the length.

import type { OutputSink } from "../executor.ts";

const HEADER_BYTES = 8;
const STDERR = 2;

export class OutputDemuxer {
  private readonly output: OutputSink;
  private readonly head = Buffer.alloc(HEADER_BYTES);
  private headBytes = 0;
  private left = 0;

  constructor(output: OutputSink) {
    this.output = output;
  }

  /** Forwards output immediately. Only an incomplete header is buffered. */
  write(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      if (this.left === 0) {
        const taken = chunk.subarray(at, at + HEADER_BYTES - this.headBytes);
        this.head.set(taken, this.headBytes);
        this.headBytes += taken.length;
        at += taken.length;
        if (this.headBytes < HEADER_BYTES) return;
        this.headBytes = 0;
        this.left = this.head.readUInt32BE(4);
      } else {
        const text = chunk.subarray(at, at + this.left);
        this.output.write(this.head[0] === STDERR ? "stderr" : "stdout", text);
        this.left -= text.length;
        at += text.length;
      }
    }
  }
}
