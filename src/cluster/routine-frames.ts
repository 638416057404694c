// Recognizes frames that only confirm what is known. An idle cluster hears little else, and the next timed turn is soon enough for them.

import type { Frame } from "./frames.ts";

type Receiver = {
  readonly leadership: { readonly desk: { usable(session: number, nowMs: number): boolean } } | undefined;
  readonly proposals: { readonly waiting: number };
  readonly clock: { read(): { readonly trusted: boolean } };
};

/** Whether the frame needs no more than a short turn. */
export function isOnJobsWay(frame: Frame): boolean {
  if (frame.kind === "raft") return frame.message.kind === "append" || frame.message.kind === "append_reply";
  return frame.kind === "workers" || (frame.kind === "change" && frame.change.kind === "create_many");
}

/** Whether the frame shows that a caller or a worker waits at its sender. */
export function isAskingLeader(frame: Frame): boolean {
  if (frame.kind === "worker") return frame.message.kind !== "beat";
  return frame.kind === "workers" || frame.kind === "change" || (frame.kind === "raft" && frame.message.kind === "read_index");
}

/** Call it before the frame is taken in. */
export function isRoutine(frame: Frame, receiver: Receiver, wheel: { readonly hasDue: boolean }, nowMs: number): boolean {
  if (frame.kind === "raft") return frame.message.kind === "heartbeat_reply";
  if (frame.kind === "leader") return frame.message.kind === "beat_reply" && frame.message.alive;
  if (frame.kind !== "worker" || frame.message.kind !== "beat" || frame.message.leaving) return false;
  // Work may be waiting for just this beat: for its node, or for its clock.
  if (wheel.hasDue || receiver.proposals.waiting > 0 || !receiver.clock.read().trusted) return false;
  return receiver.leadership?.desk.usable(frame.message.session, nowMs) === true;
}
