// Owns: `pawl execution`.

import type { Command } from "commander";
import type { ExecutionFilter } from "../../client/index.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { executionTable } from "../views.ts";
import { addExecutionFilter, executionFilterOf } from "./executionfilter.ts";
import type { ExecutionOptions } from "./executionfilter.ts";
import { addExecutionLogs } from "./logs.ts";
import { cancelText } from "../../descriptions/consequences.ts";
import { tell, tellsConsequences } from "../format/consequences.ts";
import { bestEffort, showDone, showOne } from "../format/results.ts";
import { addLimit, limitOf, pageSize, showCount, showFirst } from "./paging.ts";
import type { LimitOptions } from "./paging.ts";
import { showSteps } from "../format/steps.ts";
import { nowFor, addSelection, filtersFor, listFilterOf, type SelectionFlags } from "../flags/job-filter.ts";
import { addSignal } from "./signal.ts";
import { withFamily, withNames } from "../format/job-names.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";

type ListOptions = GlobalOptions & LimitOptions & ExecutionOptions & SelectionFlags & {
  readonly job?: string;
  readonly node?: string;
  readonly ranOn?: string;
  readonly count?: boolean;
  readonly sort?: ExecutionFilter["sort"];
};

export function addExecution(program: Command, context: Context): void {
  const execution = program.command("execution").description("list, inspect, cancel and wake runs; also `pawl runs`");
  addSelection(addExecutionFilter(addLimit(execution.command("ls"))), filtersFor.runs, "runs of jobs")
    .description("list runs, newest first")
    .option("--job <job>", "only runs of this job")
    .option("--node <node>", "only runs in progress on this node")
    .option("--ran-on <node>", "only runs that are in progress or ended on this node")
    .option("--sort <order>", "duration, or -duration for the slowest first; lists only finished runs")
    .option("--count", "print only how many runs match")
    .action(async (_: unknown, command: Command) => {
      const options = command.optsWithGlobals<ListOptions>();
      const limit = limitOf(options);
      const { job, node, ranOn, sort } = options;
      const named = { ...(job ? { job_id: job } : {}), ...(node ? { node_id: node } : {}), ...(ranOn !== undefined && { ran_on: ranOn }) };
      const ofJobs = listFilterOf(options, filtersFor.runs);
      const filter = { ...executionFilterOf(options, await nowFor(options, context)), ...named, ...ofJobs };
      if (options.count) return showCount(await context.connect(options).counts.executions(filter), options, context);
      const client = context.connect(options);
      const executions = client.executions.list({ ...filter, ...(sort !== undefined && { sort }), limit: pageSize(limit) });
      const { out } = context;
      await showFirst(executions, limit, options, context, (items) => withNames(executionTable(items, out), items, client, out));
    });
  const get = execution.command("get").argument("<execution>").description("show a run and its steps");
  get.action(async (id: string, _: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const [client, { out }] = [context.connect(options), context];
    const run = await client.executions.get(id);
    makeOutputPrivate(context.io);
    if (options.json) return out.json(run);
    const timeline = run.steps ?? run.failed_step ?? run.waits ?? run.unread_signals;
    if (timeline === undefined) return showOne(await withFamily(run, run.job_id, client, out), options, context);
    const hasSlept = run.steps?.some(({ kind }) => kind === "sleep");
    const status = run.detail === "sleeping" && { status: run.detail, detail: undefined };
    const steps = { failed_step: run.failed_step?.name, steps: undefined, waits: undefined, unread_signals: undefined };
    const inTimeline = out.width !== undefined && { children: undefined, current_step: undefined, cancel_effects: undefined };
    const fields = { ...run, ...status, ...(hasSlept && { lateness_ms: null }), ...steps, ...inTimeline };
    showOne(await withFamily(fields, run.job_id, client, out), options, context);
    await showSteps(run, client, out);
  });
  const cancel = execution.command("cancel").argument("<execution>").description("cancel a run");
  cancel.action(async (id: string, _: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const { executions } = context.connect(options);
    const run = tellsConsequences(options, context) ? await bestEffort(executions.get(id)) : undefined;
    showDone(await executions.cancel(id), options, context);
    if (run !== undefined) tell(cancelText(run.cancel_effects), context);
  });
  const wake = execution.command("wake").argument("<execution>").description("end a run's sleep, or retry it now");
  wake.option("--wait <name>", "in a workflow, the sleep or timeout to end");
  wake.action(async (id: string, _: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions & { readonly wait?: string }>();
    showDone(await context.connect(options).executions.wake(id, { wait: options.wait }), options, context);
  });
  addSignal(execution, "execution", context);
  addExecutionLogs(execution, context);
}
