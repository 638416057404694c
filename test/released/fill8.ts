// Writes the data that is new in version 8, in namespaces of its own. Unfinished work waits until seen8.ts wakes, signals or resumes it.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { TOKEN, until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import { add, type Age } from "./fill2.ts";
import { WAIT_MAX_MS, later, now, type Filler } from "./filler.ts";

const days = { timeout: "3d" };
/** The first event is a few hours away, so its run is due at once. */
export const series = { rrule: ["DTSTART:20261025T120000", "RRULE:FREQ=WEEKLY;COUNT=3", "EXDATE:20261101T120000"], timezone: "Asia/Tokyo" };

/** Like `openYard`. */
export async function openDock(node: DatedNode, age: Age, phase: "written" | "opened") {
  const url = pathToFileURL(join(node.build, "dist/library/index.js")).href;
  const { connect, defineJob, defineWorkflow, GiveUp } = (await import(url)) as typeof import("pawl/jobs");
  const namespace = `${age}-dock`;
  const calls: string[] = [];
  function failIfWritten(): void {
    if (phase === "written") throw new GiveUp("broken");
  }
  const invoice = defineJob("invoice", { run: (_: string, { executionId }) => (failIfWritten(), executionId) });
  const turn = defineJob("turn", {
    retry: { attempts: 2, delay: "6h", maxDelay: "6h" },
    run(name: string, { attempt }) {
      calls.push(`${name} ${attempt}`);
      if (name === "first" && phase === "written") throw new Error("not yet");
    },
  });
  const berth = defineJob("berth", {
    async run(_: string, { step, sleep }) {
      const first = await step("first", () => phase);
      await sleep("rest", "3d");
      return [first, await step("second", () => phase)];
    },
  });
  const crane = defineWorkflow("crane", { run: (_: string, { waitFor }) => waitFor("go", days) });
  const ship = defineWorkflow("ship", {
    onFailure: () => void calls.push("onFailure"),
    run: (text: string, { call, step }) => Promise.all([call("load", crane, text), step("clear", () => (failIfWritten(), phase))]),
  });
  const pawl = connect({ servers: node.api, token: TOKEN, namespace });
  const jobs = { invoice, turn, berth, crane, ship };
  const working = pawl.work(Object.values(jobs), { name: `${namespace}-${phase}` });
  return { ...jobs, pawl, namespace, calls, [Symbol.asyncDispose]: async () => void (await Promise.all([pawl.close(), working])) };
}

export type Dock = Awaited<ReturnType<typeof openDock>>;

/** A run that has failed on a node, and keeps its place in its key's order. */
async function fillOrder(filler: Filler, { pawl, turn }: Dock): Promise<void> {
  await filler.see({ [(await pawl.enqueue(turn, "first", { key: "first", concurrencyKey: "quay" })).id]: "retrying" });
  await pawl.enqueue(turn, "second", { key: "second", concurrencyKey: "quay" });
}

/** A job that has become a workflow, one that keeps its key although it was cancelled, and a failure that holds a child. */
async function fillWorkflows(filler: Filler, { pawl, calls, berth, ship }: Dock): Promise<void> {
  for (const key of ["asleep", "cancelled"]) await filler.see({ [(await pawl.enqueue(berth, key, { key })).id]: "sleeping" });
  await pawl.cancel(berth, "cancelled");
  await pawl.enqueue(ship, "held", { key: "held" });
  await until("the hook has run", WAIT_MAX_MS, () => calls.includes("onFailure"));
}

async function fillDefinitions(filler: Filler, age: Age): Promise<void> {
  await filler.send("PUT", `/secrets/${age}-address`, { value: "https://example.org/hook" });
  await add(filler, age, {
    series: { schedule: { ...series, before: "P1D" }, expires: "PT10M" },
    expired: { ...now, expires: "PT1M" },
    addressed: { ...later, job_type: "http", payload: { url: { $secret: `${age}-address` } } },
  });
  await filler.see({ [`${age}-series`]: "completed", [`${age}-expired`]: "missed" });
}

export async function fillV8(filler: Filler, age: Age): Promise<void> {
  {
    await using dock = await openDock(filler.node, age, "written");
    const { pawl, invoice, turn } = dock;
    await fillOrder(filler, dock);
    await fillWorkflows(filler, dock);
    for (const name of ["draft", "final"]) await pawl.set(turn, name, { key: "revised", at: later.schedule_time });
    await filler.see({ [(await pawl.enqueue(invoice, "continued", { key: "continued" })).id]: "failed" });
  }
  // Without a worker, the redrive waits.
  await filler.send("POST", `/dead-letters/${age}-dock:invoice:continued/redrive`, {});
  await fillDefinitions(filler, age);
}
