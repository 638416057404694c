// `pawl cluster free-space` and `pawl cluster expire` (H49).

import type { Command } from "commander";
import { formatBytes, formatCount } from "../../base/values.ts";
import { expireOverdue, freeSpace, spaceUse } from "../../client/space.ts";
import type { Context, GlobalOptions } from "../context.ts";

type Options = GlobalOptions & { readonly through?: string; readonly dryRun?: boolean };

const MOVING = "some payloads are still leaving the database, and can't be dropped yet; repeat this command in a minute";

export function addSpace(cluster: Command, context: Context): void {
  cluster
    .command("free-space")
    .description("show the disk space that finished jobs take, or drop their payloads and results")
    .option("--through <day>", 'permanently drop those up to this day, like 2026-11-21 (UTC) or "today"')
    .option("--dry-run", "only show what would be dropped")
    .action((_: unknown, command: Command) => {
      const options = command.optsWithGlobals<Options>();
      return options.through === undefined ? show(options, context) : drop(options.through, options, context);
    });
  cluster
    .command("expire")
    .description("permanently remove all runs and finished jobs that are past history.retention_days")
    .option("--dry-run", "only show what would expire")
    .action((_: unknown, command: Command) => expire(command.optsWithGlobals<Options>(), context));
}

async function show(options: Options, { connect, out }: Context): Promise<void> {
  const use = await spaceUse(connect(options));
  if (options.json) return out.json(use);
  let total = 0;
  const rows = use.days.map(({ day, jobs, bytes }) => [day, formatCount(jobs), formatBytes(bytes), formatBytes((total += bytes))]);
  if (rows.length === 0) out.line("no payloads or results are left to drop");
  else {
    out.table(["DAY", "JOBS", "SIZE", "TOTAL"], rows);
    out.line("to permanently drop the payloads and results up to a day: pawl cluster free-space --through DAY");
  }
  const { waiting, dead_letters: dead } = use;
  if (waiting?.bytes) {
    const way = "let them run, or delete them with pawl job rm";
    out.line(`about ${formatBytes(waiting.bytes)} in ${counted(waiting.jobs, "unfinished job")}; to drop that too, first ${way}`);
  }
  if (dead?.bytes) {
    const way = "set them aside with pawl dead-letter aside";
    out.line(`about ${formatBytes(dead.bytes)} in ${counted(dead.jobs, "dead letter")}; to drop that too, first ${way}`);
  }
  if (use.moving) out.line(MOVING);
  if (use.dropping_bytes > 0) out.line(`this member is still shrinking ${formatBytes(use.dropping_bytes)} of files`);
  const first = use.overdue_days > 0 ? "" : ` lower history.retention_days (now ${use.retention_days}), then`;
  out.line(`to remove old runs and jobs too:${first} pawl cluster expire`);
}

async function drop(through: string, options: Options, { connect, out }: Context): Promise<void> {
  const freed = await freeSpace(connect(options), { through, dry_run: options.dryRun });
  if (options.json) return out.json(freed);
  const [verb, frees] = freed.status === "dry_run" ? ["would drop", "would free"] : ["dropped", "is freeing"];
  // Payloads that reached the files after their jobs did aren't counted as jobs.
  const jobs = freed.jobs === 0 && freed.bytes > 0 ? "jobs" : `up to ${counted(freed.jobs, "job")}`;
  out.line(`${verb} the payloads and results of ${jobs} that finished through ${freed.through}`);
  if (freed.jobs + freed.bytes > 0) out.line(`each member ${frees} about ${formatBytes(freed.bytes)}`);
  if (freed.kept > 0) out.line(`those of ${counted(freed.kept, "job")} stay, because waiting or redrivable jobs need them`);
  if (freed.moving) out.line(MOVING);
}

async function expire(options: Options, { connect, out }: Context): Promise<void> {
  const expired = await expireOverdue(connect(options), { dry_run: options.dryRun });
  if (options.json) return out.json(expired);
  const { status, days, through, today } = expired;
  if (days === 0) return out.line("nothing is past its retention");
  const verb = status === "dry_run" ? "would expire" : "expired";
  out.line(`${verb} ${counted(days, "day")} of runs, finished jobs and dead letters, up to ${through}; the cluster's date is ${today}`);
}

function counted(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}
