// An application in the namespace "shop", and jobs whose calls it records, to show that a change to the cluster loses and repeats no run.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { busyboxImage, pawlImage } from "../engines.ts";
import { requesting, type Reader, type Values } from "./chart-page.ts";

/** An HTTP server that records each request in a ledger file. The query says how many seconds it takes to respond. */
const LEDGER = `mkdir -p /www/cgi-bin; cat > /www/cgi-bin/run <<'END'
#!/bin/sh
echo "$HTTP_PAWL_JOB_ID $HTTP_PAWL_SCHEDULED_AT $HTTP_PAWL_ATTEMPT $HTTP_PAWL_EXECUTION_ID $(date +%s)" >> /www/ledger
sleep "$QUERY_STRING"
printf 'Content-Length: 0\\r\\n\\r\\n'
END
chmod +x /www/cgi-bin/run; exec httpd -f -p 8080 -h /www`;

/**
 * Values for members and workers that can call the ledger. A new `version` restarts them, as a new image would. They get more CPU than in
 * the other tests, because a node loses its runs if it is starved for longer than its lease.
 */
export function loadValues(version: number): Values & { readonly workers: Values } {
  const worker = { replicas: 1, graceSeconds: 90, env: { PAWL_WORKER_HTTP_ALLOW_ADDRESSES: "10.0.0.0/8", VERSION: version } };
  return {
    ...requesting("200m"),
    env: { PAWL_HTTP_ALLOW_ADDRESSES: "10.0.0.0/8", VERSION: version },
    workers: { ...worker, ...requesting("150m"), enabled: true },
    podWorkers: { ...worker, ...requesting("50m") },
  };
}

async function startInShop(reader: Reader, name: string, container: object): Promise<void> {
  const containers = [{ name, volumeMounts: [{ name: "pawl", mountPath: "/pawl" }], ...container }];
  const volumes = [{ name: "pawl", secret: { secretName: "pawl" } }];
  const spec = { restartPolicy: "OnFailure", terminationGracePeriodSeconds: 1, containers, volumes };
  await reader.sh("kubectl -n shop create -f -", JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec }));
}

export async function connectFromShop(reader: Reader): Promise<void> {
  await reader.sh(`kubectl create namespace ${reader.namespace}-shop`);
  await reader.follow("Connect");
  await reader.expect("kubectl -n shop get serviceaccount default", /default/);
  const connection = `--server https://pawl-api.${reader.namespace}.svc:7500 --token-file /pawl/token --ca-file /pawl/ca.pem`;
  const args = `job add --id order --namespace shop --type noop --every 1h ${connection}`.split(" ");
  await startInShop(reader, "client", { image: pawlImage.value, args });
  await reader.expect("kubectl -n shop logs client", /order/);
  assert.match(await reader.pawl("job ls"), /order/);
}

/** Adds a job for each of `seconds`, which is due every second and takes that long. Returns a function that checks the ledger. */
export async function startLedger(t: TestContext, reader: Reader, seconds: readonly number[]): Promise<() => Promise<number>> {
  const readinessProbe = { tcpSocket: { port: 8080 }, periodSeconds: 1 };
  // Reserve CPU for the ledger pod. Otherwise it is starved on a busy Kubernetes node, and calls to it time out. Pawl would then retry
  // those calls, and the retries would look like duplicate runs.
  const resources = { requests: { cpu: "250m" } };
  await startInShop(reader, "ledger", { image: busyboxImage.value, command: ["sh", "-c", LEDGER], readinessProbe, resources });
  await reader.expect("kubectl -n shop get pod ledger", /1\/1/);
  const url = `http://${await reader.sh("kubectl -n shop get pod ledger -o 'jsonpath={.status.podIP}'")}:8080/cgi-bin/run`;
  const ids = seconds.map((_, at) => `load-${at}`);
  for (const [at, id] of ids.entries()) {
    await reader.pawl(`job add --id ${id} --every 1s --overlap allow --misfire fire_all --timeout 5m --url '${url}?${seconds[at]}'`);
  }
  const fromMs = Date.now();
  return () => checkLedger(t, reader, ids, fromMs);
}

/** Checks that each job called the ledger exactly once for every second from `fromMs` until now. Returns a bound on the latest start. */
async function checkLedger(t: TestContext, reader: Reader, ids: readonly string[], fromMs: number): Promise<number> {
  const to = new Date().toISOString();
  const first = Math.ceil(fromMs / 1000) + 1;
  const seconds = Array.from({ length: Math.ceil(Date.now() / 1000) - first }, (_, at) => first + at);
  const due = ids.flatMap((id) => seconds.map((second) => `${id} ${new Date(second * 1000).toISOString().slice(0, 19)}`));
  await reader.expect("kubectl -n shop exec ledger -- cat /www/ledger", (text) => due.every((each) => text.includes(each)));
  // Wait for all runs in this period to end, because an unfinished run could still make a duplicate call.
  const list = `kubectl -n pawl exec pawl-0 -- pawl execution ls --json --type http --to ${to}`;
  for (const status of ["running", "queued"]) await reader.expect(`${list} --status ${status}`, (text) => !text.includes("job_id"));
  const lines = (await reader.sh("kubectl -n shop exec ledger -- cat /www/ledger")).split("\n");
  const byRun = Map.groupBy(lines, (line) => line.split(" ", 2).join(" "));
  const repeated = [...byRun.values()].filter((calls) => calls.length > 1).flat();
  if (repeated.length > 0) {
    const attempts = await reader.pawl(`execution get ${repeated[0]?.split(" ")[3]}`).catch(String);
    assert.fail(`repeated runs, as job, due time, attempt and run:\n${repeated.join("\n")}\n${attempts}`);
  }
  const lateMs = Math.max(
    ...lines.map((line) => line.split(" ")).map(([, due = "", , , at]) => 1_000 * (Number(at) + 1) - Date.parse(due)),
  );
  t.diagnostic(`${lines.length} runs, each exactly once, and less than ${lateMs} ms late`);
  return lateMs;
}
