// An application in which a job of every kind has gone wrong: one without a key, children, a group's item and a hook.

import { Application, library } from "./application.ts";

const { defineJob, defineWorkflow, GiveUp } = library;

function giveUp(message: string): never {
  throw new GiveUp(message);
}

const syncContact = defineJob("sync-contact", { run: () => giveUp("the CRM rejected the contact: 422 Unprocessable Entity") });
const label = defineJob("label", { run: (order: number) => (order === 2001 ? giveUp("the carrier has no tariff") : "label_1") });
const photo = defineJob("photo", {
  retry: { delay: "1h", maxDelay: "1h", jitter: 0 },
  onFailure: () => giveUp("no mail server"),
  run(number: number) {
    if (number === 1) giveUp("corrupt");
    if (number === 2) throw new Error("busy");
  },
});
const publish = defineJob("publish", { run: () => undefined });
const order = defineWorkflow("order", {
  async run(number: number, { step, call }) {
    await step("charge", () => `pay_${number}`);
    await call("label", label, number);
  },
});
const album = defineWorkflow("album", {
  async run(numbers: number[], { call }) {
    await Promise.allSettled(numbers.map((number) => call(`IMG ${number}.jpg`, photo, number)));
  },
});

export const LONG_KEY = "k".repeat(120);

/** `before` can add alerts. */
export async function troubledShop(before?: (app: Application) => Promise<unknown>): Promise<Application> {
  const app = await Application.start([syncContact, label, photo, publish, order, album]);
  const { pawl } = app;
  await before?.(app);
  await pawl.enqueue(syncContact, undefined);
  for (const number of [2001, 2002]) await pawl.enqueue(order, number, { key: number });
  await pawl.enqueue(album, [0, 1], { key: "done" });
  await pawl.enqueue(album, [0, 2], { key: "busy" });
  // oxlint-disable-next-line unicorn/no-thenable -- the option has this name
  const group = { then: publish };
  await pawl.enqueueMany(photo, [0, 1, 2], { ...group, key: "open" });
  for (const key of ["closed", LONG_KEY]) await pawl.enqueueMany(photo, [0, 1], { ...group, key });
  await pawl.advance("5m");
  return app;
}
