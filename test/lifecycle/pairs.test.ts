// Holds the scheduler against the model for pairs of moves in every state, and for longer random sequences.

import { test } from "node:test";
import { seeded } from "../../src/testing/clock.ts";
import { SEED } from "../support/seeds.ts";
import { assertAgreement } from "./compare.ts";
import { kinds } from "./model.ts";
import { allPairs, randomSequence } from "./sequences.ts";

const stride = process.env["PAWL_TEST_ALL_PAIRS"] === "1" ? 1 : 32;

// A sample gives hooks to one of the two subjects of each kind.
const withHooks = (isAtMostOnce: boolean): boolean[] => (stride === 1 ? [false, true] : [Number(isAtMostOnce) !== SEED % 2]);
const subjects = kinds.flatMap((kind) =>
  [false, true].flatMap((isAtMostOnce) => withHooks(isAtMostOnce).map((hasHooks) => ({ kind, isAtMostOnce, hasHooks }))),
);

for (const subject of subjects) {
  const name = `${subject.kind}, at ${subject.isAtMostOnce ? "most" : "least"} once${subject.hasHooks ? ", with hooks" : ""}`;
  test(`${name}: ${stride === 1 ? "every pair" : `a sample (PAWL_SEED=${SEED}) of the pairs`} of moves in every state`, async () => {
    const sample = allPairs(subject).filter((_, at) => (at + SEED) % stride === 0);
    for (const { sequence, known } of sample) await assertAgreement(subject, sequence, known);
  });
  test(`${name}: random sequences (PAWL_SEED=${SEED})`, async () => {
    const random = seeded(SEED);
    for (let count = 0; count < 10; count++) await assertAgreement(subject, randomSequence(subject, random, 40));
  });
}
