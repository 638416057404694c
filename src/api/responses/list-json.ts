// Serializes a long list to JSON a few items at a time, so a large page doesn't block the event loop.

import type { System, Timer } from "../../system.ts";
import type { Json } from "../present.ts";
import type { Result } from "../registry.ts";
import type { AskForTurn } from "../turns.ts";
import { Readable } from "node:stream";
import { limits } from "../../limits.ts";

export async function writeList<T>(
  items: readonly T[],
  present: (item: T) => Json,
  turn: AskForTurn,
): Promise<Pick<Result, "body" | "contentType">> {
  const pieces: string[] = [];
  for (const item of items) {
    await turn();
    pieces.push(JSON.stringify(present(item)));
  }
  return { body: Buffer.from(`[${pieces.join(",")}]`), contentType: "application/json; charset=utf-8" };
}

/** Streams the response to a batch. Once the whole response is queued, the client is disconnected if it stops reading. */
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
