// Owns: output of an execution as it comes, as server-sent events: `output` by piece, `end` with the status once it has ended.
// Output lies on the node that runs the attempt, which is asked again and again for all that it keeps: any release answers that.
// - Who reads slowly is asked for nothing new, and the more output there is the seldomer it is asked for.
// - The status is read before the output: what an execution that has ended wrote is whole.
// (F3) The node of the attempt before is asked too when another one goes on: its last words say why it failed.

import { Readable } from "node:stream";
import { PawlError } from "../../base/errors.ts";
import { endings } from "../../jobs/history.ts";
import type { ExecutionView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Backend, OutputPart } from "../backend.ts";
import { outputSince } from "../responses/output-delta.ts";
import { presentExecution } from "../present.ts";
import { read } from "../reading.ts";

const PIECE_CHARS = 8_192;
const SLOWER_EACH_CHARS = 65_536;

export class FollowedOutputs {
  private readonly backend: Backend;
  private readonly system: System;
  private readonly open = new Set<Readable>();

  constructor(backend: Backend, system: System) {
    this.backend = backend;
    this.system = system;
  }

  /** `execution` as it was found at first. */
  follow(execution: ExecutionView): Readable {
    if (this.open.size >= limits.followersMax) {
      throw new PawlError("overloaded", `this node is already streaming the output of ${limits.followersMax} runs`);
    }
    const follower = new Follower(this.backend, this.system, execution);
    const frames = follower.frames();
    // A generator that waits would not hear that nobody reads any more.
    const reading = {
      next: () => frames.next(),
      return: () => {
        follower.stop();
        return frames.return();
      },
      [Symbol.asyncIterator]: () => reading,
    };
    const stream = Readable.from(reading, { objectMode: false, highWaterMark: limits.streamBufferMaxBytes });
    this.open.add(stream);
    stream.once("close", () => this.open.delete(stream));
    return stream;
  }

  close(): void {
    for (const stream of this.open) stream.destroy();
  }
}

/** A worker's stream has a part on each member that it has written to, and another each time it comes back there. */
function keyed(parts: readonly OutputPart[]): Map<string, OutputPart> {
  const byKey = new Map<string, OutputPart>();
  for (const part of parts) {
    let key = `${part.attempt} ${part.stream} ${part.keptBy}`;
    while (byKey.has(key)) key += "+";
    byKey.set(key, part);
  }
  return byKey;
}

class Follower {
  private readonly backend: Backend;
  private readonly system: System;
  private execution: ExecutionView;
  /** Bytes that were told, by the key of their part. */
  private readonly told = new Map<string, number>();
  private lastNode: string | undefined;
  private isStopped = false;
  private wake: () => void = () => undefined;

  constructor(backend: Backend, system: System, execution: ExecutionView) {
    this.backend = backend;
    this.system = system;
    this.execution = execution;
  }

  async *frames(): AsyncGenerator<string, void, undefined> {
    // Headers leave with the first bytes: whoever waits sees that it is connected.
    yield ": following\n\n";
    let toldAtMs = this.system.monotonicMs();
    while (!this.isStopped) {
      const hasEnded = (endings as readonly string[]).includes(this.execution.status);
      const parts = await this.parts();
      for (const [key, part] of keyed(parts)) {
        for (const text of this.news(key, part, hasEnded)) {
          yield frame("output", { attempt: part.attempt, stream: part.stream, text });
          toldAtMs = this.system.monotonicMs();
        }
      }
      if (hasEnded) return yield frame("end", { status: presentExecution(this.execution)["status"] });
      if (this.system.monotonicMs() - toldAtMs >= limits.streamHeartbeatMs) {
        yield ":\n\n";
        toldAtMs = this.system.monotonicMs();
      }
      const chars = parts.reduce((sum, { text }) => sum + text.length, 0);
      await this.pause(limits.followStepMs * (1 + Math.floor(chars / SLOWER_EACH_CHARS)));
      await this.look();
    }
  }

  /** (F3) */
  private async parts(): Promise<readonly OutputPart[]> {
    const { executionId, nodeId } = this.execution;
    const parts = await unlessRefused(this.backend.logs(executionId, this.lastNode));
    this.lastNode = nodeId ?? this.lastNode;
    return parts?.filter(({ away }) => away === undefined) ?? [];
  }

  private *news(key: string, part: OutputPart, isWhole: boolean): Generator<string, void, undefined> {
    const { text, writtenBytes } = outputSince(part, this.told.get(key) ?? 0, isWhole);
    this.told.set(key, writtenBytes);
    for (let at = 0; at < text.length;) {
      const isPair = /[\uD800-\uDBFF]/.test(text.charAt(at + PIECE_CHARS - 1));
      const end = at + PIECE_CHARS - (isPair ? 1 : 0);
      yield text.slice(at, end);
      at = end;
    }
  }

  /** A node that cannot answer for a moment knows nothing new. */
  private async look(): Promise<void> {
    if (this.isStopped) return;
    const { executionId } = this.execution;
    const found = await unlessRefused(read(this.backend, "itself", { kind: "execution", executionId }, "stale"));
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

async function unlessRefused<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked;
  } catch (error) {
    if (error instanceof PawlError) return undefined;
    throw error;
  }
}
