// No stored job, and no question about jobs, makes a turn long. The clock only counts work, at about its price on a slow machine.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import { Slices } from "../../src/cluster/answers/slices.ts";
import { PlaceTally, TableCounts } from "../../src/cluster/answers/stats/table-counts.ts";
import { searchedTexts } from "../../src/jobs/views/searchtext.ts";
import { hasLineWithTerms } from "../../src/jobs/views/term-matcher.ts";
import { searches } from "../../src/schedule/steps.ts";
import { seeded } from "../../src/testing/clock.ts";
import { daily, HOUR, Machine, NOON, spec } from "../jobs/machine.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";
import { seeds } from "../support/seeds.ts";
import { busySystem } from "./answering.ts";
import { Turns, type Meter } from "./turns.ts";
import { worstInputs } from "./worst-inputs.ts";

const TURN_MAX_MS = 50;
const pricesMs = { row: 0.01, rowByte: 1e-6, value: 1e-4, tally: 0.005, searchStep: 3e-4, searchedChar: 5e-6 };

function valuesIn(value: unknown, seen = new Set<unknown>()): number {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return 1;
  const parts = Object.values(value);
  if (parts.length > 0 && seen.has(value)) return 1;
  if (parts.length > 0) seen.add(value);
  return parts.reduce((sum: number, part) => sum + valuesIn(part, seen), 1);
}

/** A mock would remember every call. */
function replace<Owner, Name extends keyof Owner>(t: TestContext, owner: Owner, name: Name, wrap: (own: Owner[Name]) => Owner[Name]): void {
  const own = owner[name];
  owner[name] = wrap(own);
  t.after(() => void (owner[name] = own));
}

function workMeter(t: TestContext): Meter {
  let nowMs = 0;
  replace(t, JSON, "parse", (parse) => (text, reviver) => {
    for (let at = 0; at !== -1; at = text.indexOf(",", at + 1)) nowMs += pricesMs.value;
    return parse(text, reviver) as unknown;
  });
  replace(t, String.prototype, "includes", (includes) => {
    return function (this: string, text, from) {
      nowMs += this.length * pricesMs.searchedChar;
      return includes.call(this, text, from);
    };
  });
  replace(t, PlaceTally.prototype, "count", (count) => {
    return function (this: PlaceTally, kind) {
      nowMs += pricesMs.tally;
      return count.call(this, kind);
    };
  });
  return {
    nowMs: () => nowMs + searches.steps * pricesMs.searchStep,
    read: ({ length }) => void (nowMs += pricesMs.row + length * pricesMs.rowByte),
    send: (answer) => void (nowMs += valuesIn(answer) * pricesMs.value),
  };
}

for (const seed of seeds(sized(0, worstInputs.length), { fresh: sized(1, 4) })) {
  const random = seeded(seed);
  const draw = (): (typeof worstInputs)[number] => worstInputs[Math.floor(random() * worstInputs.length)] ?? assert.fail();
  // The fixed seeds play each input as it is. The others ask one's questions about another's jobs.
  const [stored, asked] = seed <= worstInputs.length ? [worstInputs[seed - 1] ?? draw()] : [draw(), draw()];
  test(`no turn is long with ${stored.name}, asked as for ${(asked ?? stored).name} (PAWL_SEED=${seed})`, async (t) => {
    const input = asked === undefined ? stored : { ...stored, select: asked.select, filter: asked.filter };
    const turns = await Turns.on(input, stored.testedSize * (asked === undefined ? 1 : 0.25 + random() / 4), workMeter(t));
    const long = [...(await turns.all())].filter(([, ms]) => ms >= TURN_MAX_MS);
    assert.deepEqual(long, []);
  });
}

test("one pass finds a line with all the terms exactly if a pass for each term does", () => {
  const textOf = (minLength: number, maxLength: number) => fc.string({ unit: fc.constantFrom(..."aaaab\nя"), minLength, maxLength });
  const terms = fc.array(textOf(1, 3), { minLength: 1, maxLength: 3 });
  fc.assert(
    fc.property(textOf(0, 40), terms, fc.nat(40), (lines, own, padding) => {
      // The padding moves the other terms across the words of the bit sets.
      const [all, text] = [["c".repeat(padding + 1), ...own], lines.replaceAll(/^/gm, "c".repeat(padding + 1))];
      const isFound = text.split("\n").some((line) => all.every((term) => line.includes(term)));
      assert.equal(hasLineWithTerms(text, all), isFound);
    }),
  );
});

test("a search never has a long run of combining marks sorted", (t) => {
  const normalize = t.mock.method(String.prototype, "normalize");
  const { payload } = searchedTexts("job", { payload: { command: `é${"\u0591\u05b0".repeat(500)}` } });
  assert.equal(payload.length, "e\n".length + 1_000);
  assert.deepEqual(
    normalize.mock.calls.map((call) => /[\u0591\u05b0]{33}/.test(String(call.this))),
    [false],
  );
});

test("H42: counts that take many turns are those of one moment, although another query recounts meanwhile", async () => {
  const machine = new Machine({ jobsMax: 2_000, liveMax: 10 });
  machine.entry([{ kind: "raiseVersion", to: NEWEST_STATE_VERSION }]);
  const add = (name: string): unknown => machine.create(name, spec(daily, { queue: name }), NOON + HOUR);
  for (let number = 0; number < 1_000; number++) add(`old-${number}`);
  const tables = new TableCounts(machine.state, new Slices(busySystem()), { wallMs: () => NOON });
  const shown: string[] = [];
  const visited = tables.visit(({ place, jobs }) => shown.push(`${place.queue} ${jobs}`));
  assert.ok(shown.length < 900);
  for (const jobId of ["old-0", "old-999"])
    machine.one({ kind: "cancel", key: undefined, ref: machine.ref(jobId), cancelRunning: false, jobId });
  machine.create("second", spec(daily, { queue: "old-998" }), NOON + HOUR);
  for (const name of ["new-1", "new-2"]) add(name);
  assert.equal(tables.tallies().length, 1_000);
  await visited;
  assert.deepEqual(shown.sort(), Array.from({ length: 1_000 }, (_, number) => `old-${number} 1`).sort());
});
