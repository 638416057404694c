// The arithmetic by which `aged-growth` judges its aims, and the ids of its old jobs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { idOf } from "../../bench/aged/ledger.ts";
import { comparison, prediction } from "../../bench/aged/scaling.ts";
import { verdict, type Figure } from "../../bench/figure.ts";

const names = ["processor time per new job", "written per new job", "restart, processor time", "first backup, processor time"];
const measured = (...values: number[]): Figure[] => values.map((value, at) => ({ figure: names[at] as string, value, unit: "u" }));
const small = measured(400, 3_000, 2_000, 100);

test("only copies are predicted to grow", () => {
  assert.deepEqual(prediction(small), measured(400, 3_000, 2_000, 500));
});

test("a restart is judged per further million, and a copy per job kept", () => {
  const judged = comparison(small, measured(560, 4_200, 4_000, 650), 40_000_000).map((each) => `${each.value} ${verdict(each)}`);
  assert.deepEqual(judged, ["1.4 missed", "1.4 met", "50 met", "1.3 missed"]);
});

test("the last ids of 50 million differ, and only every other one is in order", () => {
  const ledger = { jobs: 50_000_000, early: 200_000 };
  const ids = Array.from({ length: 1_000 }, (_, at) => idOf(ledger, ledger.jobs - 1_000 + at));
  const [keys, timed] = [ids.filter((_, at) => at % 2 === 0), ids.filter((_, at) => at % 2 === 1)];
  assert.equal(new Set(ids).size, ids.length);
  assert.deepEqual(timed, timed.toSorted());
  assert.notDeepEqual(keys, keys.toSorted());
});
