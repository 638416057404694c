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

test("--now with nothing to erase waits for earlier erasures, and claims no wipe if there are none", async (t) => {
  assert.deepEqual(await eraseNow(t, [], 0), { code: 0, stdout: "erased 0 jobs\n", stderr: "" });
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

test("--now with nothing to erase doesn't wait for the wipe", async (t) => {
  const { env } = await fakeServer(t, { "POST /api/v1/erasures": () => ({ body: { ...nothing, wipe_id: 7 } }) });
  const { code, stdout, stderr } = await ranWith(["job", "erase", "--label", "user=42", "--now"], { env });
  assert.deepEqual([code, stdout, stderr.includes("still wiping")], [0, "erased 0 jobs\n", true]);
});
