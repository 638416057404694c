// Tests the container engine behavior that Pawl relies on. The same cases run against the mock, Docker and Podman, so the mock can't drift
// from the real engines.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { limits } from "../../src/limits.ts";
import { realSystem, type System } from "../../src/system.ts";
import { openEngine, type ContainerSettings } from "../../src/worker/container/discovery.ts";
import { Engine } from "../../src/worker/container/engine.ts";
import { labelsOf, listContainers, processIdentity, removeContainer } from "../../src/worker/container/owner.ts";
import type { RunContext } from "../../src/worker/executor.ts";
import { temporaryFolder, until } from "../support/processes.ts";
import { contextOf, silent } from "./fixtures.ts";

export type TestEngine = {
  readonly kind: "Docker" | "Podman";
  readonly socket: string;
  /** An image repository. The image tagged "1" has the programs listed in engine.ts. The image tagged "sigint" adds STOPSIGNAL SIGINT. */
  readonly repository: string;
  /** An image repository that requires `login`. It has an image tagged "1". */
  readonly privateRepository: string;
  readonly login: string;
  crash(): Promise<void>;
  restart(): Promise<void>;
};

export const WAIT_MS = 60_000;

/**
 * A fast clock. It shortens the pauses between engine pings and between removal retries, and makes every ping trigger a sweep for abandoned
 * containers. Timeouts are unchanged.
 */
const hurried: System = {
  ...realSystem,
  monotonicMs: () => 1_000 * realSystem.monotonicMs(),
  after: (delayMs, run) => {
    const isPause = delayMs === limits.enginePingMs || Number.isInteger(Math.log2(delayMs / limits.containerRemovalWaitMs));
    return realSystem.after(isPause ? delayMs / 500 : delayMs, run);
  },
};

export async function connect(socket: string): Promise<Engine> {
  const engine = new Engine(socket, realSystem);
  await until("the engine responds", WAIT_MS, () => engine.answers());
  return engine;
}

/** Opens an executor. Calling `join` connects it to a fake cluster, and the executor then starts pinging and sweeping the engine. */
export async function executorOn(t: TestContext, target: TestEngine, settings: Partial<ContainerSettings> = {}) {
  const [offers, warnings]: [boolean[], string[]] = [[], []];
  const logger = { ...silent, warn: (_: object, message: string) => void warnings.push(message) };
  const executor = await openEngine({ socket: target.socket, mounts: [], ...settings }, temporaryFolder(t), hurried, logger);
  t.after(() => executor.close?.());
  const join = (ended?: readonly string[], inheritedUpTo?: string) =>
    executor.open?.({
      setOffered: (is) => void offers.push(is),
      endedTokens: async () => ended && { idSpace: "space", ended, inheritedUpTo },
    });
  const start = (payload: object, overrides: Partial<RunContext> = {}) => {
    const run = contextOf({ image: `${target.repository}:1`, ...payload }, { attempt: 1, ...overrides });
    const ready = () => until("the program is ready", WAIT_MS, () => run.text("stdout") === "ready");
    return { ...run, ready, outcome: Promise.resolve(executor.run(run.context)) };
  };
  const errorOf = async (payload: object, overrides?: Partial<RunContext>) => {
    const outcome = await start(payload, overrides).outcome;
    return outcome.ok ? "done" : outcome.error;
  };
  return { join, start, errorOf, offers, warnings };
}

export async function tokensOn({ socket }: Pick<TestEngine, "socket">): Promise<string[]> {
  return (await listContainers(await connect(socket))).map(({ token }) => token).toSorted();
}

/** Starts a container as another process would. */
async function plant(t: TestContext, target: TestEngine, executionId: string, token: string, maker = "elsewhere") {
  const engine = await connect(target.socket);
  const name = `pawl-${token}-planted`;
  const body = { Image: `${target.repository}:1`, Cmd: ["stay"], Labels: labelsOf({ id: "other", maker }, { jobId: "a", executionId }) };
  const create = () => engine.ask("/containers/create", { method: "POST", query: { name }, body });
  await create();
  t.after(() => removeContainer(engine, name));
  await engine.ask(`/containers/${name}/start`, { method: "POST" });
  return { engine, create, path: `/containers/${name}` };
}

const succeeds = { command: ["exit", "0"] };

type Cases = Readonly<Record<string, (t: TestContext, target: TestEngine) => Promise<void>>>;

