// The workflow in the README's picture.

import type { TestContext } from "node:test";
import { connect, defineJob, defineWorkflow } from "../../src/library/index.ts";
import { realSystem } from "../../src/system.ts";
import { TOKEN } from "../support/processes.ts";

/** Stands for a call to another service, so that its step has a width on the timeline. */
const respond = <T>(afterMs: number, value: T): Promise<T> => new Promise((resolve) => realSystem.after(afterMs, () => resolve(value)));

/** Runs an order until it waits for its delivery. */
export async function runOrder(t: TestContext, server: string): Promise<void> {
  const [charged, shipped] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const label = defineJob("print-label", { run: () => respond(2_000, { tracking: "1Z 999 AA1" }) });
  const order = defineWorkflow("order", {
    async run(_: { items: number }, { step, call, waitFor }) {
      await step("reserve", () => respond(900, { warehouse: "Leeds" }));
      await step("charge", () => respond(1_600, { amount: "84.90" }));
      charged.resolve();
      await waitFor("approved", { timeout: "3d" });
      await Promise.all([call("label", label, undefined), step("invoice", () => respond(1_200, { number: 7_310 }))]);
      await step("ship", () => respond(1_400, { parcels: 1 }));
      shipped.resolve();
      await waitFor("delivered", { timeout: "14d" });
    },
  });
  const pawl = connect({ servers: [server], token: TOKEN });
  t.after(() => pawl.close());
  void pawl.work([order, label]);
  await pawl.enqueue(order, { items: 3 }, { key: "2001" });
  await charged.promise;
  await pawl.signal(order, "2001", "approved", await respond(3_000, { by: "anna" }));
  await shipped.promise;
  await respond(1_000, undefined);
}
