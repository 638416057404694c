// The jobs that move money. Each passes on the idempotency key that Pawl gives it, and needs no option to be safe.

import { defineJob, defineWorkflow } from "pawl-jobs";
import { charge, pack, refundUnlessShipped, sendInvoice, ship } from "./services.ts";

type Order = { id: string };

export const parcel = defineJob("parcel", {
  async run({ id }: Order, { step }) {
    await step("pack", ({ key }) => pack(id, key));
    await step("ship", ({ key }) => ship(id, key));
  },
});

export const order = defineWorkflow("order", {
  async run({ id }: Order, { step, sleep, call }) {
    await step("charge", ({ key }) => charge(id, key));
    await sleep("cooling-off", process.env.COOLING_OFF ?? "1h");
    await Promise.all([call("parcel", parcel, { id }), step("invoice", ({ key }) => sendInvoice(id, key))]);
  },
  onFailure: ({ id }, { key }) => refundUnlessShipped(id, key),
  onCancel: ({ id }, { key }) => refundUnlessShipped(id, key),
});

export const renew = defineJob("renew", {
  async run({ id }: Order, { executionId }) {
    await charge(id, executionId);
    await sendInvoice(id, executionId);
  },
});
