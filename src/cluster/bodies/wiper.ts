// Wipes erased data from this member's disk (H35): from the files of bodies, history and output, from the state's database, and from the
// log. No file is changed in place. A new one is written, a checkpoint or the log switches to it, and only then is the old one removed.
// Every step can be repeated, so a member that restarts simply begins again.

import { PawlError } from "../../base/errors.ts";
import type { Parts, Rewrite } from "../../base/parts.ts";
import { formatBytes } from "../../base/values.ts";
import { segmentOf } from "../../jobs/finished/bodies.ts";
import type { State } from "../../jobs/state.ts";
import { erasedNote, type Erasure } from "../../jobs/erasures/table.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { StateStage } from "../../storage/copies/statestage.ts";
import type { Files, Kv } from "../../storage/disk.ts";
import type { HistoryStore } from "../../storage/history.ts";
import type { RaftLog } from "../../storage/log.ts";
import { stateName } from "../../storage/state.ts";
import { purgeState } from "../../storage/purge.ts";
import type { System } from "../../system.ts";
import type { OutputErasure, OutputLeft } from "../../worker/types.ts";
import type { Checkpointer } from "../upkeep/checkpointer.ts";
import type { LogRetention } from "../upkeep/log-retention.ts";
import type { Rewriter } from "../upkeep/rewriter.ts";
import { DAY_MS } from "../../base/duration.ts";
import { lastInheritedSequence } from "../../jobs/apply/applyrestored.ts";
import { lastGivenUpSequence } from "../../jobs/finished/lost-runs.ts";
import { unlessMissing } from "../../jobs/views/bodies.ts";
import { recordOfRun } from "../answers/erasure-plans.ts";
import type { HistoryReader } from "../answers/stores.ts";

export type WiperParts = {
  readonly state: State;
  readonly history: HistoryStore;
  readonly log: RaftLog;
  readonly kv: Kv;
  readonly stage: Pick<StateStage, "copy" | "discard">;
  readonly files: Pick<Files, "list" | "size">;
  readonly checkpointer: Pick<Checkpointer, "index">;
  readonly rewriter: Rewriter;
  readonly retention: LogRetention;
  readonly system: Pick<System, "wallMs" | "monotonicMs">;
  silentMembers(): Promise<string[]>;
  readonly eraseOutput: (erasure: OutputErasure) => Promise<OutputLeft>;
  /** Says what holds the wipe up, in words that follow the member's name. */
  waits(reason: string | undefined): void;
  wiped(index: number): void;
  failed(error: unknown): void;
};

export class Wiper {
  private readonly parts: WiperParts;
  private readonly rewriter: Rewriter;
  private wipedIndex = 0;

  constructor(parts: WiperParts) {
    this.parts = parts;
    this.rewriter = parts.rewriter;
  }

  /** Called in every turn. */
  look(): void {
    const { erasures } = this.parts.state;
    if (erasures.size > 0 && erasures.wipeIndex > this.wipedIndex) this.rewriter.start(this, () => this.wipe(erasures.wipeIndex));
  }

  private async wipe(upTo: number): Promise<void> {
    const { state, log, stage, checkpointer } = this.parts;
    const erasures = [...state.erasures.rows.values()].filter(({ wipeIndex }) => wipeIndex > this.wipedIndex);
    const staged = stage.copy;
    await this.wipeBodies(erasures);
    await this.wipeHistory(erasures);
    await this.wipeOutput(erasures);
    while (checkpointer.index < upTo) await this.rewriter.checkpoint();
    const segment = log.segmentSpan.newest;
    // Nothing says whose jobs have expired, so every wipe clears what all of them have left.
    const isWhole = state.historyFromDay > 0 || erasures.some(({ jobIds }) => jobIds.length === 0);
    await this.wipeState(isWhole ? "all" : erasures.flatMap(({ jobIds }) => jobIds));
    await this.waitForMembers(segment);
    if (log.segmentSpan.oldest <= segment) await this.rollLog();
    await log.idle();
    // The log has moved on since, so a snapshot that was partly received before won't be continued.
    while (staged !== undefined && stage.copy === staged) await stage.discard().catch((error: unknown) => this.unlessBusy(error));
    this.wipedIndex = upTo;
    this.parts.wiped(upTo);
  }

  private get unwiped(): Erasure[] {
    return [...this.parts.state.erasures.rows.values()].filter(({ wipeIndex }) => wipeIndex === 0 || wipeIndex > this.wipedIndex);
  }

