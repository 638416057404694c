// Recognizes frames that only confirm what is known. An idle cluster hears little else, and the next timed turn is soon enough for them.

import type { Frame } from "./frames.ts";
import type { Leadership } from "./leading/leadership.ts";

type Receiver = { readonly leadership: Leadership | undefined; readonly proposals: { readonly waiting: number } };

/** Call it before the frame is taken in. A run or a change that waits may need just this beat, for its node or for its clock. */
export function isRoutine(frame: Frame, { leadership, proposals }: Receiver, wheel: { readonly hasDue: boolean }, nowMs: number): boolean {
  if (frame.kind === "raft") return frame.message.kind === "heartbeat_reply";
  if (frame.kind === "leader") return frame.message.kind === "beat_reply" && frame.message.alive;
  if (frame.kind !== "worker" || frame.message.kind !== "beat" || frame.message.leaving) return false;
  return !wheel.hasDue && proposals.waiting === 0 && leadership?.desk.usable(frame.message.session, nowMs) === true;
}
