// Runs the example shop's orders through kills, outages, deployments, cancellations and redrives, against an outside ledger. The shop uses
// no safety option. No order may be charged or refunded twice, or ship after its refund.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { ignoreErrors } from "../../src/base/fallbacks.ts";
import type { Client } from "../../src/client/index.ts";
import { seeded } from "../../src/testing/clock.ts";
import { until, type RealCluster } from "../support/processes.ts";
import { SEED } from "../support/seeds.ts";
import type { StartedCommand, Workspace } from "./workspace.ts";

const WITHIN_MS = 120_000;
const ORDERS_PER_ROUND = 12;
const SHIPPING_MS = 300;
const FAULTS = ["none", "deploy", "invoice", "kill worker", "ship", "kill leader", "charge", "refund"] as const;
const TYPES = ["order", "parcel", "renew"];

/** Each service acts once for each idempotency key. One that is down loses every other response after it has acted. */
class Ledger {
  readonly down = new Set<string>();
  readonly effects = new Map<string, string[]>();
  readonly failures = new Map<string, number>();
  private readonly keys = new Set<string>();
  private readonly random = seeded(SEED);

  async listen(t: TestContext): Promise<string> {
    const server = createServer(async (request, response) => {
      const service = String(request.url).slice(1);
      const { order, key } = (await json(request).catch(() => ({}))) as { order?: string; key?: string };
      // A parcel is slower than the invoice beside it.
      if (service === "pack") await once(AbortSignal.timeout(SHIPPING_MS), "abort");
      const isDown = this.down.has(service);
      if (order !== undefined && (!isDown || this.random() < 0.5)) this.act(service, order, String(key));
      if (isDown) this.failures.set(service, (this.failures.get(service) ?? 0) + 1);
      response.writeHead(isDown ? 503 : 200).end();
    });
    t.after(() => server.close().closeAllConnections());
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  private act(service: string, order: string, key: string): void {
    const effects = this.effects.get(order) ?? [];
    const isNeedless = service === "refund" && (!effects.includes("charge") || effects.includes("ship"));
    if (this.keys.has(`${service} ${key}`) || isNeedless || service === "pack" || service === "invoice") return;
    this.keys.add(`${service} ${key}`);
    this.effects.set(order, [...effects, service]);
  }
}

async function statusesOf(client: Client): Promise<Map<string, string>> {
  const statuses = new Map<string, string>();
  for await (const { job_id: id, job_type: type, status } of client.jobs.list({ namespace: "shop" })) {
    if (TYPES.some((each) => type.startsWith(each))) statuses.set(id, status);
  }
  return statuses;
}

/** As an operator would, without `force` or `--fresh`. Children and hooks are among them. */
async function redriveAll(client: Client): Promise<void> {
  for await (const { job_id: id } of client.deadLetters.list()) await client.deadLetters.redrive(id).catch(ignoreErrors());
}

function checkLedger(t: TestContext, { effects }: Ledger, statuses: Map<string, string>, paths: readonly string[]): void {
  const counts = new Map<string, number>();
  for (const path of paths) {
    const [kind, id = ""] = path.split("/");
    const status = statuses.get(`shop:${kind === "orders" ? "order" : "renew"}:${id}`);
    const story = `${kind} ${status}: ${effects.get(id)?.join() ?? ""}`;
    const allowed =
      /^(?:renewals completed: charge|orders completed: charge,ship|orders (?:failed|cancelled): (?:charge,(?:ship|refund))?)$/;
    assert.match(story, allowed, `PAWL_SEED=${SEED}: ${path} is ${story}`);
    counts.set(story, (counts.get(story) ?? 0) + 1);
  }
  t.diagnostic(JSON.stringify([...counts]));
  for (const story of ["orders completed: charge,ship", "orders cancelled: charge,refund"]) assert.ok(counts.has(story), `no ${story}`);
}

export async function surviveTrouble(t: TestContext, workspace: Workspace, { nodes, client }: RealCluster): Promise<void> {
  const ledger = new Ledger();
  const own = { PAWL_SERVER: nodes.map(({ api }) => api).join(), PAWL_TOKEN_FILE: "shop.token", COOLING_OFF: "1s", PORT: "0" };
  const env = { ...own, SERVICES_URL: await ledger.listen(t) };
  const web = workspace.start("node dist/web.mjs", env);
  const url = await until("the web server prints its address", WITHIN_MS, () => web.output.trim() || undefined);
  const startWorker = (): StartedCommand => workspace.start("node dist/worker.mjs", env);
  const workers = [startWorker(), startWorker()];
  const send = (method: string, path: string): Promise<unknown> => fetch(`${url}/${path}`, { method }).then((response) => response.text());
  const paths: string[] = [];
  for (const [round, fault] of FAULTS.entries()) {
    const ids = Array.from({ length: ORDERS_PER_ROUND }, (_, at) => `${round}-${at}`);
    const fresh = ids.map((id, at) => `${at % 4 === 3 ? "renewals" : "orders"}/${id}`);
    paths.push(...fresh);
    ledger.down.clear();
    ledger.down.add(fault);
    await Promise.all(fresh.map((path) => send("PUT", path)));
    const cancel = (at: number): Promise<unknown> => send("DELETE", `orders/${round}-${at}`);
    await cancel(0);
    await until("some are charged", WITHIN_MS, () => ids.filter((id) => ledger.effects.has(id)).length > 3);
    await cancel(1);
    if (fault === "deploy" || fault === "kill worker") {
      workers.shift()?.child.kill(fault === "deploy" ? "SIGTERM" : "SIGKILL");
      workers.push(startWorker());
    } else if (fault === "kill leader") {
      const { leader_id: id } = await client.cluster.status();
      const leader = nodes.find((node) => node.id === id);
      await leader?.kill("SIGKILL");
      leader?.start();
    } else if (fault !== "none") {
      const failuresMin = fault === "refund" ? 3 : 1.5 * ORDERS_PER_ROUND;
      if (fault === "refund") await Promise.all([5, 6].map(cancel));
      await until(`${fault} has failed for good`, WITHIN_MS, () => (ledger.failures.get(fault) ?? 0) >= failuresMin);
    }
    await cancel(2);
    await redriveAll(client);
    // Webhooks are delivered again, and some customers give up on an older order.
    await Promise.all([...paths.map((path) => send("PUT", path)), send("DELETE", `orders/${round - 1}-4`)]);
  }
  ledger.down.clear();
  const statuses = await until("every job has ended", WITHIN_MS, async () => {
    await redriveAll(client);
    const all = await statusesOf(client);
    const hasEnded = ([id, status]: [string, string]): boolean =>
      status === "completed" || status === "cancelled" || (status === "failed" && /^shop:order:[\d-]+$|:parcel$/.test(id));
    return [...all].every(hasEnded) ? all : undefined;
  });
  checkLedger(t, ledger, statuses, paths);
}
