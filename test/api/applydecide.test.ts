// Tests how `pawl apply` compares and updates a single item, covering every field and the times in schedules.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decide, type ItemDecision } from "../../src/api/apply/decide.ts";
import { fieldChanges, jobFields, parseItem, type WantedItem } from "../../src/api/apply/desired-state.ts";
import type { Requester } from "../../src/api/access/authentication.ts";
import { patched, type JobPatch, type JobSpec } from "../../src/definition/spec.ts";
import { classText } from "../../src/definition/stored.ts";
import { everything } from "../../src/jobs/access.ts";
import type { ManagedJobState } from "../../src/jobs/managed/types.ts";
import { NOON } from "../jobs/machine.ts";

const known = { jobTypes: () => ["noop", "other"], validatePayload: () => undefined };
const base = { job_type: "noop", namespace: "shop", schedule: { cron: "0 3 * * *" } };
const once = (time: string, more: object = {}): object => ({ schedule: undefined, schedule_time: time, ...more });

function wanted(fields: object): WantedItem {
  const definition: unknown = JSON.parse(JSON.stringify({ ...base, ...fields }));
  return parseItem({ kind: "job", name: "a", definition }, known, { rights: everything } as Requester);
}

function decisionFor(present: object, file: object, job: Partial<ManagedJobState> = {}, applied = present): ItemDecision | undefined {
  const standing = {
    fingerprint: "1.1",
    text: wanted(present).text,
    isManaged: true,
    row: { set: "s", namespace: "shop", text: wanted(applied).text, uid: 1 },
    job: { uid: 1, hasEnded: false, isPaused: false, lastScheduledAtMs: 0, followers: 0, isFollower: false, ...job },
  };
  const item = { kind: "job", name: "a", definition: { ...base, ...file } } as const;
  return decide({ set: "s", item, wanted: wanted(file), standing, mayAdopt: false, nowMs: NOON });
}

// oxfmt-ignore
const samples: readonly object[] = [
  { priority: "high" }, { overlap: "queue" }, { misfire: { policy: "skip" } }, { retry: { max_attempts: 7 } }, { timeout: "PT1S" },
  { delivery: "at_most_once" }, { placement: { tags: ["gpu"] } }, { max_concurrent: 3 }, { concurrency_key: "k" }, { queue: "default" },
  { resources: { cpu: 0.5 } }, { heartbeat_timeout: "PT1M" }, { description: "d" }, { labels: { a: "b" } }, { keep_result: true },
  { owner: "ann" }, { output_encoding: "latin1" }, { payload: { a: [1] } }, { payload: {} }, { job_type: "other" },
  { schedule: { every: "PT1H" } }, once("2030-01-01T00:00:00Z"), { every_node: true }, { schedule: { at_boot: true } },
];

test("whatever changes in a file, one update leaves the job identical to a newly created one", () => {
  for (const [from, to] of [{}, ...samples].flatMap((one) => [{}, ...samples].map((other) => [one, other] as const))) {
    const what = JSON.stringify([from, to]);
    const decision = decisionFor(from, to);
    assert.equal(decision?.plan.action, JSON.stringify(from) === JSON.stringify(to) ? undefined : "update", what);
    const [change] = decision?.changes ?? [];
    if (change?.kind !== "update") continue;
    const [result, fresh] = [patched(wanted(from).spec as JobSpec, JSON.parse(JSON.stringify(change.patch)) as JobPatch), wanted(to).spec];
    assert.deepEqual([jobFields(result), classText(result.class)], fresh && [jobFields(fresh), classText(fresh.class)], what);
  }
});

test("only the fields that were set by hand are drift", () => {
  const { plan } = decisionFor({ timeout: "PT5M", owner: "ann" }, { owner: "bob" }, {}, { owner: "ann" }) ?? assert.fail();
  assert.deepEqual(plan.changes, [
    { field: "timeout", from: "PT5M", to: "PT1H", drift: true },
    { field: "owner", from: "ann", to: "bob" },
  ]);
  assert.equal(decisionFor({ owner: "bob" }, { owner: "bob" }, {}, { owner: "ann" })?.plan.action, "record");
});

test("the order of keys and upstream jobs is ignored", () => {
  const after = (...ids: string[]): object => ({ schedule: undefined, depends_on: ids.map((id) => ({ job_id: id })) });
  assert.deepEqual(decisionFor({ payload: { a: 1, b: 2 } }, { payload: { b: 2, a: 1 } })?.changes, []);
  assert.deepEqual(decisionFor(after("x", "y"), after("y", "x"))?.changes, []);
  const replaced = [
    [after("x"), after("y")],
    [after("x"), {}],
    [{}, { namespace: "other" }],
  ] as const;
  assert.deepEqual(
    replaced.map(([from, to]) => decisionFor(from, to)?.plan.action),
    ["replace", "replace", "replace"],
  );
});

test("a manual pause stays unless the file sets paused, and removing paused from the file resumes the job", () => {
  const kinds = (...given: Parameters<typeof decisionFor>): unknown => decisionFor(...given)?.changes.map(({ kind }) => kind);
  assert.equal(kinds({ paused: true }, {}, { isPaused: true }, {}), undefined);
  assert.deepEqual(kinds({ paused: true }, { paused: false }, { isPaused: true }, {}), ["resume"]);
  assert.deepEqual(kinds({ paused: true }, { owner: "ann" }, { isPaused: true }), ["update", "resume"]);
  assert.deepEqual(kinds({}, { paused: true, owner: "ann" }), ["pause", "update"]);
});

test("a job that has ended runs again only with a new time", () => {
  const [past, later, ended] = ["2026-01-01T00:00:00Z", "2030-01-01T00:00:00Z", { hasEnded: true }];
  assert.equal(decisionFor(once(past), once(past), ended), undefined);
  assert.equal(decisionFor(once(past), once(past, { owner: "ann" }), ended)?.plan.action, "none");
  assert.equal(decisionFor(once("2026-02-01T00:00:00Z"), once(past), ended, once(past)), undefined, "moved by hand, then run");
  assert.equal(decisionFor(once(past), once(later), ended)?.plan.action, "replace");
  const over = { schedule: { cron: "0 3 * * *", end_at: past } };
  assert.equal(decisionFor(over, over, ended), undefined);
  assert.throws(() => decisionFor({}, over), /no runs are left/);
});

test("relative times are refused", () => {
  for (const time of ["in 2 hours", "+5m", "PT1H", "now", "tomorrow 09:00", "10m"]) {
    assert.throws(() => wanted(once(time)), /relative time/);
  }
  assert.throws(() => wanted({ schedule: { when: "in 2 hours" } }), /relative time/);
  assert.equal(wanted({ schedule: { when: "weekdays at 9:30" } }).spec?.schedule.kind, "cron");
});

test("the plan shows where long values differ", () => {
  const [change] = fieldChanges({ a: `${"x".repeat(9_000)}old` }, { a: `${"x".repeat(9_000)}new` }, undefined);
  assert.match(`${String(change?.from)} ${String(change?.to)}`, /^\.\.\.x{150}old \.\.\.x{150}new$/);
});
