// Replays a sample of the life-cycle model on three real nodes, from both libraries. The leader is killed halfway through.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test, type TestContext } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { seeded } from "../../src/testing/clock.ts";
import { JobApi, type Send } from "../lifecycle/api.ts";
import { copyOf, newModel, type Subject } from "../lifecycle/model.ts";
import { attemptEnds, play, type MoveName } from "../lifecycle/moves.ts";
import { randomSequence } from "../lifecycle/sequences.ts";
import { differences, expectedViews } from "../lifecycle/views.ts";
import { python, pythonEnv } from "../python/python.ts";
import { layOut, root, TOKEN, until, type RealCluster } from "../support/processes.ts";
import { installed, requires } from "../support/requires.ts";
import { SEED } from "../support/seeds.ts";

const MOVES = 120;
const libraryCalls: readonly MoveName[] = [
  "enqueue again",
  "enqueue unless unfinished",
  "set",
  "set for later",
  "cancel",
  "cancel and stop",
  "wake",
  "cancel all",
  "wake all",
  "redrive all",
  "set aside all",
  "pause its own queue",
  "resume its own queue",
];
/** The other moves take hours, or would disturb the other applications. */
const isReplayable = (name: MoveName): boolean => !/wait|timeout|expire|worker|cluster/.test(name);

type Application = { readonly calls: string[]; order(name: string, payload: number, run?: string): Promise<string | undefined> };

function startApplication(t: TestContext, { nodes }: RealCluster, language: string, type: string): Application {
  const env = { ...pythonEnv, PAWL_SERVER: nodes.map(({ api }) => api).join(), PAWL_TOKEN: TOKEN };
  const file = join(root, "test", "lifecycle", "programs", `application.${language}`);
  const child = spawn(language === "py" ? python : process.execPath, [file, type], { env, stdio: ["pipe", "pipe", "inherit"] });
  t.after(() => child.kill("SIGKILL"));
  child.on("exit", (code) => child.emit("reply", `exit code ${code}`));
  const calls: string[] = [];
  createInterface(child.stdout).on("line", (line) => {
    const { call, reply } = JSON.parse(line) as { call?: string; reply?: string };
    if (call === undefined) child.emit("reply", reply);
    else calls.push(call);
  });
  return {
    calls,
    async order(name, payload, run) {
      child.stdin.write(`${JSON.stringify({ name, payload, run })}\n`);
      return (await once(child, "reply"))[0] as string | undefined;
    },
  };
}

function sender({ client }: RealCluster): Send {
  return async <T>(method: string, path: string, body?: object) => {
    try {
      return JSON.parse(
        (await client.request({ method: method as "GET", path: `/api/v1${path}`, body, change: method !== "GET" })).text,
      ) as T;
    } catch (error) {
      if (!(error instanceof PawlError) || !["not_found", "conflict", "superseded", "unprocessable"].includes(error.code)) throw error;
      return { status: 400, code: error.code } as T;
    }
  };
}

/** Returns a function that plays the next `count` moves. */
async function replayer(
  t: TestContext,
  cluster: RealCluster,
  language: string,
  subject: Subject,
): Promise<(count: number) => Promise<void>> {
  const type = `${language}-${subject.isAtMostOnce ? "once" : "retried"}`;
  const { calls, order } = startApplication(t, cluster, language, type);
  const send = sender(cluster);
  const api = new JobApi(send, subject, { jobId: String(await order("id", 0)), type, node: "" });
  const [model, sequence] = [newModel(subject), randomSequence(subject, seeded(SEED), MOVES, isReplayable)];
  await send("PUT", `/queues/${api.queue}`, { weight: 2 });
  await until("the worker is up", 30_000, async () => JSON.stringify(await send("GET", "/nodes")).includes(type));
  assert.equal(await order("set for later", model.writes), "submitted");
  const played: MoveName[] = [];
  return async (count) => {
    for (const name of sequence.splice(0, count)) {
      // The libraries would try again until the cancelled attempt has ended.
      if (name === "enqueue again" && play(copyOf(model), name) === "refused") continue;
      played.push(name);
      const expected = { reply: play(model, name), ...expectedViews(model) };
      assert.ok(!model.isUndecided, "choose a seed for which the manual decides every move");
      const run = attemptEnds.includes(name) ? await api.executingRun() : undefined;
      const reply = await (run !== undefined || libraryCalls.includes(name)
        ? order(name, model.writes, run)
        : api.act(name, model.writes, 0));
      let found: string[] = [];
      await until("Pawl agrees with the model", 20_000, async () => {
        found = differences(expected, {
          ...(await api.views()),
          reply,
          result: await order("result", 0),
          calls: calls.toSorted().join("; "),
        });
        return found.length === 0;
      }).catch((cause: unknown) => assert.fail(new Error(`${type}, after ${played.join(", ")}: ${found.join("; ")}`, { cause })));
      calls.length = 0;
    }
  };
}

test(`both libraries agree with the model, through a failover (PAWL_SEED=${SEED})`, async (t) => {
  if (!requires(t, installed(python))) return;
  const cluster = await layOut(t, ["a", "b", "c"]);
  for (const node of cluster.nodes) node.start();
  await Promise.all(cluster.nodes.map((node) => node.ready()));
  const replays = await Promise.all(
    ["ts", "py"].flatMap((language) =>
      [false, true].map((isAtMostOnce) => replayer(t, cluster, language, { kind: "one-off", isAtMostOnce, hasHooks: true })),
    ),
  );
  await Promise.all(replays.map((replay) => replay(MOVES / 2)));
  const { leader_id: leader } = await sender(cluster)("GET", "/cluster");
  assert.equal((await cluster.nodes.find(({ id }) => id === leader)?.kill("SIGKILL"))?.signal, "SIGKILL");
  await Promise.all(replays.map((replay) => replay(MOVES / 2)));
});
