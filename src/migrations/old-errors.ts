// Reads the meaning of an error that has no code: a run's stored error, or a result in the format of 0.8.0. Old log entries replay
// through these patterns, so never edit one.

import { resultCauses, type ResultCause } from "../base/notstarted.ts";

const patterns = {
  unavailable: /^HTTP 50[23]\b/,
  forbidden: /^(?:on the worker \S+ )?(?:\S+ has an address that )?HTTP jobs may not reach/,
  held_back: /^(?:\S+ not attempted because \d+ connections in a row failed; |the worker \S+ runs an older version of Pawl )/,
  unreadable: /^can't read the payload/,
  stopping: /^(?:its node left; it may have done part of its work|(?:declined|interrupted) by its worker)$/,
  /** The run's first attempt found its node's disk full. */
  disk_full: /^attempt 1 didn't start, because its node's disk was full$/,
  no_room_for_steps: /^no room for its steps yet$/,
  unsent: /^request not sent: /,
  /** A newer run took this one's place. */
  replaced: /^replaced/,
  /** Of a skipped run: somebody asked for that. */
  skipped_by_hand: /^by /,
  /** A step's value couldn't be stored. A resume would do that step's work again, and fail in the same way. */
  step_too_large: /step ".*" (?:returned \d+ bytes, but the limit is|takes the run's values beyond) \d/,
} as const;

export function textMeans(meaning: keyof typeof patterns, text: string | undefined): boolean {
  return text !== undefined && patterns[meaning].test(text);
}

export function causeOfText(text: string): ResultCause | undefined {
  return resultCauses.find((cause) => textMeans(cause, text));
}
