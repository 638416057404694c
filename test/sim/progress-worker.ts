// A simulated HTTP worker that behaves as the job libraries do: it stays with one member until that one fails it, and its calls end
// when its process does.

import { limits } from "../../src/limits.ts";
import type { CallReply, CallResult, CallVerdict, TakeCall } from "../../src/worker/remote/calls.ts";
import type { StartSeen } from "./face.ts";
import { SLOTS, type SimNode } from "./node.ts";
import { Process, type World } from "./world.ts";

export const WORK_TYPE = "work";
const POLL_MS = 1_000;
/** How long past its wait a call may go unanswered. */
const PATIENCE_MS = 2_500;
const LATENCY_MS = 1;

export type WorkerEvents = { started(jobId: string, node: string): void; ended(jobId: string, isOver: boolean): void };

/** The members' main threads, as far as workers' calls go. */
export class CallRouter {
  private readonly world: World;
  private readonly open = new Map<number, (verdict: CallVerdict) => void>();
  private lastId = 0;

  constructor(world: World, nodes: readonly SimNode[]) {
    this.world = world;
    const tick = (): void => {
      for (const node of nodes) this.pass(node, { kind: "tick" });
      world.at(limits.takeTickMs, tick);
    };
    tick();
  }

  /** Returns a function that hangs up. */
  call(node: SimNode, call: TakeCall, answered: (verdict: CallVerdict) => void): () => void {
    const id = ++this.lastId;
    const refuse = (): void => answered({ kind: "refused", code: "unavailable", text: "connection refused" });
    if (!node.up) this.world.at(LATENCY_MS, refuse);
    this.open.set(id, answered);
    this.pass(node, { kind: "call", id, call });
    return () => this.open.delete(id) && this.pass(node, { kind: "hang_up", id });
  }

  private pass(node: SimNode, message: Parameters<SimNode["called"]>[0]): void {
    if (node.up && !node.isMainThreadBlocked) this.world.at(LATENCY_MS, () => node.called(message, this.reply), node.process);
  }

  private readonly reply = (reply: CallReply): void => {
    const answered = this.open.get(reply.id);
    if (this.open.delete(reply.id)) this.world.at(LATENCY_MS, () => answered?.(reply));
  };
}

export type WorkerParts = {
  readonly world: World;
  readonly nodes: readonly SimNode[];
  readonly router: CallRouter;
  readonly events: WorkerEvents;
  readonly started: (seen: StartSeen) => void;
};

export class SteadyWorker {
  readonly id: string;
  readonly process: Process;
  /** How long its jobs take. A broken worker fails each at once. */
  takesMs = 30;
  isBroken = false;
  private readonly parts: WorkerParts;
  private readonly running = new Set<number>();
  private readonly results = new Map<number, CallResult>();
  private readonly hangUps = new Set<() => void>();
  private newest = 0;
  private member: number;

  constructor(id: string, member: number, parts: WorkerParts) {
    this.id = id;
    this.member = member;
    this.parts = parts;
    this.process = new Process(0, parts.world.nowMs);
    this.poll();
  }

  kill(): void {
    // A worker that dies between two calls looks frozen, which is another fault.
    this.poll();
    this.process.alive = false;
    for (const hangUp of this.hangUps) hangUp();
  }

  private poll(): void {
    this.call(POLL_MS, (isTaken) => this.parts.world.at(isTaken ? 0 : 100, () => this.poll(), this.process));
  }

  private call(waitMs: number, then?: (isTaken: boolean) => void): void {
    const { world, nodes, router } = this.parts;
    const { id: node, newest, member } = this;
    const offer = { types: [WORK_TYPE], namespaces: [], version: "http", cpuMilli: 1_000, memoryMib: 1_000 };
    const worker = { node, birth: 1, slots: SLOTS, tags: [WORK_TYPE], offer, lostAfterMs: 15_000 };
    const held = { running: [...this.running], results: [...this.results.values()] };
    const call = { worker, newest, ...held, alive: [], waitMs, limit: SLOTS, isLeaving: false, mayMove: true };
    const end = (verdict?: CallVerdict): void => {
      if (!this.hangUps.delete(hangUp)) return;
      hangUp();
      if (verdict?.kind === "taken") this.taken(call, verdict);
      else if (this.member === member) this.member++;
      then?.(verdict?.kind === "taken");
    };
    const hangUp = router.call(nodes[member % nodes.length] as SimNode, call, (verdict) => world.at(0, () => end(verdict), this.process));
    this.hangUps.add(hangUp);
    world.at(waitMs + PATIENCE_MS, end, this.process);
  }

  private taken({ results }: TakeCall, { starts }: Extract<CallVerdict, { kind: "taken" }>): void {
    const { world, events, started } = this.parts;
    for (const { token } of results) this.results.delete(token);
    for (const { token, sequence, jobId } of starts?.list ?? []) {
      if (token <= this.newest) continue;
      const { isBroken } = this;
      this.newest = token;
      this.running.add(token);
      started({ sequence, token, node: this.id, atMs: world.nowMs });
      events.started(jobId, this.id);
      const end = (): void => {
        this.running.delete(token);
        this.results.set(token, isBroken ? { token, outcome: "failed", error: "wrong password" } : { token, outcome: "completed" });
        events.ended(jobId, !isBroken);
        this.call(0);
      };
      world.at(isBroken ? 1 : this.takesMs, end, this.process);
    }
  }
}
