// One finished job of every kind, each with marks in all that it stores, like "mark-child-result".

import assert from "node:assert/strict";
import { connect, defineJob, defineWorkflow, type JobHandle } from "../../src/library/index.ts";
import { listed } from "../support/listed.ts";
import { TOKEN, until, type RealCluster } from "../support/processes.ts";

export const MARK = /mark-[a-z]+-(?:payload|result|output|error|step|signal)/g;

const completing = ["plain", "batched", "recurring", "item", "summary", "child", "workflow", "replaced", "large"];
export const marks: readonly string[] = [
  ...completing.flatMap((kind) => ["payload", "result", "output"].map((part) => `${kind}-${part}`)),
  ..."workflow-step workflow-signal dead-payload dead-step dead-signal dead-output dead-error hook-output edited-payload".split(" "),
].map((name) => `mark-${name}`);

type Payload = { readonly text: string };
const of = (kind: string): Payload => ({ text: `mark-${kind}-payload` });
const mark = ({ text }: Payload, part: string): string => text.replace("payload", part);

function run(payload: Payload, ctx: { log(line: string): void }): string {
  ctx.log(mark(payload, "output"));
  return mark(payload, "result");
}

const simple = defineJob("simple", { run });
const summary = defineJob("summary", { run });
const large = defineJob("large", { run: (payload: Payload, ctx) => run(payload, ctx).padEnd(200_000) });
const flow = defineWorkflow("flow", {
  retry: { attempts: 1 },
  async run(payload: Payload, ctx) {
    await ctx.step("look", () => (run(payload, ctx), mark(payload, "step")));
    await ctx.waitFor("go", { timeout: "1h" });
    if (payload.text.includes("dead")) await ctx.step("fail", () => assert.fail(mark(payload, "error")), { retry: { attempts: 1 } });
    await ctx.call("child", simple, of("child"), { labels: { user: "nobody" } });
    return mark(payload, "result");
  },
  onFailure: (_payload, ctx) => void run(of("hook"), ctx),
});

/** All but the child get the label user=42. Every eighth job of the batch stays unfinished, and has no mark. */
export async function finishEveryKind({ client, nodes }: RealCluster): Promise<Record<string, JobHandle>> {
  await using pawl = connect({ servers: nodes.map(({ api }) => api), token: TOKEN });
  void pawl.work([simple, summary, large, flow]);
  await until("the worker is known", 60_000, async () => (await client.nodes.list()).length > nodes.length);
  const labels = { user: "42" };
  const own = { job_type: "simple", keep_result: true, labels };
  const batch = Array.from({ length: 64 }, (_, at) =>
    at % 8 === 0
      ? { job_id: `batch-${at}`, job_type: "noop", schedule_time: "2096-01-01T00:00:00Z", payload: { data: at } }
      : { job_id: `batch-${at}`, ...own, schedule_time: new Date().toISOString(), payload: of("batched") },
  );
  for await (const { errors } of client.jobs.import(batch)) assert.deepEqual(errors, []);
  await client.jobs.submit({ job_id: "recurring", ...own, payload: of("recurring"), schedule: { every: "PT1S", max_executions: 2 } });
  await pawl.set(simple, of("edited"), { key: "k", labels, in: "1h" });
  for (let round = 0; round < 2; round++) await (await pawl.set(simple, of("replaced"), { key: "k" })).result();
  // oxlint-disable-next-line unicorn/no-thenable -- the option has this name
  const list = { key: "g", labels, in: "1s", then: summary, thenPayload: of("summary") };
  const group = await pawl.enqueueMany(simple, [of("item"), of("item")], list);
  const handles = {
    plain: await pawl.enqueue(simple, of("plain"), { labels }),
    large: await pawl.enqueue(large, of("large"), { labels }),
    workflow: await pawl.enqueue(flow, of("workflow"), { key: "workflow", labels }),
    item: group.items[1] as JobHandle,
    summary: group.summary,
  };
  await pawl.enqueue(flow, of("dead"), { key: "dead", labels });
  for (const key of ["workflow", "dead"]) await pawl.signal(flow, key, "go", `mark-${key}-signal`);
  await until("all have finished", 60_000, async () => {
    const jobs = (await listed(client.jobs, {})).filter(({ job_id: id }) => !id.startsWith("alert-"));
    const isOver = jobs.every(({ status, job_type: type }) => type === "noop" || status === "completed" || status === "failed");
    return isOver && jobs.some(({ job_id: id }) => id.includes("~onFailure"));
  });
  return handles;
}
