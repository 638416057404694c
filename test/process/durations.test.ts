// Every real member gives the same durations, in the API, the metrics and the commands, also after a crash.

import assert from "node:assert/strict";
import { test } from "node:test";
import { realSystem } from "../../src/system.ts";
import { ranWith } from "../cli/helpers.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";

test("members agree on a type's durations, which are those of its runs", async (t) => {
  const { nodes, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  for (const ms of [300, 900, 10]) await client.jobs.submit({ job_id: `job-${ms}`, job_type: "noop", payload: { duration_ms: ms } });
  await until("all have completed", 30_000, async () => (await client.jobs.types())[0]?.completed_last_hour === 3);
  const crashed = nodes[0] as RealNode;
  await crashed.kill("SIGKILL");
  crashed.start();
  await crashed.ready();
  const runs = await Array.fromAsync(client.executions.list({ sort: "-duration", limit: 2 }));
  const all = runs.map(({ start_time: start, end_time: end }) => Date.parse(end ?? "") - Date.parse(start ?? ""));
  assert.deepEqual([all.length, all], [3, all.toSorted((a, b) => b - a)]);
  const [p95 = 0, median = 0] = all.map((ms) => Number(ms.toPrecision(2)));
  for (const { api } of nodes) {
    const pawl = async (line: string): Promise<string> =>
      (await ranWith(line.split(" "), { env: { PAWL_SERVER: api, PAWL_TOKEN: TOKEN }, system: realSystem })).stdout;
    assert.partialDeepStrictEqual(JSON.parse(await pawl("job types --json")), [{ median_duration_ms: median, p95_duration_ms: p95 }]);
    assert.match(await pawl("job types"), /MEDIAN 1H +P95 1H\nnoop .* [\d.]+ m?s +[\d.]+ m?s\n/);
    assert.match(await pawl("execution ls --sort -duration"), new RegExp(`TOOK.*\\n${runs[0]?.execution_id} .* m?s +[\\d.]+ m?s\\n`));
    const metrics = await (await fetch(`${api}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
    assert.ok(metrics.includes(`pawl_run_duration_median_seconds{job_type="noop"} ${median / 1_000}\n`));
    assert.ok(metrics.includes(`pawl_run_duration_p95_seconds{job_type="noop"} ${p95 / 1_000}\n`));
  }
});
