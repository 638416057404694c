// Removes old versions of rows from the state's files, for a wipe (H35, H53). Most of a large state is small rows for finished jobs, which
// hold nothing that an erasure takes. Those ranges aren't compacted, except where a job's row once held its definition.

import { mayHoldDefinition } from "../jobs/finished/row.ts";
import { coldKeys } from "../jobs/tables/cold.ts";
import { erasureLimits } from "../limits/erasure.ts";
import type { Kv } from "./disk.ts";
import { findOldVersions, overlapping, type KeySpan, type Table } from "./disk/table-format.ts";

export type Purge = {
  readonly kv: Pick<Kv, "reclaim" | "tables">;
  /** The jobs whose rows are searched. "all" also finds what `keep` and expiry have left. */
  readonly jobIds: readonly string[] | "all";
  /** Called between steps. It rejects to stop the work. */
  pause(isLong?: boolean): Promise<void>;
};

const under = (prefix: string): KeySpan => ({ from: `x/${prefix}`, to: `x/${prefix}\u007f` });
const ENDED = under(coldKeys.ended(""));
const { generations, idLists, keys, lefts, replacements } = coldKeys;
/** In the order of their keys. A kind of row that isn't listed is compacted. */
const SPARED = [under("by/"), under("earlier/"), ENDED, ...[generations, idLists, keys, lefts, replacements].map(under)];

/** All that is to go must be in table files. */
export async function purgeState(purge: Purge, sparedMinBytes: number = erasureLimits.sparedMinBytes): Promise<void> {
  const { kv, jobIds } = purge;
  const tables = kv.tables?.().tables ?? [];
  const spared = SPARED.filter((span) => bytesWithin(tables, span) >= sparedMinBytes);
  for (let at = 0; at <= spared.length; at++) {
    await kv.reclaim(spared[at - 1]?.to ?? "!", spared[at]?.from ?? "\u{10ffff}", Number.POSITIVE_INFINITY);
    await purge.pause();
  }
  if (!spared.includes(ENDED)) return;
  if (jobIds === "all" || jobIds.length > erasureLimits.searchedIdsMax) return purgeAll(purge);
  for (const jobId of jobIds) await purgeSpan(purge, { from: ENDED.from + jobId, to: ENDED.from + jobId });
}

function bytesWithin(tables: readonly Table[], { from, to }: KeySpan): number {
  return tables.reduce((sum, table) => sum + (table.from >= from && table.to <= to ? table.bytes : 0), 0);
}

/** Each step ends where a table does, so it reads about one file of each level. */
async function purgeAll(purge: Purge): Promise<void> {
  for (let { from } = ENDED; from < ENDED.to;) {
    const ahead = overlapping(purge.kv.tables?.().tables ?? [], { from, to: ENDED.to });
    const to = ahead.reduce((least, table) => (table.to < least ? table.to : least), ENDED.to);
    await purgeSpan(purge, { from, to });
    from = `${to}\u0001`;
  }
}

/**
 * LevelDB moves rows between files meanwhile, so this looks again after each try. What can't be read is compacted a few times. While an
 * old version is seen, the wipe stays pending.
 */
async function purgeSpan({ kv, pause }: Purge, span: KeySpan): Promise<void> {
  for (let tries = 0; ; tries++) {
    await pause(tries > erasureLimits.triesMax);
    const { folder = "", tables = [] } = kv.tables?.() ?? {};
    const found = await findOldVersions(folder, tables, span, mayHoldDefinition).catch(() => span);
    if (found === undefined || (found === span && tries >= erasureLimits.triesMax)) return;
    if (found !== span || tries > 0) await kv.reclaim(found.from, found.to, Number.POSITIVE_INFINITY);
  }
}
