// Writes the data that is new in version 6, in namespaces of its own. Unfinished work waits until seen6.ts signals, resumes or redrives it.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { supports } from "../../src/base/state-versions.ts";
import { TOKEN, until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import type { Age } from "./fill2.ts";
import { WAIT_MAX_MS, later, now, type Filler } from "./filler.ts";

/** The days before the rest of the data. The first loses its history, and each age drops the bodies of its own. */
export const PAST_DAYS = { lost: "2026-10-22", early: "2026-10-23", late: "2026-10-24" };
/** Too large for a step or signal without `largeValues`. */
const LARGE = "x".repeat(70_000);
/** Small values never move to the files. */
const padded = (text: string): string => text.padEnd(100, ".");
export const inTime = { timeout: WAIT_MAX_MS };
const days = { timeout: "3d" };

/** Like `openOffice`. `turns` has the payloads of the jobs with a concurrency key, in the order in which they started. */
export async function openDepot(node: DatedNode, age: Age, phase: "written" | "opened", scanSettings: object = {}) {
  const url = pathToFileURL(join(node.build, "dist/library/index.js")).href;
  const { connect, defineJob, defineWorkflow, GiveUp, stopWork } = (await import(url)) as typeof import("pawl/jobs");
  const namespace = `${age}-depot`;
  // A result stays for five minutes, so a late `keep` of zero would end while a test reads it.
  const brief = age === "early" ? 0 : "1d";
  const hooks: Record<string, unknown> = {};
  const turns: string[] = [];
  const failAtFirst = () => (phase === "written" ? Promise.reject(new GiveUp("no driver")) : Promise.resolve(phase));
  const note = defineJob("note", { run: (text: string) => `${text} ${phase}` });
  const load = defineJob("load", { run: failAtFirst as (text: string) => Promise<string> });
  const pick = defineJob("pick", { run: (text: string) => void turns.push(text) });
  const wrap = defineJob("wrap", { run: (text: string) => void turns.push(text) });
  const total = defineJob("total", { run: (_: { key: string }, { upstream }) => [phase, ...upstream.map(({ result }) => result ?? null)] });
  const gate = defineWorkflow("gate", { run: (_: string, { waitFor }) => waitFor("open", days) });
  const scan = defineWorkflow("scan", {
    ...scanSettings,
    async run(_: string, { step, waitFor }) {
      const page = await step("page", () => phase + LARGE);
      await waitFor("go", days);
      return `${page.length} ${String((await waitFor("text", days))?.value).length} ${page}`.slice(0, 5_000);
    },
  });
  const trip = defineWorkflow("trip", {
    stopOnFailure: true,
    async run(kind: string, context): Promise<unknown> {
      const { step, sleep, waitFor, call } = context;
      const booked = await step("book", () => phase);
      if (kind === "parent") return call("note", note, padded(kind));
      if (kind === "orphaned") return [booked, await call("load", load, kind)];
      if (kind === "failing") return [booked, await waitFor("text", days), await step("drive", failAtFirst)];
      if (kind === "doomed")
        return Promise.all([call("gate", gate, kind), waitFor("go", days).then(() => Promise.reject(new GiveUp(kind)))]);
      if (kind === "restarted") return [await waitFor("go", days), await waitFor("text", days)];
      await Promise.race([call("gate", gate, kind), sleep("deadline", "4d"), waitFor("text", days)]);
      const outcomes = Object.entries(await stopWork(context, "stop"));
      return [Object.fromEntries(outcomes.map(([name, { status }]) => [name, status])), await waitFor("go", days)];
    },
    onFailure: (kind, { signals }) => void (hooks[`${kind} failed`] = signals ?? {}),
    onCancel: (kind, { signals }) => void (hooks[`${kind} cancelled`] = signals ?? {}),
  });
  const pawl = connect({ servers: node.api, token: TOKEN, namespace });
  const jobs = { note, load, pick, wrap, total, gate, scan, trip };
  const working = pawl.work(Object.values(jobs), { name: `${namespace}-${phase}` });
  const enqueueGroup = (key: string, options: object = {}) =>
    pawl.enqueueMany(note, ["one", "two"].map(padded), { key, then: total, thenLabels: { group: key }, ...options });
  const close = async (): Promise<void> => void (await Promise.all([pawl.close(), working]));
  return { ...jobs, pawl, namespace, brief, hooks, turns, enqueueGroup, [Symbol.asyncDispose]: close };
}

export type Depot = Awaited<ReturnType<typeof openDepot>>;

/** Waits until no job, child or hook is about to run. */
async function untilIdle({ pawl }: Depot): Promise<void> {
  await until("the depot is idle", WAIT_MAX_MS, async () => {
    const { waiting, running } = await pawl.jobs().counts();
    return waiting + running === 0;
  });
}

async function untilResting({ pawl }: Depot, id: string): Promise<void> {
  await until(`${id} rests`, WAIT_MAX_MS, async () => {
    const { done, waits = [] } = await pawl.status(id);
    return done || waits.some(({ name }) => name === "go");
  });
}

async function fillWorkflows(filler: Filler, depot: Depot): Promise<void> {
  const { pawl, namespace, hooks, scan, trip, load } = depot;
  for (const key of ["waiting", "finished"]) {
    await untilResting(depot, (await pawl.enqueue(scan, key, { key })).id);
    await pawl.signal(scan, key, "text", LARGE);
  }
  await pawl.signal(scan, "finished", "go", "early");
  await pawl.result(`${namespace}:scan:finished`, inTime);
  for (const key of ["stopped", "doomed", "restarted", "orphaned", "failing-final", "failing-forced", "failing-cancelled"]) {
    const { id } = await pawl.enqueue(trip, key.replace(/-.*/, ""), { key });
    if (key !== "orphaned") await pawl.signal(trip, key, "text", key);
    await untilResting(depot, id);
  }
  await untilResting(depot, (await pawl.set(trip, "restarted", { key: "restarted", restart: true, keepSignals: true })).id);
  await untilIdle(depot);
  for await (const { id } of pawl.jobs(load).list({ status: "failed" })) {
    await filler.send("DELETE", `/dead-letters/${id}?reason=sold`);
  }
  await pawl.cancel(trip, "failing-final", { final: true });
  await until("the hook has run", WAIT_MAX_MS, () => "failing cancelled" in hooks);
}

/** Leaves the dead letter of an extra run, and operations with `force` and with a released summary. */
async function fillOperations(filler: Filler, { pawl, namespace, note, load, enqueueGroup }: Depot): Promise<void> {
  const { id } = await pawl.enqueue(load, "extra", { key: "extra", at: later.schedule_time, labels: { run: "extra" } });
  await filler.send("POST", `/jobs/${id}/trigger`);
  await filler.see({ [id]: "failed" });
  await pawl.jobs(load).redrive({ force: true });
  await filler.see({ [id]: "failed 2" });
  await enqueueGroup("released", { at: later.schedule_time });
  await pawl.jobs(note).cancel({ status: "scheduled" });
  await pawl.result(`${namespace}:total:released:of:note`, inTime);
}

/** Each `keep` gets a file of its own. With this many files, a checkpoint lists them in pages. */
async function fillRemovals({ pawl, note, trip, brief, enqueueGroup }: Depot): Promise<void> {
  for (const [name, completed] of Object.entries({ brief, days: "2d", week: "7d" })) {
    const options = { key: `kept-${name}`, keep: { completed } };
    await (await pawl.enqueue(note, padded(name), { ...options, labels: { user: "ann" } })).result(inTime);
    await (await enqueueGroup(options.key, options)).summary.result(inTime);
  }
  for (const key of ["erased", "parent"]) await (await pawl.enqueue(trip, "parent", { key })).result(inTime);
  await pawl.erase(trip, "erased", { thorough: true });
}

async function filedCount({ node }: Filler): Promise<number> {
  const { body } = await node.ask({ method: "GET", path: "/metrics" });
  return Number(/^pawl_bodies_filed_total\S* (\d+)/m.exec(String(body))?.[1]);
}

/** Waits for the leader's next round of filing, which is up to 30 seconds away. */
async function fillFiled(filler: Filler, { pawl, note, enqueueGroup }: Depot): Promise<void> {
  await (await enqueueGroup("filed")).summary.result(inTime);
  const { id } = await pawl.set(note, padded("deleted"), { key: "deleted", cron: "0 12 1 1 *" });
  for (const count of [1, 2]) {
    await filler.send("POST", `/jobs/${id}/trigger`);
    await filler.see({ [id]: `completed ${count}` });
  }
  const before = await filedCount(filler);
  await pawl.cancel(id);
  await until("bodies are filed", WAIT_MAX_MS, async () => (await filedCount(filler)) > before);
}

async function fillSettings({ pawl, note, pick, wrap }: Depot): Promise<void> {
  for (const version of [2, 1]) await pawl.setSchedules("system", [{ job: note, payload: "yearly", cron: "0 12 1 1 *" }], { version });
  await pawl.queue(":dock").pause({ reason: "repair" });
  const shared = { queue: ":dock", at: now.schedule_time, concurrencyKey: "ann", maxConcurrent: 1 };
  for (const [at, key] of ["d", "b", "c", "a"].entries()) await pawl.enqueue(at % 2 === 0 ? wrap : pick, key, { key, ...shared });
}

/** Runs a job on each of the past days, and gives up the history of the first. The node is stopped before and after. */
export async function fillPastDays(filler: Filler): Promise<void> {
  const { node } = filler;
  for (const [name, day] of Object.entries(PAST_DAYS)) {
    await node.start(Date.parse(`${day}T23:50:00Z`));
    await node.ask({ method: "POST", path: "/api/v1/cluster/clock/confirm" });
    await filler.send("POST", "/jobs", {
      job_id: `past-${name}`,
      job_type: "noop",
      schedule_time: `${day}T23:50:00Z`,
      payload: { data: padded(day) },
    });
    await filler.see({ [`past-${name}`]: "completed" });
    await node.end("SIGTERM");
  }
  rmSync(join(node.dataDir, "history", "0", PAST_DAYS.lost));
  await node.start(Date.parse(`${PAST_DAYS.late}T23:55:00Z`));
  await until("the history is given up", WAIT_MAX_MS, async () => {
    const { body } = await node.ask({ method: "POST", path: "/api/v1/cluster/bodies/give-up" });
    return "given_up_runs" in (body as object);
  });
  await node.end("SIGTERM");
}

export async function fillV6(filler: Filler, age: Age, version: number): Promise<void> {
  await filler.send("POST", "/cluster/space/free", { through: PAST_DAYS[age] });
  await using depot = await openDepot(filler.node, age, "written", supports(version, "oneSizeLimit") ? {} : { largeValues: true });
  await fillWorkflows(filler, depot);
  await fillOperations(filler, depot);
  await fillRemovals(depot);
  await fillFiled(filler, depot);
  await untilIdle(depot);
  await fillSettings(depot);
  for (const [at, rate] of ["60/1m", "1/1s"].entries()) {
    await filler.send("POST", "/jobs", { job_id: `${age}-rate-${at}`, job_type: "noop", ...later, concurrency_key: `${age}-rate`, rate });
  }
}
