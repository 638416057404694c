// The bounds that rise with the machine. Each is only used up by a database that has grown that far.

import { openFileLimit, usableMemoryBytes } from "../base/machine.ts";
import { limits } from "../limits.ts";

/** An open table holds about 80 KiB, so they take at most 2 % of the memory. */
const MEMORY_PER_TABLE_BYTES = 4 * 2 ** 20;
/** Clients get half of the process's files, and a member that receives a snapshot has two databases. */
const TABLE_FILES_SHARE = 1 / 8;
const FILTER_MEMORY_SHARE = 1 / 8;
/** The verified copies of the tables' indexes. A lookup that lacks one reads and checks it again. */
const INDEXES_MEMORY_SHARE = 1 / 32;

export type MachineSizes = { readonly openFilesMax: number; readonly filterMaxBytes: number; readonly indexesMaxBytes: number };

export function machineSizes(memoryBytes: number = usableMemoryBytes(), files: number = openFileLimit()): MachineSizes {
  const tables = Math.floor(Math.min(files * TABLE_FILES_SHARE, memoryBytes / MEMORY_PER_TABLE_BYTES));
  return {
    openFilesMax: Math.max(limits.stateOpenFilesMax, tables),
    filterMaxBytes: Math.max(limits.filterMaxBytes, memoryBytes * FILTER_MEMORY_SHARE),
    indexesMaxBytes: Math.max(limits.lookupIndexesMaxBytes, memoryBytes * INDEXES_MEMORY_SHARE),
  };
}
