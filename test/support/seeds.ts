// Where every random test gets its seeds, and CI its share of the slow tests. Both follow from the content of src/, so each change meets
// new cases, and any run on the same source repeats them.

import { createHash } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";

const { PAWL_SEED, PAWL_SEEDS, PAWL_SOURCE_SEED, PAWL_TEST_SHARE } = process.env;

/** Hidden files don't count, since editors and file managers leave them behind. */
export function seedOfFolder(folder: string): number {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.startsWith("."))
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)));
  const hash = createHash("sha256");
  for (const file of files.toSorted()) hash.update(`\0${file}\0`).update(readFileSync(join(folder, file)));
  // Small enough for the tests that multiply their seed.
  return hash.digest().readUIntBE(0, 3);
}

export const SEED: number = Number(PAWL_SEED || PAWL_SOURCE_SEED || seedOfFolder(join(import.meta.dirname, "..", "..", "src")));

/** Whether only a share of the slow tests runs. */
export const isShared: boolean = PAWL_TEST_SHARE === "1";

export type SeedOptions = {
  /** How many seeds follow from the source: by default a quarter as many as the fixed ones. */
  readonly fresh?: number;
  /** Seeds that once found a bug. */
  readonly failed?: readonly number[];
  /** While this is true, more fixed seeds follow, up to twenty. Any change to the code shifts which seed has a rare case. */
  readonly lacksCase?: () => boolean;
};

const EXTRA_SEEDS_MAX = 20;

/**
 * Yields the seeds 1 to `fixed`, and then the failed and the fresh ones. The fixed seeds alone must satisfy a test's check that its cases
 * occurred. PAWL_SEED is played first, so that a replay fails at once.
 */
export function* seeds(fixed: number, { fresh = Math.ceil(fixed / 4), failed = [], lacksCase }: SeedOptions = {}): Generator<number> {
  if (PAWL_SEED) yield SEED;
  for (let seed = 1; seed <= fixed || (seed <= fixed + EXTRA_SEEDS_MAX && lacksCase?.() === true); seed++) yield seed;
  yield* failed;
  for (let at = PAWL_SEED ? 1 : 0; at < Number(PAWL_SEEDS || fresh); at++) yield SEED + at;
}

/** Orders the items by a hash of the seed and their names, so adding an item doesn't move the others. */
export function shuffled<T>(items: readonly T[], nameOf: (item: T) => string, seed: number = SEED): T[] {
  const ranked = items.map((item) => ({
    item,
    rank: createHash("sha256")
      .update(`${seed} ${nameOf(item)}`)
      .digest(),
  }));
  return ranked.toSorted((a, b) => a.rank.compare(b.rank)).map(({ item }) => item);
}

/** In CI's share, returns `count` of the items and prints the others. Otherwise returns all. */
export function share<T>(items: readonly T[], count: number, nameOf: (item: T) => string = String): T[] {
  const leftOut = isShared ? shuffled(items, nameOf).slice(count) : [];
  if (leftOut.length > 0) console.log(`left out: ${leftOut.map(nameOf).toSorted().join(", ")}`);
  return items.filter((item) => !leftOut.includes(item));
}
