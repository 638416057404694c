// Lets a redrive continue the run that failed (H30). The redrive has an id of its own in the history, but its attempts get the first
// run's, because they use it as an idempotency key. That id and the checkpoint travel in the step log.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { parseExecutionId } from "../../base/token.ts";
import type { State } from "../state.ts";
import { logOf } from "./rules.ts";
import { coldKeys } from "../tables/cold.ts";
import { isFailure } from "../tables/jobtable.ts";
import { checkpointOf, putCheckpoint } from "../apply/checkpoints.ts";
import { openLog } from "./log-lifetime.ts";

/** Called once the redrive has the step log of the run `failed`. */
export function continueRun(state: State, slot: number, failed: number): void {
  const sequence = state.live.sequence[slot] as number;
  const log = openLog(state, slot);
  const { firstRun = failed, checkpoint, ...extras } = log.extras ?? {};
  state.steps.write(sequence, { ...log, extras: { ...extras, firstRun } });
  state.cold.put(coldKeys.continuation(firstRun), utf8Bytes(String(sequence)));
  if (checkpoint !== undefined) putCheckpoint(state, slot, checkpoint);
}

/** Called when a run ends, before its step log passes to a dead letter. */
export function handOverRun(state: State, slot: number, how: number, firstRun: number | undefined): void {
  if (firstRun !== undefined) state.cold.del(coldKeys.continuation(firstRun));
  const checkpoint = isFailure(how) && supports(state, "continuedRuns") ? checkpointOf(state, slot) : undefined;
  if (checkpoint === undefined) return;
  const log = openLog(state, slot);
  state.steps.write(state.live.sequence[slot] as number, { ...log, extras: { ...log.extras, checkpoint } });
}

/** The sequence number by which a run's attempts and hooks know it. */
export function knownSequence(state: State, slot: number): number {
  return logOf(state, slot)?.extras?.firstRun ?? (state.live.sequence[slot] as number);
}

/** The sequence number of the run with this id, or of the unfinished redrive that continues it. 0 if the id is malformed. */
export function currentSequence({ idSpace, live, cold }: State, id: string): number {
  const sequence = parseExecutionId(idSpace, id) ?? 0;
  const stored = sequence === 0 || live.find(sequence) !== 0 ? undefined : cold.get(coldKeys.continuation(sequence));
  return stored === undefined ? sequence : Number(utf8Text(stored));
}
