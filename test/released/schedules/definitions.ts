// Turns a program's job types into definitions of the job library, with handlers that take simulated time and report to the recorder.

import type { JobDefinition, JobSettings, WorkflowContext } from "../../../src/library/index.ts";
import type { TestPawl } from "../../../src/testing/index.ts";
import type { Build } from "./build.ts";
import { END_MS, isDependencyDown, typeOf, type Item, type JobType, type Program, type StartWorker } from "./program.ts";
import type { Recorder } from "./recorder.ts";
import { rateText } from "./requests.ts";

export type Stage = { readonly build: Build; readonly program: Program; readonly pawl: TestPawl; readonly recorder: Recorder };
type Host = Partial<Pick<StartWorker, "name" | "fault">>;

export function keySettings({ maxConcurrent, rate }: JobType, key: string | undefined): JobSettings {
  return key === undefined ? {} : { concurrencyKey: key, maxConcurrent, ...(rate && { rate: rateText(rate), burst: rate.burst }) };
}

/** The definition as one worker runs it. */
export function define(stage: Stage, type: JobType, host: Host = {}): JobDefinition {
  const { build, recorder } = stage;
  const { name, retry, timeoutMs, priority, queue } = type;
  const onFailure = (_: Item, ctx: { readonly executionId: string }): Promise<void> =>
    recorder.attempt(ctx.executionId, "onFailure", host.name, async () => undefined);
  const options = {
    retry: { attempts: retry.attempts, delay: retry.delayMs, jitter: retry.jitter },
    timeout: timeoutMs,
    priority,
    queue,
    ...(type.isAtMostOnce === true && { delivery: "at_most_once" as const }),
    ...(type.hasOnFailure === true && { onFailure }),
  };
  // Only its handler can tell which id a child has.
  const introduce = (jobId: string, item: Item): unknown => recorder.jobs.has(jobId) || recorder.jobs.set(jobId, { ...item, type });
  if (type.workflow !== undefined) {
    return build.jobs.defineWorkflow(name, {
      ...options,
      run: (item: Item, ctx) => {
        recorder.begin(ctx.executionId, "", host.name);
        return runWorkflow(stage, type, host, item, ctx);
      },
    });
  }
  return build.jobs.defineJob(name, {
    ...options,
    run: (item: Item, ctx) => {
      introduce(ctx.jobId, item);
      return recorder.attempt(ctx.executionId, "", host.name, async (number) => {
        if (type.hasStep === true)
          await ctx.step("prepare", () => recorder.attempt(ctx.executionId, "step prepare", host.name, async () => undefined));
        await work(stage, type, host, ctx.signal);
        if (number <= (item.failures ?? 0)) throw new Error("this attempt fails");
      });
    },
  });
}

async function work({ program, pawl, recorder }: Stage, type: JobType, { fault }: Host, signal: AbortSignal): Promise<void> {
  if (fault === "fails") throw new Error("the worker is broken");
  if (fault === undefined && isDependencyDown(program, type.name, recorder.nowMs())) throw new Error("the dependency is down");
  const takesMs = fault === "hangs" ? END_MS : type.takesMs;
  if (takesMs > 0) await pawl.delay(takesMs, { signal });
}

async function runWorkflow(stage: Stage, type: JobType, host: Host, item: Item, ctx: WorkflowContext): Promise<void> {
  const child = define(stage, typeOf(stage.program, type.workflow?.child ?? ""));
  const call = (name: string): Promise<unknown> => ctx.call(name, child, { name: `${item.name}/${name}`, failures: item.failures });
  const step = (name: string): Promise<unknown> =>
    ctx.step(name, ({ signal }) =>
      stage.recorder.attempt(ctx.executionId, `step ${name}`, host.name, () => work(stage, type, host, signal)),
    );
  await step("charge");
  switch (type.workflow?.shape) {
    case "fan-out":
      await Promise.all(["ship", "pack", "bill"].map(call));
      break;
    case "race":
      await Promise.race([call("ship"), ctx.sleep("deadline", 7_500)]);
      break;
    case "catch and rethrow":
      try {
        await call("ship");
      } catch (error) {
        await step("apologize");
        throw error;
      }
      break;
    default:
      await ctx.sleep("cool-off", 5_000);
      await call("ship");
  }
  await step("confirm");
}
