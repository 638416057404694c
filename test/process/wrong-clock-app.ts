// An application with an embedded node, which wrong-clock.test.ts starts under a wrong clock. It fails if a time isn't what it asked for.

import assert from "node:assert/strict";
import { createNode } from "../../src/index.ts";
import { connect, defineJob, toHandlers } from "../../src/library/index.ts";

const MINUTE = 60_000;
const [dataDir = "", name = ""] = process.argv.slice(2);
const valve = defineJob("valve", { run: (number: number) => `closed ${number}` });
const node = await createNode({ dataDir, handlers: toHandlers([valve]) });
const { jobs } = node.client;
const pawl = connect({ node });
const timeOf = async (id: string): Promise<number> => Date.parse((await jobs.get(id)).schedule_time ?? "");

const first = await pawl.enqueue(valve, 0);
assert.equal(await first.result(), "closed 0");
const nowMs = await timeOf(first.id);
assert.ok(Math.abs(nowMs - performance.timeOrigin) < 5 * MINUTE, "now is the node's time");
assert.ok(Math.abs(Date.parse((await jobs.get(first.id)).end_time ?? "") - nowMs) < MINUTE, "and so are the times of a run");

async function assertDelay(id: string, minutes: number): Promise<void> {
  const lateMs = (await timeOf(id)) - nowMs - minutes * MINUTE;
  assert.ok(lateMs >= 0 && lateMs < MINUTE, `a delay of ${minutes} minutes ends ${lateMs} ms late`);
}

const at = new Date(nowMs + 600 * MINUTE);
const batch = await Promise.all([{ in: "30m" }, { at }, {}, { in: "10m" }].map((options) => pawl.enqueue(valve, 1, options)));
for (const [place, minutes] of [30, 600, 0, 10].entries()) await assertDelay(batch[place]?.id ?? "", minutes);
await assertDelay((await pawl.set(valve, 2, { key: name, in: "11m", atLatest: "1h" })).id, 11);
await assertDelay((await pawl.enqueue(valve, 3, { key: `unique ${name}`, unique: "unfinished", in: "12m" })).id, 12);
// oxlint-disable-next-line unicorn/no-thenable
for (const { id } of (await pawl.enqueueMany(valve, [4, 5, 6], { key: name, in: "13m", then: valve, thenPayload: 7 })).items) {
  await assertDelay(id, 13);
}
await assertDelay((await jobs.submit({ job_type: "noop" })).job_id, 0);

const countedFromMs = Date.now();
const later = (minutes: number) => ({ job_id: name, job_type: "noop", schedule_time: new Date(countedFromMs + minutes * MINUTE) });
for (const _ of ["sent", "repeated"]) await jobs.submit(later(14), { countedFromMs, idempotencyKey: name });
await assertDelay(name, 14);
await jobs.update(name, later(15), { countedFromMs });
await assertDelay(name, 15);
assert.equal((await jobs.why(name)).code, "not_due");
await jobs.signal(
  `${name}-started`,
  { topic: "go", start: { job_type: "valve", schedule_time: later(16).schedule_time.toISOString() } },
  { countedFromMs },
);
await assertDelay(`${name}-started`, 16);

const cron = await jobs.submit({ job_type: "noop", schedule: { cron: "* * * * *" } });
assert.ok(Math.abs(Date.parse(cron.next_run ?? "") - nowMs) < 2 * MINUTE, `announced for ${cron.next_run}`);
await pawl.close();
await node.stop();
