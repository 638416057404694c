// Plays generated programs on the last release and on this build, and compares their schedules. README.md says what to do if they differ.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { root } from "../support/processes.ts";
import { seeds } from "../support/seeds.ts";
import { builtRelease } from "./compat/builds.ts";
import { differencesIn, type Player } from "./schedules/differences.ts";
import { generate } from "./schedules/generate.ts";
import { FIXED_SEEDS, playerOf, reports } from "./schedules/guard.ts";
import { intended } from "./schedules/intended.ts";
import type { PlayRecord } from "./schedules/record.ts";
import { LAST_RELEASE } from "./versions.ts";

function casesIn({ runs, answers, alerts, health }: PlayRecord): string[] {
  return [
    ...runs.flatMap(({ name, outcome }) => [String(outcome), ...(name.match(/\(redrive\)|^step|^onFailure/g) ?? [])]),
    ...Object.values(answers).flatMap(({ refusals }) => refusals),
    ...Object.keys(alerts).map((event) => `alert ${event}`),
    ...health.flatMap(({ findings }) => findings),
  ];
}

test("programs get the same schedules from this build as from the last release", async () => {
  const seen = new Set<string>();
  const own = await playerOf(root, intended);
  const build: Player = async (program, luck) => {
    const record = await own(program, luck);
    for (const each of casesIn(record)) seen.add(each);
    return record;
  };
  const release = await playerOf(builtRelease(LAST_RELEASE));
  for await (const report of reports({ release, build, intended }, seeds(FIXED_SEEDS))) {
    assert.fail(`${report}\nTo see all programs that differ, run \`npm run compat -- --schedules\`.`);
  }
  // Two builds would also agree if nothing ran, or if nothing was recorded.
  const outcomes = ["completed", "completed with a warning", "failed", "cancelled", "(redrive)", "step", "onFailure"];
  const reported = ["alert failed", "alert recovered", "alert warned", "alert overdue", "warning no_node", "note rates_differ"];
  assert.deepEqual(
    [...outcomes, ...reported].filter((each) => !seen.has(each)),
    [],
    "the fixed seeds no longer have these cases",
  );
});

/** What changed from 0.5.0 to 0.6.0, each with a seed whose program shows it. */
const knownBreaks: readonly (readonly [what: string, seed: number, difference: string])[] = [
  ["a job with an idle worker waits for its key's job of another type", 909, "mail3.1 starts at 152 s instead of 27 s"],
  [
    "a bulk redrive with `retry` is refused if the workflow caught the error",
    15_353,
    '"redrive trip in bulk at 540 s" changes 0 and refuses 2 (conflict), but on the release it changes 2',
  ],
  [
    "a bulk redrive skips the child of a workflow that has an onFailure",
    17_789,
    '"redrive mail in bulk at 480 s" changes 3 and refuses 1 (conflict), but on the release it changes 4',
  ],
  [
    "a resume is refused if the failed child was deleted",
    24_565,
    '"redrive order by id at 540 s" changes 0 and refuses 2 (conflict), but on the release it changes 2',
  ],
  [
    "a schedule that waits for its key loses a time, even with fire_all",
    6_594,
    "timer1 of 95 s is skipped or never created, but on the release it is completed after 1 attempt",
  ],
  ["one type's burst holds back another type whose rate is spelled differently", 4_591, "mail6.3 starts at 992 s instead of 97 s"],
];

describe("the comparison finds what 0.6.0 broke", () => {
  for (const [what, seed, difference] of knownBreaks) {
    test(what, async () => {
      const pair = { release: await playerOf(builtRelease("b43ae8fc")), build: await playerOf(builtRelease("30979327")), intended: [] };
      // These differences also hold in all eight plays, but two take less time.
      const texts = (await differencesIn(pair, generate(seed), 2)).map(({ text }) => text);
      assert.ok(texts.includes(difference), `seed ${seed} should show that ${difference}. It shows:\n${texts.join("\n")}`);
    });
  }
});
