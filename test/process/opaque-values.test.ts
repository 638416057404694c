// Any JSON arrives unchanged, on each path from a caller to a handler and back. Calls go to a follower, which forwards them.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { createClient, createWorker } from "../../src/index.ts";
import { connect, defineJob, toHandlers, type JobContext } from "../../src/library/index.ts";
import { MANY_KEYS, ODD_VALUES } from "../support/odd-json.ts";
import { TOKEN, layOut, ran, until } from "../support/processes.ts";

const timeout = "2m";
const values = ODD_VALUES.map((text) => JSON.parse(text) as unknown);
const retry = { attempts: 2, delay: "1ms" } as const;

/** Passes its payload through a checkpoint and a step, and returns it from the second attempt. */
async function relay(payload: unknown, ctx: JobContext): Promise<unknown> {
  const stored = await ctx.step("keep", () => payload);
  ctx.save(payload);
  assert.equal(JSON.stringify(ctx.checkpoint), JSON.stringify(payload));
  return stored;
}

const taken = defineJob("taken", { retry, run: relay });
const hosted = defineJob("hosted", { retry, run: relay });
const rows = defineJob("rows", { run: (payload: unknown) => JSON.stringify(payload) === MANY_KEYS });
const summary = defineJob("summary", {
  run: (_: unknown, { upstream }: JobContext) => upstream.map(({ result }) => JSON.stringify(result)),
});

test("payloads, steps, checkpoints and results are opaque", async (t) => {
  const { nodes, folder, client: anyNode } = await layOut(t, ["a", "b"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const leader = await until("a leader is known", 20_000, async () => (await anyNode.cluster.status()).leader_id ?? undefined);
  const options = { servers: nodes.filter(({ id }) => id !== leader).map(({ api }) => api), token: TOKEN };
  await using pawl = connect({ ...options, namespace: "default", logger: { warn: () => undefined } });
  void pawl.work([taken, rows, summary]);
  const worker = await createWorker({ ...options, handlers: toHandlers([hosted]) });
  await using _ = { [Symbol.asyncDispose]: async () => void (await worker.stop()) };
  const resultOf = async (id: string): Promise<string> => JSON.stringify(await pawl.result(id, { timeout }));
  const each = async (send: (value: unknown, key: number) => Promise<{ readonly id: string }>): Promise<void> =>
    assert.deepEqual(await Promise.all(values.map(async (value, key) => resultOf((await send(value, key)).id))), ODD_VALUES);

  for (const job of [taken, hosted]) {
    await each((value) => pawl.enqueue(job, value));
    await each((value, key) => pawl.set(job, value, { key }));
    // oxlint-disable-next-line unicorn/no-thenable
    const group = await pawl.enqueueMany(job, values, { key: job.type, then: summary });
    assert.deepEqual(await group.summary.result({ timeout }), ODD_VALUES);
  }
  assert.equal(await resultOf((await pawl.enqueue(rows, JSON.parse(MANY_KEYS))).id), "true");

  using database = new DatabaseSync(":memory:");
  database.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY AUTOINCREMENT, job_id TEXT NOT NULL, job TEXT NOT NULL, error TEXT)");
  const written = await Promise.all(values.map((value) => pawl.outbox(database).enqueue(taken, value)));
  await pawl.sendOutbox(database, { once: true });
  assert.deepEqual(await Promise.all(written.map(({ id }) => resultOf(id))), ODD_VALUES);

  const client = createClient(options);
  t.after(() => client.close());
  for (const [at, payload] of values.entries()) {
    await client.jobs.submit({ job_id: `odd-${at}`, job_type: "taken", schedule: { cron: "0 0 29 2 *" }, payload: values.at(at - 1) });
    await client.jobs.update(`odd-${at}`, { payload });
  }
  await assert.rejects(client.jobs.update("odd-0", { job_type: "noop" }), /this name is not allowed/);

  const cli = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await ran([...words, "--server", options.servers.join(), "--token-file", join(folder, "admin.token")]);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };
  await cli("job", "update", "odd-0", "--payload", ODD_VALUES[0] ?? "");
  const file = join(folder, "jobs.yaml");
  writeFileSync(file, (await cli("job", "export")).replaceAll("odd-", "copy-").replaceAll(/^\{/gm, "- {"));
  await cli("apply", file, "--name", "copies", "--yes");
  const copies = await Promise.all(values.map((_value, at) => client.jobs.get(`copy-${at}`)));
  assert.deepEqual(
    copies.map(({ payload }) => JSON.stringify(payload)),
    ODD_VALUES,
  );
});
