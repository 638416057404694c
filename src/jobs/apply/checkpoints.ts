// Checkpoints: progress that an attempt saves so that the next attempt can resume from it on any node.
// - Only the newest attempt can save, so a replaced attempt can't overwrite later progress.
// - A checkpoint's row lasts as long as its execution. If that fails, a redrive gets the checkpoint (continued-runs.ts).
// - A delayed save that arrives after a newer one is ignored.

import { utf8Bytes, utf8Text, type ByteReader } from "../../base/bytes.ts";
import type { Checkpoint } from "../about.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";

export function applySave(state: State, body: ByteReader, index: number): Reply {
  const { live, clockMs } = state;
  const [sequence, token, text] = [body.u48(), body.f64(), body.string()];
  const serial = body.left > 0 ? body.u32() : undefined;
  const slot = live.find(sequence);
  if (slot === 0) {
    const known = sequence > 0 && sequence <= state.lastSequence;
    return known ? refused("run_finished") : refused("no_such_execution");
  }
  if (token === 0 || token !== live.token[slot]) return refused("stale_token");
  const stored = checkpointOf(state, slot);
  const newest = stored?.token === token ? stored.serial : undefined;
  const isOvertaken = serial !== undefined && serial < (newest ?? 0);
  if (!isOvertaken) putCheckpoint(state, slot, { token, atMs: clockMs, text, serial: serial ?? newest });
  return { kind: "done", status: "saved", jobId: undefined, sequence, index };
}

export function putCheckpoint({ live, cold }: State, slot: number, checkpoint: Checkpoint): void {
  cold.put(coldKeys.checkpoint(live.sequence[slot] as number), utf8Bytes(JSON.stringify(checkpoint)));
  live.markCheckpoint(slot);
  live.rows.touch(slot);
}

export function checkpointOf({ live, cold }: State, slot: number): Checkpoint | undefined {
  if (!live.hasCheckpoint(slot)) return undefined;
  const stored = cold.get(coldKeys.checkpoint(live.sequence[slot] as number));
  return stored && (JSON.parse(utf8Text(stored)) as Checkpoint);
}
