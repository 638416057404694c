// What an erasure does if no job matches, and who sees that wipe.

import assert from "node:assert/strict";
import { test } from "node:test";
import { erasureRoutes } from "../../src/api/routes/erasures.ts";
import type { Erase } from "../../src/jobs/erasures/commands.ts";
import type { Erased } from "../../src/protocol/erasures.ts";
import { BodyPlay } from "../jobs/bodyplay.ts";

test("a wipe without jobs leaves erasure_id null, isn't repeated while it is pending, and is hidden from other teams", async () => {
  const { machine } = new BodyPlay(6);
  const { rows } = machine.state.erasures;
  const query = async ({ kind }: { kind: string }): Promise<object> => {
    const erasures = [...rows.values()].map((row) => ({ ...row, jobs: 0, isWiping: row.isUrgent, waitingFor: [] }));
    return { answer: { kind, erasures, page: { items: [] }, plans: [], canWipeAlone: true } };
  };
  const change = async (erase: Erase): Promise<object> => machine.one({ ...erase, kind: "erase", key: undefined });
  const [start, list] = erasureRoutes({ query, change } as never);
  const ask = async <T>(route: typeof start, team: string, now = true): Promise<T> => {
    assert.ok(route);
    const caller = { rights: { where: () => new Set([team]) } };
    return ((await route.handle({ caller, origin: {}, query: {}, body: { label: "a=b", now } } as never)) as { body: T }).body;
  };
  const first = await ask<Erased>(start, "own", false);
  for (const now of [false, true, true]) {
    assert.deepEqual(await ask(start, "own", now), first);
    assert.equal(rows.get(first.wipe_id ?? 0)?.isUrgent, now);
  }
  assert.deepEqual([first.erasure_id, first.wipe_id], [null, ...rows.keys()]);
  assert.deepEqual([(await ask<[]>(list, "own")).length, await ask(list, "other")], [1, []]);
});
