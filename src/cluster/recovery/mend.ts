// After damage was accepted, derives the counts and lists of finished jobs again from the rows that are left, and checkpoints them (H10).

import { hashText } from "../../base/checksum.ts";
import { decodeRow } from "../../jobs/definition.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { isListedByStatus, recountEnded, storedEnded } from "../../jobs/tables/endedrows.ts";
import { limits } from "../../limits.ts";
import { COLD } from "../../storage/copies/row-ledger.ts";
import { unsealed } from "../../storage/quarantine.ts";
import { STORE } from "../../storage/state/checkpointformat.ts";
import { rowsOf } from "../../storage/state/restore.ts";
import type { DiskUse } from "./heir.ts";
import { Tally } from "./outlook.ts";
import { openStored, type Stored } from "./stored.ts";

const BY_STATUS = "by/";

/** A crash can leave the disk unusable, so it must be one that isn't in use yet. */
export async function mend({ disk, capacity, soon }: DiskUse): Promise<void> {
  const stored = await openStored(disk, capacity, soon, () => new Tally());
  const { log, store, state } = stored;
  const at = store.checkpointed;
  if (at === undefined) return stored.close();
  // A new member that replayed the whole log would have the lost rows, and so differ from this one.
  if (log.firstIndex === 1) await finished((done) => log.rebase(at.appliedIndex, done));
  await recount(stored);
  await eachRow(stored, BY_STATUS, (name) => {
    const slash = name.indexOf("/");
    if (storedEnded(state, name.slice(slash + 1))?.status !== name.slice(0, slash)) state.cold.del(BY_STATUS + name);
  });
  state.deadLetters = await eachRow(stored, coldKeys.deadLetters);
  store.freeze({ ...at, scalars: state.encodeScalars(), position: log.position() }, at.marks);
  await finished((done) => store.commit(done));
  await stored.close();
}

async function recount(stored: Stored<Tally>): Promise<void> {
  const { state } = stored;
  const { endedCounts, segments, cold, jobs } = state;
  endedCounts.clear();
  segments.unplaced = state.endedJobs = 0;
  await eachRow(stored, coldKeys.ended(""), (jobId, value) => {
    // A lost deletion can bring back the row of an id that is in use again.
    if (jobs.ids.find(hashText(jobId), (job) => definitionOf(state, job).jobId === jobId) !== 0) return cold.del(coldKeys.ended(jobId));
    state.endedJobs++;
    const row = decodeRow(value);
    const byStatus = coldKeys.endedBy(row.status, jobId);
    if (isListedByStatus(row.status) && cold.get(byStatus, "once") === undefined) cold.put(byStatus, new Uint8Array(0));
    recountEnded(state, jobId, row);
  });
  endedCounts.flush();
  segments.flush();
}

/** Goes through the stored rows with a prefix that ends with a slash, and returns their number. */
async function eachRow({ store }: Stored<Tally>, prefix: string, visit?: (name: string, value: Uint8Array) => void): Promise<number> {
  const gte = COLD + prefix;
  const range = { gte, lt: `${gte.slice(0, -1)}0`, limit: limits.copyPageRows, maxBytes: limits.storageSliceBytes };
  let count = 0;
  for await (const [key, value] of rowsOf(store.kv, range)) {
    visit?.(key.slice(gte.length), unsealed(STORE, key, value));
    count++;
  }
  return count;
}

function finished(write: (done: (error?: Error) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => write((error) => (error === undefined ? resolve() : reject(error))));
}
