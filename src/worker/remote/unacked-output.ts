// Owns: what a worker has sent of its attempts' output and no member has taken yet. Who writes it, and how much of it, is output-upload.ts's.
// (U1) A member answers a ping once it has taken all that came before it. What it has not goes to the next one: a member that loses its
//      power is noticed only seconds later. What it took and could not answer any more is there twice.
// (U2) Beyond what a member keeps the oldest goes: being alone costs this machine no memory without end.

import { limits } from "../../limits.ts";
import type { OutputFrame } from "./messages.ts";

/** `isAnswered`: whoever sent them waits until they have left. */
export type Outputs = { readonly outputs: readonly OutputFrame[]; readonly isAnswered: boolean };

export type UnheardIo = {
  readonly isOpen: () => boolean;
  readonly send: (frame: OutputFrame) => void;
  readonly ping: () => void;
  readonly left: () => void;
};

export class UnheardOutputs {
  private readonly io: UnheardIo;
  /** The oldest first; the first `asked` of them are those that the last ping was sent after. */
  private readonly waiting: Outputs[] = [];
  private asked = 0;
  private bytes = 0;

  constructor(io: UnheardIo) {
    this.io = io;
  }

  add(message: Outputs): void {
    this.waiting.push(message);
    this.bytes += bytesOf(message);
    while (this.bytes > limits.outputsKeptMaxBytes) this.drop();
    if (this.io.isOpen()) this.send([message]);
  }

  /** To a member that has just been told what runs here. */
  connected(): void {
    this.asked = 0;
    this.send(this.waiting);
  }

  /** The ping came back. */
  answered(): void {
    for (let left = this.asked; left > 0; left--) this.drop();
    this.ask();
  }

  private send(messages: readonly Outputs[]): void {
    for (const { outputs } of messages) for (const output of outputs) this.io.send(output);
    if (this.asked === 0) this.ask();
  }

  private ask(): void {
    this.asked = this.waiting.length;
    if (this.asked > 0) this.io.ping();
  }

  private drop(): void {
    const oldest = this.waiting.shift();
    if (oldest === undefined) return;
    this.asked = Math.max(0, this.asked - 1);
    this.bytes -= bytesOf(oldest);
    if (oldest.isAnswered) this.io.left();
  }
}

function bytesOf({ outputs }: Outputs): number {
  return outputs.reduce((sum, { data }) => sum + data.length, 0);
}
