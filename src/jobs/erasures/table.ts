// Erasures that some member may not have wiped yet (H35). Each is a cold row that is held in memory, where reads find out what to hide.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { News } from "../about.ts";
import type { HistoryRow } from "../history.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { textMeans } from "../../migrations/old-errors.ts";

export type Erasure = {
  /** The log entry that erased the jobs. */
  readonly index: number;
  readonly atMs: number;
  readonly isUrgent: boolean;
  readonly jobIds: readonly string[];
  /** One for each job. */
  readonly namespaces?: readonly string[];
  /** The namespaces that see it although it has none of their jobs, because they asked for a wipe. Since state version 6. */
  readonly askedIn?: readonly string[];
  /** The places of bodies, each with the terms that its index entry keeps. */
  readonly bodies: readonly (readonly [place: number, terms: readonly number[]])[];
  /** The history records that have a note, and the runs that may have output. */
  readonly ordinals: readonly number[];
  readonly sequences: readonly number[];
  /** The entry from which no row has the data any more, so that members can wipe. 0 until then. */
  readonly wipeIndex: number;
};

export const ERASED = "erased";

/** A note stays a note, because it marks a warning. `result()` tells a replaced run by the first word. */
export function erasedNote(note: string): string {
  return textMeans("replaced", note) ? `replaced; ${ERASED}` : ERASED;
}

export class Erasures {
  /** In the order of their entries. */
  readonly rows = new Map<number, Erasure>();
  /** How many jobs and runs the rows name. A row without jobs counts as one. */
  size = 0;
  /** The last entry that this process knows to have erased jobs. Caches of what was read before it must go. */
  newestIndex = 0;
  private readonly erasedAtMs = new Map<string, number>();
  private readonly places = new Set<number>();
  private readonly ordinals = new Set<number>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  /** A member that has wiped up to this entry has nothing left to do. */
  get wipeIndex(): number {
    let newest = 0;
    for (const { wipeIndex } of this.rows.values()) newest = Math.max(newest, wipeIndex);
    return newest;
  }

  put(erasure: Erasure): void {
    this.lay(erasure);
    this.cold.put(coldKeys.erasure(erasure.index), utf8Bytes(JSON.stringify(erasure)));
  }

  /** Whether its wipe may wait no longer. */
  isDue({ isUrgent, atMs }: Erasure, nowMs: number, waitMs: number): boolean {
    return isUrgent || this.size >= erasureLimits.pendingMax / 2 || Math.abs(nowMs - atMs) >= waitMs;
  }

  /** Ends the waiting. A wipe takes all erasures up to the one that is due, so only the newest needs the mark. */
  hurry(evenIfWiping: boolean): void {
    const newest = [...this.rows.values()].at(-1);
    if (newest !== undefined && (evenIfWiping || newest.wipeIndex === 0)) this.put({ ...newest, isUrgent: true });
  }

  restore(value: Uint8Array): void {
    this.lay(JSON.parse(utf8Text(value)) as Erasure);
  }

  /** A row only grows. */
  private lay(erasure: Erasure): void {
    this.size += sizeOf(erasure) - sizeOf(this.rows.get(erasure.index));
    this.rows.set(erasure.index, erasure);
    if (erasure.jobIds.length > 0) this.newestIndex = Math.max(this.newestIndex, erasure.index);
    for (const jobId of erasure.jobIds) this.erasedAtMs.set(jobId, Math.max(erasure.atMs, this.erasedAtMs.get(jobId) ?? 0));
    for (const [place] of erasure.bodies) this.places.add(place);
    for (const ordinal of erasure.ordinals) this.ordinals.add(ordinal);
  }

  /** Every member has wiped up to this entry. */
  forget(wipedIndex: number): void {
    const all = [...this.rows.values()];
    for (const each of [this.rows, this.erasedAtMs, this.places, this.ordinals]) each.clear();
    this.size = 0;
    for (const erasure of all) {
      if (erasure.wipeIndex === 0 || erasure.wipeIndex > wipedIndex) this.lay(erasure);
      else this.cold.del(coldKeys.erasure(erasure.index));
    }
  }

  hasJob(jobId: string): boolean {
    return this.erasedAtMs.has(jobId);
  }

  hasPlace(place: number): boolean {
    return this.places.has(place);
  }

  /** The record as it will be once it is wiped. */
  shown(row: HistoryRow): HistoryRow {
    return this.ordinals.has(row.ordinal) ? { ...row, note: erasedNote(row.note) } : row;
  }

  /** Takes the error texts and owners of erased jobs out of an alert's events. Returns undefined if there are none. */
  scrubbed(events: News["events"]): News["events"] | undefined {
    const isErased = ({ jobId = "", atMs, text, owner }: News["events"][number]): boolean =>
      atMs <= (this.erasedAtMs.get(jobId) ?? 0) && (owner !== undefined || (text !== "" && text !== ERASED));
    if (!events.some(isErased)) return undefined;
    return events.map((event) => (isErased(event) ? { ...event, owner: undefined, text: event.text && ERASED } : event));
  }
}

function sizeOf(erasure: Erasure | undefined): number {
  return erasure === undefined ? 0 : Math.max(1, erasure.jobIds.length) + erasure.sequences.length;
}
