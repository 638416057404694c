// `pawl job export`: writes one job definition per line, for `pawl job import`. An output file is written atomically.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { definitions as definitionsOf } from "../../client/client.ts";
import type { Client, Job, JobFilter, NewJob } from "../../client/index.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { makeOutputPrivate, writePrivately } from "../auth/private-file.ts";
import { bestEffort } from "../format/results.ts";
import { progress } from "../progress.ts";
import { addSelection, filtersFor, listFilterOf, type SelectionFlags } from "../flags/job-filter.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";
import { hasBegunOnce } from "../../protocol/definition.ts";

type Flags = GlobalOptions & SelectionFlags & { readonly out?: string };

export function addExport(job: Command, context: Context): void {
  addSelection(job.command("export"), filtersFor.definitions)
    .description("export the definitions of active jobs for `pawl job import`, without their runs")
    .option("--out <file>", "write to this file instead of standard output; only you can read it, since payloads may be secret")
    .action(async (flags: Flags) => {
      const filter = listFilterOf(flags, filtersFor.definitions);
      const [client, left] = [context.connect(flags), new LeftBehind(context.io.system.wallMs())];
      const jobs = definitions(client, filter, left);
      if (flags.out !== undefined && flags.out !== "-") await toFile(jobs, flags.out, flags, context);
      else await print(jobs, context);
      left.counts.deadLetters = await countDeadLetters(client, filter);
      context.io.stderr.write(left.warning());
    });
}

/** Returns 0 if the count is unknown. Dead letters can't be selected by owner. */
async function countDeadLetters({ deadLetters }: Client, filter: Readonly<Record<string, string>>): Promise<number> {
  if (filter["owner"] !== undefined) return 0;
  return (await bestEffort(deadLetters.errors(filter)))?.matching ?? 0;
}

function definitions({ jobs }: Client, filter: JobFilter, left: LeftBehind): AsyncIterable<NewJob> {
  const listed = jobs.list({ ...filter, payload: true }) as AsyncIterable<Job>;
  return definitionsOf(left.counting(listed), (ids) => jobs.find(ids));
}

async function print(jobs: AsyncIterable<NewJob>, { io, out }: Context): Promise<void> {
  makeOutputPrivate(io);
  for await (const each of jobs) out.line(JSON.stringify(each));
}

async function toFile(jobs: AsyncIterable<NewJob>, file: string, { json }: GlobalOptions, { io, out, onSignal }: Context): Promise<void> {
  let isStopped = false;
  onSignal(["SIGINT", "SIGTERM"], () => void (isStopped = true));
  const shown = progress(io, "export", (count, perSecond) => `${count} jobs, ${Math.round(perSecond)} per second`);
  let count = 0;
  await writePrivately(file, async (write) => {
    for await (const each of jobs) {
      write(`${JSON.stringify(each)}\n`);
      shown.at(++count);
      if (isStopped) throw new PawlError("unavailable", `interrupted; ${file} was not written`);
    }
  }).finally(shown.end);
  if (json) out.json({ file, jobs: count });
  else out.line(`exported ${count} to ${file}`);
}

// Counts what the file of `pawl job export` leaves behind, from the jobs that the export lists anyway.

type Kind = "begun" | "waiting" | "ahead" | "finished" | "deadLetters";

const ADVICE = "To move live work, use `pawl backup` and `pawl restore`, or let it finish first.";

const lines: Readonly<Record<Kind, (count: number, jobs: string) => string>> = {
  begun: (count, jobs) => `${count} one-off ${jobs} that ${count === 1 ? "has" : "have"} begun, which the file omits`,
  waiting: (count, jobs) => `any signals and parents of ${count} one-off ${jobs}; after an import, both the copy and the original run`,
  ahead: (count, jobs) => `the runs of ${count} ${jobs} for events that are still ahead; an import before such an event repeats its run`,
  finished: (count, jobs) => `the ids, keys and results of ${count} finished ${jobs}; after an import, the same work can be added again`,
  deadLetters: (count) => `${count} dead ${count === 1 ? "letter" : "letters"}`,
};

class LeftBehind {
  readonly counts: Record<Kind, number> = { begun: 0, waiting: 0, ahead: 0, finished: 0, deadLetters: 0 };
  private readonly nowMs: number;

  constructor(nowMs: number) {
    this.nowMs = nowMs;
  }

  async *counting(jobs: AsyncIterable<Job>): AsyncGenerator<Job, void, undefined> {
    for await (const job of jobs) {
      const kind = kindOf(job, this.nowMs);
      if (kind !== undefined) this.counts[kind]++;
      yield job;
    }
  }

  /** Empty if nothing is left behind. */
  warning(): string {
    const found = (Object.entries(this.counts) as [Kind, number][]).filter(([, count]) => count > 0);
    if (found.length === 0) return "";
    const items = found.map(([kind, count]) => `  ${lines[kind](count, count === 1 ? "job" : "jobs")}\n`).join("");
    return `warning: an export has only definitions. It leaves behind:\n${items}${ADVICE}\n`;
  }
}

function kindOf(job: Job, nowMs: number): Kind | undefined {
  const { status } = job;
  if (job.job_id === BACKUP_JOB || job.copy_of !== undefined || job.alert !== undefined) return undefined;
  if (status === "completed" || status === "failed" || status === "unknown") return "finished";
  if (hasBegunOnce(job)) return "begun";
  if (status !== "cancelled" && Date.parse(job.last_event ?? "") > nowMs) return "ahead";
  if (job.schedule !== null && job.schedule.at === undefined) return undefined;
  const isWaiting = status === "scheduled" || status === "queued" || status === "paused";
  return isWaiting && job.depends_on === undefined ? "waiting" : undefined;
}
