// Owns: where a node's log lines go: standard output, without ever holding up the thread that writes them or ending the node.
// - A reader that is slow, or a disk that is full, costs lines and nothing else: what does not fit into a bounded buffer is dropped and
//   counted. What waits is written when there is room, and at the end of the process.
// (L2) A reader that takes nothing does not hold up the end either.

import { pino } from "pino";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";

export class LogOutput {
  /** For pino(). */
  readonly stream: ReturnType<typeof pino.destination>;
  dropped = 0;
  /** Nobody took the last lines: a write hangs, for which an ordinary end of the process would wait. */
  isStuck = false;

  constructor(fd = 1) {
    this.stream = pino.destination({ fd, sync: false, maxLength: limits.logWaitingMaxBytes });
    this.stream.on("drop", () => this.dropped++);
    // The line stays in the buffer and is tried again with the next one.
    this.stream.on("error", () => undefined);
  }

  /** Waits until all is written, but not for long (L2). What comes later is dropped then. */
  close(system: System): Promise<void> {
    return new Promise((resolve) => {
      const timer = system.after(limits.logLastMs, () => {
        this.isStuck = true;
        this.stream.destroy();
        this.stream.write = () => true;
        resolve();
      });
      this.stream.once("drain", () => {
        timer.cancel();
        resolve();
      });
      // When nothing waits, nothing would be told either.
      this.stream.write("");
    });
  }
}
