// Runs the manual's saga on three real nodes, while workers and leaders are killed and orders are cancelled at random moments. It takes
// minutes, so CI leaves it out.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { connect, defineWorkflow } from "../../src/library/index.ts";
import { seeded } from "../../src/testing/clock.ts";
import { TOKEN, until } from "../support/processes.ts";
import { SEED } from "../support/seeds.ts";
import { ORDERS, startSagaCluster, untilIdle } from "./saga-cluster.ts";

const KILLS = 4;
const timeout = "10m";
const order = defineWorkflow<{ id: string }>("order", { retry: { attempts: 10, delay: 100, maxDelay: 1_000 } });

/** It accepts every order of calls, so only the workflow keeps a refund from following a shipment. */
class SagaShop {
  readonly done = { charge: new Set<string>(), ship: new Set<string>(), refund: new Set<string>() };
  /** Runs after a charge or a shipment has been asked for, and before the response. */
  beforeResponse: (id: string) => unknown = () => undefined;
  readonly random = seeded(SEED);
  readonly server = createServer(async (request, response) => {
    const [, name = "", id = ""] = (request.url ?? "").split("/");
    const fate = this.random();
    const isRisky = name === "charge" || name === "ship";
    const isRefused = isRisky && (fate < 0.05 || (name === "ship" && Number(id) % 10 === 0));
    if (!isRefused && name in this.done) this.done[name as keyof typeof this.done].add(id);
    const answer = this.done[name === "isCharged" ? "charge" : "ship"].has(id);
    if (isRisky) await this.beforeResponse(id);
    // Some calls take effect, and then fail.
    const isFailing = isRefused || (isRisky && fate > 0.95);
    response.writeHead(isFailing ? 503 : 200).end(String(answer));
  });
}

test(`each charged order is shipped or refunded, never both (seed ${SEED})`, async (t) => {
  const shop = new SagaShop();
  const { servers, deploy, findLeader } = await startSagaCluster(t, shop.server);
  await using pawl = connect({ servers, token: TOKEN, retryFor: timeout });
  const jobs = await Promise.all(Array.from({ length: ORDERS }, (_, id) => pawl.enqueue(order, { id: String(id) }, { key: id })));

  const cancellations: Promise<unknown>[] = [];
  let [calls, milestone, gate] = [0, ORDERS / 3, Promise.withResolvers<void>()];
  shop.beforeResponse = async (id) => {
    const fate = shop.random();
    if (fate < 0.15) cancellations.push(pawl.cancel(order, id, { running: fate < 0.07 }));
    if (fate < 0.15 && shop.random() < 0.5) await cancellations.at(-1);
    // The shop stalls at each milestone, so that every kill meets steps in flight.
    if (++calls >= milestone) await gate.promise;
  };
  for (const at of [0, 1]) deploy(at);
  for (let round = 1; round <= KILLS; round++) {
    await until("the orders reach the milestone", 120_000, () => calls >= milestone);
    const leader = await findLeader();
    deploy(round % 2);
    gate.resolve();
    [milestone, gate] = [round === KILLS ? Number.POSITIVE_INFINITY : calls + ORDERS / 3, Promise.withResolvers()];
    await leader.kill("SIGKILL");
    leader.start();
  }

  const ends = await Promise.all(
    jobs.map((job) =>
      job.result({ timeout }).then(
        () => "completed",
        (error: { status?: string }) => String(error.status),
      ),
    ),
  );
  await Promise.all(cancellations);
  await untilIdle(pawl);
  const { charge, ship, refund } = shop.done;
  const counts = Object.entries(Object.groupBy(ends, String)).map(([status, own]) => `${own?.length} ${status}`);
  t.diagnostic(`${counts.join(", ")}; ${charge.size} charged, ${ship.size} shipped, ${refund.size} refunded`);
  assert.deepEqual(
    { both: [...ship.intersection(refund)], neither: [...charge.symmetricDifference(ship.union(refund))] },
    { both: [], neither: [] },
  );
  assert.deepEqual(new Set(ends), new Set(["completed", "failed", "cancelled"]));
  for (const [id, end] of ends.entries()) assert.ok(end !== "completed" || ship.has(String(id)));
});
