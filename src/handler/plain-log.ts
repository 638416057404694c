// Stands in for a cluster that can't make a job's run a workflow, because its state version is below 8. It stores the steps with the
// protocol of plain steps (H30), and answers as a workflow's cluster would. That protocol has no open waits. So each try of a step takes an
// attempt, a sleep begins when its attempt ends, and the job's timeout applies to the attempt.

import type { Snooze, StepRecord } from "../definition/steps.ts";
import type { WorkflowAtStart, WorkflowNews, WorkflowSync } from "../definition/workflows.ts";
import { limits } from "../limits.ts";
import type { StepHost, StoreVerdict } from "./host.ts";

export class PlainLog {
  /** Whether a try is the last depends on its attempt, and not on this policy. */
  static readonly workflow: WorkflowAtStart = {
    retry: { maxAttempts: limits.snoozesMax, backoff: "fixed", initialMs: 0, maxMs: 0, multiplier: 1, jitter: 0 },
    timeoutMs: limits.timeoutMaxMs,
    waits: [],
  };

  /** By name. */
  readonly sleeps = new Map<string, Snooze>();
  /** What the steps that need another try have thrown, by label. */
  readonly errors = new Map<string, unknown>();
  /** A resume replays the stored failures of such a log. So one is stored only once the handler goes on from it. */
  readonly failures: StepRecord[] = [];
  private readonly host: StepHost;
  private readonly outcomes: WorkflowNews["outcomes"][number][] = [];

  constructor(host: StepHost) {
    this.host = host;
  }

  async store(record: StepRecord | undefined, sync?: WorkflowSync): Promise<StoreVerdict> {
    if (sync === undefined) return this.host.store(record);
    if (record?.kind === "sleep") this.sleeps.set(record.name, { name: record.name, forMs: record.forMs, untilMs: record.untilMs });
    if (record?.kind !== "step" && record?.kind !== "failure") return undefined;
    const plain = { ...record, after: undefined };
    const refusal = record.kind === "failure" ? void this.failures.push(plain) : await this.host.store(plain);
    if (refusal !== undefined) return refusal;
    const from = this.host.atStart?.stored.length ?? 0;
    return { from, count: from + this.outcomes.push({ name: record.name, kind: record.kind }), outcomes: [...this.outcomes] };
  }
}
