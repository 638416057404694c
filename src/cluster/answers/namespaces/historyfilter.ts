// Filters history records by their job. This happens before paging, so that pages are full. Each job's result is cached.
// (S2) If finding a record's job would need a disk read, the record is let through here, and the list checks it later.

import type { HistoryRow } from "../../../jobs/history.ts";
import type { State } from "../../../jobs/state.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import type { Owners } from "../owners.ts";

type Holder = { readonly createdAtMs: number; readonly isSeen: boolean };

export class SeenRecords {
  private readonly state: State;
  private readonly owners: Owners;
  private readonly matches: (jobId: string) => boolean;
  private readonly holders = new Map<number, Holder>();

  constructor(state: State, owners: Owners, matches: (jobId: string) => boolean) {
    this.state = state;
    this.owners = owners;
    this.matches = matches;
  }

  has(row: HistoryRow): boolean {
    const holder = this.holders.get(row.job);
    if (holder !== undefined && row.jobId === "" && row.endAtMs > holder.createdAtMs) return holder.isSeen;
    const jobId = this.owners.known(row);
    if (jobId === undefined) return true;
    const isSeen = this.matches(jobId);
    if (this.owners.present(row) === undefined) return isSeen;
    this.holders.set(row.job, { createdAtMs: definitionOf(this.state, row.job).createdAtMs, isSeen });
    return isSeen;
  }
}
