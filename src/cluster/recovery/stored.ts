// Owns: what a disk holds of a replica, opened and checked: log, state and the stage beside it, and everything derived from the tables. For
// a node that starts (assemble.ts), and for what is done to a disk while none runs on it (offlinerestore.ts, remains.ts).
// (O1) The log must reach at least what the newest checkpoint witnessed of it (H8); the state never is ahead of the log.
// (O2) Tables come from the checkpoint, everything derived from the tables, and what was committed later from the log.
// (O3) What is found first, in a moment, is enough to take part in elections and to keep what a leader sends (voter.ts): the whole log, and
//      which checkpoint it joins. Loading the rows comes second, takes seconds for millions of them, and lets turns of the loop pass.

import { inTurns } from "../../base/parts.ts";
import type { HistorySink } from "../../jobs/history.ts";
import { State, lane, timerMemory } from "../../jobs/state.ts";
import type { Capacity } from "../../jobs/state.ts";
import { ownVersions } from "../../jobs/versions.ts";
import type { Versions } from "../../jobs/versions.ts";
import { limits } from "../../limits.ts";
import { ColdRows } from "../../storage/state/coldrows.ts";
import type { Disk, Soon } from "../../storage/disk.ts";
import { noHistory } from "../../storage/history/historymarks.ts";
import type { HistoryMarks } from "../../storage/history/historymarks.ts";
import { tidyStates } from "../../storage/copies/install.ts";
import { checkState, openLog } from "../../storage/log.ts";
import type { RaftLog } from "../../storage/log.ts";
import type { LogSizes } from "../../storage/log/logsegments.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { KeyFilter } from "../../storage/filter/key-filter.ts";
import type { FilterSizes } from "../../storage/filter/ranges.ts";
import { StateStore, openState, stateName } from "../../storage/state.ts";
import type { BatchPace } from "../../storage/state.ts";
import type { ValueSizes } from "../../storage/state/valuefiles.ts";
import type { StateStage } from "../../storage/copies/statestage.ts";
import { Wheel } from "../../wheel/wheel.ts";

/** Parts of State.rebuild() and State.checkRows() in one turn: some milliseconds of work, 40 where memory is touched for the first time. */
const PARTS_PER_TURN = 2;

export type Stored<History> = {
  readonly log: RaftLog;
  readonly stage: StateStage;
  readonly store: StateStore;
  readonly cold: ColdRows;
  readonly state: State;
  readonly wheel: Wheel;
  readonly history: History;
  close(): Promise<void>;
};

/** What is known before the rows are loaded (O3): of the state its scalars. */
export type FoundStored = Omit<Stored<unknown>, "history"> & {
  /** `openHistory` is given what the state says of the history's files. */
  load<History extends HistorySink>(openHistory: OpenHistory<History>): Promise<Stored<History>>;
};

type Sizes = LogSizes & ValueSizes & FilterSizes;
type OpenHistory<History> = (marks: HistoryMarks) => History;

/** Throws PawlError("quarantined") naming what fails its checks; so does load(). */
export async function findStored(
  disk: Disk, capacity: Capacity, soon: Soon, versions: Versions = ownVersions, pace: BatchPace & Sizes = limits,
): Promise<FoundStored> {
  const log = await openLog(disk, pace);
  const stage = await tidyStates(disk, log);
  const stateKv = await openState(disk, log.stateNumber, soon, pace);
  const filterOf = (prefix: string): KeyFilter => new KeyFilter(prefix, disk.files, `${stateName(log.stateNumber)}/filters/`, pace);
  const cold = new ColdRows(stateKv, [coldKeys.ended(""), coldKeys.keys].map(filterOf));
  const memory = timerMemory(capacity);
  const wheel = new Wheel(memory.items, memory.dueAtMs, memory.lanes, lane.count, 0);
  const state = new State(capacity, memory, wheel, cold, versions);
  const store = await StateStore.find(stateKv, [state.jobs.rows, state.live.rows], soon, cold, pace);
  const { restored } = store;
  checkState(log, restored);
  if (restored) state.restoreScalars(restored.scalars, restored.appliedIndex);
  const close = async (): Promise<void> => {
    await stage.close();
    await stateKv.close();
    await log.close();
  };
  const found = { log, stage, store, cold, state, wheel, close };
  const load = async <History extends HistorySink>(openHistory: OpenHistory<History>): Promise<Stored<History>> => {
    await store.load();
    const history = openHistory(restored?.historyMarks ?? noHistory);
    state.historySink = history;
    if (restored) await rebuildState(state, cold, wheel, soon);
    return { ...found, history };
  };
  return { ...found, load };
}

/** As findStored(), then load(). */
export async function openStored<History extends HistorySink>(
  disk: Disk, capacity: Capacity, soon: Soon, openHistory: OpenHistory<History>, versions?: Versions,
): Promise<Stored<History>> {
  const found = await findStored(disk, capacity, soon, versions);
  return found.load(openHistory);
}

async function rebuildState(state: State, cold: ColdRows, wheel: Wheel, soon: Soon): Promise<void> {
  await inTurns(state.checkRows(), PARTS_PER_TURN, soon);
  for (const [prefix, lay] of state.held) {
    for (let after: string = prefix; ; ) {
      const rows = await cold.page({ gt: after, lt: `${prefix}~`, limit: limits.pageMax });
      for (const [key, value] of rows) lay(key.slice(prefix.length), value);
      if (rows.length < limits.pageMax) break;
      after = (rows.at(-1) as [string, Uint8Array])[0];
    }
  }
  while (wheel.advance(state.clockMs));
  await inTurns(state.rebuild(), PARTS_PER_TURN, soon);
  while (wheel.advance(state.clockMs)) await new Promise<void>((resolve) => soon(resolve));
}
