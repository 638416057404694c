// Owns: taking apart what a container writes: the engine sends both of its streams as one, in frames. A frame has 8 bytes before its
// text: the number of the stream, three times 0, and the length.

import type { OutputSink } from "../executor.ts";

const HEAD_BYTES = 8;
const STDERR = 2;

export class OutputDemuxer {
  private readonly output: OutputSink;
  private readonly head = Buffer.alloc(HEAD_BYTES);
  private headBytes = 0;
  private left = 0;

  constructor(output: OutputSink) {
    this.output = output;
  }

  /** Passes on what is there of a text at once: nothing but an unfinished head is kept. */
  write(piece: Uint8Array): void {
    for (let at = 0; at < piece.length;) {
      if (this.left === 0) {
        const taken = piece.subarray(at, at + HEAD_BYTES - this.headBytes);
        this.head.set(taken, this.headBytes);
        this.headBytes += taken.length;
        at += taken.length;
        if (this.headBytes < HEAD_BYTES) return;
        this.headBytes = 0;
        this.left = this.head.readUInt32BE(4);
      } else {
        const text = piece.subarray(at, at + this.left);
        this.output.write(this.head[0] === STDERR ? "stderr" : "stdout", text);
        this.left -= text.length;
        at += text.length;
      }
    }
  }
}
