// `pawl job erase` and `pawl job erasures` (H35).

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { formatCount } from "../../base/values.ts";
import type { EraseOutcome } from "../../client/erasures.ts";
import type { Client } from "../../client/index.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { labelList } from "../flags/job-fields.ts";
import { addFilters, filterOf, filterOption, filtersFor, once, type FilterFlags } from "../flags/job-filter.ts";

type EraseOptions = GlobalOptions & FilterFlags & { readonly now?: boolean; readonly thorough?: boolean; readonly dryRun?: boolean };

const REMAINS =
  "what remains: ids, which contain keys; audit records; what other jobs were given; older backups; damaged-* and replaced-* folders";

export function addErase(job: Command, context: Context): void {
  addFilters(job.command("erase"), ["namespace", "type"])
    .argument("[job]")
    .description("erase the payloads, results, errors and output of finished jobs permanently")
    .addOption(filterOption("label", "jobs", "with this label").argParser(once("--label")))
    .addOption(filterOption("prefix").argParser(once("--prefix")))
    .option("--thorough", "also erase their relatives, and jobs that had the label until their keep passed")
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
  const { label, prefix, now, thorough, dryRun } = options;
  if ((id ?? label ?? prefix) === undefined) throw new PawlError("invalid", "name a job, or give --label or --prefix");
  if (label !== undefined && labelList(label).length > 1) io.stderr.write(`warning: an erasure takes ${plain(label)} as one label\n`);
  const client = context.connect(options);
  const outcome = await client.erasures.start({ job_id: id, ...filterOf(options, filtersFor.erasures), now, thorough, dry_run: dryRun });
  const { erased, refused, erasure_id: erasureId, wipe_id: wipeId } = outcome;
  if (!options.json) out.line(`${dryRun ? "would erase" : "erased"} ${jobCount(erased.length)}`);
  if (!options.json && dryRun) for (const jobId of erased) out.line(`  ${plain(jobId)}`);
  for (const { message } of refused) io.stderr.write(`not erased: ${plain(message)}\n`);
  reportGaps(outcome, context);
  if (now === true && erasureId !== null) await untilWiped(client, erasureId, context);
  if (wipeId !== undefined) await followWipe(client, wipeId, options, context);
  else if (erasureId === null && !dryRun) await noteEarlier(client, context);
  if (options.json) out.json(outcome);
  else if (erasureId !== null) {
    out.line(
      now === true ? "every member has wiped its disk" : "members wipe their disks within a day; `pawl job erasures` shows who hasn't",
    );
    out.line(REMAINS);
  }
  if (refused.length > 0) throw new PawlError("conflict", `${formatCount(refused.length)} of the selected jobs couldn't be erased`);
}

function jobCount(count: number): string {
  return `${formatCount(count)} ${count === 1 ? "job" : "jobs"}`;
}

function reportGaps({ left = [], warnings = [] }: EraseOutcome, { io }: Context): void {
  for (const { job_id: id, reason } of left)
    io.stderr.write(`left: ${plain(id)} (${reason === "past_keep" ? "past its keep" : plain(reason)})\n`);
  if (left.length > 0) io.stderr.write(`warning: this leaves the data of ${jobCount(left.length)}; to erase that too, add --thorough\n`);
  for (const warning of warnings) io.stderr.write(`warning: ${plain(warning)}\n`);
}

/** An earlier request, perhaps one whose response was lost, may have erased the jobs. That must not look like a finished wipe. */
async function noteEarlier(client: Client, { io }: Context): Promise<void> {
  if ((await client.erasures.list()).length === 0) return;
  io.stderr.write("an earlier erasure, which may have had these jobs, isn't wiped yet; see `pawl job erasures`\n");
}

/** Scripts rely on a plain erasure of nothing to end at once. */
async function followWipe(client: Client, wipeId: number, { thorough, json }: EraseOptions, context: Context): Promise<void> {
  if (thorough) await untilWiped(client, wipeId, context);
  if (json) return;
  if (thorough) context.out.line("every member has wiped its disk");
  else context.io.stderr.write("members are still wiping what has expired; see `pawl job erasures`, or add --thorough to wait\n");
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
