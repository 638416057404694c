// Owns: which records of the history are of jobs in some namespaces, so that a page for who may see these alone is filled with them.
// - Most records are of few jobs: what was found of a number's present holder serves for all of its records on the page.
// (S2) One whose owner only stored rows would tell is taken, and judged with the whole page (visibility.ts).

import type { HistoryRow } from "../../../jobs/history.ts";
import type { State } from "../../../jobs/state.ts";
import { definitionOf } from "../../../jobs/tables/definitionrows.ts";
import type { Owners } from "../owners.ts";
import { namespaceOf } from "./visibility.ts";

type Holder = { readonly createdAtMs: number; readonly isSeen: boolean };

export class SeenRecords {
  private readonly state: State;
  private readonly owners: Owners;
  private readonly namespaces: readonly string[];
  private readonly holders = new Map<number, Holder>();

  constructor(state: State, owners: Owners, namespaces: readonly string[]) {
    this.state = state;
    this.owners = owners;
    this.namespaces = namespaces;
  }

  has(row: HistoryRow): boolean {
    const holder = this.holders.get(row.job);
    if (holder !== undefined && row.jobId === "" && row.endAtMs > holder.createdAtMs) return holder.isSeen;
    const jobId = this.owners.known(row);
    if (jobId === undefined) return true;
    const isSeen = this.namespaces.includes(namespaceOf(this.state, jobId) ?? "");
    if (this.owners.present(row) === undefined) return isSeen;
    this.holders.set(row.job, { createdAtMs: definitionOf(this.state, row.job).createdAtMs, isSeen });
    return isSeen;
  }
}
