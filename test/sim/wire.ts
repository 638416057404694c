// TCP in memory, for the real HTTP and WebSocket code at both ends. Bytes arrive only when the test delivers them, in pieces of any size.

import { Duplex } from "node:stream";
import type { System, Timer } from "../../src/system.ts";

let lastPort = 0;

/** What node:http and ws use of a socket. */
export class WireEnd extends Duplex {
  readonly remoteAddress = "127.0.0.1";
  readonly remotePort = ++lastPort;
  bytesRead = 0;
  /** Written here, and not yet at the other end. */
  inFlight: Buffer = Buffer.alloc(0);
  private readonly system: System;
  private idle: { readonly ms: number; readonly timer: Timer } | undefined;

  constructor(system: System) {
    super({ allowHalfOpen: false });
    this.system = system;
  }

  receive(bytes: Buffer): void {
    if (this.destroyed) return;
    this.bytesRead += bytes.length;
    this.setTimeout(this.idle?.ms ?? 0);
    this.push(bytes);
  }

  setTimeout(ms: number): this {
    this.idle?.timer.cancel();
    this.idle = ms === 0 ? undefined : { ms, timer: this.system.after(ms, () => this.destroyed || this.emit("timeout")) };
    return this;
  }

  destroySoon(): void {
    this.destroy();
  }

  readonly ref = (): this => this;
  readonly unref = (): this => this;
  readonly setNoDelay = (): this => this;
  readonly setKeepAlive = (): this => this;

  override _read(): void {}

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.inFlight = Buffer.concat([this.inFlight, bytes]);
    done();
  }
}

export type WireDirection = { readonly from: WireEnd; readonly to: WireEnd; stalledUntilMs: number };

export function isPending({ from, to }: WireDirection): boolean {
  return !to.destroyed && (from.inFlight.length > 0 || from.destroyed || from.writableEnded);
}

/** Passes on `share` of the bytes in flight. As in TCP, the sender's end arrives after the last of them. */
export function deliver({ from, to }: WireDirection, share: number): void {
  const bytes = from.inFlight.subarray(0, Math.ceil(share * from.inFlight.length));
  from.inFlight = from.inFlight.subarray(bytes.length);
  if (bytes.length > 0) to.receive(bytes);
  else to.destroy();
}
