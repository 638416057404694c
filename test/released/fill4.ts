// Writes the data that is new in version 4, mostly through the release's own job library. Namespace `early` ends up in a checkpoint, and
// `late` only in the log. Unfinished runs sleep until seen4.ts wakes them.

import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { JobContext, WorkflowContext } from "pawl/jobs";
import { TOKEN } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import type { Age } from "./fill2.ts";
import { later, long, type Filler } from "./filler.ts";

/** The folder of scheduled backups, next to the data directories. */
export const BACKUPS = "backups";
export const ITEMS = ["quick", "failing", "sleeping"];
const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;

/** Connects the library of the node's build. Handlers put `phase` in their values, which shows whether a step was stored or ran again. */
export async function openShop(node: DatedNode, namespace: Age, phase: "written" | "opened", asWorkflow = false) {
  const url = pathToFileURL(join(node.build, "dist/library/index.js")).href;
  const { connect, defineJob, defineWorkflow, GiveUp, Retry } = (await import(url)) as typeof import("pawl/jobs");
  async function runOrder(kind: string, { step, sleep, traceparent: trace }: JobContext): Promise<unknown> {
    const charge = await step("charge", ({ key }) => ({ phase, key }));
    const coupon = await step("coupon", () => Promise.reject(new RangeError(phase))).catch(({ name, message }: Error) => [name, message]);
    const receipt = await step("receipt", () => phase.repeat(50));
    if (kind === "sleeping") await sleep("cooling-off", "3d");
    if (kind === "failing" && phase === "written") throw new GiveUp("out of stock");
    if (kind === "snoozed") throw new Retry({ after: "3d", count: false });
    const ship = await step("ship", ({ key }) => ({ phase, hasSameKeys: key === charge.key.replace("charge", "ship") }));
    return { charge: charge.phase, coupon, receipt: receipt.length, ship, trace };
  }
  const tryOnce = (context: WorkflowContext): JobContext => ({
    ...context,
    step: ((name: string, run: () => unknown) => context.step(name, run, { retry: { attempts: 1 } })) as JobContext["step"],
  });
  // The release that records the expected results may have no workflows.
  const order =
    asWorkflow && defineWorkflow !== undefined
      ? defineWorkflow("order", { run: (kind: string, context) => runOrder(kind, tryOnce(context)) })
      : defineJob("order", { run: runOrder });
  const echo = defineJob("echo", { run: (text: string) => text });
  const summary = defineJob("summary", { run: (_: { key: string }, { upstream }) => upstream.map(({ status }) => status) });
  const pawl = connect({ servers: node.api, token: TOKEN, namespace });
  const working = pawl.work([order, echo, summary], { name: `${namespace}-${phase}` });
  const enqueueGroup = (key: string, items: readonly string[]) => pawl.enqueueMany(order, items, { key, then: summary });
  return { pawl, order, echo, enqueueGroup, [Symbol.asyncDispose]: async () => void (await Promise.all([pawl.close(), working])) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

async function fillSteps(filler: Filler, age: Age, { pawl, order, enqueueGroup }: Shop): Promise<void> {
  for (const kind of [...ITEMS, "snoozed"]) await pawl.enqueue(order, kind, { key: kind, traceparent });
  await pawl.enqueue(order, "failing", { key: "fresh" });
  await (await enqueueGroup("finished", ["quick", "quick"])).summary.result();
  await enqueueGroup("open", ITEMS);
  const keys = {
    completed: ["quick", "open:0"],
    failed: ["failing", "fresh", "open:1"],
    sleeping: ["sleeping", "open:2"],
    retrying: ["snoozed"],
  };
  for (const [status, ofStatus] of Object.entries(keys)) {
    for (const key of ofStatus) await filler.see({ [`${age}:order:${key}`]: status });
  }
}

/** Replaces jobs that are waiting, debounced, finished, recurring and running. */
async function fillReplaced(filler: Filler, age: Age, { pawl, echo }: Shop): Promise<void> {
  for (const text of ["first", "second"]) {
    await pawl.set(echo, text, { key: "waiting", at: later.schedule_time });
    await pawl.set(echo, text, { key: "debounced", at: later.schedule_time, atLatest: "20h" });
    await (await pawl.set(echo, text, { key: "finished" })).result();
    await pawl.set(echo, text, { key: "recurring", cron: "0 12 1 1 *" });
  }
  const running = { job_id: `${age}-replaced`, job_type: "noop" };
  await filler.send("POST", "/jobs?if_exists=replace", { ...running, payload: long });
  await filler.see({ [running.job_id]: "running" });
  await filler.send("POST", "/jobs?if_exists=replace", { ...running, ...later });
}

export async function scheduleBackups(filler: Filler, hour: number, folder: string, options: object): Promise<void> {
  const to = join(dirname(filler.node.dataDir), folder);
  mkdirSync(to, { recursive: true });
  await filler.send("PUT", "/cluster/backup/schedule", { to, keep: 1, schedule: { cron: `0 ${hour} 1 1 *` }, ...options });
}

export async function takeBackup(filler: Filler, hour: number, folder = BACKUPS, options: object = {}): Promise<void> {
  await scheduleBackups(filler, hour, folder, options);
  const earlier = await filler.send<readonly unknown[]>("GET", "/jobs/pawl~backup/executions?status=completed");
  await filler.send("POST", "/jobs/pawl~backup/trigger");
  await filler.see({ "pawl~backup": `completed ${earlier.length + 1}` });
}

export async function fillV4(filler: Filler, age: Age): Promise<void> {
  await filler.send("PUT", `/namespaces/${age}`, { step_runs: 50, step_bytes: 5_000_000 });
  await filler.send("POST", "/tokens", { name: `${age}-pool`, grants: [`worker:run@${age}`, "cluster:backup@*"] });
  {
    await using shop = await openShop(filler.node, age, "written");
    await fillSteps(filler, age, shop);
    await fillReplaced(filler, age, shop);
    const { id } = await shop.pawl.enqueue(shop.echo, "x".repeat(5_000), { key: "oversized" });
    await filler.see({ [id]: "completed" });
  }
  await takeBackup(filler, age === "early" ? 1 : 2);
}
