// The benchmarks that smoke.test.ts runs.

import { benches, runsOf, type BenchRun } from "../../bench/benches.ts";

/** These measure as "sustained" or "day" does, with other numbers. */
const alike: ReadonlySet<string> = new Set(["peak", "quiet", "hundred"]);

/** Three nodes are enough once, with submits. */
export const runs: readonly BenchRun[] = benches
  .filter(({ name }) => !alike.has(name))
  .flatMap((bench) => runsOf(bench).at(bench.name === "submit" ? -1 : 0) ?? []);

export const names: readonly string[] = runs.map(({ name }) => name);
