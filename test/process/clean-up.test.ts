// Cleans up after an outage with the command line, on a real node that is killed along the way.

import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, defineJob, type JobContext } from "../../src/library/index.ts";
import { ranWith } from "../cli/helpers.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";

test("retry now, redrive, set aside, and act on groups, each with one command", async (t) => {
  const { nodes, client } = await layOut(t, ["node-a"]);
  const [node] = nodes;
  assert.ok(node);
  node.start();
  await node.ready();
  const tokenFor = async (grant: string): Promise<string> =>
    (await client.tokens.add({ name: grant.replace("@", "-"), grants: [grant] })).token ?? "";
  const [owner, viewer, stranger] = [await tokenFor("submitter@shop"), await tokenFor("viewer@shop"), await tokenFor("admin@other")];
  const pawl = async (line: string, token = owner): Promise<string> => {
    const { stdout, stderr } = await ranWith(line.split(" "), { env: { PAWL_SERVER: node.api, PAWL_TOKEN: token } });
    return stdout + stderr;
  };
  let isDown = true;
  const resize = defineJob("resize", {
    retry: { attempts: 2, delay: "1h" },
    run: (size: number) => (isDown ? Promise.reject(new Error(size > 2 ? "too big" : "down")) : size),
  });
  const publish = defineJob("publish", {
    run: (_: { key: string }, { upstream }: JobContext<typeof resize>) => upstream.map((item) => item.result ?? item.status).join(),
  });
  await using jobs = connect({ servers: [node.api], token: TOKEN, namespace: "shop" });
  const stop = new AbortController();
  const working = jobs.work([resize, publish], { signal: stop.signal });
  const { summary } = await jobs.enqueueMany(resize, [1, 2, 3, 4], { key: "a", then: publish });
  await jobs.enqueueMany(resize, [1, 2, 3], { key: "b", then: publish, in: "1d" });
  await until("every item waits to retry", 10_000, async () => /4 retrying/.test(await pawl("group get resize a")));

  assert.equal(await pawl("job trigger --status retrying --dry-run"), "0 jobs would be triggered\n");
  assert.equal(await pawl("job wake --all", stranger), "woken 0 jobs\n");
  assert.equal(await pawl("job wake --type resize"), "woken 4 jobs\n");
  assert.equal(await summary.result(), "failed,failed,failed,failed");
  assert.match(await pawl("job rm --type resize --status failed"), /dead-letter aside --type resize/);
  assert.match(await pawl("dead-letter aside --all --error big --reason known --dry-run"), /2 dead letters would be set aside/);
  assert.equal(await pawl("dead-letter aside --all --error big --reason known"), "set aside 2\n");
  isDown = false;
  assert.equal(await pawl("dead-letter redrive --all --type resize"), "redriven 2\n");
  assert.equal(await pawl("group summarize resize a"), `summarizing ${summary.id}\n`);
  assert.equal(await summary.result(), "1,2,failed,failed");
  stop.abort();
  await working;

  assert.equal(await pawl("job rm shop:resize:b:0"), "deleted shop:resize:b:0\n");
  assert.match(await pawl("job trigger shop:resize:b:1"), /an extra run of a one-off job/);
  await node.kill("SIGKILL");
  node.start();
  await node.ready();
  for (const verb of ["cancel", "summarize"]) {
    assert.match(await pawl(`group ${verb} resize b`, viewer), /lacks jobs:/);
    assert.match(await pawl(`group ${verb} resize b --namespace shop`, stranger), /there is no group/);
  }
  assert.equal(await pawl("group cancel resize b"), "cancelled 3 jobs\n");
  assert.match(await pawl("group get resize b --summary-type publish"), /3 items, 3 cancelled; summary: cancelled/);
  const audit = await pawl("audit ls --book work --json", TOKEN);
  for (const action of ["jobs.wake", "job.put_aside", "job.summarize", "job.cancel"]) assert.ok(audit.includes(`"${action}"`), audit);
});
