// One caller's long requests don't lock others out.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FairShare } from "../../src/api/http/fair-share.ts";

test("one caller can fill the room, and gives up its oldest requests until the shares are even", () => {
  const room = new FairShare(5, "full");
  const displaced: string[] = [];
  const take = (request: string): (() => void) => room.take(request.charAt(0), 1, () => displaced.push(request));
  const releases = ["a1", "a2", "a3", "a4", "a5", "b1", "b2"].map(take);
  releases[0]?.();
  for (const request of ["a6", "b3"]) assert.throws(() => take(request), { code: "overloaded" });
  releases[4]?.();
  take("b3");
  take("c1");
  assert.deepEqual(displaced, ["a1", "a2", "b1"]);
});
