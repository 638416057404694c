// Dead letters, by job id. A job whose newest execution failed permanently or has an unknown outcome stays here until it is handled.
// - A job in the job table has the `dead` flag if and only if it has a row here.
// - Jobs that failed in state version 1 get no dead letter until they fail again.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { DEFAULT_QUEUE } from "../../definition/spec.ts";
import { specOf, type Definition } from "../definition.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import type { ParentLink } from "../families/ties.ts";

export type DeadLetterRow = {
  /** The execution's sequence number, or 0 if it is unknown whether the job ran. */
  readonly sequence: number;
  readonly ordinal: number;
  /** An index into `endings`. */
  readonly ending: number;
  readonly error: string;
  readonly jobType: string;
  /** From the job's current definition, so that counting and selecting needn't read that. Added in state version 5. */
  readonly namespace?: string;
  readonly queue?: string;
  readonly currentType?: string;
  readonly attempts: number;
  readonly scheduledAtMs: number;
  readonly endedAtMs: number;
  /** The number of consecutive failures, and when the first one ended. */
  readonly failures: number;
  readonly sinceMs: number;
  /** The trigger's inputs, copied here because retention may drop the execution's row before a redrive. */
  readonly inputs?: Readonly<Record<string, string>>;
  readonly eventMs?: number;
  /** Set if the dead letter holds its run's step log. `failed` names a step, and `hasHook` is about onFailure. */
  readonly steps?: {
    readonly count: number;
    readonly failed?: string | undefined;
    readonly isWorkflow?: true;
    readonly isPromoted?: true;
    readonly hasHook?: boolean;
  };
  /** Set for a triggered run, or a redrive of that. Added in state version 6. */
  readonly isExtra?: true;
  /** Set if a workflow has called the job. */
  readonly parent?: ParentLink | undefined;
  /**
   * A hash of the run's job type, payload and inputs. Added in state version 4. Never show it to users, who could use it to check guesses
   * about the payload.
   */
  readonly fingerprint?: string;
};

export function decodeDeadLetter(value: Uint8Array): DeadLetterRow {
  return JSON.parse(utf8Text(value)) as DeadLetterRow;
}

function encodeDeadLetter(letter: DeadLetterRow): Uint8Array {
  return utf8Bytes(JSON.stringify(letter));
}

export function findDeadLetter(state: State, jobId: string): DeadLetterRow | undefined {
  const stored = state.cold.get(coldKeys.deadLetter(jobId));
  return stored && decodeDeadLetter(stored);
}

export function putDeadLetter(state: State, jobId: string, letter: DeadLetterRow, isNew: boolean): void {
  const before = state.onDeadLetter && state.cold.get(coldKeys.deadLetter(jobId));
  state.cold.put(coldKeys.deadLetter(jobId), encodeDeadLetter(letter));
  if (isNew) state.deadLetters++;
  state.onDeadLetter?.(jobId, before);
}

export function placeFields(state: State, definition: Definition): Pick<DeadLetterRow, "namespace" | "queue" | "currentType"> {
  if (!supports(state, "keptCounts")) return {};
  const spec = specOf(definition);
  return { namespace: spec.namespace, queue: spec.class.queue ?? DEFAULT_QUEUE, currentType: spec.class.jobType };
}

/** A dead letter follows its job to another queue. Call this once the job has its new definition. */
export function moveDeadLetter(state: State, definition: Definition): void {
  const letter = findDeadLetter(state, definition.jobId);
  if (letter === undefined) return;
  if (supports(state, "keptCounts")) putDeadLetter(state, definition.jobId, { ...letter, ...placeFields(state, definition) }, false);
  else state.onDeadLetter?.(definition.jobId, encodeDeadLetter(letter));
}

export function dropDeadLetter(state: State, jobId: string): void {
  const letter = state.deadLetters === 0 ? undefined : findDeadLetter(state, jobId);
  if (letter === undefined) return;
  if (letter.steps !== undefined) state.steps.drop(letter.sequence);
  // A child that starts over loses its steps, and its idempotency key.
  const isLoss = supports(state, "continuedRuns") || (letter.steps !== undefined && supports(state, "families"));
  if (letter.parent && isLoss) state.families.noteDropped(letter.parent.root, letter.parent.name);
  state.cold.del(coldKeys.deadLetter(jobId));
  state.deadLetters--;
  state.onDeadLetter?.(jobId, encodeDeadLetter(letter));
}
