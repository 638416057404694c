// Adds runs to a restored cluster and counts them. Requests carry idempotency keys, so repeating the command creates no duplicates.

import { hash } from "node:crypto";
import type { Client } from "../../client/index.ts";
import { createBackfiller, isPerJobError, type Backfiller, type BackfillPeriod } from "../operations/backfiller.ts";
import type { Context } from "../context.ts";
import { refusalText } from "../format/error-messages.ts";

export type ReportProblem = (id: string, text: string) => void;
export type Takeover = { readonly client: Client; readonly context: Context; readonly report: ReportProblem };

const CATCHING_UP = "catching up; this takes as long as the runs do. If you interrupt it, repeat the command\n";

export class RunAdder {
  added = 0;
  private clockAt = "";
  private hasBegun = false;
  private readonly clusterId: string;
  private readonly takeover: Takeover;
  private readonly backfiller: Backfiller;

  constructor(clusterId: string, takeover: Takeover) {
    this.clusterId = clusterId;
    this.takeover = takeover;
    this.backfiller = createBackfiller(takeover.client, takeover.context);
  }

  /** The cluster's time just after it resumed. Backfills that began earlier belong to a previous run of this command. */
  get startedAt(): string {
    return this.clockAt;
  }

  /** Reads the cluster's clock once. `id` must be an existing job. */
  async readClock(id: string): Promise<void> {
    this.clockAt ||= (await this.takeover.client.jobs.why(id)).at;
  }

  async backfill(id: string, period: BackfillPeriod): Promise<number | undefined> {
    this.announce();
    const { done, error, beganAt = "" } = await this.backfiller(id, period, this.keyOf(id, period));
    if (error !== undefined) this.takeover.report(id, error);
    if (beganAt >= this.startedAt) this.added += done ?? 0;
    return error === undefined ? (done ?? undefined) : undefined;
  }

  async redrive(id: string): Promise<void> {
    try {
      await this.takeover.client.deadLetters.redrive(id, { idempotencyKey: this.keyOf(id) });
      this.added++;
    } catch (error) {
      if (!isPerJobError(error)) throw error;
      this.takeover.report(id, refusalText(error));
    }
  }

  announce(): void {
    if (!this.hasBegun) this.takeover.context.io.stderr.write(CATCHING_UP);
    this.hasBegun = true;
  }

  reportStopped(id: string, { from, to }: BackfillPeriod): void {
    this.takeover.report(id, `it has finished or is paused, so its runs from ${from} to ${to} can't be backfilled; add a job for them`);
  }

  private keyOf(...parts: readonly unknown[]): string {
    return `resume-${hash("sha256", JSON.stringify([this.clusterId, ...parts]))}`;
  }
}
