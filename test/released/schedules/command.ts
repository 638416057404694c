// `npm run compat -- --schedules`: compares the schedules of two built checkouts, and prints each report as soon as it is ready.

import { SEED, seeds } from "../../support/seeds.ts";
import { FIXED_SEEDS, playerOf, reports } from "./guard.ts";
import { intended } from "./intended.ts";

/** Returns whether they agree. PAWL_SEED plays only that seed, or as many from there on as PAWL_SEEDS says. */
export async function compareSchedules(release: string, build: string): Promise<boolean> {
  const { PAWL_SEED, PAWL_SEEDS } = process.env;
  const chosen = PAWL_SEED ? Array.from({ length: Number(PAWL_SEEDS || 1) }, (_, at) => SEED + at) : [...seeds(FIXED_SEEDS)];
  let count = 0;
  const pair = { release: await playerOf(release), build: await playerOf(build, intended), intended };
  for await (const report of reports(pair, chosen)) {
    console.log(`${report}\n`);
    count++;
  }
  console.log(`programs played: ${chosen.length}, with differences: ${count}`);
  return count === 0;
}