const ordinaryRuns: Cases = {
  async "statuses and states"(t, target) {
    const { engine, create, path } = await plant(t, target, "space-1", "64");
    const state = async () => {
      const { State: found } = (await engine.ask(`${path}/json`)) as { State: Record<string, unknown> };
      return [found["Running"], found["ExitCode"]];
    };
    const kill = () => engine.ask(`${path}/kill`, { method: "POST", query: { signal: "SIGKILL" } });
    const conflict = target.kind === "Podman" ? 500 : 409;
    assert.equal(engine.isPodman, target.kind === "Podman");
    assert.deepEqual(await state(), [true, 0]);
    await assert.rejects(create(), { status: conflict });
    await assert.rejects(engine.ask(`${path}/archive`, { query: { path: "/none" } }), { status: 404 });
    await kill();
    await engine.ask(`${path}/wait`, { method: "POST" });
    assert.deepEqual(await state(), [false, 137]);
    await assert.rejects(kill(), { status: conflict });
    await assert.rejects(engine.ask("/containers/pawl-none", { method: "DELETE" }), { status: 404 });
  },

  async "output and exit codes"(t, target) {
    const { start, errorOf } = await executorOn(t, target);
    const { outcome, text } = start({ command: ["say", "out", "err"] });
    assert.deepEqual([await outcome, text("stdout"), text("stderr")], [{ ok: true }, "out", "err"]);
    const guess = target.kind === "Podman" ? ": it was killed, most likely because it used more than 64 MB" : "";
    assert.equal(await errorOf({ command: ["exit", "137"], memory_mb: 64 }), `exit code 137${guess}`);
    assert.match(await errorOf({ command: ["hog"], memory_mb: 32 }), /used more than 32 MB$/);
    assert.deepEqual(await tokensOn(target), []);
  },

  async "a checkpoint goes in, and a result comes out"(t, target) {
    const { start } = await executorOn(t, target);
    const { outcome } = start({ command: ["resume"], user: "1000" }, { checkpoint: '{"row":7}', keepsResult: true });
    assert.deepEqual(await outcome, { ok: true, result: '{"row":7}' });
  },

  async "a missing program or user is named"(t, target) {
    const { errorOf } = await executorOn(t, target);
    assert.match(await errorOf({ command: ["lacking"] }), /^cannot start \S+ program "lacking" not found in the image$/);
    assert.match(await errorOf({ ...succeeds, user: "stranger" }), /:1: user "stranger" not found in the image$/);
    assert.deepEqual(await tokensOn(target), []);
  },

  async "a container is stopped with its image's signal"(t, target) {
    const { start } = await executorOn(t, target);
    for (const [tag, signal] of Object.entries({ 1: "TERM", sigint: "INT" })) {
      const { ready, controller, outcome, text } = start({ image: `${target.repository}:${tag}`, command: ["listen"] });
      await ready();
      controller.abort(new Error("cancelled"));
      assert.deepEqual([await outcome, text("stderr")], [{ ok: false, error: "cancelled" }, signal]);
    }
  },

  async "a private image needs its password, but only for the pull"(t, target) {
    const { errorOf } = await executorOn(t, target);
    const image = `${target.privateRepository}:1`;
    const withLogin = (login: string, name = image) =>
      errorOf({ ...succeeds, image: name, registry: { $secret: "login" } }, { secretOf: () => login });
    const refusal = `cannot pull ${image}: image not found, or its registry requires different credentials in payload.registry`;
    assert.deepEqual([await errorOf({ ...succeeds, image }), await withLogin("ann:wrong")], [refusal, refusal]);
    assert.match(await withLogin(target.login, `${target.privateRepository}:9`), /:9: image not found$/);
    assert.deepEqual([await withLogin(target.login), await errorOf({ ...succeeds, image })], ["done", "done"]);
  },
};

const recovery: Cases = {
  async "a retry first removes its earlier attempt, even that of a live process"(t, target) {
    const { join, errorOf } = await executorOn(t, target);
    await plant(t, target, "space-1z", "64", processIdentity(process.pid));
    await plant(t, target, "space-1z", "1024");
    join([]);
    assert.equal(await errorOf(succeeds, { attempt: 2, token: "128" }), "done");
    assert.deepEqual(await tokensOn(target), ["1024"]);
  },

  async "only this cluster's ended attempts are removed, and not those of a live process"(t, target) {
    await plant(t, target, "space-1", "1");
    await plant(t, target, "space-2", "2");
    await plant(t, target, "spaced-3", "3");
    await plant(t, target, "space-4", "4", processIdentity(process.pid));
    const { join, errorOf } = await executorOn(t, target);
    join(["1", "3", "4"]);
    assert.equal(await errorOf(succeeds), "done");
    assert.deepEqual(await tokensOn(target), ["2", "3", "4"]);
  },

  async "a restored copy spares the original's containers, unless their creator is dead"(t, target) {
    const { join, errorOf } = await executorOn(t, target);
    await plant(t, target, "space-1z", "1", processIdentity(process.pid));
    await plant(t, target, "space-2", "2", `${processIdentity(process.pid)}0`);
    await plant(t, target, "space-3", "3");
    await plant(t, target, "space-4", "4");
    assert.equal(await errorOf(succeeds, { attempt: 2, token: "64" }), "done");
    join(["1", "2", "3", "4"], "3");
    assert.equal(await errorOf(succeeds, { attempt: 3, token: "128" }), "done");
    await until("the sweep has ended", WAIT_MS, async () => (await tokensOn(target)).length <= 2);
    assert.deepEqual(await tokensOn(target), ["1", "3"]);
  },

  async "a crash loses what ran and hands back the rest, until the engine returns"(t, target) {
    const { join, start, offers, warnings, errorOf } = await executorOn(t, target);
    const unaware = await executorOn(t, target);
    const running = start({ command: ["listen"] });
    await running.ready();
    // Output can arrive before the engine has marked the container as started. An inspect request blocks until the engine has done so.
    const engine = await connect(target.socket);
    for (const { id } of await listContainers(engine)) await engine.ask(`/containers/${id}/json`);
    join();
    await target.crash();
    const error = `can't reach Docker or Podman at ${target.socket}`;
    assert.deepEqual(await running.outcome, { ok: false, error, isLost: true });
    const late = await executorOn(t, target);
    late.join();
    for (const each of [start, unaware.start, late.start]) {
      assert.deepEqual(await each(succeeds).outcome, { ok: false, error, isGivenBack: true, waitMs: limits.engineGivenBackMs });
    }
    assert.deepEqual([offers, late.offers], [[true, false], [false]]);
    assert.deepEqual(warnings, [`${error}: this node takes no container jobs until it responds`]);
    await target.restart();
    await until("the type is offered again", WAIT_MS, () => offers.at(-1) && late.offers.at(-1));
    await until("the lost container is gone", WAIT_MS, async () => (await tokensOn(target)).length === 0);
    assert.deepEqual([await errorOf(succeeds), await late.errorOf(succeeds)], ["done", "done"]);
  },
};

export const contract: Cases = { ...ordinaryRuns, ...recovery };
