// Runs one workflow on the real state machine, in simulated time.

import type { Execution } from "../../src/client/index.ts";
import { defineWorkflow, type JobDefinition, type WorkflowContext, type WorkflowOptions } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";

export const now = "2027-03-01T00:00:00Z";

export type Program = (ctx: WorkflowContext, play: WorkflowPlay) => unknown;
type Options = Omit<WorkflowOptions<void, unknown>, "run"> & { readonly others?: readonly JobDefinition[] };

export class WorkflowPlay {
  /** Each note starts with the whole seconds since the start. */
  readonly notes: string[] = [];
  readonly job: JobDefinition<void>;
  pawl!: TestPawl;
  id = "";

  private constructor(program: Program, options: Omit<Options, "others">) {
    this.job = defineWorkflow("flow", { ...options, retry: { jitter: 0, ...options.retry }, run: (__, ctx) => program(ctx, this) });
  }

  /** Enqueues it under the key "k", without running anything. */
  static async enqueue(program: Program, { others = [], ...options }: Options = {}): Promise<WorkflowPlay> {
    const play = new WorkflowPlay(program, options);
    play.pawl = await testPawl({ jobs: [play.job, ...others], now, patience: "30s" });
    play.id = (await play.pawl.enqueue(play.job, undefined, { key: "k" })).id;
    return play;
  }

  static async start(program: Program, options: Options = {}): Promise<WorkflowPlay> {
    const play = await WorkflowPlay.enqueue(program, options);
    await play.pawl.advance();
    return play;
  }

  /** Runs it for 30 days. */
  static async finish(program: Program, options: Options = {}): Promise<{ notes: string[]; run: Execution }> {
    await using play = await WorkflowPlay.enqueue(program, options);
    await play.pawl.advance("30d");
    return { notes: play.notes, run: await play.run() };
  }

  readonly note = (what: unknown): void => {
    this.notes.push(`${Math.floor((this.pawl.now().getTime() - Date.parse(now)) / 1_000)} ${String(what)}`);
  };

  /** Its newest run. */
  async run(): Promise<Execution> {
    const runs = await this.pawl.runs(this.job);
    const sequenceOf = ({ execution_id: id }: Execution): number => Number.parseInt(String(id?.split("-")[1]), 36);
    const newest = runs.reduce((one, other) => (sequenceOf(other) > sequenceOf(one) ? other : one));
    return this.pawl.client.executions.get(newest.execution_id as string);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.pawl.close();
  }
}

export function down(): never {
  throw Object.assign(new RangeError("503"), { code: "down" });
}
