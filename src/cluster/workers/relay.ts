// Relays messages between workers and the leader, through the member that each worker is attached to.
// (M1) Messages sent to a member in the same event loop turn are batched, because hundreds of workers send heartbeats every second.

import { ResultCounts, type LeaderDesk } from "../../dispatch/desk.ts";
import type { LeaderMessage, Refused } from "../../dispatch/messages.ts";
import type { RaftStatus } from "../../raft/types.ts";
import type { System } from "../../system.ts";
import type { Frame } from "../frames.ts";
import type { AttachedWorkers, FromWorkers, ToWorkers } from "./attached.ts";
import { limits } from "../../limits.ts";

type ReplicaView = {
  readonly id: string;
  readonly raft: { status(): RaftStatus };
  readonly leadership: { readonly desk: LeaderDesk } | undefined;
  readonly attached: AttachedWorkers | undefined;
  wake(turn: "short"): void;
};

type RelayFrame = Extract<Frame, { kind: "workers" | "gate" }>;

export class WorkerMail {
  /** While this node is the leader, it counts every node's results here. */
  readonly counts = new ResultCounts();
  private readonly replica: ReplicaView;
  private readonly system: Pick<System, "soon" | "monotonicMs">;
  private readonly send: (to: string, frame: RelayFrame) => void;
  private byMember = new Map<string, (readonly [string, LeaderMessage | Refused])[]>();

  constructor(replica: ReplicaView, system: Pick<System, "soon" | "monotonicMs">, send: (to: string, frame: RelayFrame) => void) {
    this.replica = replica;
    this.system = system;
    this.send = send;
  }

  toLeader(messages: FromWorkers): void {
    const { leader } = this.replica.raft.status();
    if (leader === undefined) return;
    let [from, bytes] = [0, 0];
    for (let at = 0; at < messages.length - 1; at++) {
      const message = messages[at]?.[1];
      if (message?.kind === "results") bytes += message.items.length;
      if (bytes < limits.resultsMessageBytes) continue;
      this.pass(leader, { kind: "workers", messages: messages.slice(from, at + 1) });
      [from, bytes] = [at + 1, 0];
    }
    this.pass(leader, { kind: "workers", messages: from === 0 ? messages : messages.slice(from) });
  }

  add(member: string, worker: string, message: LeaderMessage | Refused): void {
    const known = this.byMember.get(member);
    if (known !== undefined) return void known.push([worker, message]);
    this.byMember.set(member, [[worker, message]]);
    if (this.byMember.size === 1) this.system.soon(() => this.leave());
  }

  private leave(): void {
    const all: ReadonlyMap<string, ToWorkers> = this.byMember;
    this.byMember = new Map();
    const { term } = this.replica.raft.status();
    for (const [member, messages] of all) this.pass(member, { kind: "gate", term, messages });
  }

  private pass(to: string, batch: RelayFrame): void {
    if (to === this.replica.id) this.take(to, batch);
    else this.send(to, batch);
  }

  take(from: string, batch: RelayFrame): void {
    const { leadership, attached, raft } = this.replica;
    if (batch.kind === "gate") {
      if (batch.term >= raft.status().term) attached?.fromLeader(batch.messages);
    } else {
      const nowMs = this.system.monotonicMs();
      for (const [worker, message] of batch.messages) leadership?.desk.receive(worker, message, nowMs, from);
    }
    this.replica.wake("short");
  }
}
