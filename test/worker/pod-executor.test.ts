// Tests the pod executor against a scripted API server, to cover timings that can't be reproduced on demand with real Kubernetes.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { pino } from "pino";
import { realSystem, type System } from "../../src/system.ts";
import type { EndedTokens, Executor, PodHost, RunContext, RunOutcome } from "../../src/worker/executor.ts";
import { KubernetesClient } from "../../src/kubernetes/client.ts";
import { fromKubeconfig, inCluster } from "../../src/kubernetes/credentials.ts";
import { podExecutor } from "../../src/worker/kubernetes/executor.ts";
import { marks } from "../../src/worker/kubernetes/pod.ts";
import { ranWith } from "../cli/helpers.ts";
import { temporaryFolder } from "../support/processes.ts";

type Script = Readonly<Record<string, (response: ServerResponse) => unknown>>;

const hurried: System = { ...realSystem, after: (delayMs, run) => realSystem.after(delayMs / 100, run) };
const logger = pino({ level: "silent" });
const ref = { namespace: "jobs", name: "pod", uid: "1" };
const metadata = { ...ref, annotations: { [marks.container]: "main" } };
const deleted = { ...metadata, deletionTimestamp: "2026-01-01T00:01:02Z" };
const gated = { metadata, spec: { schedulingGates: [{ name: marks.gate }] }, status: {} };
const containerStatuses = [{ name: "main", state: { terminated: { exitCode: 0 } } }];
const finished = { metadata, spec: { nodeName: "n1" }, status: { phase: "Succeeded", containerStatuses } };
const send = (response: ServerResponse, body: object): unknown => response.end(`${JSON.stringify(body)}\n`);

function writeKubeconfig(folder: string, server: string, user: object = {}): string {
  const contexts = [{ name: "a", context: { cluster: "a", user: "a" } }];
  const config = { "current-context": "a", contexts, clusters: [{ name: "a", cluster: { server } }], users: [{ name: "a", user }] };
  writeFileSync(join(folder, "kubeconfig"), JSON.stringify(config));
  return join(folder, "kubeconfig");
}

/**
 * Starts an executor and a scripted API server. By default, the pod finishes as soon as its scheduling gate is removed. The server answers
 * every watch with 410 (expired), so the executor sees changes only when it lists the pods again.
 */
