// Streams an execution's output as server-sent events: `output` for each chunk, then `end` with the final status. The route polls the node
// that runs the attempt. Each poll fetches all of the stored output, because nodes of every release support that request.
// - Polling pauses for a slow reader, and slows down as the output grows.
// - The status is read before the output. So if the status says that the execution has finished, the output is complete.
// (F3) If a retry moves to another node, the previous node is polled too, because its last output explains the failure.

import { Readable } from "node:stream";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { endings } from "../../jobs/history.ts";
import type { ExecutionView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Backend, OutputPart } from "../backend.ts";
import { FairShare } from "../http/fair-share.ts";
import { presentExecution } from "../present.ts";
import { read } from "../reading.ts";

const HEAD_CHARS = 1_024;
const CHUNK_CHARS = 8_192;
const SLOWER_EACH_CHARS = 65_536;

export class FollowedOutputs {
  private readonly backend: Backend;
  private readonly system: System;
  private readonly open = new FairShare(limits.followersMax, `this node is already streaming the output of ${limits.followersMax} runs`);

  constructor(backend: Backend, system: System) {
    this.backend = backend;
    this.system = system;
  }

  follow(execution: ExecutionView, caller: string): Readable {
    const follower = new Follower(this.backend, this.system, execution);
    const frames = follower.frames();
    // Stop polling explicitly when the reader disconnects. The generator wouldn't notice while it sleeps between polls.
    const reading = {
      next: () => frames.next(),
      return: () => {
        follower.stop();
        return frames.return();
      },
      [Symbol.asyncIterator]: () => reading,
    };
    return this.open.stream(caller, () => Readable.from(reading, { objectMode: false, highWaterMark: limits.streamBufferMaxBytes }));
  }

  close(): void {
    this.open.close();
  }
}

/** Gives each output part a unique key. One member can hold several parts if a worker leaves that member and later returns. */
function indexParts(parts: readonly OutputPart[]): Map<string, OutputPart> {
  const byKey = new Map<string, OutputPart>();
  for (const part of parts) {
    let key = `${part.attempt} ${part.stream} ${part.keptBy} ${part.replay}`;
    while (byKey.has(key)) key += "+";
    byKey.set(key, part);
  }
  return byKey;
}

class Follower {
  private readonly backend: Backend;
  private readonly system: System;
  private execution: ExecutionView;
  /** How many bytes of each part of the output have been sent so far. */
  private readonly told = new Map<string, number>();
  /**
   * Tracks each stream of each attempt. `replay` identifies the current replay of the log (see `unsent`), `head` holds its first
   * characters, and `bytes` is how much of it has been sent.
   */
  private readonly streams = new Map<string, { replay: number; head: string; bytes: number }>();
  private lastNode: string | undefined;
  private isStopped = false;
  private wake: () => void = () => undefined;

  constructor(backend: Backend, system: System, execution: ExecutionView) {
    this.backend = backend;
    this.system = system;
    this.execution = execution;
  }

  async *frames(): AsyncGenerator<string, void, undefined> {
    // Send a comment to flush the headers, so the client sees that it is connected.
    yield ": following\n\n";
    let sentAtMs = this.system.monotonicMs();
    while (!this.isStopped) {
      const hasEnded = (endings as readonly string[]).includes(this.execution.status);
      const parts = await this.parts();
      for (const [key, part] of indexParts(parts)) {
        for (const text of this.news(key, part, hasEnded)) {
          yield frame("output", { attempt: part.attempt, stream: part.stream, text });
          sentAtMs = this.system.monotonicMs();
        }
      }
      if (hasEnded) return yield frame("end", { status: presentExecution(this.execution)["status"] });
      if (this.system.monotonicMs() - sentAtMs >= limits.streamHeartbeatMs) {
        yield ":\n\n";
        sentAtMs = this.system.monotonicMs();
      }
      const chars = parts.reduce((sum, { text }) => sum + text.length, 0);
      await this.pause(limits.followStepMs * (1 + Math.floor(chars / SLOWER_EACH_CHARS)));
      await this.look();
    }
  }

