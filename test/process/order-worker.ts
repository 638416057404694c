// A worker that processes a shop's orders. It is a separate program, so that tests can kill it. Release 2 simulates a code change: it
// removes the "thank" step and adds a "screen" step, both of which come before the sleep.

import { connect, defineJob } from "../../src/library/index.ts";

const [provider = "", release] = process.argv.slice(2);

const order = defineJob("order", {
  async run({ id, wait }: { id: number; wait: string }, { step, sleep, token }) {
    const call = (name: string): Promise<string> =>
      step(name, async ({ key }) => (await fetch(`${provider}/?${new URLSearchParams({ id: String(id), name, key, token })}`)).text());
    if (release === "2") await call("screen");
    const payment = await call("charge");
    if (release === "1") await call("thank");
    await sleep("cooling-off", wait);
    return [payment, await call("ship")];
  },
});

process.on("disconnect", () => process.exit());
await connect().work([order], { concurrency: 40 });
