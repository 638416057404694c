// Two members that serve the same HTTP worker, with the leader's real worker registry and state. The test controls when the log advances.

import assert from "node:assert/strict";
import type { PawlError } from "../../src/base/errors.ts";
import { HttpWorkers } from "../../src/cluster/workers/http.ts";
import type { Answering } from "../../src/cluster/leading/proposals.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { LeaderDesk } from "../../src/dispatch/desk.ts";
import type { LeaderMessage, Refused, WorkerMessage } from "../../src/dispatch/messages.ts";
import { ignoring } from "../../src/jobs/state.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";
import type { Change } from "../../src/jobs/views.ts";
import type { CallResult, CallVerdict, TakeCall } from "../../src/worker/remote/calls.ts";
import { at, Machine, NOON, spec } from "../jobs/machine.ts";

export const offer = { types: ["noop"], namespaces: [], version: "http", cpuMilli: 0, memoryMib: 0 };
export const worker = { node: "w", birth: 7, slots: 4, tags: [], offer, lostAfterMs: 15_000 };
export const ONCE = { delivery: "at_most_once" } as const;
export const STEP_MS = 100;

export class Cluster {
  behindMs = 0;
  readonly machine = new Machine();
  readonly members = [this.member(), this.member()] as const;
  desk: LeaderDesk;
  nowMs = 1_000;
  isLeaderHeard = true;
  isLogMoving = true;
  readonly sent: WorkerMessage[] = [];
  readonly interim: Extract<CallVerdict, { kind: "taken" }>[] = [];
  private readonly verdicts = new Map<number, CallVerdict>();
  private readonly mail: (() => void)[] = [];
  private lastId = 0;
  readonly submitted: (readonly [Change, Answering])[] = [];
  refusal: PawlError | undefined;

  constructor(version = 2) {
    this.machine.entry([
      { kind: "bootstrap", clusterId: "here", idSpace: "x", jobsMax: 100, liveMax: 100, shard: 0 },
      { kind: "raiseVersion", to: version },
    ]);
    this.desk = this.elect();
    this.machine.state.watcher = {
      ...ignoring,
      started: (slot, session) => this.members.forEach((member) => member.started(slot, session)),
      sessionOpened: (node, _, session) => this.desk.sessionOpened(node, session, this.nowMs),
      sessionClosed: (session) => this.desk.sessionClosed(session),
    };
  }

  elect(): LeaderDesk {
    const send = (node: string, message: LeaderMessage | Refused): void =>
      void this.mail.push(() => this.members.forEach((member) => member.fromLeader(node, message)));
    this.desk = new LeaderDesk(this.machine.state, 1, this.nowMs, {
      send,
      refuse: send,
      retryAt: () => 0,
      later: (waitMs) => NOON + waitMs,
      wallClock: () => undefined,
    });
    return this.desk;
  }

  private member(): HttpWorkers {
    const toLeader = (node: string, message: WorkerMessage): void => {
      this.sent.push(message);
      this.mail.push(() => this.isLeaderHeard && this.desk.receive(node, message, this.nowMs, "member"));
    };
    return new HttpWorkers(
      { monotonicMs: () => this.nowMs, wallMs: () => NOON },
      {
        state: () => this.machine.state,
        recordOf: () => undefined,
        behindMs: () => this.behindMs,
        toLeader,
        submit: (change, _, answer) => (this.refusal ? answer(this.refusal) : void this.submitted.push([change, answer])),
        reply: (reply) => void (reply.kind === "taken" && reply.isInterim ? this.interim.push(reply) : this.verdicts.set(reply.id, reply)),
      },
    );
  }

  pass(forMs: number): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs; this.nowMs += STEP_MS) {
      while (this.mail.length > 0) this.mail.shift()?.();
      this.desk.tick(this.nowMs);
      const items = this.isLogMoving ? this.desk.takeResultItems(100) : undefined;
      if (this.isLogMoving) this.machine.entry([...this.desk.takeCommands(), ...(items ? [{ kind: "results", items } as const] : [])]);
      if (this.isLogMoving) this.storeSteps();
      for (const member of this.members) member.receive({ kind: "tick" });
    }
  }

  private storeSteps(): void {
    for (const [change, answer] of this.submitted.splice(0)) {
      assert.ok(change.kind === "store_steps");
      const reply = this.machine.one({ kind: "storeSteps", key: undefined, session: change.session ?? 0, writes: change.writes });
      assert.ok(reply.kind === "done");
      answer({ status: reply.status, jobId: undefined, executionId: undefined, index: reply.index, refused: reply.refused ?? [] });
    }
  }

  /** Starts a call, and returns a function that gets its response once there is one. */
  open(fields: Partial<TakeCall> = {}, member: 0 | 1 = 0): () => CallVerdict | undefined {
    const id = ++this.lastId;
    const call = { worker, newest: 0, running: [], alive: [], results: [], waitMs: 0, limit: 100, isLeaving: false, ...fields };
    this.members[member].receive({ kind: "call", id, call });
    return () => this.verdicts.get(id);
  }

  call(fields: Partial<TakeCall> = {}, member: 0 | 1 = 0): CallVerdict {
    const response = this.open(fields, member);
    for (let steps = 0; response() === undefined && steps < 500; steps++) this.pass(STEP_MS);
    return response() ?? assert.fail("the call is never answered");
  }

  describe(about: TakeCall["worker"], token: number): CallVerdict | undefined {
    this.members[0].receive({ kind: "describe", id: ++this.lastId, worker: about, tokens: [token] });
    return this.verdicts.get(this.lastId);
  }

  /** Sends more results to the call that was opened last. */
  addResults(...results: CallResult[]): void {
    this.members[0].receive({ kind: "results", id: this.lastId, results });
  }

  hangUp(): void {
    this.members[0].receive({ kind: "hang_up", id: this.lastId });
  }

  get session(): number {
    return this.machine.state.nodes.find("w")?.session ?? 0;
  }

  /** Assigns a new job to the worker and returns the attempt's token. */
  assign(jobId: string, policy: Partial<ClassSpec> = {}): number {
    this.machine.create(jobId, spec(at(NOON), policy), NOON);
    this.machine.fire(jobId, 0, this.session);
    return this.machine.state.tokenCounter;
  }

  cancel(jobId: string): void {
    this.machine.state.live.state[this.machine.only(jobId)] = liveState.cancelling;
  }

  stateOf(jobId: string): string {
    return this.machine.stateOf(this.machine.only(jobId));
  }

  get endings(): string[] {
    return this.machine.history.map(({ how }) => how);
  }
}

export function attached(fields: Partial<TakeCall> = {}): Cluster {
  const cluster = new Cluster();
  assert.equal(cluster.call(fields).kind, "taken");
  return cluster;
}

export function tokensIn(verdict: CallVerdict | undefined): number[] {
  assert.ok(verdict?.kind === "taken", JSON.stringify(verdict));
  return verdict.starts?.list.map(({ token }) => token) ?? [];
}

export const codeOf = (verdict: CallVerdict | undefined): string | undefined =>
  verdict?.kind === "refused" ? verdict.code : verdict?.kind;
