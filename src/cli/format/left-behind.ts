// Counts what the file of `pawl job export` leaves behind, from the jobs that the export lists anyway.

import type { Job } from "../../client/index.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";
import { hasBegunOnce } from "../../protocol/definition.ts";

type Kind = "begun" | "waiting" | "ahead" | "finished" | "deadLetters";

const ADVICE = "To move live work, use `pawl backup` and `pawl restore`, or let it finish first.";

const lines: Readonly<Record<Kind, (count: number, jobs: string) => string>> = {
  begun: (count, jobs) => `${count} one-off ${jobs} that ${count === 1 ? "has" : "have"} begun, which the file omits`,
  waiting: (count, jobs) => `any signals and parents of ${count} one-off ${jobs}; after an import, both the copy and the original run`,
  ahead: (count, jobs) => `the runs of ${count} ${jobs} for events that are still ahead; an import before such an event repeats its run`,
  finished: (count, jobs) => `the ids, keys and results of ${count} finished ${jobs}; after an import, the same work can be added again`,
  deadLetters: (count) => `${count} dead ${count === 1 ? "letter" : "letters"}`,
};

export class LeftBehind {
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
