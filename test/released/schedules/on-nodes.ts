// Plays a program whose jobs the nodes run, on `simulate`. Only there can nodes die, and only there do alerts compete with jobs for slots.
// All jobs are submitted at the start, each with its time.

import type { Client } from "../../../src/client/index.ts";
import type { Failure, SimulatedContext } from "../../../src/testing/index.ts";
import { actionName, answerOf } from "./answers.ts";
import type { Build } from "./build.ts";
import { END_MS, isDependencyDown, itemsOf, START, START_MS, typeOf, type Action, type Item, type Program } from "./program.ts";
import type { Answer, PlayRecord } from "./record.ts";
import { Recorder } from "./recorder.ts";
import { addAlerts, duration, instant, jobBody, limitQueue, scheduleBody } from "./requests.ts";

export async function playOnNodes(build: Build, program: Program, seed: number): Promise<PlayRecord> {
  let wallMs = START_MS;
  const recorder = new Recorder(() => wallMs);
  const answers: Record<string, Answer> = {};
  const items = program.actions.flatMap((action): Item[] => (action.kind === "enqueue" ? itemsOf(action) : []));
  const handler = async ({ jobId, executionId, sleep }: SimulatedContext): Promise<void> => {
    const type = recorder.jobs.get(jobId)?.type;
    if (type === undefined) return;
    await recorder.attempt(executionId, "", undefined, async (number) => {
      if (isDependencyDown(program, type.name, recorder.nowMs())) throw new Error("the dependency is down");
      if (type.takesMs > 0) await sleep(duration(type.takesMs));
      if (number <= (items.find(({ name }) => name === jobId)?.failures ?? 0)) throw new Error("this attempt fails");
    });
  };
  const health = build.probe();
  const { client } = await build.testing.simulate({
    jobs: async (own) => {
      if (program.hasNoAlerts !== true) await addAlerts(own);
      for (const action of program.actions) answers[actionName(action)] = await answerOf(callsOf(own, program, recorder, action));
    },
    handlers: Object.fromEntries(program.types.map(({ name }) => [name, handler])),
    failures: program.actions.flatMap(failuresOf),
    nodes: program.nodes?.map((slots) => ({ slots })),
    from: START,
    for: duration(END_MS),
    setTime: (nowMs) => (wallMs = nowMs),
    patience: "PT5M",
    seed,
  });
  return { ...(await recorder.collect(client)), answers, health };
}

function failuresOf(action: Action): Failure[] {
  if (action.kind === "stop all nodes") return [{ nodes: "down", from: instant(action.atMs), for: duration(action.forMs) }];
  if (action.kind !== "enqueue" || action.crashAfterMs === undefined) return [];
  return [{ job: `${action.name}.1`, node: "dies", after: duration(action.crashAfterMs) }];
}

function callsOf(client: Client, program: Program, recorder: Recorder, action: Action): (() => Promise<void>)[] {
  if (action.kind === "limit queue") return [() => limitQueue(client, action)];
  if (action.kind !== "enqueue" && action.kind !== "schedule") return [];
  const type = typeOf(program, action.type);
  if (action.kind === "schedule") {
    recorder.jobs.set(action.name, { name: action.name, key: action.key, type, isRecurring: true });
    return [async () => void (await client.jobs.submit(scheduleBody(action, type)))];
  }
  return itemsOf(action).map(({ name, key }) => async () => {
    recorder.jobs.set(name, { name, key, type });
    await client.jobs.submit({ ...jobBody(name, type, key), schedule_time: instant(action.atMs + (action.inMs ?? 0)) });
  });
}