  private async parts(): Promise<readonly OutputPart[]> {
    const { executionId, nodeId } = this.execution;
    const parts = await this.backend.logs(executionId, this.lastNode).catch(ignoreErrors());
    this.lastNode = nodeId ?? this.lastNode;
    return parts?.filter(({ away }) => away === undefined) ?? [];
  }

  /**
   * Returns the text in `part` that the client hasn't received yet. When another worker takes over a pod, it replays the pod's log from the
   * start, so we skip the bytes that were already sent. But if the replay begins with different text, the log was rotated, and we send all
   * of it.
   */
  private unsent(key: string, part: OutputPart, isFinal: boolean): string {
    const { attempt, stream, replay = 0 } = part;
    const name = stream === "log" ? key : `${attempt} ${stream}`;
    const head = part.text.slice(0, HEAD_CHARS).replace(/\uFFFD+$/, "");
    let sent = this.streams.get(name) ?? { replay, head, bytes: 0 };
    if (replay < sent.replay) return "";
    if (replay > sent.replay) {
      sent = head.startsWith(sent.head) || sent.head.startsWith(head) ? { ...sent, replay } : { replay, head, bytes: 0 };
      this.told.set(key, sent.bytes);
    }
    const before = this.told.get(key) ?? 0;
    const { text, writtenBytes } = outputSince(part, before, isFinal);
    this.told.set(key, writtenBytes);
    this.streams.set(name, { replay, head: head.startsWith(sent.head) ? head : sent.head, bytes: sent.bytes + writtenBytes - before });
    return text;
  }

  private *news(key: string, part: OutputPart, isFinal: boolean): Generator<string, void, undefined> {
    const text = this.unsent(key, part, isFinal);
    for (let at = 0; at < text.length;) {
      const isPair = /[\uD800-\uDBFF]/.test(text.charAt(at + CHUNK_CHARS - 1));
      const end = at + CHUNK_CHARS - (isPair ? 1 : 0);
      yield text.slice(at, end);
      at = end;
    }
  }

  /** Refreshes the execution. If the read fails, keeps the last known state. */
  private async look(): Promise<void> {
    if (this.isStopped) return;
    const { executionId } = this.execution;
    const found = await read(this.backend, "itself", { kind: "execution", executionId }, "stale").catch(ignoreErrors());
    this.execution = found?.answer.execution ?? this.execution;
  }

  private pause(forMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.system.after(forMs, resolve);
      this.wake = () => {
        timer.cancel();
        resolve();
      };
      if (this.isStopped) this.wake();
    });
  }

  stop(): void {
    this.isStopped = true;
    this.wake();
  }
}

function frame(event: string, data: object): string {
  return `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
}

// Extracts the new part of an output stream. A long stream is stored as its head and tail, with a "bytes left out" line between them. An
// incomplete UTF-8 character is held back until its remaining bytes arrive.

const LEFT_OUT = /\n\[\.\.\. (\d+) bytes left out \.\.\.\]\n/;

/** `sentBytes` is how much of the stream was already sent. `isFinal` means that the stream has ended. */
export function outputSince(
  { text, truncated }: Pick<OutputPart, "text" | "truncated">,
  sentBytes: number,
  isFinal: boolean,
): { readonly text: string; readonly writtenBytes: number } {
  const whole = isFinal ? text : text.replace(/\uFFFD{1,3}$/, "");
  const cut = truncated ? LEFT_OUT.exec(whole) : null;
  const head = Buffer.from(cut === null ? whole : whole.slice(0, cut.index));
  const tail = Buffer.from(cut === null ? "" : whole.slice(cut.index + cut[0].length));
  const writtenBytes = head.length + Number(cut?.[1] ?? 0) + tail.length;
  const newBytes = writtenBytes - sentBytes;
  if (newBytes <= 0) return { text: "", writtenBytes: sentBytes };
  if (newBytes <= tail.length) return { text: tail.subarray(tail.length - newBytes).toString(), writtenBytes };
  const begin = head.subarray(sentBytes);
  const leftOut = newBytes - begin.length - tail.length;
  const gap = leftOut === 0 ? "" : `\n[... ${leftOut} bytes left out ...]\n`;
  return { text: begin.toString() + gap + tail.toString(), writtenBytes };
}
