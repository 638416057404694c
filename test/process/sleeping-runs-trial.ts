// Puts workflows to sleep on the last release, and finishes them on this build's node, with both builds' libraries. They must end as they
// do without an upgrade.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import * as current from "../../src/library/index.ts";
import { builtRelease } from "../released/compat/builds.ts";
import { LAST_RELEASE } from "../released/versions.ts";
import { Pawl, TOKEN, layOut, root, until, type RealNode } from "../support/processes.ts";

type Library = typeof current;
type Program = (ctx: current.WorkflowContext, effect: (name: string) => Promise<unknown>) => Promise<unknown>;

const release = builtRelease(LAST_RELEASE);
const released = (await import(join(release, "dist/library/index.js"))) as Library;
const flow = current.defineWorkflow<string>("flow");
const day = { timeout: "1d" };
const down = (): never => assert.fail("down");

/** The signals "early" and "other" come before the first attempt. "go" comes after the upgrade, which also ends the waits named "nap". */
const programs: Record<string, Program> = {
  sleep: async ({ sleep }, effect) => [await effect("charge"), await sleep("nap", "1d"), await effect("ship")],
  backoff: ({ step, attempt }, effect) =>
    Promise.all([effect("charge"), step("nap", () => attempt > 1 || down(), { retry: { delay: "1h" } })]),
  child: ({ call }) => call("child", flow, "sleep"),
  grandchild: ({ call }, effect) => Promise.all([call("child", flow, "child"), effect("invoice")]),
  openRace: ({ sleep, waitFor }) => Promise.race([sleep("limit", "1d"), waitFor("go", day)]),
  async decidedRace({ sleep, waitFor }, effect) {
    const [early, other] = [waitFor("early", day), waitFor("other", day).then(() => "other")];
    await Promise.all([early, other]);
    return [await effect(JSON.stringify(await Promise.race([early, other]))), await sleep("nap", "1d")];
  },
  async loser({ call, step, waitFor }, effect) {
    const child = call("child", flow, "sleep");
    await Promise.all([child, step("hotel", down, { retry: { attempts: 1 } })]).catch(() => effect("refund"));
    return [await waitFor("go", day), await child];
  },
  failing: ({ sleep }, effect) => effect("charge").then(() => sleep("nap", "1d").then(down)),
};

async function restart(node: RealNode, build: string): Promise<void> {
  await node.kill("SIGKILL");
  node.process = new Pawl(["start", "--config", node.configFile], {}, build);
  await node.ready();
}

async function play(t: TestContext, build: string, library: Library): Promise<unknown> {
  const { nodes, client } = await layOut(t, ["a"]);
  const node = nodes[0] as RealNode;
  const effects: string[] = [];
  const job = flow.implement((name, ctx) => programs[name]?.(ctx, (own) => ctx.step(own, () => (effects.push(`${name} ${own}`), own))), {
    onFailure: (name, { steps }) => effects.push(`hook ${name} ${JSON.stringify(steps)}`),
  });
  await restart(node, release);
  const before = released.connect({ servers: [node.api], token: TOKEN });
  const jobs = await Promise.all(Object.keys(programs).map((name) => before.enqueue(flow, name, { key: name })));
  for (const topic of ["early", "other"]) await before.signal(flow, "decidedRace", topic);
  const worker = before.work([job]);
  await until("all runs and their four descendants sleep", 30_000, async () => {
    const { sleeping, retrying } = await before.jobs().counts();
    return sleeping + retrying === jobs.length + 4;
  });
  await Promise.all([before.close(), worker]);

  await restart(node, build);
  await using after = library.connect({ servers: [node.api], token: TOKEN });
  for (const name of ["openRace", "loser"]) await after.signal(flow, name, "go");
  for (const { id } of await Array.fromAsync(after.jobs().list()))
    if ((await after.status(id)).waits?.[0]?.name === "nap") await after.wake(id);
  void after.work([job]);
  const results = await Promise.all(jobs.map(({ id }) => after.result(id, { timeout: "1m" }).catch(String)));
  await until("the hook has run", 30_000, () => effects.some((each) => each.startsWith("hook")));
  const runs = await Promise.all(jobs.map(async ({ id }) => client.executions.get((await client.jobs.get(id)).execution_id as string)));
  return { results, effects: effects.toSorted(), ends: runs.map(({ status, warning }) => warning ?? status) };
}

test("runs that the release put to sleep finish as they would have there", async (t) => {
  const expected = await play(t, release, released);
  t.diagnostic(JSON.stringify(expected));
  assert.deepEqual(await play(t, root, current), expected);
  assert.deepEqual(await play(t, root, released), expected);
});
