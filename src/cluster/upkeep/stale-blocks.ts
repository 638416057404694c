// Finds the blocks of definitions that still hold the payloads of jobs that have left them (H49). The job table shows which blocks have
// lost a job, so only those are read, and each only once for each loss.

import type { Parts } from "../../base/parts.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { BLOCK_JOBS, withoutDeparted, type Definitions } from "../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { limits } from "../../limits.ts";
import { spaceLimits } from "../../limits/space.ts";

/** `bytes` is what rewriting the blocks writes. `next` is the block to go on with, or undefined after the last one. */
export type BlockBatch = { readonly keys: string[]; bytes: number; next: number | undefined };

const BLOCKS_PER_PART = 256;

export class StaleBlocks {
  private readonly state: Definitions;
  /** By block, its signature when it was last read. */
  private readonly seen = new Map<number, number>();

  constructor(state: Definitions) {
    this.state = state;
  }

  /** The caller must have the batch rewritten, since its blocks aren't found again. */
  *gather(batch: BlockBatch, maxBytes: number): Parts {
    const { state } = this;
    for (let block = batch.next ?? 0, readBytes = 0; block * BLOCK_JOBS < state.jobs.pool.end; batch.next = ++block) {
      if (readBytes >= maxBytes || batch.keys.length >= limits.forgetKeysMax) return;
      if (block % BLOCKS_PER_PART === 0) yield;
      const signature = this.signatureOf(block);
      if (signature === 0 || signature === this.seen.get(block)) continue;
      this.seen.set(block, signature);
      const key = coldKeys.definitionBlock(block);
      const row = state.cold.get(key, "once");
      const rest = row && withoutDeparted(state, key, row);
      if (row !== undefined && rest !== undefined && row.length - rest.length >= spaceLimits.staleMinBytes) {
        batch.keys.push(key);
        batch.bytes += rest.length;
        readBytes += row.length;
      }
      yield;
    }
    batch.next = undefined;
  }

  /** 0 for a block that is whole or gone. Generations tell it from an earlier block with its number. */
  private signatureOf(block: number): number {
    const { jobs } = this.state;
    let [members, generations] = [0, 0];
    for (let place = 0; place < BLOCK_JOBS; place++) {
      const job = block * BLOCK_JOBS + place;
      if (!jobs.has(job, jobFlags.inBlock)) continue;
      members |= 1 << place;
      generations += jobs.generation[job] as number;
    }
    return members === 2 ** BLOCK_JOBS - 1 ? 0 : generations * 2 ** BLOCK_JOBS + members;
  }
}