  /**
   * Spares them a snapshot (H53), unless the log moves past `segment` by itself. Followers wait too, since they may come to lead.
   */
  private async waitForMembers(segment: number): Promise<void> {
    const { state, log, retention, system } = this.parts;
    const isDue = (each: Erasure): boolean => state.erasures.isDue(each, system.wallMs(), erasureLimits.logWaitMs);
    while (log.segmentSpan.oldest <= segment && !this.unwiped.some(isDue)) {
      const silent = await this.rewriter.stoppable<string[]>((resolve) => void this.parts.silentMembers().then(resolve));
      const awaited = new Set([...silent, ...retention.behind(system.monotonicMs())]);
      if (awaited.size === 0) break;
      this.parts.waits(`keeps its log for ${[...awaited].join(" and ")}`);
      await this.rewriter.pause(erasureLimits.pollMs);
    }
    this.parts.waits(undefined);
  }

  private async rollLog(): Promise<void> {
    const { log, retention, system } = this.parts;
    const graceEndMs = system.monotonicMs() + erasureLimits.logGraceMs;
    log.roll();
    while (log.isRolling) {
      retention.isOverruled = system.monotonicMs() >= graceEndMs;
      await this.rewriter.checkpoint(erasureLimits.waitMs);
    }
    retention.isOverruled = false;
  }

  private async wipeBodies(erasures: readonly Erasure[]): Promise<void> {
    const { bodies } = this.parts.history;
    const erased = erasures.flatMap((each) => each.bodies);
    for (const [segment, own] of Map.groupBy(erased, ([place]) => segmentOf(place))) {
      // What this member lacks is erased when it arrives (intake.ts).
      await this.rewrite(() => bodies.erase(segment, new Map(own)));
    }
    const isGone = bodies.watchRemovals();
    while (!isGone()) {
      await this.rewriter.checkpoint(erasureLimits.waitMs);
      this.parts.waits(bodies.isPinned && !isGone() ? "is writing a backup" : undefined);
    }
  }

  private async wipeHistory(erasures: readonly Erasure[]): Promise<void> {
    const { history } = this.parts;
    const ordinals = new Set(erasures.flatMap((each) => each.ordinals));
    await this.rewrite(() => history.rewriteNotes(ordinals, erasedNote));
    await this.rewriter.checkpoint();
  }

  private wipeOutput(erasures: readonly Erasure[]): Promise<void> {
    const { state, history } = this.parts;
    const search = (parts: Parts): Promise<void> =>
      this.untilFetched(() => history.knowsHoles && history.hole === undefined).then(() => this.rewriter.read(parts));
    const erased = erasures.flatMap((each) => each.sequences);
    return wipeOutput({ state, history, search, erase: (erasure) => this.eraseOutput(erasure) }, erased);
  }

  private async eraseOutput(erasure: OutputErasure): Promise<readonly number[]> {
    for (;;) {
      const left = await this.rewriter.stoppable<OutputLeft>(
        (resolve) => void this.parts.eraseOutput(erasure).then(resolve, (error: unknown) => this.parts.failed(error)),
      );
      if (left !== undefined) return left;
      await this.rewriter.pause(erasureLimits.pollMs);
    }
  }

  /**
   * LevelDB keeps old values until it merges their file with one from a higher level. A table that was written straight to the lowest level
   * has none above it, so a checkpoint comes between the two steps. The last one deletes the files that a reader kept alive.
   */
  private async wipeState(jobIds: readonly string[] | "all"): Promise<void> {
    const { kv, files, log } = this.parts;
    const names = ["/", "/values/"].flatMap((folder) => files.list(stateName(log.stateNumber) + folder));
    const stateBytes = names.reduce((sum, name) => sum + files.size(name), 0);
    await this.rewriter.untilFits(Math.min(stateBytes, spaceLimits.compactionBytes), (bytes) => this.lacks(bytes));
    const isPurged = kv.purgeValues?.();
    while (isPurged?.() === false) await this.rewriter.checkpoint();
    await kv.writeOut();
    await this.rewriter.checkpoint();
    await purgeState({ kv, jobIds, pause: (isLong) => this.rewriter.pause(isLong ? erasureLimits.waitMs : erasureLimits.sliceMs) });
    await this.rewriter.checkpoint();
    await kv.writeOut();
  }

  private lacks(bytes: number): void {
    this.parts.waits(bytes === 0 ? undefined : `needs ${formatBytes(bytes)} more disk space (see \`pawl cluster free-space\`)`);
  }

  private rewrite(begin: () => Rewrite): Promise<void> {
    return this.rewriter.run(begin, (bytes) => this.lacks(bytes));
  }

  private async untilFetched(isFetched: () => boolean): Promise<void> {
    if (isFetched()) return;
    this.parts.waits("has yet to fetch some finished jobs (see `pawl cluster bodies`)");
    await this.rewriter.until(isFetched);
    this.parts.waits(undefined);
  }

  private unlessBusy(error: unknown): Promise<void> {
    if (!(error instanceof PawlError) || error.code !== "conflict") throw error;
    return this.rewriter.pause(erasureLimits.waitMs);
  }
}

// Wipes the output of erased runs, and of runs whose record has expired or was lost in a restore. Nobody can read the latter, or tell
// whose it is (H35h).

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
