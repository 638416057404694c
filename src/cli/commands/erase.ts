// `pawl job erase` and `pawl job erasures` (H35).

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { AwaitJob, EraseSelection } from "../../client/erasures.ts";
import type { Client } from "../../client/index.ts";
import { erasureGaps } from "../../protocol/erasure-gaps.ts";
import { count } from "../../descriptions/humanize.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { labelList } from "../flags/job-fields.ts";
import { addFilters, filterOf, filterOption, filtersFor, type FilterFlags } from "../flags/job-filter.ts";

type EraseOptions = GlobalOptions & FilterFlags & Partial<Record<"now" | "cancel" | "thorough" | "dryRun", boolean>>;

const REMAINS =
  "what remains: ids, which contain keys; audit records; what other jobs were given; older backups; damaged-* and replaced-* folders";

export function addErase(job: Command, context: Context): void {
  addFilters(job.command("erase"), ["namespace", "type"])
    .argument("[job]")
    .description("erase the payloads, results, errors and output of finished jobs permanently")
    .addOption(filterOption("label", "jobs", "with this label"))
    .addOption(filterOption("prefix"))
    .option("--cancel", "cancel unfinished jobs first, and wait up to an hour for their attempts and hooks")
    .option("--thorough", "also erase their parents and summaries, which may serve other people too")
    .option("--dry-run", "list what would be erased and left, and change nothing")
    .option("--now", "wipe the members' disks now instead of within a day, and wait for that")
    .action((id: string | undefined, _: unknown, command: Command) => erase(id, command.optsWithGlobals<EraseOptions>(), context));
  job
    .command("erasures")
    .description("list the erasures that some member has yet to wipe")
    .action((_: unknown, command: Command) => list(command.optsWithGlobals<GlobalOptions>(), context));
}

async function erase(id: string | undefined, options: EraseOptions, context: Context): Promise<void> {
  const { out, io } = context;
  const { label, prefix, now, cancel, thorough, dryRun } = options;
  if ((id ?? label ?? prefix) === undefined) throw new PawlError("invalid", "name a job, or give --label or --prefix");
  const client = context.connect(options);
  const selection = { job_id: id, ...filterOf(options, filtersFor.erasures), thorough };
  if (label !== undefined && labelList(label).length > 1) await checkIsOneLabel(client, selection);
  const outcome = await client.erasures.start({ ...selection, now, cancel, dry_run: dryRun }, jobWaiter(context));
  const { erased, erasure_id: erasureId, wipe_id: wipeId = erasureId } = outcome;
  const gaps = erasureGaps(outcome, "add --thorough");
  if (!options.json) out.line(`${dryRun ? "would erase" : "erased"} ${count(erased.length, "job")}`);
  if (!options.json && dryRun) for (const jobId of erased) out.line(`  ${plain(jobId)}`);
  for (const gap of gaps) io.stderr.write(`not erased: ${plain(gap)}\n`);
  if (now === true && wipeId !== null) await untilWiped(client, wipeId, context);
  if (options.json) out.json(outcome);
  else if (wipeId !== null) {
    out.line(
      now === true ? "every member has wiped its disk" : "members wipe their disks within a day; `pawl job erasures` shows who hasn't",
    );
    out.line(REMAINS);
  }
  if (gaps.length > 0) throw new PawlError("conflict", `the erasure ${dryRun ? "would be" : "is"} incomplete`);
}

function jobWaiter({ io }: Context): AwaitJob {
  let [polls, told] = [0, ""];
  return async (jobId) => {
    if (jobId !== told) io.stderr.write(`waiting for ${plain((told = jobId))}\n`);
    await new Promise<void>((resolve) => io.system.after(erasureLimits.pollMs, resolve));
    return ++polls * erasureLimits.pollMs <= erasureLimits.attemptsWaitMs;
  };
}

/** Other commands take such a text as several labels. Here it would match nothing, and so pass for a complete erasure. */
async function checkIsOneLabel(client: Client, selection: EraseSelection): Promise<void> {
  const found = await client.erasures.start({ ...selection, dry_run: true });
  if (found.erased.length + found.refused.length + (found.left?.length ?? 0) > 0) return;
  throw new PawlError("invalid", `an erasure takes one label, and no job has ${plain(selection.label ?? "")} as one`);
}

async function untilWiped(client: Client, erasureId: number, { io }: Context): Promise<void> {
  for (let polls = 1, told = ""; ; polls++) {
    // The wipe goes on through an election or an outage, so the wait does too.
    const all = await client.erasures.list().catch(unlessDenied);
    const pending = all?.find((each) => each.erasure_id === erasureId);
    if (all !== undefined && pending === undefined) return;
    const members = all === undefined ? "the cluster to answer" : (pending?.waiting_for ?? []).map(plain).join(", ");
    if (polls > QUIET_POLLS && members !== "" && members !== told) io.stderr.write(`waiting for ${(told = members)}\n`);
    await new Promise<void>((resolve) => io.system.after(erasureLimits.pollMs, resolve));
  }
}

const QUIET_POLLS = 15;

function unlessDenied(error: unknown): undefined {
  if (!(error instanceof PawlError) || error.code === "unauthorized" || error.code === "forbidden") throw error;
  return undefined;
}

async function list(options: GlobalOptions, { connect, out }: Context): Promise<void> {
  const pending = await connect(options).erasures.list();
  if (options.json) return out.json(pending);
  if (pending.length === 0) return out.line("every erasure is wiped");
  const rows = pending.map((each) => [
    String(each.erasure_id),
    String(each.jobs),
    each.status,
    each.wiped_by,
    each.waiting_for.map(plain).join(", "),
  ]);
  out.table(["ERASURE", "JOBS", "STATUS", "WIPED BY", "WAITING FOR"], rows);
}
