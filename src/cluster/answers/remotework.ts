// Fetches output from, and forwards heartbeats to, executions on other nodes.
// Every output request gets exactly one response: the output, or `isAway` if the node is disconnected or busy. In-flight requests per node
// are limited, because a node rejects too many and older versions exit.
// Heartbeats aren't acknowledged. If there is no link, the sender is told to try another node.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { sendable, type CoreToFace, type FaceToCore, type LogPart } from "../port.ts";
import type { PeerTransport } from "../transport.ts";

type Io = { readonly post: (message: CoreToFace) => void; readonly send: (to: string, message: readonly unknown[]) => boolean };

type Question = Extract<FaceToCore, { kind: "logs" }>;

/** Each message has an optional fourth element that older versions ignore: the attempt in a request, a busy flag in a response. */
const ASK = "logs?";
const TOLD = "logs!";

export class RemoteLogs {
  private readonly io: Io;
  private readonly asked = new Map<number, Question>();
  private waiting: Question[] = [];
  private last = 0;

  constructor(io: Io) {
    this.io = io;
  }

  ask(question: Question): void {
    const { node, executionId, attempt } = question;
    if ([...this.asked.values()].filter((each) => each.node === node).length >= limits.outputQuestionsOpenMax) {
      if (this.waiting.length < limits.outputQuestionsWaitingMax) this.waiting.push(question);
      else this.away(question);
      return;
    }
    const number = ++this.last;
    if (this.io.send(node, [ASK, number, executionId, ...(attempt === undefined ? [] : [attempt])])) this.asked.set(number, question);
    else this.away(question);
  }

  found({ peer, id, parts, isAway }: Extract<FaceToCore, { kind: "logs_found" }>): void {
    this.io.send(peer, [TOLD, id, parts ? JSON.stringify(parts) : null, ...(isAway === true ? [true] : [])]);
  }

  /** Handles a peer's message. Returns false if it isn't about output. */
  take(from: string, [kind, number, text, extra]: readonly unknown[]): boolean {
    const only = typeof extra === "number" ? { attempt: extra } : {};
    if (kind === ASK) this.io.post({ kind: "find_logs", peer: from, id: Number(number), executionId: String(text), ...only });
    if (kind === TOLD) this.came(from, Number(number), text, extra === true);
    return kind === ASK || kind === TOLD;
  }

  private came(from: string, number: number, text: unknown, isAway: boolean): void {
    const asked = this.asked.get(number);
    if (asked?.node !== from) return;
    this.asked.delete(number);
    const parts = typeof text === "string" ? (JSON.parse(text) as readonly LogPart[]) : undefined;
    this.io.post({ kind: "logs", id: asked.id, parts, isAway });
    for (const question of this.takeWaiting(from)) this.ask(question);
  }

  lost(peer: string): void {
    for (const [number, asked] of this.asked) {
      if (asked.node !== peer) continue;
      this.asked.delete(number);
      this.away(asked);
    }
    for (const question of this.takeWaiting(peer)) this.away(question);
  }

  private takeWaiting(peer: string): readonly Question[] {
    const taken = this.waiting.filter(({ node }) => node === peer);
    this.waiting = this.waiting.filter(({ node }) => node !== peer);
    return taken;
  }

  private away({ id }: Question): void {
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

type Known = {
  readonly id: string;
  readonly state: { readonly nodes: { find(id: string): { readonly worker: unknown } | undefined } };
  readonly raft: { circle(): { readonly ids: ReadonlySet<string> } };
};

/** Returns the send function for `passBeat`. A worker's heartbeats are broadcast, since only its own member knows what it runs. */
export function reaching(
  { transport, post }: { readonly transport: PeerTransport; post(message: CoreToFace): void },
  replica: Known | undefined,
): (to: string, message: readonly unknown[]) => boolean {
  return (to, message) => {
    if (replica?.state.nodes.find(to)?.worker === undefined) return transport.send(to, "control", message);
    takeBeat(message, post);
    for (const member of replica.raft.circle().ids) if (member !== replica.id) transport.send(member, "control", message);
    return true;
  };
}

/** Handles a peer's message. Returns false if it isn't a heartbeat. */
export function takeBeat([kind, executionId, token]: readonly unknown[], post: (message: CoreToFace) => void): boolean {
  if (kind === BEAT) post({ kind: "beat", executionId: String(executionId), token: Number(token) });
  return kind === BEAT;
}
