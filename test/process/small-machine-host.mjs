// The program that small-machine.test.ts embeds a node in. It is JavaScript, because stripping types would take memory too.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as wait } from "node:timers/promises";
import { createNode } from "../../dist/index.js";

const target = createServer((_request, response) => response.end()).listen(9001, "127.0.0.1");
await once(target, "listening");
const names = 'node.id = "gate-1"\ncluster.name = "gate-1"\n';
writeFileSync("host.toml", `${names}shell.enabled = true\nhttp.allow_addresses = ["127.0.0.1/32"]\n`, { mode: 0o600 });
const node = await createNode({ dataDir: "embedded", configFile: "host.toml", handlers: { greet: async () => "hello" } });

const payloads = { shell: { command: "uname" }, http: { url: "http://127.0.0.1:9001/" }, greet: {} };
const outcomes = {};
for (const [type, payload] of Object.entries(payloads)) {
  await node.client.jobs.submit({ job_id: type, job_type: type, payload, schedule_time: new Date().toISOString() });
  while (outcomes[type] === undefined) {
    await wait(250);
    for await (const { job_id: id, status, error } of node.client.executions.list()) {
      if (error || status === "completed") outcomes[id] = error ?? status;
    }
  }
}
const spawned = execFileSync("uname", { encoding: "utf8" }).trim();
process.stdout.write(JSON.stringify({ outcomes, spawned, mappings: readFileSync("/proc/self/smaps", "utf8") }));
await node.stop();
target.close();
