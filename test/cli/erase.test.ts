// What `pawl job erase` reports, and what it waits for.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { fakeServer, ranWith, type Ran } from "./helpers.ts";

const nothing = { status: "erased", erased: [], refused: [], erasure_id: null, cursor: null };
const unfinished = { job_id: "a", code: "conflict", message: "a hasn't finished" };

/** Erasure 7 stays listed for `polls` requests. */
async function eraseNow(t: TestContext, pages: object[], polls: number): Promise<Ran> {
  let left = polls;
  const { env } = await fakeServer(t, {
    "POST /api/v1/erasures": () => ({ body: { ...nothing, ...pages.shift() } }),
    "GET /api/v1/erasures": () => ({ body: left-- > 0 ? [{ erasure_id: 7, status: "gathering", waiting_for: [] }] : [] }),
  });
  const ran = await ranWith(["job", "erase", "--label", "user=42", "--now"], { env });
  assert.ok(left < 0, "it waits until no erasure is listed");
  return ran;
}

test("--now with nothing to erase waits for the wipe, or for earlier erasures", async (t) => {
  assert.match((await eraseNow(t, [{ wipe_id: 7 }], 2)).stdout, /^erased 0 jobs\nevery member has wiped its disk\n/);
  for (const refused of [[], [unfinished]]) {
    const { code, stdout } = await eraseNow(t, [{ refused, erasure_id: 7 }], 20);
    assert.match(stdout, /^erased 0 jobs\nevery member has wiped its disk\n/);
    assert.equal(code === 0, refused.length === 0);
  }
});

test("a job that finishes between two pages is reported as erased, and not as refused too", async (t) => {
  const { code, stdout, stderr } = await eraseNow(
    t,
    [
      { refused: [unfinished], cursor: "next" },
      { erased: ["a"], erasure_id: 7 },
    ],
    2,
  );
  assert.deepEqual([code, stderr], [0, ""]);
  assert.match(stdout, /^erased 1 job\nevery member has wiped its disk\n/);
});

test("H50f: whatever stays is named, and fails the command", async (t) => {
  for (const gap of [{ left: [{ job_id: "b", reason: "parent" }] }, { warnings: ["b was lost"] }]) {
    const { code, stdout, stderr } = await eraseNow(t, [{ erased: ["a"], erasure_id: 7, ...gap }], 0);
    assert.deepEqual([code, stdout.split("\n")[0]], [1, "erased 1 job"]);
    assert.match(stderr, /^not erased: b .*\n.*the erasure is incomplete/);
  }
});

test("a list of labels doesn't pass for one that no job has", async (t) => {
  const { env } = await fakeServer(t, { "POST /api/v1/erasures": () => ({ body: nothing }) });
  assert.equal((await ranWith(["job", "erase", "--label", "user=42,shop=eu"], { env })).code, 2);
});

test("--cancel waits for a running attempt, and ends with a pass that finds nothing", async (t) => {
  const pages = [{ refused: [{ ...unfinished, reason: "still_running" }] }, { erased: ["a"], erasure_id: 7 }, { erased: ["added"] }, {}];
  const { env } = await fakeServer(t, { "POST /api/v1/erasures": () => ({ body: { ...nothing, ...pages.shift() } }) });
  const { code, stdout, stderr } = await ranWith(["job", "erase", "--label", "user=42", "--cancel"], { env });
  assert.deepEqual([code, stderr, pages], [0, "waiting for a\n", []]);
  assert.match(stdout, /^erased 2 jobs\nmembers wipe/);
});
