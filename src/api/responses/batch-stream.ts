// Streams the response to a batch. Once the whole response is queued, the client is disconnected if it stops reading.

import { Readable } from "node:stream";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";

export class BatchStream extends Readable {
  private readonly system: System;
  private patience: Timer | undefined;

  constructor(system: System, closed: () => void) {
    super({
      read: () => undefined,
      destroy: (error, done) => {
        this.patience?.cancel();
        closed();
        done(error);
      },
    });
    this.system = system;
  }

  finish(): void {
    this.push(null);
    this.waitForReader();
  }

  private waitForReader(): void {
    const waiting = this.readableLength;
    if (waiting === 0 || this.destroyed) return;
    this.patience = this.system.after(limits.bulkReaderMs, () => (this.readableLength < waiting ? this.waitForReader() : this.destroy()));
  }
}
