// Fetches the output of executions that run on other nodes, and forwards heartbeats to those executions.
// - Every request for output gets exactly one response. If the peer is disconnected or busy, that response is `isAway`.
// - The number of open requests to each peer is limited. A peer rejects excess requests.
// - Heartbeats aren't acknowledged. If this node has no link to the peer, the heartbeat's sender is told to try another node.

import type { OutputErasure, OutputLeft } from "../../worker/types.ts";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { sendable, type CoreToFace, type FaceToCore, type LogPart } from "../port.ts";
import type { PeerTransport } from "../transport.ts";

type Io = { readonly post: (message: CoreToFace) => void; readonly send: (to: string, message: readonly unknown[]) => boolean };

type LogsRequest = Extract<FaceToCore, { kind: "logs" }>;

/** Both messages have an optional fourth element: the attempt in a request, a busy flag in a response. */
const REQUEST = "logs?";
const RESPONSE = "logs!";

export class RemoteLogs {
  private readonly io: Io;
  private readonly asked = new Map<number, LogsRequest>();
  private waiting: LogsRequest[] = [];
  private last = 0;
  /** The face answers in order. */
  private readonly erasures: ((left: OutputLeft) => void)[] = [];

  constructor(io: Io) {
    this.io = io;
  }

  ask(request: LogsRequest): void {
    const { node, executionId, attempt } = request;
    if ([...this.asked.values()].filter((each) => each.node === node).length >= limits.outputQuestionsOpenMax) {
      if (this.waiting.length < limits.outputQuestionsWaitingMax) this.waiting.push(request);
      else this.away(request);
      return;
    }
    const number = ++this.last;
    if (this.io.send(node, [REQUEST, number, executionId, ...(attempt === undefined ? [] : [attempt])])) this.asked.set(number, request);
    else this.away(request);
  }

  /** Has this node's face wipe the output of these runs. */
  erase(erasure: OutputErasure): Promise<OutputLeft> {
    this.io.post({ kind: "erase_output", erasure });
    return new Promise((resolve) => this.erasures.push(resolve));
  }

  erased(left: OutputLeft): void {
    this.erasures.shift()?.(left);
  }

  found({ peer, id, parts, isAway }: Extract<FaceToCore, { kind: "logs_found" }>): void {
    this.io.send(peer, [RESPONSE, id, parts ? JSON.stringify(parts) : null, ...(isAway === true ? [true] : [])]);
  }

  /** Handles a peer's message. Returns false if it isn't about output. */
  take(from: string, [kind, number, text, extra]: readonly unknown[]): boolean {
    const only = typeof extra === "number" ? { attempt: extra } : {};
    if (kind === REQUEST) this.io.post({ kind: "find_logs", peer: from, id: Number(number), executionId: String(text), ...only });
    if (kind === RESPONSE) this.came(from, Number(number), text, extra === true);
    return kind === REQUEST || kind === RESPONSE;
  }

  private came(from: string, number: number, text: unknown, isAway: boolean): void {
    const pending = this.asked.get(number);
    if (pending?.node !== from) return;
    this.asked.delete(number);
    const parts = typeof text === "string" ? (JSON.parse(text) as readonly LogPart[]) : undefined;
    this.io.post({ kind: "logs", id: pending.id, parts, isAway });
    for (const request of this.takeWaiting(from)) this.ask(request);
  }

  lost(peer: string): void {
    for (const [number, pending] of this.asked) {
      if (pending.node !== peer) continue;
      this.asked.delete(number);
      this.away(pending);
    }
    for (const request of this.takeWaiting(peer)) this.away(request);
  }

  private takeWaiting(peer: string): readonly LogsRequest[] {
    const taken = this.waiting.filter(({ node }) => node === peer);
    this.waiting = this.waiting.filter(({ node }) => node !== peer);
    return taken;
  }

  private away({ id }: LogsRequest): void {
    this.io.post({ kind: "logs", id, parts: undefined, isAway: true });
  }
}

const BEAT = "beat";

export function passBeat(
  { id, node, executionId, token }: Extract<FaceToCore, { kind: "beat" }>,
  send: (to: string, message: readonly unknown[]) => boolean,
): CoreToFace {
  if (send(node, [BEAT, executionId, token])) return { kind: "cluster_changed", id };
  const text = `the execution is running on ${node}, which this node can't reach; try another node`;
  return { kind: "cluster_changed", id, error: sendable(new PawlError("unavailable", text)) };
}

type ReplicaView = {
  readonly id: string;
  readonly state: { readonly nodes: { find(id: string): { readonly worker: unknown } | undefined } };
  readonly raft: { circle(): { readonly ids: ReadonlySet<string> } };
};

export function sendToOthers(transport: PeerTransport, replica: ReplicaView, message: readonly unknown[]): void {
  for (const member of replica.raft.circle().ids) if (member !== replica.id) transport.send(member, "control", message);
}

/** Returns the send function for `passBeat`. A worker may be attached to any member, so heartbeats for it go to all members. */
export function reaching(
  { transport, post }: { readonly transport: PeerTransport; post(message: CoreToFace): void },
  replica: ReplicaView | undefined,
): (to: string, message: readonly unknown[]) => boolean {
  return (to, message) => {
    if (replica?.state.nodes.find(to)?.worker === undefined) return transport.send(to, "control", message);
    takeBeat(message, post);
    sendToOthers(transport, replica, message);
    return true;
  };
}

/** Handles a peer's message. Returns false if it isn't a heartbeat. */
export function takeBeat([kind, executionId, token]: readonly unknown[], post: (message: CoreToFace) => void): boolean {
  if (kind === BEAT) post({ kind: "beat", executionId: String(executionId), token: Number(token) });
  return kind === BEAT;
}
