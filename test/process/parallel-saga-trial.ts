// Runs the manual's parallel sagas, with their grandchildren and hooks, on three real nodes. Workers and leaders are killed, and jobs are
// cancelled and redriven in bulk. The shop's ledger is the judge. It takes minutes, so CI leaves it out.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { connect, defineWorkflow, type JobDefinition, type JobSetChange } from "../../src/library/index.ts";
import { seeded } from "../../src/testing/clock.ts";
import { TOKEN, until } from "../support/processes.ts";
import { SEED } from "../support/seeds.ts";
import { ORDERS, startSagaCluster, untilIdle } from "./saga-cluster.ts";

const WAVES = 10;
const LOTS = 13;
const retry = { attempts: 3, delay: 300, maxDelay: 1_000 };
const typeOf = (name: string): JobDefinition<{ id: string }> => defineWorkflow<{ id: string }>(name, { retry });
const [purchase, sale, parcel, ship] = [typeOf("purchase"), typeOf("sale"), typeOf("parcel"), typeOf("ship")];

/** It accepts every order of calls, so only the workflows keep a refund and a shipment apart. */
class Ledger {
  readonly done = { charge: new Set<string>(), ship: new Set<string>(), refund: new Set<string>() };
  readonly keys = new Map<string, Set<string>>();
  readonly packed = new Set<string>();
  private readonly calls = new Map<string, number>();
  private readonly random = seeded(SEED);
  readonly server = createServer(async (request, response) => {
    const [, name = "", id = "", key = ""] = (request.url ?? "").split("/");
    if (name.startsWith("is")) return void response.end(String(this.done[name === "isCharged" ? "charge" : "ship"].has(id)));
    // A slow shipment takes effect at its end, so that a refund could overtake it. It is abandoned if its worker dies.
    if (name === "ship" && this.random() < 0.4) await delay(this.random() * 3_000);
    if (response.destroyed) return;
    const fate = this.random();
    const isRefused = this.isDown(name, id) || fate < 0.03;
    if (!isRefused && name in this.done) this.done[name as keyof typeof this.done].add(id);
    if (!isRefused && name === "charge") this.keys.set(id, (this.keys.get(id) ?? new Set()).add(key));
    if (name === "pack") this.packed.add(id);
    // Some calls take effect, and then fail.
    response.writeHead(isRefused || fate > 0.97 ? 503 : 200).end("null");
  });

  /** An outage lasts as long as a call's retries, so any redrive of it succeeds. */
  private isDown(name: string, id: string): boolean {
    const count = (this.calls.get(name + id) ?? 0) + 1;
    this.calls.set(name + id, count);
    return count <= retry.attempts && Number(id) % ({ ship: 5, invoice: 7, pack: 11, refund: 3 }[name] ?? Number.NaN) === 0;
  }
}

test(`each charged order is shipped or refunded, never both, and charged under one key (seed ${SEED})`, async (t) => {
  const ledger = new Ledger();
  const { servers, deploy, findLeader } = await startSagaCluster(t, ledger.server);
  await using pawl = connect({ servers, token: TOKEN, retryFor: "10m" });
  const counts = { cancelled: 0, redriven: 0, skipped: 0 };
  const cancelled = ({ changed }: JobSetChange): void => void (counts.cancelled += changed);
  const redrive = async (): Promise<number> => {
    const before = counts.redriven;
    for (const set of [pawl.jobs(ship), pawl.jobs(parcel), pawl.jobs()]) {
      const { changed, refused } = await set.redrive({ steps: "resume" });
      counts.redriven += changed;
      counts.skipped += refused;
    }
    return counts.redriven - before;
  };
  for (const at of [0, 1]) deploy(at);
  for (let wave = 0; wave < WAVES; wave++) {
    const leader = await findLeader();
    const ids = Array.from({ length: ORDERS / WAVES }, (_, at) => (wave * ORDERS) / WAVES + at);
    const lot = (id: number): { labels: Record<string, string> } => ({ labels: { lot: String(id % LOTS) } });
    await Promise.all(ids.map((id) => pawl.enqueue(id % 2 === 0 ? purchase : sale, { id: String(id) }, { key: id, ...lot(id) })));
    await until("half of the wave is packed", 120_000, () => ids.filter((id) => ledger.packed.has(String(id))).length >= ids.length / 2);
    const cancellations = [pawl.jobs(), pawl.jobs([purchase, sale, parcel, ship][wave % 4] ?? ship)];
    const operations = [...cancellations.map((set, at) => set.cancel(lot(wave + 5 * at)).then(cancelled)), redrive()];
    if (wave % 3 === 0) deploy(wave % 2);
    if (wave % 2 === 1) await leader.kill("SIGKILL").then(() => leader.start());
    await Promise.all(operations);
  }
  // A refund that has used its retries needs a redrive.
  for (let round = 0; round < 4; round++) if ((await untilIdle(pawl).then(redrive)) === 0) break;
  await untilIdle(pawl);

  const { charge, ship: shipped, refund } = ledger.done;
  t.diagnostic(`${charge.size} charged, ${shipped.size} shipped, ${refund.size} refunded; in bulk: ${JSON.stringify(counts)}`);
  const twice = [...ledger.keys].filter(([, keys]) => keys.size > 1);
  const neither = [...charge.symmetricDifference(shipped.union(refund))];
  assert.deepEqual({ both: [...shipped.intersection(refund)], neither, twice }, { both: [], neither: [], twice: [] });
  assert.ok(Math.min(shipped.size, refund.size, counts.cancelled, counts.skipped) > 0, "a case is missing, which proves nothing");
});
