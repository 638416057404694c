// One budget for all that the node has written and its callers haven't read: responses over HTTP/1 and HTTP/2, streamed bodies, and the
// WebSockets of libraries and workers. A caller that is cut sees a broken connection, which every client already survives.

import { Readable } from "node:stream";
import type { FastifyReply } from "fastify";
import type { WebSocket } from "ws";
import { Exposition } from "../../base/exposition.ts";
import { isSmallMachine } from "../../base/machine.ts";
import { MemoryBudget, type Holder } from "../../base/memory-budget.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

type Closable = { readonly destroyed: boolean; destroy(): unknown };

export class UnsentResponses {
  private readonly budget: MemoryBudget;

  constructor(system: System, maxBytes = isSmallMachine() ? limits.unsentMaxBytes / 2 : limits.unsentMaxBytes) {
    this.budget = new MemoryBudget(system, maxBytes, limits.stalledReaderBytes);
  }

  metrics(): string {
    const { usedBytes, cutCount } = this.budget;
    return new Exposition()
      .gauge("pawl_api_unsent_bytes", "Memory that responses take until their callers read them.", usedBytes)
      .counter("pawl_api_unsent_cut_total", "Responses and WebSockets that were cut, because too much was unread.", cutCount).text;
  }

  /** `write` is that of Fastify's onSend hook. */
  send(owner: string, { raw: response, request }: FastifyReply, given: unknown, write: (error: null, body: unknown) => void): void {
    // A text would be kept beside its encoded copy.
    const body = typeof given === "string" && given.length > limits.streamBufferMaxBytes ? Buffer.from(given) : given;
    write(null, body);
    const source = body instanceof Readable ? body : undefined;
    if (source === undefined && !(response.writableLength > 0)) return;
    // Over HTTP/2, Fastify writes a large body in pieces, and keeps all of it until the last.
    const wholeBytes = body instanceof Uint8Array ? body.length : 0;
    const unsentBytes = (): number => response.writableLength + (source?.readableLength ?? 0);
    // The other streams of an HTTP/2 connection may be other callers', as behind a proxy.
    const channel = (response as { readonly stream?: Closable }).stream ?? request.raw.socket;
    const holder: Holder = {
      owner,
      bytes: () => (channel.destroyed || unsentBytes() === 0 ? 0 : Math.max(unsentBytes(), wholeBytes)),
      cut: () => void channel.destroy(),
    };
    response.once("close", () => this.budget.forget(holder));
    if (source === undefined) this.budget.note(holder);
    else source.on("pause", () => this.budget.note(holder));
  }

  /** Returns the function to call after each message to the socket. */
  watch(owner: string, socket: WebSocket): () => void {
    let isCut = false;
    const holder: Holder = {
      owner,
      bytes: () => (isCut || socket.readyState === socket.CLOSED ? 0 : socket.bufferedAmount),
      cut() {
        isCut = true;
        socket.terminate();
      },
    };
    const note = (): void => this.budget.note(holder);
    // Each ping gets a pong.
    socket.on("ping", note);
    return note;
  }
}
