// Writes the data that is new in version 5, in namespaces of its own. Unfinished workflows wait until seen5.ts signals or cancels them.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { TOKEN, until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";
import type { Age } from "./fill2.ts";
import { WAIT_MAX_MS, later, type Filler } from "./filler.ts";

/** Like `openShop`. `hooks` has what this process's hooks were given. */
export async function openOffice(node: DatedNode, age: Age, phase: "written" | "opened") {
  const url = pathToFileURL(join(node.build, "dist/library/index.js")).href;
  const { connect, defineJob, defineWorkflow, GiveUp } = (await import(url)) as typeof import("pawl/jobs");
  const namespace = `${age}-office`;
  const hooks: unknown[] = [];
  const note = defineJob("note", { run: (text: string) => `${text} ${phase}` });
  const review = defineWorkflow("review", { run: (_: string, { waitFor }) => waitFor("verdict", { timeout: "3d" }) });
  const claim = defineWorkflow("claim", {
    async run(kind: string, { step, sleep, waitFor, call }): Promise<unknown> {
      const filed = await Promise.race([step("file", () => phase), sleep("deadline", "4d")]);
      const noted = await call("note", note, kind);
      if (kind === "parent") return { filed, noted, reviewed: await call("review", review, kind) };
      await step("check", () => (kind === "failing" && phase === "written" ? Promise.reject(new GiveUp("no receipt")) : phase));
      return { filed, noted, approved: await waitFor("approved", { timeout: "3d" }), paid: await waitFor("paid", { timeout: "3d" }) };
    },
    onFailure: (kind) => void hooks.push(kind),
    onCancel: (kind, { steps }) => void hooks.push([kind, steps]),
  });
  const pawl = connect({ servers: node.api, token: TOKEN, namespace });
  const working = pawl.work([note, review, claim], { name: `${namespace}-${phase}` });
  const close = async (): Promise<void> => void (await Promise.all([pawl.close(), working]));
  return { pawl, namespace, hooks, note, review, claim, [Symbol.asyncDispose]: close };
}

export type Office = Awaited<ReturnType<typeof openOffice>>;

async function fillWorkflows({ pawl, hooks, claim, review }: Office): Promise<void> {
  for (const kind of ["waiting", "failing", "doomed", "parent"]) {
    const { id } = await pawl.enqueue(claim, kind, { key: kind });
    if (kind !== "parent") await pawl.signal(claim, kind, "paid", "early", { id: "once" });
    await until(`${id} rests`, WAIT_MAX_MS, async () => {
      const { done, waits = [] } = await pawl.status(id);
      return done || waits.some(({ name }) => name === "approved" || name === "review");
    });
  }
  await until("the hook has run", WAIT_MAX_MS, () => hooks.length > 0);
  await until("the child waits", WAIT_MAX_MS, async () => (await pawl.jobs(review).counts()).sleeping === 1);
}

async function fillFinished({ pawl, note }: Office): Promise<void> {
  for (const key of ["labelled", "kept", "erased"]) {
    const keep = key === "kept" && { keep: { completed: "1d" } };
    await (await pawl.enqueue(note, key.repeat(100), { key, labels: { customer: key }, ...keep })).result();
  }
  await pawl.erase(note, "erased");
}

async function fillSettings(filler: Filler, { pawl, namespace, note }: Office): Promise<void> {
  const queue = `${namespace}:mail`;
  await pawl.queue(queue).set({ concurrency: 3, rate: "100/1m", fair: true });
  await pawl.queue(queue).pause({ reason: "repair" });
  await pawl.setSchedules("system", [{ job: note, payload: "yearly", cron: "0 12 1 1 *" }], { version: 2 });
  await filler.send("PUT", `/namespaces/${namespace}`, { keep: { failed: "P20D" } });
  const job = { job_type: "noop", namespace, ...later };
  const limited = { queue, concurrency_key: "ann", rate: "5/1d", burst: 2 };
  const safeguards = { lost_if_evicted: true, give_up_on_timeout: true, misfire: { policy: "fire_once_within", within: "PT2M" } };
  await filler.send("POST", "/jobs", { ...job, job_id: `${namespace}-limited`, ...limited, ...safeguards });
  await filler.send("POST", "/jobs?if_exists=keep&hold=true", { ...job, job_id: `${namespace}-held` });
}

export async function fillV5(filler: Filler, age: Age): Promise<void> {
  await using office = await openOffice(filler.node, age, "written");
  await fillWorkflows(office);
  await fillFinished(office);
  await fillSettings(filler, office);
}
