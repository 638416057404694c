// The packed pawl-jobs package, in a project that has nothing else.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { runInNewContext } from "node:vm";
import { buildSync, type BuildOptions } from "esbuild";
import { Retry, createNode } from "../../src/index.ts";
import type * as library from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { Pawl, root } from "../support/processes.ts";

const project = mkdtempSync(join(tmpdir(), "pawl-jobs-"));
after(() => rmSync(project, { recursive: true }));
const run = (command: string, ...args: string[]): string => execFileSync(command, args, { cwd: project, encoding: "utf8" });
run(process.execPath, join(root, "bin", "library.mjs"), "built");
const [packed] = JSON.parse(run("npm", "pack", "--json", "./built")) as [{ filename: string; unpackedSize: number }];
mkdirSync(join(project, "node_modules", "pawl-jobs"), { recursive: true });
run("tar", "-xzf", packed.filename, "-C", "node_modules/pawl-jobs", "--strip-components", "1");

function bundled(contents: string, options: BuildOptions): string {
  return buildSync({ ...options, stdin: { contents, resolveDir: project }, bundle: true, write: false }).outputFiles[0]?.text ?? "";
}

test("it is under 1 MB", () => assert.ok(packed.unpackedSize < 1_000_000, String(packed.unpackedSize)));

test("its declarations stand alone, and refuse wrong payloads", () => {
  const text = readFileSync(join(import.meta.dirname, "types.txt"), "utf8");
  const files = ["use.cts", "use.mts"];
  for (const file of files) writeFileSync(join(project, file), text);
  const flags = ["--strict", "--skipLibCheck", "false", "--noEmit", "--target", "es2022", "--module", "node16"];
  const { stdout } = spawnSync(process.execPath, [join(root, "node_modules/.bin/tsc"), ...flags, ...files], {
    cwd: project,
    encoding: "utf8",
  });
  const expected = files.flatMap((file) =>
    text.split("\n").flatMap((line, at) => (line.endsWith("// refused") ? `${file}(${at + 1}` : [])),
  );
  assert.deepEqual([...new Set(stdout.match(/^\S[^,]+/gm))], expected, stdout);
});

test("its definitions and errors work with testPawl, which has its own copy of the library", async () => {
  const copy = createRequire(join(project, "main.js"))("pawl-jobs") as typeof library;
  const doomed = copy.defineJob("doomed", { run: () => Promise.reject(new copy.GiveUp("no")) });
  await using pawl = await testPawl({ jobs: [doomed] });
  await assert.rejects((await pawl.enqueue(doomed)).result(), copy.JobFailed);
  await assert.rejects(pawl.result("nobody"), copy.PawlError);
  class Throttled extends copy.Retry {}
  assert.deepEqual(
    [new Throttled() instanceof Retry, new Retry() instanceof Throttled, new Retry() instanceof copy.GiveUp],
    [true, false, false],
  );
});

test("its worker drains on an embedded node, whose errors come from another copy too", async (t) => {
  const copy = createRequire(join(project, "main.js"))("pawl-jobs") as typeof library;
  const node = await createNode({ dataDir: join(project, "data") });
  t.after(() => node.stop());
  const pawl = copy.connect({ node });
  const job = copy.defineJob("job", { run: () => 7 });
  const working = pawl.work([job]);
  assert.equal(await (await pawl.enqueue(job)).result(), 7);
  await pawl.enqueue(job, undefined, { in: "1h" });
  await Promise.all([working, pawl.close()]);
});

test("it enqueues where only web standards exist", async () => {
  const program = `import { connect, defineJob } from "pawl-jobs";
    globalThis.job = connect({ servers: "7500", token: "t", namespace: "shop" }).enqueue(defineJob("mail"), {}, { key: "k".repeat(200) });`;
  const urls: string[] = [];
  const names = "URL TextEncoder TextDecoder AbortController crypto performance setTimeout clearTimeout queueMicrotask".split(" ");
  const globals: Record<string, unknown> = Object.fromEntries(names.map((name) => [name, Reflect.get(globalThis, name)]));
  globals["fetch"] = async (url: string) => urls.push(url) && Response.json({ status: "kept" });
  runInNewContext(bundled(program, { platform: "browser" }), globals);
  assert.equal(((await globals["job"]) as library.JobHandle).status, "kept");
  assert.deepEqual(urls, ["http://127.0.0.1:7500/api/v1/jobs?if_exists=keep&declare_type=true"]);
});

const WORKER = `
import { appendFileSync } from "node:fs";
import { scheduler } from "node:timers/promises";
import { connect, defineJob, defineWorkflow } from "pawl-jobs";

async function runSteps(steps, file, { step, sleep, token }) {
  const values = [];
  for (const { name, sleep_ms, error } of steps) {
    const work = ({ key }) => {
      appendFileSync(file, key + "\\n");
      if (error !== undefined) throw new Error(error);
      return token;
    };
    if (sleep_ms !== undefined) await sleep(name, sleep_ms);
    else values.push(await step(name, work).catch(({ message }) => message));
  }
  return values;
}

async function run({ file, checkpoint, sleep_ms = 0, error, value, steps, step_file }, ctx) {
  appendFileSync(file, ctx.token + "\\n");
  if (steps !== undefined) return runSteps(steps, step_file, ctx);
  if (ctx.checkpoint !== undefined) return ctx.checkpoint;
  if (checkpoint !== undefined) ctx.save(checkpoint);
  await scheduler.wait(sleep_ms, { signal: ctx.signal });
  if (error !== undefined) throw new Error(error);
  return value;
}
const hook = ({ hook_file }, { key }) => appendFileSync(hook_file, key + "\\n");
const check = defineJob("check", { run, onFailure: hook, onCancel: hook });
async function flow({ steps, step_file, topics, child }, ctx) {
  if (steps !== undefined) return (await runSteps(steps, step_file, ctx))[0];
  if (child !== undefined) return ctx.call("child", check, child);
  const { topic } = await Promise.race(topics.map((name) => ctx.waitFor(name, { timeout: "1h" })));
  await ctx.waitFor("go", { timeout: "1h" });
  return topic;
}
connect().work([check, defineWorkflow("check-flow", { run: flow })]);
`;

test("a bundled worker passes `pawl worker check`", async () => {
  writeFileSync(join(project, "worker.cjs"), bundled(WORKER, { platform: "node", format: "cjs" }));
  const { stderr } = spawnSync(process.execPath, ["worker.cjs"], { cwd: project, env: { HOME: project }, encoding: "utf8" });
  assert.match(stderr, /PawlError: no server: start `pawl dev`/);
  writeFileSync(join(project, "worker.mjs"), bundled(WORKER, { platform: "node", format: "esm", minify: true }));
  const check = new Pawl(["worker", "check", "--", process.execPath, join(project, "worker.mjs")]);
  assert.equal((await check.ended).code, 0, check.stdout + check.stderr);
  assert.doesNotMatch(check.stdout, /^skip/m);
});
