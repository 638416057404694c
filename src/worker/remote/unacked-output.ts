// Keeps a copy of the output that a worker has sent, until a member acknowledges it.
// (U1) A pong acknowledges everything sent before the ping. If a member loses power, the worker may keep sending for seconds before it
//      notices. Unacknowledged output is therefore resent to the next member. If only the pong was lost, the output is duplicated.
// (U2) The buffer holds no more than a member would keep, and drops the oldest output first.

import { limits } from "../../limits.ts";
import type { OutputFrame } from "./messages.ts";

/** `isAnswered` means the sender is waiting for an acknowledgement. */
export type Outputs = { readonly outputs: readonly OutputFrame[]; readonly isAnswered: boolean };

export type UnackedIo = {
  readonly isOpen: () => boolean;
  readonly send: (frame: OutputFrame) => void;
  readonly ping: () => void;
  readonly left: () => void;
};

export class UnackedOutputs {
  private readonly io: UnackedIo;
  /** Unacknowledged messages, oldest first. The reply to the current ping will acknowledge the first `asked` of them. */
  private readonly waiting: Outputs[] = [];
  private asked = 0;
  private bytes = 0;

  constructor(io: UnackedIo) {
    this.io = io;
  }

  add(message: Outputs): void {
    this.waiting.push(message);
    this.bytes += bytesOf(message);
    while (this.bytes > limits.outputsKeptMaxBytes) this.drop();
    if (this.io.isOpen()) this.send([message]);
  }

  /** Resends everything to a new member, right after the hello. */
  connected(): void {
    this.asked = 0;
    this.send(this.waiting);
  }

  /** Called when the pong arrives. */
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
