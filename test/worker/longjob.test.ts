// Runs the example from docs/retries.md in simulated time. A job takes one hour, and its node is killed three times. The job should lose
// only a few seconds of work.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseExecutionId } from "../../src/base/token.ts";
import { OutputStore } from "../../src/worker/outputs.ts";
import { handlerExecutor, type Handler } from "../../src/worker/plugin.ts";
import { Runner } from "../../src/worker/runner.ts";
import { WorkerSession } from "../../src/worker/session.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import { at, HOUR, Machine, SECOND, spec } from "../jobs/machine.ts";
import { settled, silent, TestSystem } from "./fixtures.ts";
import { RefusalError } from "../../src/jobs/refusals.ts";

const ROWS = HOUR / SECOND;

/** Adds a node with a real session and runner on the shared state. Returns its session number. */
function join(machine: Machine, system: TestSystem, node: string, run: Handler): number {
  const { state } = machine;
  const session: WorkerSession = new WorkerSession({ node, incarnation: 1, slots: 1, tags: [] }, state, {
    toLeader: (message) => message.kind !== "results" || machine.entry([{ kind: "results", items: message.items }]).length > 0,
    start: (batch) => runner.start(batch),
    stop: (batch) => runner.stop(batch),
  });
  const runner = new Runner({
    storeSteps: async () => [],
    executors: new Map([["copy", handlerExecutor("copy", run)]]),
    slots: 1,
    shard: 0,
    system,
    outputs: new OutputStore(),
    vault: new Vault(),
    logger: silent,
    report: (batch) => session.results(batch, system.monotonicMs()),
    saveCheckpoint: async (executionId, token, { text }) => {
      const sequence = parseExecutionId(state.idSpace, executionId) ?? 0;
      const reply = machine.one({ kind: "save", key: undefined, sequence, token, text });
      if (reply.kind === "refused") throw new RefusalError(reply);
    },
  });
  state.watcher = {
    ...state.watcher,
    started: (slot, to) => session.started(slot, to),
    sessionOpened: (name, incarnation, opened) => session.sessionOpened(name, incarnation, opened),
  };
  const opened = machine.up(node, { slots: 1 });
  const offer = { cpuMilli: 1_000, memoryMib: 100, types: ["copy"] };
  machine.entry([{ kind: "put", key: undefined, name: settingNames.offer(node), text: JSON.stringify(offer) }]);
  session.beatReply(opened, system.monotonicMs(), true);
  state.watcher = { ...state.watcher, settled: (sequence, token) => session.settled(sequence, token) };
  notifyApplied = () => session.entryApplied(system.monotonicMs());
  return opened;
}

let notifyApplied = (): void => undefined;

test("a job of an hour that is killed three times loses seconds, not the hour", async () => {
  const system = new TestSystem();
  const machine = new Machine();
  machine.entry([
    { kind: "bootstrap", clusterId: "c", idSpace: "x", jobsMax: 100, liveMax: 100, shard: 0 },
    { kind: "raiseVersion", to: 2 },
  ]);
  let done = 0;
  let life = 0;
  const run: Handler = async ({ checkpoint, save }) => {
    const own = life;
    for (let row = Number(checkpoint ?? 0); row < ROWS; row++) {
      await new Promise<void>((resolve) => void system.after(SECOND, () => (own === life ? resolve() : undefined)));
      done++;
      save(row + 1);
    }
  };
  machine.create("copy", spec(at(machine.clockMs), { jobType: "copy", timeoutMs: 6 * HOUR }), machine.clockMs);
  let session = join(machine, system, "node-0", run);
  machine.fire("copy", 0, session);
  notifyApplied();
  const slot = machine.only("copy");
  let seconds = 0;
  for (; machine.history.length === 0 && seconds < 2 * ROWS; seconds++) {
    if (seconds === 900 || seconds === 1_800 || seconds === 3_599) {
      life++;
      machine.entry([{ kind: "nodeLost", session }]);
      session = join(machine, system, `node-${life}`, run);
      machine.start(slot, session);
      notifyApplied();
    }
    machine.clockMs += SECOND;
    system.advance(SECOND);
    await settled();
    system.turn();
  }
  const [record] = machine.history;
  assert.deepEqual([record?.how, record?.attempts, life], ["completed", 4, 3]);
  assert.ok(done >= ROWS && done <= ROWS + 2 * life, `${done} rows were done for ${ROWS}`);
  assert.ok(seconds <= ROWS + 3 * life, `it took ${seconds} s`);
});
