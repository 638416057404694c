// The commands that request a session when a member starts or a worker attaches.
// (T1) Each attachment has a unique number. The member that relays the request uses this number to match the new session to the worker.

import type { ByteReader, ByteWriter } from "../base/bytes.ts";

/** An attempt that a node reports as still running. */
export type HeldAttempt = { readonly sequence: number; readonly token: number };

export type NodeUpFields = {
  readonly node: string;
  readonly incarnation: number;
  readonly slots: number;
  readonly tags: readonly string[];
  readonly held: readonly HeldAttempt[];
};

/** The job types and namespaces that a worker accepts. An empty namespace list means all namespaces. */
export type WorkerOffer = {
  readonly types: readonly string[];
  readonly namespaces: readonly string[];
  /**
   * The namespaces in which the worker's token has the worker:run permission, or undefined if the permission covers all namespaces. This
   * field is set by the member, never by the worker.
   */
  readonly granted?: readonly string[] | undefined;
  readonly version: string;
  /** Whether the worker exits after being idle for a while. If so, long-lived workers are given work first. */
  readonly leavesIdle?: boolean | undefined;
  /** The machine's boot id. The worker sends it in an HTTP header. */
  readonly bootId?: string | undefined;
  /** Whether the worker can resume a run by skipping the steps that are already stored. Runs with stored steps go only to such workers. */
  readonly steps?: boolean | undefined;
  /** Jobs with `large_values` go only to such workers. Since state version 6. */
  readonly largeValues?: boolean | undefined;
  /** Set if the worker runs container jobs as Kubernetes pods. Other workers in the same pool can take over those pods (H31). */
  readonly pool?: string | undefined;
  /** The job types that the worker normally accepts but can't run right now. */
  readonly withdrawn?: readonly string[] | undefined;
  /** As whom it runs commands. Since state version 8. */
  readonly shellUser?: string | undefined;
  /** Whether it takes more than twice its slots while requests hang (H58). Since state version 8. */
  readonly freesSlots?: boolean | undefined;
  readonly cpuMilli: number;
  readonly memoryMib: number;
};

export type AttachFields = {
  readonly node: string;
  /** Identifies this attachment (T1). */
  readonly connection: number;
  /** `birth` identifies the worker process, and `turn` counts how many times that process has attached. */
  readonly birth: number;
  readonly turn: number;
  /** The worker's previous session as the leader saw it, or 0 if it had none. */
  readonly replaces: number;
  /**
   * The highest fencing token that the worker has received. Any attempt with a higher token never reached the worker, and so never started.
   */
  readonly newest: number;
  readonly slots: number;
  /** How long the worker can be silent before its attempts are considered lost. */
  readonly lostAfterMs: number;
  readonly tags: readonly string[];
  readonly offer: WorkerOffer;
  readonly held: readonly HeldAttempt[];
};

export function encodeNodeUp(out: ByteWriter, command: NodeUpFields): void {
  out.string(command.node);
  out.u48(command.incarnation);
  out.u32(command.slots);
  out.u16(command.tags.length);
  for (const tag of command.tags) out.string(tag);
  encodeHeld(out, command.held);
}

export function encodeAttach(out: ByteWriter, fields: AttachFields): void {
  out.string(fields.node);
  for (const number of [fields.connection, fields.birth]) out.u48(number);
  out.f64(fields.newest);
  for (const number of [fields.turn, fields.replaces, fields.slots, fields.lostAfterMs]) out.u32(number);
  out.string(JSON.stringify(fields.tags));
  out.string(JSON.stringify(fields.offer));
  encodeHeld(out, fields.held);
}

function encodeHeld(out: ByteWriter, held: readonly HeldAttempt[]): void {
  out.u32(held.length);
  for (const { sequence, token } of held) {
    out.u48(sequence);
    out.f64(token);
  }
}

export function takeHeld(input: ByteReader): HeldAttempt[] {
  return Array.from({ length: input.u32() }, () => ({ sequence: input.u48(), token: input.f64() }));
}

export function takeAttach(input: ByteReader): AttachFields {
  const node = input.string();
  const [connection, birth, newest] = [input.u48(), input.u48(), input.f64()];
  const [turn, replaces, slots, lostAfterMs] = [input.u32(), input.u32(), input.u32(), input.u32()];
  const tags = JSON.parse(input.string()) as string[];
  const offer = JSON.parse(input.string()) as WorkerOffer;
  return { node, connection, birth, turn, replaces, newest, slots, lostAfterMs, tags, offer, held: takeHeld(input) };
}
