import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { ask, face, TOKEN } from "./harness.ts";
import type { Face } from "./harness.ts";

test("each schedule gets its due times, a wrong one an error in its place", async () => {
  const { api } = await face();
  const after = "2026-03-29T00:00:00Z";
  const answer = await ask(api, "POST", "/api/v1/schedules/preview", {
    schedules: [
      { cron: "30 2 * * *", timezone: "Europe/Berlin", dst: { gap: "skip" }, after: "2026-03-28T00:00:00Z", count: 2 },
      { every: "PT2S", anchor: "2026-03-29T00:00:01Z", after, count: 2 },
      { cron: "nonsense", after },
      { cron: "* * * * *", every: "PT5S" },
      { cron: "0 0 31 2 *" },
      { cron: "0 0 1 1 *", after: "yesterday" },
      { cron: "0 0 * * *", count: 1 },
    ],
  });
  assert.equal(answer.statusCode, 200);
  assert.match(String(answer.headers["content-type"]), /^application\/json/);
  const results = answer.json().results.map(({ text: _, clock_change: __, ...result }: { text?: string; clock_change?: object }) => result);
  assert.equal(answer.json().results[0].text, "At 02:30, Europe/Berlin");
  assert.deepEqual(results[0], { next: ["2026-03-28T01:30:00.000Z", "2026-03-30T00:30:00.000Z"] });
  assert.deepEqual(results[1], { next: ["2026-03-29T00:00:01.000Z", "2026-03-29T00:00:03.000Z"] });
  assert.deepEqual([results[2].error.code, results[2].error.field], ["invalid", "cron"]);
  assert.deepEqual([results[3].error.code, results[3].error.field], ["invalid", "schedule"]);
  assert.deepEqual([results[4].error.code, results[4].error.field], ["unprocessable", "cron"]);
  assert.deepEqual([results[5].error.code, results[5].error.field], ["invalid", "after"]);
  assert.deepEqual(results[6], { next: ["2026-11-22T00:00:00.000Z"] }, "counts from now when nothing else is said");
});

/** A thousand leap days of each of so many schedules: the times reach into the 62nd century. */
const leapDays = (count: number): object => ({ schedules: Array.from({ length: count }, () => ({ cron: "0 0 29 2 *", count: 1000 })) });

/** Time that goes on a little with each look at the clock, and how often it was looked at in one turn of the loop, and in all. */
function watched({ system }: Face): { readonly inTurn: () => number; readonly inAll: () => number } {
  let [nowMs, looks, most, all] = [0, 0, 0, 0];
  system.monotonicMs = () => {
    all += 1;
    most = Math.max(most, ++looks);
    return (nowMs += 0.05);
  };
  system.soon = (run) => {
    looks = 0;
    setImmediate(run);
  };
  return { inTurn: () => most, inAll: () => all };
}

test("a large preview leaves the loop to others every few milliseconds (A13)", async () => {
  const own = await face();
  const looks = watched(own);
  const { results } = (await ask(own.api, "POST", "/api/v1/schedules/preview", leapDays(10))).json();
  assert.deepEqual(results.map(({ next }: { next: string[] }) => next.length), Array.from({ length: 10 }, () => 1000));
  assert.ok(looks.inTurn() <= limits.callersTurnMs / 0.05 + 2, `${looks.inTurn()} looks in one turn`);
});

test("however many ask at once, they share one slice of a turn (A13)", async () => {
  const own = await face();
  let [nowMs, looks, most, isDone] = [0, 0, 0, false];
  own.system.monotonicMs = () => (looks++, (nowMs += 0.05));
  own.system.soon = (run) => void setImmediate(run);
  const count = (): void => {
    [most, looks] = [Math.max(most, looks), 0];
    if (!isDone) setImmediate(count);
  };
  count();
  const answers = await Promise.all(Array.from({ length: 20 }, () => ask(own.api, "POST", "/api/v1/schedules/preview", leapDays(1))));
  isDone = true;
  assert.ok(answers.every((answer) => answer.json().results[0].next.length === 1000));
  assert.ok(most <= 2 * (limits.callersTurnMs / 0.05 + 2), `${most} looks in one turn`);
});

test("who has left is worked for no more, and who reads slowly is not hurried (A13)", async () => {
  const own = await face();
  const looks = watched(own);
  const headers = { authorization: `Bearer ${TOKEN}` };
  const request = { method: "POST", url: "/api/v1/schedules/preview", headers, payload: leapDays(1000), payloadAsStream: true } as const;
  const response = await own.api.inject(request);
  const turns = async (): Promise<number> => {
    for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => void setImmediate(resolve));
    return looks.inAll();
  };
  const unread = await turns();
  assert.equal(await turns(), unread, "nothing is worked out ahead of the reader");
  assert.ok(unread < 50_000, `${unread} times were worked out for nobody`);
  response.stream().destroy();
  response.raw.res.destroy();
  const left = await turns();
  assert.equal(await turns(), left);
});

test("a preview of too many due times is refused", async () => {
  const { api } = await face();
  const schedules = Array.from({ length: 101 }, () => ({ every: "PT1S", count: 10_000 }));
  const refused = await ask(api, "POST", "/api/v1/schedules/preview", { schedules });
  assert.deepEqual([refused.statusCode, refused.json().field, "outcome" in refused.json()], [413, "schedules", false]);
});
