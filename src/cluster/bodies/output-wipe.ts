// Wipes the output of erased runs, and of runs whose record has expired or was lost in a restore. Nobody can read the latter, or tell
// whose it is (H35h).

import { DAY_MS } from "../../base/duration.ts";
import type { Parts } from "../../base/parts.ts";
import { lastInheritedSequence } from "../../jobs/apply/applyrestored.ts";
import { lastGivenUpSequence } from "../../jobs/lost-runs.ts";
import type { State } from "../../jobs/state.ts";
import { unlessMissing } from "../../jobs/views/bodies.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { OutputErasure } from "../../worker/types.ts";
import { recordOfRun } from "../answers/erasure-plans.ts";
import type { HistoryReader } from "../answers/stores.ts";

export type OutputWipeParts = {
  readonly state: State;
  readonly history: Pick<HistoryReader, "find">;
  /** Makes one pass over the files. */
  erase(erasure: OutputErasure): Promise<readonly number[]>;
  /** Runs a search once the history is complete. */
  search(parts: Parts): Promise<void>;
};

export async function wipeOutput(
  { state, history, erase, search }: OutputWipeParts,
  erased: readonly number[],
  limit: number = erasureLimits.lostOutputBatch,
): Promise<void> {
  const inherited = Math.max(lastInheritedSequence(state), lastGivenUpSequence(state));
  const upTo = state.historyFromDay > 0 ? state.lastSequence : inherited;
  const taken = [...erased];
  let after = 0;

  function* findLost(listed: readonly number[]): Parts {
    after = listed[limit - 1] ?? upTo;
    for (const sequence of listed) {
      yield;
      if (state.live.find(sequence) !== 0) continue;
      const record = unlessMissing(() => recordOfRun(history, sequence));
      // The search has met damage, so the next one begins with this run.
      if (record === "missing") return void (after = sequence - 1);
      if (record === undefined) taken.push(sequence);
      // This run was created within the history, so all later ones still have their records.
      else if (sequence > inherited && Math.min(record.scheduledAtMs, record.startAtMs) >= (state.historyFromDay + 1) * DAY_MS) {
        after = upTo;
        return;
      }
    }
  }

  do {
    const listed = await erase({ idSpace: state.idSpace, sequences: taken.splice(0), list: { after, upTo, limit } });
    if (listed.length === 0) return;
    await search(findLost(listed));
  } while (after < upTo || taken.length > 0);
}
