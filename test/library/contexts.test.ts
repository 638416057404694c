// Which AsyncLocalStorage stores the user's code sees, on everything that can run a handler.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createNode, createWorker } from "../../src/index.ts";
import { connect, defineJob, GiveUp, toHandlers, type AroundHook, type JobDefinition, type Pawl } from "../../src/library/index.ts";
import { realSystem } from "../../src/system.ts";
import { simulate, testPawl, type TestPawl } from "../../src/testing/index.ts";
import { temporaryFolder, until } from "../support/processes.ts";

const tenant = new AsyncLocalStorage<string>();
const TENANTS = ["ann", "bob", "eve"];

/** Each place notes the store that it sees, and then leaves its own behind. */
class Probe {
  readonly job: JobDefinition<string>;
  readonly seen = new Map<string, Set<string | undefined>>();
  private readonly failed = new Set<string>();
  private hooks = 0;
  private stops = 0;

  constructor(type: string, delay: () => TestPawl["delay"] | undefined = () => undefined) {
    const step = (name: string): void => {
      this.note(`step ${name}`);
      if (this.failed.has(name)) return;
      this.failed.add(name);
      throw new Error("the first try fails");
    };
    this.job = defineJob<string>(type, {
      retry: { attempts: 1 },
      run: async (name, ctx) => {
        this.note("handler");
        if (name === "steps") {
          const retry = { attempts: 3, delay: 1 };
          const steps = TENANTS.map((each) => tenant.run(each, () => ctx.step(each, () => step(each), { retry })));
          // A step in flight keeps the attempt from being suspended during the backoffs.
          return Promise.all([...steps, ctx.step("slow", () => delay()?.("1s") ?? Promise.all(steps).then(() => 0))]);
        }
        if (name !== "stopped") throw new GiveUp("for its hook");
        tenant.enterWith("stopped");
        void delay()?.("1s");
        await new Promise((resolve) => ctx.signal.addEventListener("abort", () => resolve(this.note("abort listener"))));
        return this.stops++;
      },
      onFailure: (name) => {
        this.note("hook");
        this.hooks += Number(TENANTS.includes(name));
      },
    });
  }

  readonly around: AroundHook = (_, next) => {
    const store = tenant.getStore() as string;
    this.note("around");
    return tenant.run(store, next);
  };

  note(place: string): void {
    this.seen.getOrInsert(place, new Set()).add(tenant.getStore());
    tenant.enterWith(`left by ${place}`);
  }

  async check(pawl: Pawl & Partial<TestPawl>): Promise<void> {
    const enqueue = (name: string, timeout = "1m"): Promise<unknown> => tenant.run(name, () => pawl.enqueue(this.job, name, { timeout }));
    await Promise.all([...TENANTS.map((name) => enqueue(name)), enqueue("stopped", "100ms")]);
    const steps = await pawl.enqueue(this.job, "steps");
    await tenant.run("the clock", () => pawl.advance?.("1m"));
    await steps.result({ timeout: "1m" });
    await until("the hooks have run", 20_000, () => this.hooks >= TENANTS.length && this.stops > 0);
    const own = Object.fromEntries(TENANTS.map((name) => [`step ${name}`, [name]]));
    const seen = Object.fromEntries([...this.seen].map(([place, stores]) => [place, [...stores]]));
    assert.deepEqual(seen, { around: ["worker"], handler: ["worker"], hook: ["worker"], "abort listener": ["stopped"], ...own });
  }
}

test("on a simulated cluster, attempts begin in their worker's context", async (t) => {
  for (const nodes of [undefined, 1]) {
    for (const callsWork of [false, true]) {
      await t.test(`nodes: ${nodes}, work(): ${callsWork}`, async () => {
        const probe = new Probe("probe", () => pawl.delay);
        const options = { jobs: [probe.job], around: probe.around, nodes };
        await using pawl: TestPawl = await tenant.run(callsWork ? "the test" : "worker", testPawl, options);
        if (callsWork) void tenant.run("worker", () => pawl.work([probe.job]));
        await probe.check(pawl);
      });
    }
  }
});

