// The bounds that rise with the machine. Each is only used up by a database that has grown that far.

import { openFileLimit, usableMemoryBytes } from "../base/machine.ts";
import { limits } from "../limits.ts";

/** An open table holds about 80 KiB, so they take at most 2 % of the memory. */
const MEMORY_PER_TABLE_BYTES = 4 * 2 ** 20;
/** Clients get half of the process's files, and a member that receives a snapshot has two databases. */
const TABLE_FILES_SHARE = 1 / 8;
const FILTER_MEMORY_SHARE = 1 / 8;

export type MachineSizes = { readonly openFilesMax: number; readonly filterMaxBytes: number };

export function machineSizes(memoryBytes: number = usableMemoryBytes(), files: number = openFileLimit()): MachineSizes {
  const tables = Math.floor(Math.min(files * TABLE_FILES_SHARE, memoryBytes / MEMORY_PER_TABLE_BYTES));
  return {
    openFilesMax: Math.max(limits.stateOpenFilesMax, tables),
    filterMaxBytes: Math.max(limits.filterMaxBytes, memoryBytes * FILTER_MEMORY_SHARE),
  };
}
