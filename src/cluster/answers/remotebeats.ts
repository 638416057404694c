// Owns: signs of life of work that another node answers for: passed on to that node, and to this node's face.
// (B2) What runs at a worker that is no member is known by its member: all members are told.
// (B1) Nobody waits for an answer: a link that is there carries it, else whoever sent it hears so and asks another node.

import { PawlError } from "../../base/errors.ts";
import { sendable } from "../port.ts";
import type { CoreToFace, FaceToCore } from "../port.ts";
import type { PeerTransport } from "../transport.ts";

const BEAT = "beat";

/** Returns what the face is told. */
export function passBeat(
  { id, node, executionId, token }: Extract<FaceToCore, { kind: "beat" }>, send: (to: string, message: readonly unknown[]) => boolean,
): CoreToFace {
  if (send(node, [BEAT, executionId, token])) return { kind: "cluster_changed", id };
  const text = `${node}, which runs the execution, is not reached from here; ask another node`;
  return { kind: "cluster_changed", id, error: sendable(new PawlError("unavailable", text)) };
}

/** A replica, as far as it matters here. */
type Known = {
  readonly id: string;
  readonly state: { readonly nodes: { find(id: string): { readonly worker: unknown } | undefined } };
  readonly raft: { circle(): { readonly ids: ReadonlySet<string> } };
};

/** How passBeat() reaches a node (B2). */
export function reaching(
  { transport, post }: { readonly transport: PeerTransport; post(message: CoreToFace): void }, replica: Known | undefined,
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
