// `pawl job wait`: waits for a job's run to end, and prints its result.

import type { Command } from "commander";
import type { JobOutcome } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";
import { exitCodeOf, exitCodes } from "../exitcodes.ts";
import { plain, shownOn } from "../output.ts";

type Options = GlobalOptions & { readonly timeout?: string; readonly receipt?: string };

const examples = `
Examples:
  pawl job wait export-7 --timeout 5m
  pawl job trigger backup && pawl job wait backup

Exits with 0 if the run completed, 1 if it didn't, and 5 if the timeout passed first.`;

export function addWait(job: Command, context: Context): void {
  job
    .command("wait")
    .argument("<job>")
    .description("wait for a job's run to end, and print its result")
    .option("--timeout <duration>", "stop waiting after this long; no limit by default")
    .option("--receipt <receipt>", "wait for the run that follows this --if-exists replace")
    .addHelpText("after", examples)
    .action(async (id: string, options: Options) => {
      const { io, out } = context;
      const outcome = await lastOutcome(id, options, context);
      const { done, status, result, error, result_omitted: omitted } = outcome;
      if (status !== "completed") context.exit(done ? exitCodes.refused : exitCodes.unavailable);
      if (options.json) return out.json(outcome);
      const detail = error === undefined ? (omitted === undefined ? "" : ` (no result: ${omitted})`) : `: ${error}`;
      io.stderr.write(`${plain(done ? `${status}${detail}` : `timed out: ${id} is still ${outcome.detail ?? status}`)}\n`);
      if (result !== undefined) io.stdout.write(shownOn(io.stdout, `${JSON.stringify(result)}\n`));
    });
}

/**
 * Polls until the job's run ends or --timeout expires. The first request asks for an immediate response, and the command fails if that
 * request does. Later requests are long polls, which are retried if the cluster is unavailable.
 */
async function lastOutcome(id: string, options: Options, context: Context): Promise<JobOutcome> {
  const { system, stderr } = context.io;
  const { timeout, receipt, json } = options;
  const untilMs = timeout === undefined ? Infinity : system.monotonicMs() + typedDuration(timeout, "--timeout");
  const client = context.connect(options);
  let seen = json ? undefined : "0";
  const ask = (waitMs: number): Promise<JobOutcome> => client.jobs.result(id, { receipt, seen, wait: `${waitMs}ms` });
  const pause = (): Promise<void> => new Promise((resolve) => void system.after(limits.operationPollMs, resolve));
  for (let outcome = await ask(0); ;) {
    if (!json && outcome.seen !== undefined && outcome.seen !== seen) {
      seen = outcome.seen;
      stderr.write(`progress: ${plain(JSON.stringify(outcome.progress))}\n`);
    }
    const leftMs = Math.ceil(untilMs - system.monotonicMs());
    if (outcome.done || leftMs <= 0) return outcome;
    try {
      outcome = await ask(Math.min(leftMs, limits.resultWaitMaxMs));
    } catch (error) {
      if (exitCodeOf(error) !== exitCodes.unavailable) throw error;
      await pause();
      if (system.monotonicMs() >= untilMs) throw error;
    }
  }
}
