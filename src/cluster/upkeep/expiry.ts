// What a leader proposes so that finished jobs leave the state and the disk (H10f, H34): it moves the rows of earlier state versions into
// segments, drops the segments of days that have aged out, and forgets their rows. Apply checks each proposal again.
// - When a day has aged out, each range of rows is gone through until it has no old row left. Then nothing is read until the next day goes.
// - Segments are dropped before their rows are forgotten, because they hold most of the bytes. But first, the revisions that jobs still
//   need are carried back into the state. If this node lacks one, only its segment stays, until the next round.

import { hasExpired } from "../../jobs/finished/apply-bodies.ts";
import { needsRecount } from "../../migrations/recount.ts";
import type { Command } from "../../jobs/command.ts";
import { decodeRow } from "../../jobs/definition.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { limits } from "../../limits.ts";
import {
  agedRows,
  agingRangesOf,
  blockScrub,
  carriedBodies,
  endedRange,
  lookFrom,
  rowsIn,
  type AgingRange,
} from "../../planner/retention.ts";
import type { ColdPages } from "../answers/stores.ts";
import { idsIn } from "../../jobs/finished/segments.ts";

type Rows = readonly (readonly [string, Uint8Array])[];
type ExpiryParts = { readonly state: State; readonly cold: ColdPages; readonly pace: { readonly agingPageMs: number } };
type ExpiryIo = { propose(command: Command): void; failed(error: unknown): void };

export class Expiry {
  private readonly parts: ExpiryParts;
  private readonly io: ExpiryIo;
  private dueAtMs: number;
  private isReading = false;
  /** The first day that was kept when a round last found nothing to do. */
  private cleanFromDay = 0;
  /** The ranges that this round has left, the first day that was kept when it began, and how many rows this pass found. */
  private round: { readonly ranges: AgingRange[]; readonly fromDay: number; aged: number; after: string } | undefined;
  /** The expired segments that this pass must keep. */
  private readonly blocked = new Set<number>();
  private movedAfter = "";

  constructor(parts: ExpiryParts, io: ExpiryIo, nowMs: number) {
    this.parts = parts;
    this.io = io;
    this.dueAtMs = nowMs + parts.pace.agingPageMs;
  }

  /** When there is more to do. */
  get nextWakeMs(): number {
    const { historyFromDay, segments } = this.parts.state;
    const isIdle = historyFromDay === this.cleanFromDay && segments.unplaced <= 0 && !needsRecount(this.parts.state);
    return this.isReading || isIdle ? Number.POSITIVE_INFINITY : this.dueAtMs;
  }

  tick(nowMs: number): void {
    const { state, cold, pace } = this.parts;
    if (nowMs < this.nextWakeMs) return;
    this.dueAtMs = nowMs + pace.agingPageMs;
    const isAging = state.historyFromDay !== this.cleanFromDay;
    // A recount would miss the rows of a dropped segment, so it waits until they are forgotten.
    if (!isAging && needsRecount(state)) return this.io.propose({ kind: "recount" });
    if (isAging) this.round ??= { ranges: agingRangesOf(state), fromDay: state.historyFromDay, aged: 0, after: "" };
    const { gt, lt, limit } = this.round?.ranges[0] ?? endedRange;
    this.isReading = true;
    cold
      .page({ gt: (this.round?.after ?? this.movedAfter) || gt, lt, limit, maxBytes: limits.agingPageBytes })
      .then(async (rows) => {
        const keys = listedKeys(rows);
        if (keys.length > 0) await cold.prefetch?.(keys);
        this.isReading = false;
        const changed = isAging ? this.forget(rows) : this.move(rows);
        const bytes = rows.reduce((sum, [, value]) => sum + value.length, 0);
        this.dueAtMs = Math.max(
          this.dueAtMs,
          nowMs + 1_000 * Math.max(changed / limits.forgetKeysPerSecond, bytes / limits.agingBytesPerSecond),
        );
      })
      .catch((error: unknown) => this.io.failed(error));
  }

  /** Returns how many rows it will change. */
  private move(rows: Rows): number {
    const jobIds = rows.flatMap(([key, row]) => (decodeRow(row).place === undefined ? [key.slice(coldKeys.ended("").length)] : []));
    if (jobIds.length > 0) this.io.propose({ kind: "moveBodies", jobIds });
    this.movedAfter = rows.at(-1)?.[0] ?? "";
    return jobIds.length;
  }

  private forget(rows: Rows): number {
    const { state } = this.parts;
    const round = this.round as NonNullable<Expiry["round"]>;
    const isFirst = round.ranges[0]?.gt === coldKeys.replacements;
    const carried = isFirst ? carriedBodies(state, rows) : { commands: [], rows, blocked: [], last: rows.at(-1) };
    for (const segment of carried.blocked) this.blocked.add(segment);
    for (const command of carried.commands) this.io.propose(command);
    // Jobs leave blocks all the time, so these don't ask for another pass. A new leader begins the round again.
    const scrub = blockScrub(state, rows);
    if (scrub) this.io.propose(scrub);
    const command = agedRows(state, carried.rows);
    if (command) this.io.propose(command);
    round.aged += command?.keys.length ?? 0;
    const { last } = carried;
    if (last !== undefined) round.after = lookFrom(state, last[0], last[1]);
    if (rows.length === 0) this.endPass(round, isFirst);
    return command === undefined ? 0 : rowsIn(command);
  }

  /** A proposal can be lost, so only a pass that found nothing ends a range. */
  private endPass(round: NonNullable<Expiry["round"]>, isFirst: boolean): void {
    const segments = isFirst && round.aged === 0 ? this.expired(round.fromDay) : [];
    if (segments.length > 0) this.io.propose({ kind: "dropBodies", segments });
    else if (round.aged === 0) round.ranges.shift();
    [round.aged, round.after] = [0, ""];
    this.blocked.clear();
    if (round.ranges.length > 0) return;
    this.cleanFromDay = round.fromDay;
    this.round = undefined;
  }

  private expired(fromDay: number): number[] {
    const { state } = this.parts;
    const expired = state.segments.list().filter((segment) => segment.day < fromDay && hasExpired(state, segment));
    return expired.flatMap(({ number }) => (this.blocked.has(number) ? [] : number)).slice(0, limits.forgetKeysMax);
  }
}

// Reads the rows of finished jobs shortly before expiry or a recount needs them, on every member. Otherwise apply would look each one up,
// and with random ids that makes LevelDB rewrite all finished jobs over and over.

/** The keys of the id lists among these rows, and of the finished jobs that they name. */
function listedKeys(rows: readonly (readonly [string, Uint8Array])[]): string[] {
  return rows.flatMap(([key, list]) => (key.startsWith(coldKeys.idLists) ? [key, ...idsIn(list).map(coldKeys.ended)] : []));
}

/** Returns a function that stops it, and resolves once nothing is being read. */
export function prefetchListed(state: State, cold: ColdPages, failed: (error: unknown) => void): () => Promise<void> {
  let lastList: string | undefined;
  let reading = Promise.resolve();
  const read = async (): Promise<void> => {
    const range = { gt: lastList as string, lt: `${coldKeys.idLists}~`, limit: limits.prefetchLists };
    lastList = undefined;
    const lists = await cold.page(range);
    await cold.prefetch?.(listedKeys(lists));
  };
  state.onIdList = (list) => {
    if (lastList === undefined) reading = reading.then(read).catch((error: unknown) => state.onIdList && failed(error));
    lastList = list;
  };
  return () => {
    state.onIdList = undefined;
    return reading;
  };
}
