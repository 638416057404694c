// Owns: snapshots on their way out: which follower is served, which chunk is on its way, and when a copy is given up. Making the copy is
// src/storage/copies/statecopy.ts; that a follower needs one, and that it has caught up again, is the consensus core's to say.
// (X1) Each receiver has a copy with one chunk on its way: it takes what the disk and the link can spare, and no more memory than a chunk.
// (X2) A chunk is sent again until the receiver wants the next one; it is made once. Who wants an earlier one, and says so again (a
//      word may be late), has lost what it had, and gets a new copy.
// (X3) A receiver that is silent for too long is given up; the core asks again when it is heard. None waits for another (H53).

import { messageOf } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { SnapshotFrame } from "./snapshotframes.ts";

/** A copy of the state in the making. */
export interface CopySource {
  /** The next chunk, encoded; undefined behind the last. Rejects when the copy cannot be finished. */
  next(): Promise<Uint8Array | undefined>;
  /** The log index of the copied state, once the last chunk is made. */
  endIndex(): number | undefined;
  close(): void;
}

export type SenderIo = {
  /** False when the frame was dropped. */
  send(to: string, frame: SnapshotFrame): boolean;
  begin(copy: string): CopySource;
  /** The peer got none: it may need another one. */
  failed(peer: string, reason: string): void;
  /** The peer will need the log after this index. Called in every turn until its check of the copy is overdue. */
  checks(peer: string, index: number, nowMs: number): void;
  wake(): void;
};

const BEHIND_MAX = 4;
const CHECK_TIMES_MAX = 4;

type Sending = {
  readonly peer: string;
  readonly copy: string;
  readonly source: CopySource;
  /** Number of the chunk that is on its way or in the making; -1 before the first. */
  number: number;
  chunk: Uint8Array | undefined;
  /** The last chunk is on disk at the receiver, which now checks the whole and takes it up. */
  complete: boolean;
  making: boolean;
  /** How often in a row the receiver wanted what it should have. */
  behind: number;
  readonly begunAtMs: number;
  /** When the receiver last stored a chunk. */
  storedAtMs: number;
  heardAtMs: number;
  sentAtMs: number;
};

/** A receiver still answers while its check hangs. Checking a copy takes about as long as storing it. */
function isCheckOverdue({ begunAtMs, storedAtMs }: Sending, nowMs: number): boolean {
  return nowMs - storedAtMs > limits.snapshotSilenceMaxMs + CHECK_TIMES_MAX * (storedAtMs - begunAtMs);
}

export class SnapshotSender {
  private readonly io: SenderIo;
  private readonly prefix: string;
  private readonly waiting = new Set<string>();
  private readonly sendings = new Map<string, Sending>();
  private copies = 0;

  /** `prefix` is this node's and this life's own, so that names of copies never come again. */
  constructor(prefix: string, io: SenderIo) {
    this.prefix = prefix;
    this.io = io;
  }

  /** The peer needs a snapshot. */
  need(peer: string): void {
    if (!this.sendings.has(peer)) this.waiting.add(peer);
  }

  /** Sends what is due in this term, or gives up on who is silent. */
  tick(term: number, nowMs: number): void {
    for (const peer of this.waiting) {
      this.waiting.delete(peer);
      this.sendings.set(peer, this.begin(peer, nowMs));
    }
    for (const sending of this.sendings.values()) this.serve(sending, term, nowMs);
  }

  private serve(sending: Sending, term: number, nowMs: number): void {
    const endIndex = sending.source.endIndex();
    if (endIndex !== undefined && !isCheckOverdue(sending, nowMs)) this.io.checks(sending.peer, endIndex, nowMs);
    if (nowMs - sending.heardAtMs > limits.snapshotSilenceMaxMs) return this.end(sending, "it didn't answer in time");
    if (sending.making || nowMs - sending.sentAtMs < limits.snapshotResendMs) return;
    sending.sentAtMs = nowMs;
    const { peer, copy, number, chunk } = sending;
    this.io.send(peer, chunk === undefined ? { kind: "offer", term, copy } : { kind: "chunk", term, copy, number, bytes: chunk });
  }

  private begin(peer: string, nowMs: number): Sending {
    const copy = `${this.prefix}.${++this.copies}`;
    const source = this.io.begin(copy);
    const times = { begunAtMs: nowMs, storedAtMs: nowMs, heardAtMs: nowMs, sentAtMs: Number.NEGATIVE_INFINITY };
    return { peer, copy, source, number: -1, chunk: undefined, complete: false, making: false, behind: 0, ...times };
  }

  receive(from: string, frame: Extract<SnapshotFrame, { kind: "want" | "decline" }>, nowMs: number): void {
    const sending = this.sendings.get(from);
    if (sending === undefined || sending.copy !== frame.copy) return;
    sending.heardAtMs = nowMs;
    if (frame.kind === "decline") return this.end(sending, frame.reason);
    if (frame.next < sending.number) {
      if (++sending.behind > BEHIND_MAX) return this.end(sending, "it lost the chunks that it had received");
    } else {
      sending.behind = 0;
      if (frame.next === sending.number + 1) return this.make(sending);
      if (sending.complete) return;
    }
    if (!sending.making) sending.sentAtMs = Number.NEGATIVE_INFINITY;
  }

  /** The chunk before is on disk there: makes the next one (X2). */
  private make(sending: Sending): void {
    if (sending.making || sending.complete) return;
    sending.making = true;
    sending.storedAtMs = sending.heardAtMs;
    sending.source.next().then(
      (chunk) => {
        if (this.sendings.get(sending.peer) !== sending) return;
        sending.making = false;
        sending.number++;
        sending.chunk = chunk;
        sending.complete = chunk === undefined;
        if (!sending.complete) sending.sentAtMs = Number.NEGATIVE_INFINITY;
        else sending.source.close();
        this.io.wake();
      },
      (error: unknown) => {
        if (this.sendings.get(sending.peer) === sending) this.end(sending, messageOf(error));
        this.io.wake();
      },
    );
  }

  /** What was refused by the link may be sent now. */
  room(): void {
    for (const sending of this.sendings.values()) if (!sending.making) sending.sentAtMs = Number.NEGATIVE_INFINITY;
  }

  /** The peer follows the log again. */
  caughtUp(peer: string): void {
    const sending = this.sendings.get(peer);
    this.waiting.delete(peer);
    if (sending) this.drop(sending);
  }

  /** Who is a member no more needs none. */
  members(ids: ReadonlySet<string>): void {
    for (const peer of [...this.waiting, ...this.sendings.keys()]) if (!ids.has(peer)) this.caughtUp(peer);
  }

  private end(sending: Sending, reason: string): void {
    this.drop(sending);
    this.io.failed(sending.peer, reason);
  }

  private drop(sending: Sending): void {
    if (!sending.complete) sending.source.close();
    this.sendings.delete(sending.peer);
  }

  /** This node leads no more. */
  stop(): void {
    for (const peer of this.waiting) this.caughtUp(peer);
    for (const sending of this.sendings.values()) this.drop(sending);
  }

  nextWakeMs(): number {
    let atMs = this.waiting.size > 0 ? 0 : Number.POSITIVE_INFINITY;
    for (const { making, heardAtMs, sentAtMs } of this.sendings.values()) {
      if (!making) atMs = Math.min(atMs, heardAtMs + limits.snapshotSilenceMaxMs, sentAtMs + limits.snapshotResendMs);
    }
    return atMs;
  }
}
