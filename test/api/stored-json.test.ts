// `isStoredJson` may only accept what `parseText` accepts and would store unchanged, and it must accept what the libraries usually write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isStoredJson } from "../../src/api/job-input/stored-json.ts";
import { opaque, parseText } from "../../src/api/json.ts";
import { orElse } from "../../src/base/values.ts";
import { limits } from "../../src/limits.ts";
import { generator } from "../raft/cluster.ts";
import { seeds } from "../support/seeds.ts";

const PIECES = [
  ...'{}[]",:\\ \n\t-+.0019eE/utné😀\u007f',
  '"a"',
  '"b"',
  '"a":',
  '"1":',
  "true",
  "null",
  "\\u0041",
  "\\n",
  "9007199254740993",
];
const TEXTS = ["", "a", "b", "name", "__proto__", "é😀\u2028", 'line\n"quoted"\\'];

function isKept(text: string): boolean {
  return orElse(() => JSON.stringify(parseText(text, "it", opaque)) === text, false);
}

function isAccepted(text: string): boolean {
  return isStoredJson(Buffer.from(text));
}

function randomValue(random: () => number, levels: number): unknown {
  const below = (bound: number): number => Math.floor(random() * bound);
  const kind = below(levels === 0 ? 5 : 8);
  if (kind === 0) return [true, false, null][below(3)];
  if (kind === 1) return TEXTS[below(TEXTS.length)];
  if (kind === 2) return Math.round((random() - 0.5) * 10 ** below(21)) + 0;
  if (kind === 3) return below(100_000) / 10 ** below(7);
  if (kind === 4) return 0.001 + random();
  const items = Array.from({ length: below(5) }, () => randomValue(random, levels - 1));
  return kind === 5 ? items : Object.fromEntries(items.map((item) => [TEXTS[below(TEXTS.length - 1)], item]));
}

test("it accepts ordinary values, and no change of them that would be refused or stored otherwise", () => {
  for (const seed of seeds(4)) {
    const random = generator(seed);
    for (let left = 3_000; left > 0; left--) {
      const text = JSON.stringify(randomValue(random, 3));
      assert.ok(isAccepted(text), `seed ${seed}: ${text}`);
      for (let changes = 0, changed = [...text]; changes < 4; changes++) {
        const piece = random() < 0.2 ? "" : (PIECES[Math.floor(random() * PIECES.length)] as string);
        changed = changed.toSpliced(Math.floor(random() * (changed.length + 1)), Number(random() < 0.5), piece);
        assert.ok(!isAccepted(changed.join("")) || isKept(changed.join("")), `seed ${seed}: ${changed.join("")}`);
      }
    }
  }
});

test("it leaves to parseText whatever that refuses or changes", () => {
  const nested = (levels: number): string => "[".repeat(levels) + "]".repeat(levels);
  const numbers = ["-0", "01", "1.0", "1.", ".5", "1e3", "1e999", "0.0000001", "9007199254740993", "0.1000000000000000055511", "-", "-01"];
  const keys = ['{"a":1,"a":2}', '{"a":{"b":1},"a":1}', '{"b":1,"1":2}', '{"a":1,"\\u0061":2}', '{"a":1,}', '{"a"}', "{1:2}"];
  const others = ["", " 1", "[1 ]", "[1}", '{"a":1]', "[1]]", '"\\/"', '"\\u00e9"', '"a', '"a\\"', '"\t"', "tru", "truely"];
  for (const text of [...numbers, ...keys, ...others, nested(limits.valueMaxDepth + 1), nested(100_000)]) {
    assert.deepEqual([isKept(text), isAccepted(text)], [false, false], text.slice(0, 50));
  }
  assert.ok(isAccepted(nested(limits.valueMaxDepth)) && isKept(nested(limits.valueMaxDepth)));
});
