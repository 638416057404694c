// Writes the data that is new in version 7, in namespaces of its own. Unfinished work waits until seen7.ts signals, wakes or releases it.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { supports } from "../../src/base/state-versions.ts";
import { TOKEN, freePorts, until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import { add, returning, type Age } from "./fill2.ts";
import { BACKUPS, scheduleBackups, takeBackup } from "./fill4.ts";
import { PAST_DAYS } from "./fill6.ts";
import { WAIT_MAX_MS, later, now, type Filler } from "./filler.ts";
import type { Row } from "./seen.ts";

/** Apart from the whole backup, so that both kinds are restored. */
export const INCREMENTAL = join(BACKUPS, "incremental");
/** Only a node with these tags can take the parked runs. Any other leaves them parked, so a test can read them as they were stored. */
export const gateway = { PAWL_WORKER_TAGS: "eu,gateway" };
/** Too large for a step without `largeValues`. */
const LARGE = "x".repeat(70_000);
const days = { timeout: "3d" };

/** Like `openDepot`. `turns` has the starts and ends of the hooks of `sale`, whose `onFailure` runs until `letGo` is called. */
export async function openYard(node: DatedNode, age: Age, phase: "written" | "opened") {
  const url = pathToFileURL(join(node.build, "dist/library/index.js")).href;
  const { connect, defineJob, defineWorkflow, GiveUp, Retry } = (await import(url)) as typeof import("pawl/jobs");
  const namespace = `${age}-yard`;
  const turns: string[] = [];
  let letGo = (): void => undefined;
  const isLetGo = new Promise<void>((resolve) => (letGo = resolve));
  const fail: (text: string) => Promise<void> = () => Promise.reject(new GiveUp("broken"));
  async function takeTurn(name: string): Promise<void> {
    turns.push(`${name} starts`);
    if (name === "onFailure") await isLetGo;
    turns.push(`${name} ends`);
    if (phase === "written") throw new Retry({ after: "3d", count: false });
  }
  const crate = defineJob("crate", { run: fail });
  const order = defineJob("order", { run: fail });
  const pallet = defineWorkflow("pallet", { run: (text: string, { call }) => call("crate", crate, text) });
  const sale = defineWorkflow("sale", { run: fail, onFailure: () => takeTurn("onFailure"), onCancel: () => takeTurn("onCancel") });
  // The definition has no `largeValues`, so these steps fit only if the job got it later.
  const survey = defineWorkflow("survey", {
    async run(kind: string, { step, waitFor }) {
      const first = await step("first", () => (kind === "redriven" ? phase + LARGE : phase));
      await waitFor("go", days);
      return [first, await step("second", () => phase + LARGE)].map((text) => `${text.slice(0, 10)} ${text.length}`);
    },
  });
  const pawl = connect({ servers: node.api, token: TOKEN, namespace });
  const jobs = { crate, order, pallet, sale, survey };
  const working = pawl.work(Object.values(jobs), { name: `${namespace}-${phase}` });
  async function close(): Promise<void> {
    letGo();
    await Promise.all([pawl.close(), working]);
  }
  return { ...jobs, pawl, age, phase, namespace, turns, letGo, [Symbol.asyncDispose]: close };
}

export type Yard = Awaited<ReturnType<typeof openYard>>;

/** Fails a child and a job of another type, which the alert leaves out, and then a job that it reports. */
export async function failCrates(filler: Filler, { pawl, phase, pallet, crate }: Yard): Promise<void> {
  await filler.see({ [(await pawl.enqueue(pallet, phase, { key: phase })).id]: "failed" });
  await filler.see({ [(await pawl.enqueue(crate, phase, { key: phase })).id]: "failed" });
}

export async function hookOf(filler: Filler, { namespace }: Yard, name: "Failure" | "Cancel"): Promise<string> {
  // On a busy machine, the first page can end before the hook.
  const hook = await until(`the on${name} hook is listed`, WAIT_MAX_MS, async () => {
    const found = await filler.send<readonly Row[]>("GET", `/jobs?prefix=${namespace}:sale:refunded`);
    return found.find((job) => String(job["job_id"]).includes(`~on${name}.`));
  });
  return String(hook["job_id"]);
}

/** Makes `onCancel` due while `onFailure` runs, and lets that end once the other waits for it, or has wrongly started. */
export async function contendHooks(filler: Filler, yard: Yard, makeDue: () => Promise<unknown>): Promise<void> {
  const { turns } = yard;
  await until("onFailure runs", WAIT_MAX_MS, () => turns.length > 0);
  await makeDue();
  const id = await hookOf(filler, yard, "Cancel");
  await until("onCancel waits", WAIT_MAX_MS, async () => {
    return turns.length > 1 || JSON.stringify(await filler.send("GET", `/jobs/${id}/why`)).includes("other hook");
  });
  yard.letGo();
  await until("both hooks have run", WAIT_MAX_MS, () => turns.length === 4);
}

/** Leaves both hooks of one job waiting for a retry. */
async function fillHooks(filler: Filler, yard: Yard): Promise<void> {
  const { pawl, sale } = yard;
  await pawl.enqueue(sale, "refunded", { key: "refunded" });
  await contendHooks(filler, yard, () => pawl.cancel(sale, "refunded", { final: true }));
  for (const name of ["Failure", "Cancel"] as const) await filler.see({ [await hookOf(filler, yard, name)]: "retrying" });
}

async function fillAlert(filler: Filler, yard: Yard): Promise<void> {
  const { age, namespace } = yard;
  const alert = { on: ["failed"], at_most_every: "PT10S", match: { namespace, job_type: "crate", skip_children: true } };
  await add(filler, age, { filtered: { alert, ...returning('echo "$PAWL_EVENTS"'), queue: `${age}-filtered` } });
  await filler.send("POST", `/queues/${age}-filtered/pause`, { reason: "so that the events add up" });
  await failCrates(filler, yard);
}

async function fillFinal(filler: Filler, { pawl, order }: Yard): Promise<void> {
  await pawl.enqueue(order, "scheduled", { key: "scheduled", at: later.schedule_time });
  await filler.see({ [(await pawl.enqueue(order, "failed", { key: "failed" })).id]: "failed" });
  assert.equal((await pawl.jobs(order).cancel({ final: true })).changed, 2);
}

async function fillLargeValues(filler: Filler, { pawl, namespace, survey }: Yard, version: number): Promise<void> {
  const [updated, redriven] = [`${namespace}:survey:updated`, `${namespace}:survey:redriven`];
  for (const key of ["updated", "redriven"]) await pawl.enqueue(survey, key, { key });
  const needsSetting = !supports(version, "oneSizeLimit");
  if (needsSetting) {
    await filler.see({ [redriven]: "failed" });
    await pawl.jobs(survey).redrive({ steps: "resume", ...({ largeValues: true } as object) });
  }
  for (const id of [updated, redriven]) {
    await until(`${id} rests`, WAIT_MAX_MS, async () => (await pawl.status(id)).waits?.some(({ name }) => name === "go") === true);
  }
  if (needsSetting) await filler.send("PUT", `/jobs/${updated}`, { large_values: true });
}

/** The header of a copy of the call that pauses the job `AGE-copied`. */
export function copyOfPause(age: Age, number: number): Readonly<Record<string, string>> {
  return { "pawl-call": `${age}-0123456789abcdef.${number}` };
}

/** Only the second copy of the pause arrives. seen7.ts sends the first, which would undo the resume. */
async function fillCopies(filler: Filler, age: Age): Promise<void> {
  await add(filler, age, { copied: later });
  await filler.send("POST", `/jobs/${age}-copied/pause`, undefined, copyOfPause(age, 1));
  await filler.send("POST", `/jobs/${age}-copied/resume`);
}

export async function isParked(filler: Filler, id: string): Promise<boolean> {
  return JSON.stringify(await filler.send("GET", `/jobs/${id}/why`)).includes("which is unreachable, until");
}

async function fillParked(filler: Filler, age: Age): Promise<void> {
  const [port] = await freePorts(1);
  const request = { job_type: "http", payload: { url: `http://127.0.0.1:${port}/` }, placement: { tags: ["gateway"] } };
  await add(filler, age, { parked: { ...request, ...now, wait_for_target: "P7D", retry: { max_attempts: 2, initial_delay: "PT0.1S" } } });
  // The restarts have released the early run, which must be parked again.
  for (const id of new Set(["early-parked", `${age}-parked`])) {
    await until(`${id} is parked`, WAIT_MAX_MS, () => isParked(filler, id));
  }
}

/** A rate this fast has slack. */
async function fillRate(filler: Filler, age: Age): Promise<void> {
  const fast = { ...now, concurrency_key: `${age}-fast`, rate: "200/1s", burst: 1 };
  await add(filler, age, { "fast-0": fast, "fast-1": fast, "fast-2": { ...fast, ...later } });
  await filler.see({ [`${age}-fast-0`]: "completed", [`${age}-fast-1`]: "completed" });
}

/** Deletes a job on the last of the past days. Its body moves in the next round of filing, for which fill6.ts waits. */
export async function fillMoved(filler: Filler): Promise<void> {
  const job = { job_id: "past-moved", job_type: "noop", schedule: { cron: "0 12 1 1 *" }, payload: { data: "moved".padEnd(100, ".") } };
  await filler.node.start(Date.parse(`${PAST_DAYS.late}T23:57:00Z`));
  await filler.send("POST", "/jobs", job);
  await filler.send("DELETE", `/jobs/${job.job_id}`);
  await filler.node.end("SIGTERM");
}

export async function fillV7(filler: Filler, age: Age, version: number): Promise<void> {
  {
    await using yard = await openYard(filler.node, age, "written");
    await fillAlert(filler, yard);
    await fillHooks(filler, yard);
    await fillFinal(filler, yard);
    await fillLargeValues(filler, yard, version);
  }
  await fillCopies(filler, age);
  await fillRate(filler, age);
  await fillParked(filler, age);
  // The last of the past days has closed segments to share, until fill6.ts drops them.
  if (age === "late") await takeBackup(filler, 3, INCREMENTAL, { incremental: true });
}

/** The whole backups of fill4.ts replace the schedule, so this comes after them. */
export async function scheduleIncremental(filler: Filler): Promise<void> {
  await scheduleBackups(filler, 3, INCREMENTAL, { incremental: true });
}
