// Runs the same ordinary handlers on the release and on this build. Programs spread, log and extend their contexts, so those must list the
// same keys and accept the same assignments. A run's warning fires alerts, so no run may gain one.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import type { HandlerContext } from "pawl";
import type { JobContext, JobDefinition, PawlConnection } from "pawl/jobs";
import { needsPython, runPython } from "../../python/python.ts";
import { until } from "../../support/processes.ts";
import { WAIT_MS, assertNone, builds, startServer, type Server } from "./support.ts";

type Library = typeof import("pawl/jobs");
type Note = (what: string, context: object) => void;
type Jobs = Readonly<Record<"plain" | "summary" | "workflow", JobDefinition>>;

const soon = { timeout: WAIT_MS };
const retry = { attempts: 2, delay: 1 };
const python = needsPython();

class Receipt {
  readonly total = 1.5;
}

/** Only "oversized" gets a warning on the release. */
const ordinary: Readonly<Record<string, (context: JobContext) => unknown>> = {
  nothing: () => undefined,
  empty: () => [null, false, 0, "", {}, []],
  date: () => ({ at: new Date(0), url: new URL("http://localhost/") }),
  instance: () => new Receipt(),
  gaps: () => ({ missing: undefined, list: [undefined], method: () => 1 }),
  bytes: () => [Buffer.from("a"), new Uint8Array(1)],
  error: () => ({ ok: false, error: "declined", status: 500 }),
  large: () => "é".repeat(2_000),
  oversized: () => "x".repeat(5_000),
  logs: ({ log }) => [log("a"), log.warn("b"), log.error("c")],
  reports: (context) => [context.progress({ done: 1 }), context.heartbeat(), context.save(1)],
  retries: ({ attempt }) => assert.equal(attempt, 2),
  resumes: ({ checkpoint, save }) => checkpoint ?? [save(1), assert.fail("again")],
  steps: ({ step }) => Promise.all([step("a", () => new Date(0)), step("b", () => undefined)]),
  catches: ({ step }) => step("a", () => assert.fail("optional")).catch(() => null),
  sleeps: async ({ step, sleep }) => [await step("a", () => 1), await sleep("rest", 1)],
};

function* factsOf(what: string, context: object): Generator<string> {
  for (const key in context) yield `${what} lists ${key}`;
  if (!Object.isExtensible(context)) yield `${what} can't assign new keys`;
  for (let owner: object | null = context; owner !== null; owner = Reflect.getPrototypeOf(owner)) {
    for (const [key, { writable, set }] of Object.entries(Object.getOwnPropertyDescriptors(owner)))
      if (writable !== true && set === undefined) yield `${what} can't assign ${key}`;
  }
}

function defineJobs({ defineJob, defineWorkflow, GiveUp }: Library, note: Note): Jobs {
  const plain = defineJob("plain", {
    retry,
    run(name: string, context) {
      note(`a handler's attempt ${context.attempt}`, context);
      return (ordinary[name] ?? (() => Promise.reject(new GiveUp(name))))(context);
    },
    onFailure: (_, context) => note("onFailure", context),
  });
  const summary = defineJob("summary", {
    async run(_: unknown, context) {
      note("a summary", context);
      for (const [at, run] of context.upstream.entries()) note(`upstream[${at}]`, run);
      await context.step("a", (step) => note("a job's step", step));
    },
  });
  const workflow = defineWorkflow("workflow", {
    async run(_: void, context) {
      note("a workflow", context);
      await Promise.race([context.step("a", (step) => note("a workflow's step", step)), context.sleep("deadline", "1h")]);
      note("a signal", (await context.waitFor("go", { timeout: "1h" })) ?? {});
      await context.waitFor("never", { timeout: 1 });
      return context.call("child", plain, "date");
    },
    onCancel: (_, context) => note("onCancel", context),
  });
  return { plain, summary, workflow };
}

