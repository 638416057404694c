// Tests container jobs against a mock Docker Engine API: outcomes, the requests sent to the engine, and cleanup.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs, { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { RunContext } from "../../src/worker/executor.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { EngineError } from "../../src/worker/container/engine.ts";
import { openEngine, removeContainersOf, usualSocket } from "../../src/worker/container/discovery.ts";
import { pullReasonOf, reasonOf } from "../../src/worker/container/failures.ts";
import { processIdentity, ownerIn } from "../../src/worker/container/owner.ts";
import { splitImage } from "../../src/worker/container/pull.ts";
import { handingBack } from "../../src/worker/remote/hand-back.ts";
import { until } from "../support/processes.ts";
import { FakeEngine, type FakeContainer } from "./engine.ts";
import { ProcessSystem, contextOf, runnerWith, settled, silent, startBatch } from "./fixtures.ts";

const cleanups: (() => void)[] = [];
after(() => cleanups.forEach((close) => close()));

function tempFolder(): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "container-")));
  cleanups.push(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Real randomness gives each data directory a unique owner id. The clock is fake, so machine load cannot skew timings. */
class RandomSystem extends ProcessSystem {
  override monotonicMs(): number {
    return this.now;
  }

  override random(): number {
    return realSystem.random();
  }
}

async function setUp(mounts: readonly string[] = [], dataDir = tempFolder(), engine?: FakeEngine) {
  const own = engine ?? (await new FakeEngine().open());
  if (engine === undefined) cleanups.push(() => own.close());
  const system = new RandomSystem();
  const executor = await openEngine({ socket: own.socket, mounts }, dataDir, system, silent);
  const run = async (payload: object, overrides: Partial<RunContext> = {}) => {
    const { context, text, controller } = contextOf({ image: "tool:1", ...payload }, overrides);
    const answer = Promise.resolve(executor.run(context)).then(
      (outcome) => (outcome.ok ? "done" : outcome.error),
      (error: Error) => `refused: ${error.message}`,
    );
    return { answer, text, controller };
  };
  const errorOf = async (payload: object, overrides?: Partial<RunContext>) => (await run(payload, overrides)).answer;
  return { engine: own, system, executor, run, errorOf };
}

test("a container runs with exactly its job's settings, and is removed", async () => {
  const { engine, run } = await setUp();
  let body: unknown;
  const words = { entrypoint: ["/bin/tool"], command: ["say", "out", "err"] };
  const { answer, text } = await run({ ...words, cwd: "/app", user: "app", env: { MODE: "fast" }, memory_mb: 512, cpu: 0.5 });
  engine.begun = (container) => (body = container.body);
  assert.deepEqual([await answer, text("stdout"), text("stderr")], ["done", "out", "err"]);
  const { Env: env, Labels: labels, ...others } = body as { Env: string[]; Labels: Record<string, string> };
  assert.deepEqual(others, {
    Image: "tool:1",
    Entrypoint: ["/bin/tool"],
    Cmd: ["say", "out", "err"],
    WorkingDir: "/app",
    User: "app",
    HostConfig: {
      CapDrop: ["ALL"],
      CapAdd: [],
      SecurityOpt: ["no-new-privileges"],
      PidsLimit: 1_024,
      NetworkMode: "default",
      LogConfig: { Type: "none" },
      Mounts: [],
      Memory: 512 * 2 ** 20,
      MemorySwap: 512 * 2 ** 20,
      NanoCpus: 5e8,
    },
  });
  assert.deepEqual(env.slice(0, 3), ["MODE=fast", "PAWL_EXECUTION_ID=space-1z", "PAWL_FENCING_TOKEN=451"]);
  assert.equal(labels["pawl.execution"], "space-1z");
  assert.ok(engine.asked.some((asked) => /^v1.44 POST containers\/pawl-451-[0-9a-f]{12}\/attach$/.test(asked)));
  assert.equal(engine.containers.size, 0);
});

test("exit code and memory limit decide the outcome", async () => {
  const { engine, errorOf } = await setUp();
  assert.equal(await errorOf({ command: ["exit", "3"] }), "exit code 3");
  assert.equal(await errorOf({ command: ["hog"], memory_mb: 512 }), "used more than 512 MB");
  assert.equal(await errorOf({ command: ["hog"], memory_mb: 512 }, { memoryMib: 1_024 }), "used more than 1024 MB", "resources come first");
  assert.match(await errorOf({ template: "report" }), /^payload\.template: only a Kubernetes worker/);
  engine.network = "host";
  assert.match(await errorOf({ command: ["exit", "0"] }), /^containers default to the host network on this node/);
  assert.equal(engine.containers.size, 0);
});

test("at the timeout or a cancellation it gets a TERM, and five seconds later a KILL", async () => {
  const { engine, system, run } = await setUp();
  for (const [command, signals] of [
    ["wait", ["SIGTERM"]],
    ["stay", ["SIGTERM", "SIGKILL"]],
  ] as const) {
    const { answer, controller } = await run({ command: [command] });
    const container = await new Promise<{ signals: string[] }>((resolve) => (engine.begun = resolve));
    controller.abort(new Error("timed out after 60000 ms"));
    while (container.signals.length === 0) await settled();
    if (command === "stay") system.advance(limits.killGraceMs);
    assert.equal(await answer, "timed out after 60000 ms");
    assert.deepEqual([container.signals, engine.containers.size], [signals, 0]);
  }
});

test("a container that exits with 0 after its stopping node's signal starts again", async () => {
  const { engine, executor } = await setUp();
  const { runner, rows } = runnerWith([executor]);
  const begun = new Promise<FakeContainer>((resolve) => (engine.begun = resolve));
  runner.start(startBatch([{ sequence: 1, token: 1, type: "container", details: { payload: { image: "tool:1", command: ["stay"] } } }]));
  const container = await begun;
  const leaving = runner.giveBack();
  await until("the container gets its signal", 10_000, () => container.signals.length > 0);
  container.end(0);
  await leaving;
  assert.deepEqual(
    rows().map(({ outcome }) => outcome),
    ["not_started"],
  );
});

test("a container's result file is kept, like a command's", async () => {
  const { engine, executor } = await setUp();
  const doneWith = async (write: (container: FakeContainer) => void, overrides: Partial<RunContext> = {}) => {
    const { context, text } = contextOf({ image: "tool:1", command: ["wait"] }, overrides);
    engine.begun = (container) => {
      write(container);
      container.end(0);
    };
    return [await executor.run(context), text("log")];
  };
  const give = (text: string) => (container: FakeContainer) => writeFileSync(container.fileOf("PAWL_RESULT"), text);
  const keepsResult = true;
  assert.deepEqual(await doneWith(give('{"rows": 3}\n'), { keepsResult }), [{ ok: true, result: '{"rows":3}' }, ""]);
  assert.deepEqual(await doneWith(give("three"), { keepsResult }), [{ ok: true, result: '"three"' }, ""]);
  assert.deepEqual(await doneWith(() => undefined, { keepsResult }), [{ ok: true }, ""]);
  const omitted = (why: string) => [{ ok: true, warning: `result omitted: ${why}` }, `warn result omitted: ${why}\n`];
  const tooLong = omitted("262145 bytes as JSON, but the limit is 262144");
  assert.deepEqual(await doneWith(give("x".repeat(262_143)), { keepsResult }), tooLong);
  const huge = omitted("$PAWL_RESULT is too large (3000000 bytes)");
  assert.deepEqual(await doneWith(give("x".repeat(3_000_000)), { keepsResult }), huge);
  const folder = (container: FakeContainer): void => void mkdirSync(container.fileOf("PAWL_RESULT"));
  assert.deepEqual(await doneWith(folder, { keepsResult }), omitted("$PAWL_RESULT is not a regular file"));
  await doneWith((container) => assert.throws(() => container.fileOf("PAWL_RESULT"), /it has no/));
});

test("an attempt resumes from the previous attempt's checkpoint", async () => {
  const { engine, system, run } = await setUp();
  const begin = async () => {
    const saved: string[] = [];
    const begun = new Promise<FakeContainer>((resolve) => (engine.begun = resolve));
    const running = await run({ command: ["wait"] }, { checkpoint: '{"row":7}', save: (each) => void saved.push(each) });
    const container = await begun;
    return { ...running, container, saved, file: container.fileOf("PAWL_CHECKPOINT") };
  };
  const long = await begin();
  assert.deepEqual([readFileSync(long.file, "utf8"), statSync(dirname(long.file)).mode & 0o777], ['{"row":7}\n', 0o777]);
  writeFileSync(long.file, '{"row":8}');
  system.advance(limits.containerLookMs);
  while (long.saved.length === 0) await settled();
  writeFileSync(long.file, "x".repeat(5_000));
  await settled();
  system.advance(limits.containerLookMs);
  while (long.text("log") === "") await settled();
  writeFileSync(long.file, '{"row":9}');
  long.container.end(3);
  assert.equal(await long.answer, "exit code 3");
  assert.deepEqual(long.saved, ['{"row":8}', '{"row":9}']);
  assert.match(long.text("log"), /^warn not saved: checkpoint: 5002 bytes as JSON, but the limit is 4096; [^\n]+\n$/);
  // Neither an unchanged checkpoint nor an empty, half-written file is saved.
  for (const write of [() => undefined, (file: string) => writeFileSync(file, "")]) {
    const { container, answer, saved, text, file } = await begin();
    write(file);
    container.end(3);
    assert.deepEqual([await answer, saved, text("log")], ["exit code 3", [], ""]);
  }
  assert.equal(system.timersCount, 0);
});

test("a container's resource usage is reported once it has run for a while", async () => {
  const { engine, executor, system, run } = await setUp();
  const { answer } = await run({ command: ["wait"] });
  const container = await new Promise<FakeContainer>((resolve) => (engine.begun = resolve));
  while (!engine.asked.some((each) => each.endsWith("/wait"))) await settled();
  system.advance(limits.containerUsageAfterMs);
  while (container.stats === undefined) await settled();
  const sendStats = (cpu: number, usage: number) => {
    const sample = { cpu_stats: { cpu_usage: { total_usage: cpu * 1e6 } }, memory_stats: { usage, stats: { inactive_file: 2 ** 20 } } };
    return container.stats?.write(`${JSON.stringify(sample)}\n`);
  };
  sendStats(900, 5 * 2 ** 20);
  sendStats(1_500, 3 * 2 ** 20);
  // The engine reports zeros for a container that has exited.
  sendStats(0, 0);
  await new Promise<void>((resolve) => void container.stats?.write("\n", () => resolve()));
  await settled();
  container.end(0);
  assert.equal(await answer, "done");
  assert.deepEqual(executor.usageOf?.("space-1z", 2), { cpuMs: 1_500, memoryMib: 4 });
  assert.equal(executor.usageOf?.("space-1z", 1), undefined);
});

test("an image that is missing is pulled with the login of its job, and a failure says why", async () => {
  const { engine, run, errorOf } = await setUp();
  const image = "ghcr.io/acme/resize:3";
  const secretOf = () => "ann:right:one";
  const registry = { $secret: "ghcr" };
  assert.match(await errorOf({ image }), /^cannot pull ghcr\.io\/acme\/resize:3: .*, or its registry requires different credentials/);
  assert.match(await errorOf({ image, registry }, { secretOf: () => "no-colon" }), /^refused: payload\.registry: .* user:password$/);
  const { answer, text } = await run({ image, registry }, { secretOf });
  let body: unknown;
  engine.begun = (container) => (body = container.body);
  assert.deepEqual([await answer, text("log")], ["done", `info pulling ${image}\n`]);
  assert.deepEqual(engine.pulls.at(-1), { image, login: { username: "ann", password: "right:one", serveraddress: "ghcr.io" } });
  assert.doesNotMatch(JSON.stringify(body), /right:one/);
  assert.equal(await errorOf({ image: "tool:9" }), "cannot pull tool:9: image not found");
  assert.equal(await errorOf({ image: "tool:8" }), "cannot pull tool:8: image not found");
  const slow = await run({ image: "slow:1" });
  while (engine.pulls.at(-1)?.image !== "slow:1") await settled();
  slow.controller.abort(new Error("stopped: cancelled"));
  assert.equal(await slow.answer, "stopped: cancelled");
  assert.equal(engine.containers.size, 0);
});

test("an image is asked for by name and tag, never all of its tags", () => {
  const digest = `sha256:${"a".repeat(64)}`;
  assert.deepEqual(
    ["tool", "host:5000/a/tool", "host:5000/tool:2", `tool:2@${digest}`].map((image) => Object.values(splitImage(image))),
    [
      ["tool", "latest"],
      ["host:5000/a/tool", "latest"],
      ["host:5000/tool", "2"],
      ["tool", digest],
    ],
  );
});

test("volumes and folders are mounted only where allowed, even through symlinks", async () => {
  const folder = tempFolder();
  for (const name of ["open/in", "closed"]) mkdirSync(join(folder, name), { recursive: true });
  symlinkSync(join(folder, "closed"), join(folder, "open/way"));
  const { engine, run, errorOf } = await setUp([join(folder, "open"), "/volume:cache"]);
  const mountsOf = (source: string) => ({ mounts: [{ source, target: "/work", read_only: true }] });
  for (const [source, type] of [
    ["cache", "volume"],
    [join(folder, "open/in"), "bind"],
  ] as const) {
    const { answer } = await run(mountsOf(source));
    let body: unknown;
    engine.begun = (container) => (body = container.body.HostConfig["Mounts"]);
    assert.equal(await answer, "done");
    assert.deepEqual(body, [{ Type: type, Source: source, Target: "/work", ReadOnly: true }]);
  }
  for (const name of ["closed", "open/way", "open/../closed", "", "opened"]) {
    assert.match(await errorOf(mountsOf(join(folder, name))), /is outside the directories that container\.mounts allows on this node$/);
  }
  for (const name of ["pawl_ca", "cache2", "Cache"]) {
    assert.match(await errorOf(mountsOf(name)), new RegExp(`the volume ${name} isn't one that .* add /volume:${name} there$`));
  }
  assert.match(await errorOf(mountsOf(join(folder, "open/none"))), /^refused: payload\.mounts\.0\.source: \S+ doesn't exist/);
});

test("a worker hands back a run whose folder or volume it may not mount", async () => {
  const { executor, system } = await setUp();
  for (const source of [tempFolder(), "cache"]) {
    const { context } = contextOf({ image: "tool:1", mounts: [{ source, target: "/work" }] });
    const outcome = await handingBack(executor, "w1", system).run(context);
    assert.ok(!outcome.ok && outcome.isGivenBack);
    assert.match(outcome.error, /^on the worker w1: .*--container-mounts/);
  }
});

test("a container finds all upstream results in its file, even if they don't fit a variable", async () => {
  const { engine, errorOf } = await setUp();
  const result = "x".repeat(3_000);
  const ids = Array.from({ length: 500 }, (_, at) => `item-${at}`);
  let found: unknown;
  engine.begun = (container) => (found = JSON.parse(readFileSync(container.fileOf("PAWL_UPSTREAM_FILE"), "utf8")) as unknown);
  const upstream = ids.map((jobId) => ({ jobId, status: "completed" as const, result: JSON.stringify(result) }));
  assert.equal(await errorOf({}, { upstream }), "done");
  assert.deepEqual(
    found,
    ids.map((id) => ({ job_id: id, execution_id: null, status: "completed", result })),
  );
});

test("containers left by the node's previous process are removed at startup, but no others", async () => {
  const dataDir = tempFolder();
  const { engine, run } = await setUp([], dataDir);
  const other = await setUp([], tempFolder(), engine);
  const begun = () => new Promise((resolve) => (engine.begun = resolve));
  await run({ command: ["wait"] }, { token: "1" });
  await begun();
  const kept = await other.run({ command: ["wait"] }, { token: "1" });
  await begun();
  assert.equal(engine.containers.size, 2, "another cluster may have the same token");
  const labels = [...engine.containers.values()].at(-1)?.body.Labels ?? {};
  // Simulate an orphaned container. Its worker was killed, and so was the guardian process that would have cleaned up. Another process now
  // has the worker's pid.
  engine.add("pawl-2", { ...labels, "pawl.owner": "gone", "pawl.process": `${labels["pawl.process"]}0` });
  engine.add("pawl-3", { ...labels, "pawl.owner": "elsewhere", "pawl.process": `another-boot ${labels["pawl.process"]}` });
  await removeContainersOf(dataDir, engine.socket, realSystem);
  const [first = "", ...others] = engine.containers.keys();
  assert.match(first, /^pawl-1-[0-9a-f]{12}$/);
  assert.deepEqual(others, ["pawl-3"]);
  kept.controller.abort(new Error("stopped"));
  assert.equal(await kept.answer, "stopped");
});

test("after a failed create, a container of that name is removed only if its labels are ours", async () => {
  const { engine, errorOf } = await setUp();
  engine.creating = (name, labels) => engine.add(name, labels);
  assert.match(await errorOf({}), /already in use/);
  engine.creating = (name, labels) => engine.add(name, { ...labels, "pawl.owner": "another-cluster", "pawl.execution": "other-1z" });
  assert.match(await errorOf({}), /already in use/);
  engine.creating = () => undefined;
  assert.equal(await errorOf({}, { token: "515" }), "done");
  assert.deepEqual(
    [...engine.containers.values()].map(({ body }) => body.Labels["pawl.owner"]),
    ["another-cluster"],
  );
});

test("a node on a copy of a data directory leaves the containers of the running original alone", async () => {
  const dataDir = tempFolder();
  const { engine } = await setUp([], dataDir);
  const { id } = ownerIn(dataDir, realSystem);
  const parent = processIdentity(process.ppid) ?? "";
  engine.add("of-the-original", { "pawl.owner": id, "pawl.process": parent });
  engine.add("left-behind", { "pawl.owner": id, "pawl.process": `${parent}0` });
  await setUp([], dataDir, engine);
  assert.deepEqual([...engine.containers.keys()], ["of-the-original"]);
});

test("without /proc, only the containers of ended processes are removed, whatever the time zone", async (t) => {
  const { platform, env } = process;
  const readlink = t.mock.method(fs, "readlinkSync", () => assert.fail("there is no /proc"));
  Object.defineProperty(process, "platform", { value: "darwin" });
  syncBuiltinESMExports();
  t.after(() => {
    Object.defineProperty(process, "platform", { value: platform });
    process.env = env;
    readlink.mock.restore();
    syncBuiltinESMExports();
  });
  const dataDir = tempFolder();
  const { engine } = await setUp([], dataDir);
  const worker = spawn("cat");
  engine.add("of-the-original", { "pawl.owner": ownerIn(dataDir, realSystem).id, "pawl.process": processIdentity(process.ppid) ?? "" });
  engine.add("of-a-dead-worker", { "pawl.owner": "gone", "pawl.process": processIdentity(Number(worker.pid)) ?? "" });
  worker.stdin.end();
  await once(worker, "exit");
  process.env = { ...env, TZ: "NPT-5:45" };
  await setUp([], dataDir, engine);
  assert.deepEqual([...engine.containers.keys()], ["of-the-original"]);
});

test("the guardian removes a worker's containers once it exits", async () => {
  const dataDir = tempFolder();
  const { engine, run } = await setUp([], dataDir);
  await run({ command: ["wait"] });
  await new Promise((resolve) => (engine.begun = resolve));
  const file = fileURLToPath(new URL("../../src/worker/remote/guardian.ts", import.meta.url));
  const guardian = spawn(process.execPath, [file, dataDir, engine.socket], { stdio: ["pipe", "ignore", "inherit"] });
  guardian.stdin.end();
  const [code] = (await once(guardian, "exit")) as [number];
  assert.deepEqual([code, engine.containers.size, existsSync(dataDir)], [0, 0, false]);
});

test("a member's guardian spares the containers of the member's next process", async () => {
  const { engine } = await setUp();
  for (const maker of ["dead", "restarted"]) engine.add(maker, { "pawl.owner": "member", "pawl.process": maker });
  const file = fileURLToPath(new URL("../../src/worker/remote/guardian.ts", import.meta.url));
  await once(spawn(process.execPath, [file, "", engine.socket, "member", "dead"], { stdio: "ignore" }), "exit");
  assert.deepEqual([...engine.containers.keys()], ["restarted"]);
});

test("only what a registry can have caused is blamed on it", () => {
  const denied = new EngineError(400, 'runc create failed: unable to start container process: exec: "/app/run": permission denied');
  assert.equal(reasonOf(denied), `its program "/app/run" can't be executed: permission denied`);
  const unrelated = ["crun: open executable: Permission denied", "failed to initialize logging driver: connection refused"];
  for (const words of unrelated) assert.equal(reasonOf(new EngineError(500, words)), words);
  const local = "mkdir /var/lib/docker/tmp: permission denied";
  assert.equal(pullReasonOf(new EngineError(500, local)), local);
  assert.match(pullReasonOf(new EngineError(500, "denied: Permission denied on resource")), /its registry requires different credentials/);
  assert.equal(pullReasonOf(new EngineError(500, "dial tcp: connection refused")), "can't reach its registry");
});

test("a payload that can never run is refused by field", async () => {
  const { executor } = await setUp();
  const wrong: readonly (readonly [object, string])[] = [
    [{}, "image"],
    [{ image: "a b" }, "image"],
    [{ image: "../x" }, "image"],
    [{ image: "x", network: "host" }, "network"],
    [{ image: "x", command: "ls" }, "command"],
    [{ image: "x", memory_mb: 1 }, "memory_mb"],
    [{ image: "x", cpu: 0 }, "cpu"],
    [{ image: "x", registry: "ann:secret" }, "registry"],
    [{ image: "x", env: { PAWL_JOB_ID: "1" } }, "env.PAWL_JOB_ID"],
    [{ image: "x", mounts: [{ source: "../etc", target: "/x" }] }, "mounts.0.source"],
    [{ image: "x", mounts: [{ source: "a", target: "/" }] }, "mounts.0.target"],
    ...["app", "~/app", "", "/a\0", 1].map((cwd) => [{ image: "x", cwd }, "cwd"] as const),
    ...["", "a b", "1000:", "-1", "a:b:c", 1_000].map((user) => [{ image: "x", user }, "user"] as const),
    ...["", "a/b", "a".repeat(54)].map((template) => [{ image: "x", template }, "template"] as const),
  ];
  for (const [payload, field] of wrong) {
    assert.throws(() => executor.validate(payload), { code: "unprocessable", field: `payload.${field}` }, JSON.stringify(payload));
  }
  executor.validate({ image: "x", registry: { $secret: "ghcr" } });
  assert.throws(() => executor.validate({ image: "x", env: { A: "{{text}}" } }, true), /read \$PAWL_TEXT/);
});

test("the socket is found in the usual places", () => {
  const own = "/run/user/7/podman/podman.sock";
  assert.equal(
    usualSocket({ XDG_RUNTIME_DIR: "/run/user/7" }, (path) => path === own),
    own,
  );
  assert.equal(
    usualSocket({}, () => false),
    "/var/run/docker.sock",
  );
});

test("an engine without the default API version gets its oldest", async () => {
  const engine = await new FakeEngine().open();
  cleanups.push(() => engine.close());
  engine.oldestApi = "1.47";
  const { errorOf } = await setUp([], tempFolder(), engine);
  assert.equal(await errorOf({ command: ["say", "out", "err"] }), "done");
  assert.deepEqual(new Set(engine.asked.map((asked) => asked.split(" ")[0])), new Set(["v1.47"]));
});

test("less than a hundredth of a processor is rounded up to what an engine accepts", async () => {
  const { engine, errorOf } = await setUp();
  let body: unknown;
  engine.begun = (container) => (body = container.body);
  assert.equal(await errorOf({ command: ["say", "out", "err"], cpu: 0.001 }), "done");
  assert.equal((body as { HostConfig: { NanoCpus: number } }).HostConfig.NanoCpus, 1e7);
});
