// Plays a program with the job library and its workers, on `testPawl`.

import type { DeadLetter } from "../../../src/client/index.ts";
import type { JobSetChange } from "../../../src/library/index.ts";
import { actionName, answerOf } from "./answers.ts";
import type { Build } from "./build.ts";
import { define, keySettings, type Stage } from "./definitions.ts";
import { END_MS, itemsOf, START, typeOf, type Action, type Program, type Redrive, type StartWorker } from "./program.ts";
import type { Answer, PlayRecord } from "./record.ts";
import { Recorder } from "./recorder.ts";
import { addAlerts, instant, limitQueue, scheduleBody } from "./requests.ts";

type Call = () => Promise<Answer | void>;
type Playing = Stage & { readonly workers: Map<string, { readonly stop: AbortController; readonly done: Promise<void> }> };

const GRACE_MS = 5_000;

export async function playOnWorkers(build: Build, program: Program, seed: number): Promise<PlayRecord> {
  const health = build.probe();
  // A worker needs `strict` for its slots to count, and `jobs` stays empty so that no default worker starts.
  const pawl = await build.testing.testPawl({ jobs: [], strict: true, now: START, seed, patience: "5m" });
  const stage: Playing = { build, program, pawl, recorder: new Recorder(() => pawl.now().getTime()), workers: new Map() };
  const answers: Record<string, Answer> = {};
  const stops = program.actions.flatMap((each) =>
    each.kind === "start worker" && each.stopsAfterMs !== undefined ? { atMs: each.atMs + each.stopsAfterMs, stop: each.name } : [],
  );
  try {
    await addAlerts(pawl.client);
    await introduceTypes(stage);
    for (const event of [...program.actions, ...stops].toSorted((a, b) => a.atMs - b.atMs)) {
      await pawl.advance(Math.max(0, event.atMs - stage.recorder.nowMs()));
      if ("stop" in event) stage.workers.get(event.stop)?.stop.abort();
      else answers[actionName(event)] = await answerOf(await callsOf(stage, event));
    }
    await pawl.advanceTo(instant(END_MS));
    // Closing the connection ends attempts, which must not change the record.
    return structuredClone({ ...(await stage.recorder.collect(pawl.client)), answers, health });
  } finally {
    await pawl.close();
    await Promise.all([...stage.workers.values()].map(({ done }) => done));
  }
}

/** A cluster refuses types that it has never seen a worker for, so one comes and goes first. */
async function introduceTypes(stage: Stage): Promise<void> {
  const stop = new AbortController();
  const jobs = stage.program.types.map((type) => define(stage, type));
  const done = stage.pawl.work(jobs, { name: "earlier", signal: stop.signal });
  await stage.pawl.advance();
  stop.abort();
  await stage.pawl.advance();
  await done;
}

function startWorker(stage: Playing, worker: StartWorker): void {
  const { name, types, slots } = worker;
  const stop = new AbortController();
  const jobs = types.map((type) => define(stage, typeOf(stage.program, type), worker));
  const done = stage.pawl.work(jobs, { name, concurrency: slots, signal: stop.signal, grace: GRACE_MS });
  // The play awaits it at the end, and so fails with its seed instead of ending the process.
  done.catch(() => undefined);
  stage.workers.set(name, { stop, done });
}

async function callsOf(stage: Playing, action: Action): Promise<Call[]> {
  const { program, pawl, recorder } = stage;
  const { client } = pawl;
  switch (action.kind) {
    case "enqueue": {
      const type = typeOf(program, action.type);
      const time = action.inMs === undefined ? {} : { at: instant(action.atMs + action.inMs) };
      return itemsOf(action).map((item) => async () => {
        const { id } = await pawl.enqueue(define(stage, type), item, { key: item.name, ...time, ...keySettings(type, item.key) });
        recorder.jobs.set(id, { ...item, type });
      });
    }
    case "schedule": {
      const type = typeOf(program, action.type);
      recorder.jobs.set(action.name, { name: action.name, key: action.key, type, isRecurring: true });
      return [async () => void (await client.jobs.submit(scheduleBody(action, type)))];
    }
    case "start worker":
      return [async () => startWorker(stage, action)];
    case "limit queue":
      return [() => limitQueue(client, action)];
    case "pause queue":
      return [async () => void (await client.queues.pause(action.queue))];
    case "resume queue":
      return [async () => void (await client.queues.resume(action.queue))];
    case "cancel":
    case "trigger": {
      const ids = [...recorder.jobs].filter(([, { name }]) => name === action.name).map(([id]) => id);
      return ids.map((id) => async () => void (await client.jobs[action.kind](id)));
    }
    case "wake retries":
      return [
        () =>
          pawl
            .jobs(define(stage, typeOf(program, action.type)))
            .wake()
            .then(bulkAnswer),
      ];
    case "delete dead letters":
      return (await deadLetters(stage, action.type)).map(
        ({ job_id: id }) =>
          async () =>
            void (await client.jobs.cancel(id)),
      );
    case "redrive":
      return redrives(stage, action);
    default:
      return [];
  }
}

function bulkAnswer({ changed, refusals }: JobSetChange): Answer {
  return { changed, refusals: refusals.map(({ code }) => code) };
}

/** In the order of their names, since ids can differ between builds. */
async function deadLetters({ pawl, recorder }: Stage, type: string): Promise<DeadLetter[]> {
  const letters: DeadLetter[] = [];
  for await (const letter of pawl.client.deadLetters.list()) if (recorder.jobs.get(letter.job_id)?.type.name === type) letters.push(letter);
  const nameOf = (letter: DeadLetter): string => recorder.jobs.get(letter.job_id)?.name ?? "";
  return letters.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
}

async function redrives(stage: Stage, { type, how, steps, retry }: Redrive): Promise<Call[]> {
  const { pawl, program } = stage;
  const choice = { ...(steps && { steps }), ...(retry !== undefined && { retry: [retry] }) };
  if (how === "in bulk" && retry === undefined)
    return [
      () =>
        pawl
          .jobs(define(stage, typeOf(program, type)))
          .redrive(choice)
          .then(bulkAnswer),
    ];
  const letters = await deadLetters(stage, type);
  if (how === "by id")
    return letters.map(
      ({ job_id: id }) =>
        async () =>
          void (await pawl.client.deadLetters.redrive(id, choice)),
    );
  // This is the request of `pawl dead-letter redrive --all --retry NAME`.
  const targets = letters.map(({ job_id, execution_id: id }) => ({ job_id, execution_id: id ?? undefined }));
  const redriveAll: Call = async () => {
    const { redriven, refused } = await pawl.client.deadLetters.redriveAll(targets, choice);
    return { changed: redriven, refusals: refused.map(({ code }) => code) };
  };
  return targets.length === 0 ? [] : [redriveAll];
}
