// Each type's percentiles of duration, and runs sorted by duration.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS, MINUTE_MS } from "../../src/base/duration.ts";
import { Exposition } from "../../src/base/exposition.ts";
import type { Queries } from "../../src/cluster/answers/queries.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { addTo, bucketOf, percentilesOf, type Durations, type Percentiles } from "../../src/jobs/durations.ts";
import { resultOutcome, ResultWriter } from "../../src/jobs/items.ts";
import type { PlaceFilter } from "../../src/jobs/places.ts";
import type { ExecutionFilter, RunSort } from "../../src/jobs/views/filters.ts";
import { realSystem } from "../../src/system.ts";
import { at, HOUR, hourly, Machine, NOON, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";
import { busySystem, queriesOf } from "./answering.ts";

class Timed extends Machine {
  private readonly session: number;

  constructor(version = 8) {
    super();
    this.entry([{ kind: "raiseVersion", to: version }]);
    this.session = this.up("a");
  }

  begin(jobId: string, part: Partial<ClassSpec> = {}): void {
    const { namespace = "shop" } = part;
    if (this.job(jobId) === 0)
      this.create(jobId, spec(at(this.clockMs), { jobType: "noop", namespace, ...part }, { namespace }), this.clockMs);
    this.fire(jobId, jobId === "hourly" ? this.clockMs + HOUR : 0, this.session);
  }

  run(jobId: string, tookMs: number, part: Partial<ClassSpec> = {}, outcome: "completed" | "failed" = "completed"): void {
    this.begin(jobId, part);
    const [{ sequence, token }, slot, writer] = [this.state.live, this.only(jobId), new ResultWriter()];
    this.clockMs += tookMs;
    writer.add(sequence[slot] as number, token[slot] as number, resultOutcome[outcome], this.clockMs - tookMs, this.clockMs, 0, "");
    this.entry([{ kind: "results", items: writer.take() }]);
  }
}

const queriesAt = (machine: Machine): Queries => queriesOf(machine, { ...realSystem, wallMs: () => machine.clockMs });

async function took(machine: Machine, filter: PlaceFilter = {}): Promise<Percentiles | undefined> {
  const answer = await queriesAt(machine).answer({ kind: "job_types", jobType: "noop", ...filter });
  assert.ok(answer.kind === "job_types");
  return answer.types[0]?.took;
}

test("percentiles are those of the exact durations, rounded to two digits", () => {
  const duration = fc.oneof(fc.nat(120), fc.nat(20_000), fc.nat(30 * DAY_MS));
  const property = fc.property(fc.array(duration, { minLength: 1, maxLength: 200 }), (all) => {
    const parts: [Durations, Durations] = [new Map(), new Map()];
    for (const [index, ms] of all.entries()) addTo(parts[index % 2 === 0 ? 0 : 1], bucketOf(ms), 1);
    const exact = (percent: number): number => all.toSorted((a, b) => a - b)[Math.ceil((percent * all.length) / 100) - 1] as number;
    assert.deepEqual(percentilesOf(parts), { medianMs: Number(exact(50).toPrecision(2)), p95Ms: Number(exact(95).toPrecision(2)) });
  });
  fc.assert(property);
});

test("a type's durations are those of the last hour's completed runs that the filter selects, also after a restart", async () => {
  const machine = new Timed();
  for (let run = 1; run <= 20; run++) {
    if (run === 11) machine.clockMs = NOON + 5 * MINUTE_MS;
    machine.run(`shop-${run}`, 100 * run);
  }
  machine.run("failed", 9_000, {}, "failed");
  machine.run("theirs", 7_000, { namespace: "bank" });
  machine.run("other", 3, { jobType: "http" });
  for (const each of [machine.restarted(), machine]) {
    assert.deepEqual(await took(each, { namespaces: ["shop"] }), { medianMs: 1_000, p95Ms: 1_900 });
    assert.deepEqual(await took(each), { medianMs: 1_100, p95Ms: 2_000 });
    assert.deepEqual(await queriesAt(each).jobTypes.slowest(1), [{ jobType: "noop", medianMs: 1_100, p95Ms: 2_000 }]);
    each.clockMs = NOON + HOUR;
    assert.deepEqual(await took(each, { namespaces: ["shop"] }), { medianMs: 1_500, p95Ms: 2_000 });
    each.clockMs += 5 * MINUTE_MS;
    assert.deepEqual([await took(each), await queriesAt(each).jobTypes.slowest(1)], [undefined, []]);
  }
});

test("durations are stored from state version 8 on, also within a minute that began before", async () => {
  const machine = new Timed(7);
  machine.run("before", 500);
  assert.equal(await took(machine), undefined);
  machine.entry([{ kind: "raiseVersion", to: 8 }]);
  machine.run("after", 40);
  assert.deepEqual(await took(machine.restarted()), { medianMs: 40, p95Ms: 40 });
  assert.deepEqual(machine.restarted().image(), machine.image());
});

test("a type's name can't break the metrics", () => {
  assert.match(new Exposition().labelled("m", "gauge", "", "job_type", [['a"\\\n', 1]]).text, /^m\{job_type="a\\"\\\\\\n"\} 1$/m);
});

/** Each step seems to take a millisecond, so a scan needs many requests. */
async function sorted(machine: Machine, sort: RunSort, filter: ExecutionFilter, limit: number): Promise<{ runs: string[]; empty: number }> {
  const [queries, found] = [queriesOf(machine, busySystem()), { runs: [] as string[], empty: 0 }];
  let cursor: string | undefined;
  do {
    const answer = await queries.answer({ kind: "executions", sort, filter, limit, cursor });
    assert.ok(answer.kind === "executions");
    found.runs.push(...answer.page.items.map(({ jobId, startAtMs = 0, endAtMs = 0 }) => `${jobId} ${endAtMs - startAtMs}`));
    found.empty += Number(answer.page.items.length === 0);
    cursor = answer.page.cursor;
  } while (cursor !== undefined);
  return found;
}

test("finished runs are sorted by duration, across pages and interrupted scans", async () => {
  const machine = new Timed();
  const runs = Array.from({ length: 300 }, (_, run) => ({ id: `job-${run}`, ms: (run * 37) % 50, namespace: run % 3 ? "shop" : "bank" }));
  for (const { id, ms, namespace } of runs) machine.run(id, ms, { namespace }, ms % 7 === 0 ? "failed" : "completed");
  machine.begin("running");
  const expected = (sign: number, some = runs): string[] =>
    some
      .toReversed()
      .sort((a, b) => sign * (a.ms - b.ms))
      .map(({ id, ms }) => `${id} ${ms}`);
  const slowest = await sorted(machine, "-duration", {}, 70);
  assert.deepEqual(slowest.runs, expected(-1));
  assert.ok(slowest.empty > 0);
  const ofBank = runs.filter(({ namespace }) => namespace === "bank");
  assert.deepEqual((await sorted(machine, "duration", { namespaces: ["bank"] }, 40)).runs, expected(1, ofBank));
});

test("one job's runs are sorted too, and unfinished ones are refused", async () => {
  const machine = new Timed();
  machine.create("hourly", spec(hourly), NOON);
  for (const ms of [20, 30, 10]) {
    machine.run("hourly", ms);
    machine.clockMs += HOUR;
  }
  assert.deepEqual((await sorted(machine, "-duration", { jobId: "hourly" }, 2)).runs, ["hourly 30", "hourly 20", "hourly 10"]);
  await assert.rejects(sorted(machine, "duration", { status: "running" }, 2), { code: "invalid", field: "sort" });
});
