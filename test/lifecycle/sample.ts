// Plays a sample of cases, and reports each kind of fault once.

import assert from "node:assert/strict";
import { SEED, shuffled } from "../support/seeds.ts";

const factor = Number(process.env["PAWL_TEST_SAMPLES"] ?? 1);

/** `count` of the cases, chosen by the seed. */
export function sampleOf<Case>(cases: readonly Case[], count: number): readonly Case[] {
  return shuffled(cases, (each) => JSON.stringify(each)).slice(0, factor * count);
}

export async function assertNoFaults<Case>(cases: readonly Case[], faultsOf: (each: Case) => Promise<readonly string[]>): Promise<void> {
  const found = new Map<string, Case[]>();
  for (const each of cases) for (const fault of await faultsOf(each)) found.set(fault, [...(found.get(fault) ?? []), each]);
  const lines = [...found].map(([fault, own]) => `${fault}: ${own.length} of ${cases.length}, like ${JSON.stringify(own.slice(0, 3))}`);
  assert.ok(lines.length === 0, `PAWL_SEED=${SEED}\n${lines.join("\n")}`);
}