async function runJobs(pawl: PawlConnection, { plain, summary, workflow }: Jobs): Promise<void> {
  const handles = await Promise.all(Object.keys(ordinary).map((key) => pawl.enqueue(plain, key, { key })));
  const group = await pawl.enqueueMany(plain, ["date", "nothing", "oversized", "fails"], { key: "g", then: summary });
  const signalled = await pawl.signal(workflow, "signalled", "go", 1, { start: undefined });
  const { id: cancelled } = await pawl.enqueue(workflow, undefined, { key: "cancelled" });
  await until("the workflow waits", WAIT_MS, async () => (await pawl.status(cancelled)).waits?.some(({ name }) => name === "go") === true);
  await pawl.cancel(cancelled);
  for (const { id } of [...handles, group.summary, signalled]) {
    const result = pawl.result(id, soon);
    await (id.endsWith("oversized") ? assert.rejects(result, { code: "gone" }) : result);
  }
}

async function observeNode(build: string, host: "work" | "worker", { env, client }: Server): Promise<readonly string[]> {
  const load = (module: string): Promise<unknown> => import(pathToFileURL(join(build, "dist", module)).href);
  const library = (await load("library/index.js")) as Library;
  const facts: string[] = [];
  const note: Note = (what, context) => void facts.push(...factsOf(`${host}: ${what}`, context));
  const noted = (what: string): Promise<unknown> => until(`${what} has run`, WAIT_MS, () => facts.some((fact) => fact.includes(what)));
  const around = (context: JobContext, next: () => Promise<unknown>): Promise<unknown> => {
    note(`around ${context.hook === undefined ? "handlers" : "hooks"}`, context);
    return next();
  };
  const jobs = defineJobs(library, note);
  const cluster = { servers: [env.PAWL_SERVER], token: env.PAWL_TOKEN };
  await using pawl = library.connect({ ...cluster, namespace: host, around });
  await using stack = new AsyncDisposableStack();
  if (host === "work") {
    void pawl.work(Object.values(jobs));
  } else {
    const { createWorker } = (await load("index.js")) as typeof import("pawl");
    const bare = async (context: HandlerContext): Promise<void> => note("a bare handler", context);
    const worker = await createWorker({ ...cluster, name: host, handlers: { ...library.toHandlers(Object.values(jobs)), bare } });
    stack.defer(async () => void (await worker.stop()));
    await client.jobs.submit({ job_id: "bare", job_type: "bare" });
    await noted("a bare handler");
  }
  await runJobs(pawl, jobs);
  await Promise.all([noted("onFailure"), noted("onCancel")]);
  return facts;
}

async function observe(t: TestContext, serverBuild: string, packages: string): Promise<readonly string[]> {
  const server = await startServer(t, "", serverBuild);
  const facts = [...(await observeNode(packages, "work", server)), ...(await observeNode(packages, "worker", server))];
  if (python.skip === false) {
    const env = { ...server.env, PYTHONPATH: join(packages, "clients/python/src") };
    facts.push(...(await runPython([join(import.meta.dirname, "handlers.py")], env)).split("\n"));
  }
  for await (const { job_id: id, warning } of server.client.executions.list()) if (warning) facts.push(`${id} is warned`);
  return [...new Set(facts)].toSorted();
}

test("ordinary handlers", async (t) => {
  let released: readonly string[] = [];
  let current: readonly string[] = [];
  await t.test("run on the release", async (inner) => void (released = await observe(inner, builds.release, builds.release)));
  await t.test("run on this build", async (inner) => void (current = await observe(inner, builds.server, builds.packages)));
  const added = (kind: string): string[] => current.filter((fact) => fact.includes(kind) && !released.includes(fact));
  await t.test("show each kind of fact on the release", python, () => {
    const lists = ["work: onCancel lists steps", "worker: upstream[3] lists error", "python: on_cancel lists steps"];
    const refusals = ["work: a summary can't assign signal", "python: a summary can't assign cancelled"];
    const warnings = ["work", "worker", "python"].map((host) => `${host}:plain:oversized is warned`);
    for (const fact of [...lists, ...refusals, ...warnings]) assert.ok(released.includes(fact), fact);
  });
  await t.test("get contexts that list the same keys", () => {
    const gone = released.filter((fact) => fact.includes(" lists ") && !current.includes(fact));
    assertNone([...added(" lists "), ...gone.map((fact) => fact.replace(" lists ", " no longer lists "))]);
  });
  await t.test("can assign to their contexts as before", () => assertNone(added(" can't assign ")));
  await t.test("get no new warning", () => assertNone(added(" is warned")));
});
