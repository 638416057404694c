// What concerns an execution on another node: asking for its output, and passing on its heartbeats.
// Each question for output has one answer: the node's, or that it is away because its link is lost or it is too busy. A node gets only a
// few questions at a time. It refuses too many at once, and an older Pawl ends instead.
// Nobody waits for the answer to a heartbeat: either a link carries it, or the sender is told to ask another node.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { sendable, type CoreToFace, type FaceToCore, type LogPart } from "../port.ts";
import type { PeerTransport } from "../transport.ts";

type Io = { readonly post: (message: CoreToFace) => void; readonly send: (to: string, message: readonly unknown[]) => boolean };

type Question = Extract<FaceToCore, { kind: "logs" }>;

/** Both can have a fourth element, which an older Pawl ignores: the only attempt that is wanted, and that the node is too busy. */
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

  /** What the face found of this node's, for the one that asked. */
  found({ peer, id, parts, isAway }: Extract<FaceToCore, { kind: "logs_found" }>): void {
    this.io.send(peer, [TOLD, id, parts ? JSON.stringify(parts) : null, ...(isAway === true ? [true] : [])]);
  }

  /** Whether a message of another node was about this. */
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

/** Returns what the face is told. */
export function passBeat(
  { id, node, executionId, token }: Extract<FaceToCore, { kind: "beat" }>,
  send: (to: string, message: readonly unknown[]) => boolean,
): CoreToFace {
  if (send(node, [BEAT, executionId, token])) return { kind: "cluster_changed", id };
  const text = `the execution is running on ${node}, which this node can't reach; try another node`;
  return { kind: "cluster_changed", id, error: sendable(new PawlError("unavailable", text)) };
}

/** A replica, as far as it matters here. */
type Known = {
  readonly id: string;
  readonly state: { readonly nodes: { find(id: string): { readonly worker: unknown } | undefined } };
  readonly raft: { circle(): { readonly ids: ReadonlySet<string> } };
};

/** How passBeat() reaches a node. Only its own member knows what runs on an attached worker, so all members are told. */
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

/** Whether a message of another node was one. */
export function takeBeat([kind, executionId, token]: readonly unknown[], post: (message: CoreToFace) => void): boolean {
  if (kind === BEAT) post({ kind: "beat", executionId: String(executionId), token: Number(token) });
  return kind === BEAT;
}
