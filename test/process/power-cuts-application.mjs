// The application of power-cuts.test.ts. Its notes are on the host, so they outlast the machine's power.
import { appendFileSync, readFileSync } from "node:fs";
import { connect, defineJob } from "../../dist/library/index.js";

const CALLERS = 4;
const note = (name, key) => appendFileSync(`${process.env.SHARED}/${name}`, `${key}\n`);
const pay = defineJob("pay", { delivery: "at_most_once", run: (key) => note("started", key) });
const pawl = connect({ retryFor: "2m", logger: { warn: () => undefined } });

async function call(caller) {
  for (let count = 0; ; count++) {
    const key = `${caller}-${count}`;
    const job = await pawl.enqueue(pay, key, { key });
    note("enqueued", key);
    // A job whose start was lost ends as unknown.
    job.result().then(
      () => note("completed", key),
      () => undefined,
    );
  }
}

async function statusOf(key) {
  try {
    return [key, (await pawl.status({ id: await pawl.idOf(pay, key) })).status];
  } catch (error) {
    if (error.code !== "not_found") throw error;
    return [key, "missing"];
  }
}

if (process.argv[2] === "load") await Promise.all([pawl.work([pay]), ...Array.from({ length: CALLERS }, (_, caller) => call(caller))]);
const keys = readFileSync(`${process.env.SHARED}/enqueued`, "utf8").split("\n").slice(0, -1);
console.log(JSON.stringify(Object.fromEntries(await Array.fromAsync(keys, statusOf))));
await pawl.close();
