// Checks the headline in every state of the life-cycle model, and along random ways between them. The facts come from the model alone.

import assert from "node:assert/strict";
import { test } from "node:test";
import { headlineOf } from "../../src/dashboard/overview/headline.ts";
import { seeded } from "../../src/testing/clock.ts";
import { isExecuting, isFinished, kinds, newModel, ownRuns, type Model, type Subject } from "../lifecycle/model.ts";
import { play, type MoveName } from "../lifecycle/moves.ts";
import { pathsOf, randomSequence } from "../lifecycle/sequences.ts";
import { SimulatedJob } from "../lifecycle/simulated.ts";
import { stateOf } from "../lifecycle/views.ts";
import { sized } from "../support/depth.ts";
import { SEED } from "../support/seeds.ts";

const STATES = "cancelled,completed,dead letter,expired,failed,held,overrunning,queued,retrying,running,scheduled,sleeping";

/** For each sentence, whether the headline must have it. Undefined allows both, as other jobs of a chain or group can make it true. */
function factsOf(model: Model, wasHeld: boolean): (readonly [RegExp, boolean | undefined])[] {
  const { job, kind, isQueuePaused, isClusterPaused, hasWorker } = model;
  const runs = ownRuns(model);
  const isUnfinished = job !== undefined && !job.isDeleted && !isFinished(model);
  const isRetrying = runs.some(({ phase }) => phase === "retrying");
  const hasLetter = job?.deadLetter !== undefined;
  const isPaused = isUnfinished && job.isPaused;
  const needsStart = isUnfinished && (job.isDue || job.nextMs < Infinity || !runs.every(isExecuting));
  const isHeld = isClusterPaused || (needsStart && (isQueuePaused || !hasWorker));
  const isTroubled = isRetrying || hasLetter || isPaused || isHeld;
  const isAlone = kind === "one-off" || kind === "recurring";
  // A run that waits for another run of its job, or was held earlier, may or may not count as late.
  const isOnTime = isTroubled || !isUnfinished ? false : model.runs.length > 1 || job.isDue || wasHeld ? undefined : true;
  return [
    [/^1 work job is retrying/, isRetrying],
    [/^1 job needs you$/, hasLetter],
    [/^\d (jobs? )?(is|are) paused$/, isPaused && !hasWorker ? undefined : isPaused],
    [/^All is well$/, isTroubled ? false : isAlone ? isOnTime : undefined],
    [/ on time$/, isAlone ? isOnTime : undefined],
    [/^Nothing is scheduled$/, isUnfinished || hasLetter ? false : undefined],
  ];
}

/** Returns the last state, which is the only one checked unless `isEachChecked` is set. */
async function walk(subject: Subject, path: readonly MoveName[], isEachChecked: boolean): Promise<string> {
  const [model, job] = [newModel(subject), new SimulatedJob(subject)];
  let wasHeld = false;
  const check = async (moves: number): Promise<void> => {
    const said = headlineOf(await job.live(), await job.send("GET", "/job-types")).map(({ text }) => text);
    const where = `PAWL_SEED=${SEED}, ${JSON.stringify(subject)}, after ${path.slice(0, moves).join(", ")}: ${said.join(". ")}`;
    for (const [sentence, isTrue] of factsOf(model, wasHeld)) {
      const isSaid = said.some((text) => sentence.test(text));
      assert.equal(isSaid, isTrue ?? isSaid, `${sentence} ${where}`);
    }
  };
  await job.start();
  for (const [at, name] of path.entries()) {
    play(model, name);
    if (model.isUndecided) return "";
    const waitsForItself = model.runs.length > 1 || model.job?.isDue === true;
    wasHeld ||= isEachChecked && (waitsForItself || model.isQueuePaused || model.isClusterPaused || !model.hasWorker);
    await job.play(name, model.writes, model.nowMs);
    if (isEachChecked) await check(at + 1);
  }
  await check(path.length);
  return stateOf(model);
}

test("the headline is true in every state of every kind of job", async () => {
  const states = new Set<string>();
  for (const kind of sized<readonly Subject["kind"][]>(["one-off"], kinds)) {
    const subject = { kind, isAtMostOnce: false };
    const paths = pathsOf(subject).flatMap(({ model, path }) => (model.job?.deadLetter ? [path, [...path, "set aside" as const]] : [path]));
    for (const path of paths) states.add(await walk(subject, path, false));
  }
  assert.equal([...states].filter(Boolean).sort().join(), STATES);
});

test("a run that waited for a cancelled one may count as late", async () => {
  await walk({ kind: "one-off", isAtMostOnce: false }, ["wait", "cancel", "enqueue unless unfinished", "throw"], true);
});

test("the headline is true after any moves", async () => {
  const random = seeded(SEED);
  for (let round = 0; round < sized(1, 24); round++) {
    const subject = { kind: kinds[Math.floor(random() * kinds.length)] ?? "one-off", isAtMostOnce: random() < 0.2 };
    await walk(subject, randomSequence(subject, random, 25), true);
  }
});
