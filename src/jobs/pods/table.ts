// Holds a row for each attempt that is running in a pool of Kubernetes workers (H31). The rows are kept in memory and in the database.
// Other attempts have no row.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import type { PodRef } from "./types.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

export type PodRow = {
  readonly pool: string;
  /** Undefined until a pod is bound to the attempt. Until then, the attempt is guaranteed not to have run. */
  readonly pod?: PodRef | undefined;
  readonly adoptions: number;
  readonly serial: number;
  readonly waiting: string;
};

export class Pods {
  /** Keyed by execution sequence number. The iteration order can differ between replicas. */
  readonly rows = new Map<number, PodRow>();
  /** How many times a worker has taken over a pod, in the log entries that this process has applied. This count isn't replicated. */
  adopted = 0;
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  of(sequence: number): PodRow | undefined {
    return this.rows.size === 0 ? undefined : this.rows.get(sequence);
  }

  isBound(sequence: number): boolean {
    return this.of(sequence)?.pod !== undefined;
  }

  set(sequence: number, { pool, pod, adoptions, serial, waiting }: PodRow): void {
    // List the fields in a fixed order, so that a restarted replica writes the same bytes as the other replicas.
    const row = { pool, pod, adoptions, serial, waiting };
    this.rows.set(sequence, row);
    this.cold.put(coldKeys.pod(sequence), utf8Bytes(JSON.stringify(row)));
  }

  /** Returns whether there was a row. */
  drop(sequence: number): boolean {
    if (!this.rows.delete(sequence)) return false;
    this.cold.del(coldKeys.pod(sequence));
    this.cold.del(coldKeys.podSecrets(sequence));
    return true;
  }

  restore(sequence: number, value: Uint8Array): void {
    this.rows.set(sequence, JSON.parse(utf8Text(value)) as PodRow);
  }
}
