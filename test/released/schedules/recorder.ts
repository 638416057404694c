// Collects what the handlers see during a simulation, and joins it with the cluster's history at the end.

import type { Client, Execution } from "../../../src/client/index.ts";
import { seconds } from "./print.ts";
import { START_MS, type JobType } from "./program.ts";
import type { Attempt, PlayRecord, Run } from "./record.ts";

export const ALERT_PREFIX = "alert-";

export type KnownJob = { readonly name: string; readonly type: JobType; readonly key?: string | undefined; readonly isRecurring?: boolean };
type Part = { readonly attempts: Attempt[]; outcome?: string | undefined };

const OUTCOMES = new Set(["completed", "failed", "cancelled", "unknown", "missed"]);

const sinceStart = (instant: string): number => Date.parse(instant) - START_MS;

export class Recorder {
  /** By job id. */
  readonly jobs = new Map<string, KnownJob>();
  /** By execution id, and then by the name of the step or hook. The handler itself has the name "". */
  private readonly parts = new Map<string, Map<string, Part>>();
  readonly nowMs: () => number;

  constructor(wallMs: () => number) {
    this.nowMs = () => wallMs() - START_MS;
  }

  /** Notes an attempt, without ending it. */
  begin(executionId: string, name: string, worker?: string): { readonly part: Part; readonly attempt: Attempt } {
    const parts = this.parts.get(executionId) ?? new Map<string, Part>();
    const part = parts.get(name) ?? { attempts: [] };
    const attempt = { startMs: this.nowMs(), worker };
    this.parts.set(executionId, parts.set(name, part));
    part.attempts.push(attempt);
    return { part, attempt };
  }

  /** Runs and notes an attempt. `work` gets its number. */
  async attempt(executionId: string, name: string, worker: string | undefined, work: (number: number) => Promise<void>): Promise<void> {
    const { part, attempt } = this.begin(executionId, name, worker);
    part.outcome = undefined;
    try {
      await work(part.attempts.length);
      part.outcome = "completed";
    } catch (error) {
      part.outcome = "failed";
      throw error;
    } finally {
      attempt.endMs = this.nowMs();
    }
  }

  async collect(client: Client): Promise<Pick<PlayRecord, "runs" | "alerts">> {
    const executions: Execution[] = [];
    for await (const each of client.executions.list({ limit: 1_000 })) executions.push(each);
    executions.sort((a, b) => sinceStart(a.scheduled_at) - sinceStart(b.scheduled_at));
    const counts = new Map<string, number>();
    const runs = executions.flatMap((execution) => {
      const job = this.jobs.get(execution.job_id);
      // Builds can merge skipped times into ranges as they like, so a skipped run counts as no run.
      if (job === undefined || execution.status === "skipped") return [];
      const time = job.isRecurring === true && execution.kind === undefined ? ` of ${seconds(sinceStart(execution.scheduled_at))}` : "";
      const name = `${job.name}${time}${execution.kind === undefined ? "" : ` (${execution.kind})`}`;
      const count = (counts.get(name) ?? 0) + 1;
      counts.set(name, count);
      return this.runsOf(count === 1 ? name : `${name} #${count}`, job, execution);
    });
    // A job that still waits for its first start may have no execution yet.
    const waiting = [...this.jobs.values()].filter(({ name, isRecurring }) => isRecurring !== true && !counts.has(name));
    runs.push(...waiting.map(({ name }) => ({ name, dueMs: 0, attempts: [], outcome: undefined })));
    return { runs, alerts: await deliveredEvents(client, executions) };
  }

  private runsOf(name: string, job: KnownJob, { execution_id: id, scheduled_at: dueAt, status, warning }: Execution): Run[] {
    const parts = this.parts.get(id ?? "") ?? new Map<string, Part>();
    const dueMs = sinceStart(dueAt);
    const attempts = parts.get("")?.attempts ?? [];
    const outcome = OUTCOMES.has(status) ? `${status}${warning ? " with a warning" : ""}` : undefined;
    const own: Run =
      job.type.workflow === undefined
        ? { name, dueMs, outcome, attempts, job: { name: job.name, type: job.type.name, key: job.key } }
        : { name, dueMs, outcome, attempts: attempts.slice(0, 1) };
    const others = [...parts].filter(([part]) => part !== "");
    return [own, ...others.map(([part, its]) => ({ name: `${part} of ${name}`, dueMs, attempts: its.attempts, outcome: its.outcome }))];
  }
}

/** Each event has an alert of its own, so the events that a message only counts are of that kind too. */
async function deliveredEvents(client: Client, executions: readonly Execution[]): Promise<PlayRecord["alerts"]> {
  const alerts: Record<string, number[]> = {};
  for (const { job_id: jobId, execution_id: id, status, start_time: startedAt } of executions) {
    if (!jobId.startsWith(ALERT_PREFIX) || status !== "completed" || id === null || startedAt === null) continue;
    const { events = [], more = 0 } = (await client.executions.get(id)).news ?? {};
    const times = (alerts[jobId.slice(ALERT_PREFIX.length)] ??= []);
    times.push(...Array.from({ length: events.length + more }, () => sinceStart(startedAt)));
  }
  return alerts;
}
