// Runs a list of test files, one at a time, and prints a line for each.

import { Stage, type Outcome } from "./stage.ts";
import type { Pairing, Run } from "./suites.ts";

export type Checkouts = { readonly released: string; readonly current: string };

function print({ pairing, name }: Run, { passed, internal, skipped, failures }: Outcome, elapsedMs: number): void {
  const counts = `${passed} passed${internal > 0 ? `, ${internal} internal` : ""}`;
  console.log(`${failures.length > 0 ? "✖" : "✔"} ${(elapsedMs / 1_000).toFixed(1).padStart(5)} s  ${pairing.name}: ${name} (${counts})`);
  for (const text of skipped) console.log(`    skipped: ${text}`);
  for (const text of failures) console.log(text.replaceAll(/^ +at .*\bnode:.*\n/gm, "").replaceAll(/^/gm, "    "));
}

/** Returns whether all runs passed. In CI, a skipped test is a failure. */
export async function judge(checkouts: Checkouts, runs: readonly Run[]): Promise<boolean> {
  const stages = new Map<Pairing, Stage>();
  process.once("exit", () => stages.forEach((stage) => stage[Symbol.dispose]()));
  for (const pairing of new Set(runs.map((run) => run.pairing))) {
    stages.set(
      pairing,
      new Stage({ release: checkouts.released, server: checkouts[pairing.server], packages: checkouts[pairing.packages] }),
    );
  }
  let [passed, failed] = [0, 0];
  for (const run of runs) {
    const startMs = performance.now();
    const outcome = await (stages.get(run.pairing) as Stage).run(run.name);
    print(run, outcome, performance.now() - startMs);
    passed += outcome.passed;
    failed += outcome.failures.length + (process.env["CI"] ? outcome.skipped.length : 0);
  }
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0;
}