test("the handlers of simulate() begin in its caller's context", async () => {
  const probe = new Probe("probe");
  const jobs = TENANTS.map((name) => ({ job_id: name, job_type: "probe", schedule: { cron: "0 * * * *" } }));
  const handlers = { probe: () => probe.note("handler") };
  await tenant.run("worker", simulate, { jobs, handlers, from: "2027-01-01T00:00:00Z", for: "PT2H" });
  assert.deepEqual(probe.seen.get("handler"), new Set(["worker"]));
});

test("on a real node", async (t) => {
  const [embedded, attached, working] = [new Probe("embedded"), new Probe("attached"), new Probe("working")];
  const handlersOf = ({ job, around }: Probe): ReturnType<typeof toHandlers> => toHandlers([job], { around });
  const dataDir = temporaryFolder(t, (): Promise<void> => node.stop());
  const node = await tenant.run("worker", createNode, { dataDir, listen: "127.0.0.1:0", handlers: handlersOf(embedded) });
  const cluster = { servers: [node.apiAddress], token: readFileSync(join(dataDir, "admin.token"), "utf8").trim() };
  const warned = new Set<string | undefined>();
  await using pawl = connect({ ...cluster, logger: { warn: () => warned.add(tenant.getStore()) } });

  await t.test("an embedded node's attempts begin in the context of createNode", () => embedded.check(connect({ node })));

  await t.test("an attached worker's attempts begin in the context of createWorker", async () => {
    const worker = await tenant.run("worker", createWorker, { ...cluster, handlers: handlersOf(attached) });
    await attached.check(pawl).finally(() => worker.stop());
  });

  await t.test("a library's attempts begin in the context of work, and no warning is logged in a caller's", async () => {
    void tenant.run("worker", () => pawl.work([working.job], { around: working.around }));
    await working.check(pawl);
    assert.deepEqual(warned.difference(new Set(["worker", "left by around"])), new Set());
  });

  await t.test("onProgress runs in the context of its result()", async () => {
    const seen: Record<string, string | undefined> = {};
    const all = Promise.withResolvers<void>();
    const job = defineJob("progress", { run: (_, ctx) => (ctx.progress(1), all.promise) });
    void pawl.work([job]);
    const handle = await pawl.enqueue(job);
    const onProgress = (name: string): void => {
      seen[name] = tenant.getStore();
      tenant.enterWith("left by onProgress");
      if (Object.keys(seen).length === TENANTS.length) all.resolve();
    };
    await Promise.all(TENANTS.map((name) => tenant.run(name, () => handle.result({ timeout: "1m", onProgress: () => onProgress(name) }))));
    assert.deepEqual(seen, Object.fromEntries(TENANTS.map((name) => [name, name])));
  });
});

test("soon() calls each callback in the context that asked for it", async () => {
  const ask = (): Promise<unknown> => new Promise((resolve) => realSystem.soon(() => resolve(tenant.getStore())));
  assert.deepEqual(await Promise.all(TENANTS.map((name) => tenant.run(name, ask))), TENANTS);
});

test("a captured context forgets enterWith under --no-async-context-frame too", () => {
  const program = `
    import { AsyncLocalStorage } from "node:async_hooks";
    import { captureContext } from "${new URL("../../src/base/async-context.ts", import.meta.url)}";
    const tenant = new AsyncLocalStorage();
    const inWorker = tenant.run("worker", captureContext);
    inWorker(() => tenant.enterWith("ann"));
    process.stdout.write(inWorker(() => tenant.getStore()));`;
  assert.equal(execFileSync(process.execPath, ["--no-async-context-frame", "--input-type=module", "-e", program]).toString(), "worker");
});
