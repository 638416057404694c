// An application for test/process/lifecycle.test.ts. It reads one order per line, and prints its calls' replies and its handler's calls.

import { createInterface } from "node:readline";
import { connect, defineJob, type PawlError } from "../../../src/library/index.ts";

const type = String(process.argv[2]);
const print = (fields: object): void => console.log(JSON.stringify(fields));
const handlers = new Map<string, (how: string) => void>();

const job = defineJob(type, {
  queue: `default:${type}`,
  ...(type.endsWith("once") ? { delivery: "at_most_once" } : { retry: { attempts: 2, delay: "1h" } }),
  onFailure: (payload) => print({ call: `payload ${payload}, onFailure` }),
  onCancel: (payload) => print({ call: `payload ${payload}, onCancel` }),
  async run(payload: number, { token, attempt, signal, step, sleep }) {
    print({ call: `payload ${payload}, attempt ${attempt}` });
    const how = await new Promise<string>((resolve) => {
      handlers.set(token, resolve);
      signal.addEventListener("abort", () => resolve("throw"));
    });
    if (how === "throw") throw new Error("broken");
    if (how === "step and sleep") {
      await step(`step ${token}`, () => attempt);
      await sleep(`sleep ${token}`, "1h");
    }
    return `payload ${payload}`;
  },
});

const pawl = connect();
const key = "key";
const queue = pawl.queue(`default:${type}`);
const calls: Record<string, (payload: number) => Promise<string>> = {
  id: () => pawl.idOf(job, key),
  "enqueue again": async (payload) => (await pawl.enqueue(job, payload, { key })).status,
  "enqueue unless unfinished": async (payload) => (await pawl.enqueue(job, payload, { key, unique: "unfinished" })).status,
  "cancel and stop": async () => ((await pawl.cancel(job, key, { running: true })) ? "cancelled" : "refused"),
  set: async (payload) => (await pawl.set(job, payload, { key })).status,
  "set for later": async (payload) => (await pawl.set(job, payload, { key, in: "1h" })).status,
  cancel: async () => ((await pawl.cancel(job, key)) ? "cancelled" : "refused"),
  wake: async () => ((await pawl.wake(job, key)) ? "woken" : "refused"),
  "cancel all": async () => {
    const { changed, leftRunning = 0 } = await pawl.jobs(job).cancel();
    return `changed ${changed + leftRunning}`;
  },
  "wake all": async () => `changed ${(await pawl.jobs(job).wake()).changed}`,
  "redrive all": async () => `changed ${(await queue.jobs().redrive()).changed}`,
  "set aside all": async () => `changed ${(await queue.jobs().setAside()).changed}`,
  "pause its own queue": () => queue.pause().then(() => "paused"),
  "resume its own queue": () =>
    queue.resume().then(
      () => "resumed",
      (error: PawlError) => (error.code === "forbidden" ? "refused" : error.code),
    ),
  async result() {
    const { done, status, result } = await pawl.status(await pawl.idOf(job, key));
    return done ? String(result ?? status) : "pending";
  },
};

const worker = pawl.work([job], { grace: 0 });
for await (const line of createInterface(process.stdin)) {
  const { name, payload, run } = JSON.parse(line) as { name: string; payload: number; run?: string };
  if (run !== undefined) handlers.get(run)?.(name);
  print({ reply: await calls[name]?.(payload) });
}
await Promise.all([pawl.close(), worker]);