async function scripted(t: TestContext, script: Script): Promise<{ executor: Executor; writes: string[]; flags: string[] }> {
  const writes: string[] = [];
  const pod = (): object => (writes.includes("PATCH pod") ? finished : gated);
  const server = createServer(({ method, url = "" }, response) => {
    const call = `${method} ${/(\w+)\?/.exec(`${url}?`)?.[1]}`;
    if (method !== "GET") writes.push(call);
    if (url.includes("watch=true")) send(response, { type: "ERROR", object: { code: 410 } });
    else if (script[call] === undefined) send(response, call === "GET pods" ? { metadata: {}, items: [pod()] } : gated);
    else script[call](response);
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const folder = temporaryFolder(t);
  const templatesFile = join(folder, "templates");
  writeFileSync(templatesFile, 'templates: {default: {namespaces: ["*"], images: ["*"], pod: {metadata: {namespace: jobs}}}}');
  const kubeconfig = writeKubeconfig(folder, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const { executor } = podExecutor({ templatesFile, kubeconfig, pool: "p", env: {}, startTimeoutMs: 60_000 }, hurried, logger);
  t.after(() => executor.close?.());
  return { executor, writes, flags: ["--kubernetes-templates", templatesFile, "--kubeconfig", kubeconfig] };
}

async function attempt(
  t: TestContext,
  host: Partial<PodHost>,
  script: Script = {},
  fields: Partial<RunContext> = {},
): Promise<{ outcome: RunOutcome; writes: string[] }> {
  const { executor, writes } = await scripted(t, script);
  const endedTokens = (): Promise<EndedTokens> => Promise.resolve({ idSpace: "space", ended: [] });
  await new Promise<void>((resolve) => executor.open?.({ endedTokens, setOffered: (isOffered) => isOffered && resolve() }));
  const bind = (): Promise<boolean> => Promise.resolve(writes.push("commit") > 0);
  const ids = { executionId: "space-1", jobId: "job", attempt: 1, token: "64", tokenCounter: 1 };
  const job = { payload: { image: "app:1", env: { A: "b" } }, scheduledAtMs: 0, timeoutMs: 60_000, deliverOnce: true, ...fields };
  const podHost = { adopted: undefined, bind, waiting: () => undefined, released: t.signal, ...host };
  const outcome = await executor.run({ ...ids, ...job, logger, signal: t.signal, output: { write: () => undefined }, pod: podHost });
  return { outcome, writes };
}

test("a pod is ungated only after its UID is committed", async (t) => {
  const { outcome, writes } = await attempt(t, {});
  assert.deepEqual([outcome.ok, writes.slice(0, 4)], [true, ["POST pods", "POST secrets", "commit", "PATCH pod"]]);
  assert.deepEqual((await attempt(t, { bind: () => Promise.resolve(false) })).writes, ["POST pods", "POST secrets"]);
});

test("an unanswered request for a pod is never repeated under the same token", async (t) => {
  const { outcome, writes } = await attempt(t, {}, { "POST pods": (response) => response.destroy() });
  assert.deepEqual([!outcome.ok && outcome.isGivenBack, writes], [true, ["POST pods"]]);
});

test("an adopter ungates its pod, but never replaces it or touches a namesake", async (t) => {
  const same = await attempt(t, { adopted: ref });
  assert.deepEqual([same.outcome.ok, [...new Set(same.writes)]], [true, ["PATCH pod"]]);
  const other = await attempt(t, { adopted: { ...ref, uid: "0" } });
  assert.deepEqual(other, { outcome: { ok: false, error: "its pod is gone", isLost: true }, writes: [] });
});

test("an overdue pod is never ungated", async (t) => {
  let pod: object = gated;
  const script: Script = {
    "GET pods": (response) => send(response, { metadata: {}, items: [pod] }),
    "PATCH pod": (response) => send(response, (pod = finished)),
    "DELETE pod": (response) => send(response, (pod = { ...gated, metadata: deleted })),
  };
  const { outcome, writes } = await attempt(t, { adopted: ref, overdueSinceMs: 1 }, script);
  assert.deepEqual([!outcome.ok && outcome.isGivenBack, [...new Set(writes)]], [true, ["DELETE pod"]]);
});

test("a pod that an earlier worker stopped at its timeout has timed out, whatever its exit code", async (t) => {
  const stopped = { ...deleted, deletionGracePeriodSeconds: 2 };
  for (const [marked, finishedAt, expected] of [
    [stopped, "2026-01-01T00:01:00Z", "missed"],
    [stopped, "2026-01-01T00:00:50Z", "met"],
    [metadata, "2026-01-01T00:01:00Z", "met"],
  ] as const) {
    const status = { phase: "Succeeded", containerStatuses: [{ name: "main", state: { terminated: { exitCode: 0, finishedAt } } }] };
    const script: Script = {
      "GET pods": (response) => send(response, { metadata: {}, items: [{ ...finished, metadata: marked, status }] }),
      "GET log": (response) => response.end(),
    };
    const { outcome } = await attempt(t, { adopted: ref, overdueSinceMs: Date.parse("2026-01-01T00:01:00.9Z") }, script);
    assert.equal(outcome.deadline, expected);
  }
});

const showing = (pod: object): Script => ({ "GET pods": (response) => send(response, { metadata: {}, items: [pod] }) });

test("a clean exit of a pod that was deleted unwatched is a loss", async (t) => {
  const script = showing({ ...finished, metadata: { ...deleted, deletionGracePeriodSeconds: 0 } });
  const { outcome } = await attempt(t, { adopted: ref }, script);
  assert.deepEqual(outcome, { ok: false, error: "its pod was deleted", isLost: true });
});

test("a rejected pod is handed back for longer each time, unless its job runs at most once", async (t) => {
  const script = showing({ ...finished, status: { phase: "Failed", reason: "OutOfcpu", message: "Pod was rejected: no cpu" } });
  const error = "the Kubernetes node n1 rejected its pod (OutOfcpu: no cpu)";
  const { outcome } = await attempt(t, { adopted: ref }, script, { deliverOnce: false, attempt: 12 });
  assert.deepEqual(outcome, { ok: false, error, isGivenBack: true, waitMs: 12_000 });
  assert.deepEqual((await attempt(t, { adopted: ref }, script)).outcome, { ok: false, error, isLost: true });
});

test("the next request to Kubernetes waits for Retry-After, within a bound", async (t) => {
  const asked = ["10", "9999", "0"];
  const server = createServer((_, response) => response.writeHead(429, { "retry-after": asked.shift() }).end()).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const waitsMs: number[] = [];
  const after: System["after"] = (delayMs, run) => {
    waitsMs.push(delayMs);
    return realSystem.after(0, run);
  };
  const credentials = fromKubeconfig(writeKubeconfig(temporaryFolder(t), `http://127.0.0.1:${(server.address() as AddressInfo).port}`));
  const client = new KubernetesClient(credentials, undefined, { ...realSystem, monotonicMs: () => 0, after });
  t.after(() => client.close());
  while (asked.length > 0) await assert.rejects(client.json("api", {}), { status: 429 });
  assert.deepEqual(waitsMs, [10_000, 15_000]);
});

test("after a paused restore, the old pods are deleted before the worker takes runs", async (t) => {
  const old = { ...gated, metadata: { ...metadata, labels: { [marks.cluster]: "space", [marks.token]: "64" } } };
  const { executor, writes } = await scripted(t, { "GET pods": (response) => send(response, { metadata: {}, items: [old] }) });
  const responses: Partial<EndedTokens>[] = [{}, { isOnHold: true }, { ended: ["64"] }];
  await new Promise<void>((resolve) =>
    executor.open?.({
      endedTokens: async () => ({ idSpace: "space", ended: [], ...responses.shift() }),
      setOffered(isOffered) {
        writes.push(isOffered ? "offer" : "withdraw");
        if (responses.length === 0) resolve();
      },
    }),
  );
  assert.deepEqual(writes, ["withdraw", "offer", "withdraw", "DELETE pod", "offer"]);
});

test("a proxy's 404 doesn't mean that the pod is gone", async (t) => {
  let reads = 0;
  const script: Script = {
    "GET pods": (response) => send(response, { metadata: {}, items: [] }),
    "GET pod": (response) => (reads++ === 0 ? response.writeHead(404).end("no backend") : send(response, finished)),
  };
  assert.ok((await attempt(t, { adopted: ref }, script)).outcome.ok);
});

test("a worker in a pod uses its service account's newest token", (t) => {
  const folder = temporaryFolder(t);
  const env = { KUBERNETES_SERVICE_HOST: "::1" };
  assert.throws(() => inCluster({}, folder), /--kubeconfig/);
  assert.throws(() => inCluster(env, folder), /automountServiceAccountToken/);
  for (const name of ["token", "ca.crt", "namespace"]) writeFileSync(join(folder, name), name);
  const { server, token, ownNamespace } = inCluster(env, folder);
  writeFileSync(join(folder, "token"), "rotated\n");
  assert.deepEqual([server, token(), ownNamespace], ["https://[::1]:443", "rotated", "namespace"]);
});

test("a kubeconfig is refused if Pawl can't follow all of it", (t) => {
  const folder = temporaryFolder(t);
  const read = (user: object, server = "https://localhost"): unknown => fromKubeconfig(writeKubeconfig(folder, server, user)).tls.key;
  assert.equal(read({ "client-key-data": btoa("key") }), "key");
  assert.throws(() => read({ exec: {}, as: "someone" }), /doesn't support exec, as/);
  assert.throws(() => read({ tokenFile: "missing" }), /missing: cannot be read \(ENOENT\)/);
  assert.throws(() => read({}, "http://kubernetes.invalid"), /expected a server like https/);
});

test("a kubeconfig may be in UTF-16, as PowerShell saves it", (t) => {
  const file = writeKubeconfig(temporaryFolder(t), "https://localhost", { token: "abc" });
  writeFileSync(file, `\ufeff${readFileSync(file, "utf8")}\r\n`, "utf16le");
  assert.equal(fromKubeconfig(file).token(), "abc");
});

test("the worker refuses wrong Kubernetes flags", async () => {
  const refusals = {
    "--kubernetes": /--kubernetes-templates is required/,
    "--kubernetes --container": /either --kubernetes or --container/,
    "--kubernetes --shell-user jobs": /can't run shell jobs/,
    "--kubernetes-pool a": /--kubernetes-pool needs --kubernetes/,
    "--kubernetes --kubernetes-templates t --kubernetes-pool a,b": /--kubernetes-pool: expected/,
    "remove-pods --kubernetes-templates t": /name a cluster with --kubeconfig/,
  };
  for (const [flags, expected] of Object.entries(refusals)) assert.match((await ranWith(["worker", ...flags.split(" ")])).stderr, expected);
});

test("remove-pods --dry-run lists the pods, and leaves them", async (t) => {
  const { writes, flags } = await scripted(t, {});
  const remove = async (...more: string[]): Promise<string> => (await ranWith(["worker", "remove-pods", ...flags, ...more])).stdout;
  assert.equal(await remove("--dry-run"), "jobs/pod\n");
  assert.deepEqual(JSON.parse(await remove("--dry-run", "--json")), { would_remove: 1, pods: ["jobs/pod"] });
  assert.equal(writes.length, 0);
  assert.equal(await remove(), "removed 1 pod\n");
  assert.ok(writes.includes("DELETE pod"));
});
