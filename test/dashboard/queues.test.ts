// How the queues page describes queues and parses its edit form.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  queueChange,
  queueOptions,
  describeRate,
  describeReasons,
  reasonsIn,
  queueFormValues,
  waitingIn,
} from "../../src/dashboard/cluster/queues.ts";
import type { Queue } from "../../src/dashboard/app/types.ts";

// oxfmt-ignore
const bare: Queue = {
  name: "etl", weight: 1, max_concurrent: null, rate_limit: null, paused: null,
  running: 0, waiting: 0, waiting_by_reason: {}, oldest_due_at: null,
};
const limited: Queue = { ...bare, weight: 3, max_concurrent: 20, rate_limit: { count: 100, per: "PT1H30M", burst: 5 } };

test("an update has only the edited fields, like the CLI command", () => {
  const rows = [
    [bare, {}, {}, "--weight 1"],
    [bare, { weight: "3", most: "20" }, { weight: 3, max_concurrent: 20 }, "--weight 3 --max-concurrent 20"],
    [bare, { rate: "100/m", burst: "7" }, { rate_limit: { count: 100, per: "PT1M", burst: 7 } }, "--rate 100/m --burst 7"],
    [limited, { most: "", weight: " 3 " }, { max_concurrent: null }, "--max-concurrent none"],
    [limited, { rate: "", burst: "" }, { rate_limit: null }, "--rate none --burst none"],
    [limited, { burst: "9" }, { rate_limit: { burst: 9 } }, "--burst 9"],
    [limited, { rate: "5 / 10s" }, { rate_limit: { count: 5, per: "PT10S" } }, "--rate 5/10s"],
  ] as const;
  for (const [queue, typed, change, options] of rows) {
    const all = { ...queueFormValues(queue), ...typed };
    assert.deepEqual([queueChange(queue, all), queueOptions(queue, all).join(" ")], [change, options]);
  }
});

test("an invalid number is reported with its field", () => {
  const rows = [
    [{ weight: "much" }, /^Weight: /],
    [{ most: "-1" }, /^Concurrency limit: /],
    [{ rate: "often" }, /^Rate limit: /],
    [{ burst: "5" }, /set a rate limit/],
  ] as const;
  for (const [typed, message] of rows) assert.throws(() => queueChange(bare, { ...queueFormValues(bare), ...typed }), { message });
});

test("the most common wait reason comes first, and unknown isn't shown as zero", () => {
  const queues: Queue[] = [
    { ...bare, waiting: 3, waiting_by_reason: { rate: 2, slot: 1 } },
    { ...bare, waiting: 4, waiting_by_reason: { slot: 4, paused: 0 } },
  ];
  assert.equal(waitingIn(queues), 7);
  assert.equal(describeReasons(reasonsIn(queues)), "5 for a free slot, 2 for the queue's rate limit");
  assert.equal(describeReasons(reasonsIn(queues.slice(1))), "for a free slot");
  assert.equal(waitingIn([...queues, { ...bare, waiting: null, waiting_by_reason: null }]), undefined);
  assert.equal(describeRate(limited.rate_limit), "100 per 1 hour 30 minutes, burst 5");
});
