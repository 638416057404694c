// Checks invariant I27, which must hold even when results are resent or the leader changes:
// - A completed run has a warning if and only if its last attempt reported a warning.
// - An attempt that gave up is never retried.
// Whether a simulated attempt warns or gives up is derived from its fencing token. This avoids drawing from the simulation's random
// numbers.

import type { HistoryRow } from "../../src/jobs/history.ts";
import { lastErrorOf } from "../../src/jobs/alerts/messages.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import type { State } from "../../src/jobs/state.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { warnedText } from "../../src/jobs/warnings.ts";
import { demand } from "./oracle.ts";

const WARN_ONE_IN = 7;
const GIVE_UP_ONE_IN = 5;
const GAVE_UP = "it gave up";

export const warningOf = (token: number): string => (token % WARN_ONE_IN === 0 ? `warning of ${token}` : "");

/** Makes some failed attempts give up, and adds a warning to some successful ones. The fencing token decides which. */
export function judged(token: number, outcome: number, text: string): readonly [outcome: number, text: string] {
  if (outcome === resultOutcome.failed && token % GIVE_UP_ONE_IN === 0) return [resultOutcome.gaveUp, GAVE_UP];
  const isWarned = outcome === resultOutcome.completed && warningOf(token) !== "";
  return isWarned ? [resultOutcome.warned, warnedText(warningOf(token))] : [outcome, text];
}

export class Warnings {
  /**
   * If an attempt has this fencing token or a higher one, its warning must be recorded. Warnings from earlier attempts may be missing,
   * because leaders discard warnings until the cluster reaches state version 3.
   */
  private sureFromToken = Number.POSITIVE_INFINITY;
  private announced = 0;

  event(state: State, { type, sequence, token }: StoredEvent, record: HistoryRow | undefined): void {
    if (state.version > 2) this.sureFromToken = Math.min(this.sureFromToken, state.tokenCounter + 1);
    if (type === "execution.retrying") demand(lastErrorOf(state, sequence) !== GAVE_UP, "I27", `${sequence} is retried after giving up`);
    if (type === "execution.warned") this.announced = sequence;
    if (type !== "execution.completed" || record === undefined) return;
    // Invariant I55 checks what a note says about signals. A workflow is also warned about the losers of its races.
    const note = record.note.replace(
      /(?:; )?(?:\d+ signals? w\w+ never read|(?:signal|call|(?:the handler returned before )?step) "race-\d).*/,
      "",
    );
    const allowed = [...(state.version > 2 ? [warningOf(token)] : []), ...(token < this.sureFromToken ? [""] : [])];
    demand(allowed.includes(note), "I27", `${sequence} completed with token ${token} and the warning "${note}"`);
    demand(
      (this.announced === sequence) === (record.note !== ""),
      "I27",
      `the events of ${sequence} and its record disagree about a warning`,
    );
  }
}
