// Owns: a request's body that is read piece by piece, at the pace of whoever takes it. What is in it is that one's business.
// (A18) Only what was asked for is read: a body that nobody reads stays with its sender.
// (A19) A body that breaks off never looks like one that has ended. A sender that is silent for too long is given up.

import { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import { release } from "../base/bytes.ts";
import { PawlError } from "../base/errors.ts";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";

/** A stream's request has all of its body at hand. */
export type ListBody = BodyStream | Buffer;

export class BodyStream {
  private readonly source: Readable;
  private readonly system: System;
  private isOver = false;
  private hasBroken = false;
  private lastPiece: Buffer | undefined;
  private isStopped = false;
  private wake: () => void = () => undefined;
  private readonly onReadable = (): void => this.wake();

  constructor(source: Readable, system: System) {
    this.source = source;
    this.system = system;
    const over = (hasBroken: boolean): void => {
      this.hasBroken ||= hasBroken && !this.isOver;
      this.isOver = true;
      this.wake();
    };
    source.on("readable", this.onReadable);
    // HTTP/2 ends a body that was broken off, and says so beside it.
    source.once("end", () => over("aborted" in source && source.aborted === true));
    source.once("error", () => over(true));
    source.once("close", () => over(true));
  }

  /**
   * The next piece, which is valid until the next call; undefined at the end, or after `stop`. Throws "unavailable" when the sender has
   * left, "timeout" when it is silent.
   */
  async read(): Promise<Uint8Array | undefined> {
    this.releaseLast();
    for (;;) {
      if (this.isStopped) return undefined;
      const piece = this.source.read() as Buffer | null;
      if (piece !== null) return (this.lastPiece = piece);
      if (this.hasBroken) throw new PawlError("unavailable", "the request body was cut off");
      if (this.isOver) return undefined;
      await this.more();
    }
  }

  /** For a body that is known to be small. */
  async readAll(): Promise<Buffer> {
    const pieces: Buffer[] = [];
    for (let piece = await this.read(); piece !== undefined; piece = await this.read()) pieces.push(Buffer.from(piece));
    return pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces);
  }

  /** Pieces wait for the cluster, so V8 would free them only with a full collection. Those of HTTP/2 share memory with other streams. */
  private releaseLast(): void {
    const piece = this.lastPiece;
    this.lastPiece = undefined;
    if (piece !== undefined && this.source instanceof IncomingMessage && piece.length === piece.buffer.byteLength) release(piece);
  }

  private more(): Promise<void> {
    return new Promise((resolve, reject) => {
      const silence = this.system.after(limits.bulkSilenceMs, () => {
        reject(new PawlError("timeout", `no data received for ${limits.bulkSilenceMs / 1000} seconds`, { outcome: "rejected" }));
      });
      this.wake = () => {
        silence.cancel();
        resolve();
      };
    });
  }

  /** Lets whoever waits in `read` go: nothing more is wanted. */
  stop(): void {
    this.isStopped = true;
    this.wake();
  }

  /** To be called when the answer is complete: what still comes is dropped for a while, so that the sender can read the answer. */
  leave(): void {
    const { source } = this;
    this.stop();
    if (this.isOver) return;
    const end = this.system.after(limits.bulkLingerMs, () => source.destroy());
    source.once("close", () => end.cancel());
    // Nothing flows to nobody while someone listens for what is there.
    source.off("readable", this.onReadable).resume();
  }
}
