// Simulated connections of remote workers. Delivery is ordered, but can be slow, stalled, broken or silently cut. The worker's end acts as
// a WebSocket, and the server's end mimics api/workers/websockets.ts.

import { EventEmitter } from "node:events";
import { WebSocket } from "ws";
import { PawlError } from "../../src/base/errors.ts";
import { endedTokens } from "../../src/jobs/views/pods.ts";
import { limits } from "../../src/limits.ts";
import type { FromWorker, MemberFrame, ToWorker, WorkerFrame } from "../../src/worker/remote/messages.ts";
import type { Socket } from "../../src/worker/remote/connection.ts";
import { decodeWorkerFrame, encodeMemberFrame } from "../../src/worker/remote/wire.ts";
import type { SimNode } from "./node.ts";
import type { Process, World } from "./world.ts";

const CONNECTIONS = 2 ** 48 - 1;

class Direction {
  private newestMs = 0;
  private stalledUntilMs = 0;

  /** Holds all messages back until `untilMs`. */
  stall(untilMs: number): void {
    this.stalledUntilMs = untilMs;
  }

  arrivesMs(atMs: number): number {
    this.newestMs = Math.max(this.newestMs, this.stalledUntilMs, atMs);
    return this.newestMs;
  }
}

export class Connection {
  readonly id: number;
  readonly node: SimNode;
  readonly server: Process | undefined;
  /** The worker's end. */
  readonly socket: SimSocket;
  readonly up = new Direction();
  readonly down = new Direction();
  /** When true, all messages are dropped without notifying either end. */
  isCut = false;
  isAccepted = false;
  private isAttached = false;
  private heardAtMs = 0;
  private readonly worker: Process;
  private readonly world: World;
  private readonly servers: () => readonly string[];

  constructor(world: World, worker: Process, node: SimNode, servers: () => readonly string[]) {
    this.world = world;
    this.worker = worker;
    this.node = node;
    this.server = node.process;
    this.servers = servers;
    this.id = 1 + Math.floor(world.random() * CONNECTIONS);
    this.socket = new SimSocket(this);
    if (node.attached === undefined) this.toWorker(() => this.socket.fail("connect ECONNREFUSED"));
    else this.toServer(() => this.accept());
    world.at(limits.workerWelcomeMs, () => this.socket.readyState === 0 && this.socket.fail("Opening handshake has timed out"), worker);
  }

  private carry(way: Direction, to: Process | undefined, run: () => void): void {
    const { world } = this;
    if (this.isCut) return;
    const atMs = way.arrivesMs(world.nowMs + world.between(0.1, 3));
    world.at(atMs - world.nowMs, () => void (this.isCut || run()), to);
  }

  private toWorker(run: () => void): void {
    this.carry(this.down, this.worker, run);
  }

  toServer(run: () => void): void {
    this.carry(this.up, this.server, run);
  }

  private accept(): void {
    this.isAccepted = true;
    this.heardAtMs = this.world.nowMs;
    this.toWorker(() => this.socket.opened());
    this.look();
  }

  /** Closes the connection if the worker has been silent for too long. */
  private look(): void {
    if (!this.isAccepted) return;
    if (this.world.nowMs - this.heardAtMs > limits.leaseLeaderMs) return this.ended();
    this.world.at(limits.workerBeatMs, () => this.look(), this.server);
  }

  /** Handles a frame from the worker. */
  receive(data: Uint8Array): void {
    if (!this.isAccepted) return;
    this.heardAtMs = this.world.nowMs;
    const frame = decodeWorkerFrame(data);
    const connection = this.id;
    if (frame.kind === "hello") this.isAttached = true;
    if (frame.kind === "bye") this.gone(true);
    else if (frame.kind === "pod" || frame.kind === "tokens") this.answer(frame);
    else if (frame.kind === "hello" || frame.kind === "beat" || frame.kind === "results") this.tell({ ...frame, connection });
  }

  private answer(frame: Extract<WorkerFrame, { kind: "pod" | "tokens" }>): void {
    const { id = 0 } = frame;
    const replica = this.node.assembled?.replica;
    if (frame.kind === "tokens") {
      replica?.readPoint((index) => this.send({ kind: "ended", id, found: index ? endedTokens(replica.state, frame.tokens) : undefined }));
    } else {
      replica?.submit({ kind: "pod", write: frame.write }, undefined, 200, (reply) => {
        this.send({ kind: "saved", id, error: reply instanceof PawlError ? { code: reply.code, message: reply.message } : undefined });
      });
    }
  }

  private tell(message: FromWorker): void {
    this.node.attached?.receive([message]);
  }

  private gone(isOver: boolean): void {
    if (!this.isAccepted) return;
    this.isAccepted = false;
    if (this.isAttached) this.tell({ kind: "gone", connection: this.id, isOver });
  }

  /** Closes the server's end and notifies the worker. */
  ended(): void {
    this.gone(false);
    this.toWorker(() => this.socket.closed());
  }

  /** Forwards a message to the worker. */
  pass(message: ToWorker): void {
    if (!this.isAccepted) return;
    if (message.kind === "welcome")
      return this.send({ kind: "welcome", clusterId: message.clusterId, servers: this.servers(), takesTargets: true });
    if (message.kind === "start") {
      const leftMs = Math.max(0, message.batch.notAfterMs - (this.server?.monotonicMs(this.world.nowMs) ?? 0));
      return this.send({ kind: "start", batch: { ...message.batch, notAfterMs: Math.min(leftMs, limits.leaseNodeMs) } });
    }
    this.send(message);
    if (message.kind === "refused") this.ended();
  }

  private send(frame: MemberFrame): void {
    for (const bytes of encodeMemberFrame(frame)) this.toWorker(() => this.socket.emit("message", Buffer.from(bytes)));
  }
}

/** The subset of WebSocket that a worker uses. */
export class SimSocket extends EventEmitter implements Socket {
  readyState: number = WebSocket.CONNECTING;
  private readonly connection: Connection;

  constructor(connection: Connection) {
    super();
    this.connection = connection;
  }

  opened(): void {
    if (this.readyState !== WebSocket.CONNECTING) return;
    this.readyState = WebSocket.OPEN;
    this.emit("open");
  }

  fail(message: string): void {
    if (this.readyState === WebSocket.CLOSED) return;
    this.emit("error", new Error(message));
    this.closed();
  }

  closed(): void {
    if (this.readyState === WebSocket.CLOSED) return;
    this.readyState = WebSocket.CLOSED;
    this.emit("close");
  }

  send(data: Uint8Array): void {
    this.connection.toServer(() => this.connection.receive(data));
  }

  /** Does nothing. Workers only ping when they send job output, and simulated jobs produce none. */
  ping(): void {}

  close(): void {
    if (this.readyState !== WebSocket.CLOSED) this.readyState = WebSocket.CLOSING;
    this.connection.toServer(() => this.connection.ended());
  }

  terminate(): void {
    this.close();
    this.closed();
  }
}
