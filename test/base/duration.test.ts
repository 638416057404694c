// The CLI, the API and the dashboard all parse a user-entered duration in the same way.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseDuration } from "../../src/base/time.ts";
import { typedDuration } from "../../src/cli/durations.ts";
import { toIsoDuration } from "../../src/dashboard/editor/draft.ts";
import { isoMs } from "../../src/descriptions/humanize.ts";

const spellings = [
  [0, ["0s", "0 days"]],
  [1_500, ["1.5 s", "1500MS", "1sec500ms"]],
  [600_000, ["10m", "10 Minutes", " 10  mins ", "5m 5m", "9M 60S", " pt10m "]],
  [3_600_000, ["1H", "1 hr", "3600 seconds"]],
  [5_400_000, ["1.5h", "30m 1h", "1H30M", "1hour30minutes", "PT90M"]],
  [43_200_000, ["0.5d", "12 Hours"]],
  [907_200_000, ["1.5 weeks", "1wk 3D 12h"]],
] as const;

test("every spelling of a duration has the same length everywhere", () => {
  for (const [ms, texts] of spellings) {
    for (const text of texts) {
      const sent = toIsoDuration(text) ?? "";
      const lengths = [parseDuration(text, "timeout"), typedDuration(text, "--in"), parseDuration(sent, "timeout"), isoMs(sent)];
      assert.deepEqual(lengths, [ms, ms, ms, ms], text);
    }
  }
});

test("an ambiguous or malformed duration is refused everywhere", () => {
  for (const text of ["6M", "6 M", "6M 2d", "1mo", "1y", "", " ", "30", "1h30", "-5m", "1,5h", "1hs", "in 1h"]) {
    assert.throws(() => parseDuration(text, "timeout"), { code: "invalid" }, text);
    assert.equal(toIsoDuration(text), undefined, text);
  }
});
