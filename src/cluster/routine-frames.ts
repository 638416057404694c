// Recognizes frames that only confirm what is known. An idle cluster hears little else, and the next timed turn is soon enough for them.

import type { Frame } from "./frames.ts";

type Receiver = {
  readonly leadership: { readonly desk: { usable(session: number, nowMs: number): boolean } } | undefined;
  readonly proposals: { readonly waiting: number };
  readonly clock: { read(): { readonly trusted: boolean } };
};

/** Call it before the frame is taken in. */
export function isRoutine(frame: Frame, receiver: Receiver, wheel: { readonly hasDue: boolean }, nowMs: number): boolean {
  if (frame.kind === "raft") return frame.message.kind === "heartbeat_reply";
  if (frame.kind === "leader") return frame.message.kind === "beat_reply" && frame.message.alive;
  if (frame.kind !== "worker" || frame.message.kind !== "beat" || frame.message.leaving) return false;
  // Work may be waiting for just this beat: for its node, or for its clock.
  if (wheel.hasDue || receiver.proposals.waiting > 0 || !receiver.clock.read().trusted) return false;
  return receiver.leadership?.desk.usable(frame.message.session, nowMs) === true;
}
