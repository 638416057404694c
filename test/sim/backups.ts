// Runs the backup job in a simulated cluster whose workers offer its type, and checks I35 after every entry:
// - Only members run it, one attempt at a time.
// - No bulk operation pauses or deletes it.
// - Its status names the last run that completed, and says "failed" if a run has failed since.

import { backupJobSpec } from "../../src/api/backups/routes.ts";
import { BACKUP_JOB as jobId, BACKUP_TYPE } from "../../src/definition/backup-job.ts";
import { runningOf } from "../../src/jobs/apply/admission.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import type { State } from "../../src/jobs/state.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import type { Change } from "../../src/jobs/views.ts";
import { backupStatus } from "../../src/planner/backup-status.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";

const real = backupJobSpec({ kind: "every", everyMs: 1_000, anchorMs: 0 }, { to: "/backups", keep: 2 }, { timeoutMs: 2_000 });
const spec = { ...real, class: { ...real.class, retry: { ...real.class.retry, maxAttempts: 1 } } };

export class SimBackups {
  readonly counts = { completed: 0, failed: 0, operations: 0 };
  private readonly state: State;
  private job = 0;
  private startedAtMs = 0;
  private lastAtMs: number | undefined;
  private hasFailed = false;

  constructor(state: State) {
    this.state = state;
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    if (isOver()) return;
    const change = this.next(world);
    world.pick(nodes).assembled?.replica.submit(change, undefined, 200, (outcome) => {
      if (change.kind === "operate" && !(outcome instanceof Error)) this.counts.operations++;
    });
    world.at(world.between(300, 2_000), () => this.begin(world, nodes, isOver));
  }

  private next(world: World): Change {
    if (this.job === 0) return { kind: "create", jobId, spec };
    return world.pick<Change>([
      { kind: "trigger", jobId },
      { kind: "put_aside", jobId, reason: "" },
      { kind: "update", jobId, patch: { payload: { to: "/backups", keep: world.pick([2, 3]) } } },
      { kind: "operate", action: world.pick(["pause", "cancel"] as const), select: { prefix: "pawl" } },
    ]);
  }

  entry(events: readonly StoredEvent[]): void {
    const { state } = this;
    this.job ||= findJob(state, jobId);
    if (this.job === 0) return;
    for (const event of events) if (event.job === this.job && event.generation === state.jobs.generation[this.job]) this.event(event);
    const status = backupStatus(state, state.clockMs);
    demand(status !== undefined && status.state !== "paused", "I35", "a bulk operation stopped the backups");
    demand(runningOf(state, this.job) <= 1, "I35", "two backups run at once");
    demand(status?.last?.atMs === this.lastAtMs, "I35", `the last backup began at ${this.lastAtMs}, not ${status?.last?.atMs}`);
    demand(!this.hasFailed || status?.state === "failed", "I35", `the last backup failed, but the status is ${status?.state}`);
  }

  private event({ type, node, atMs }: StoredEvent): void {
    if (type === "execution.started") {
      demand(this.state.nodes.number(node)?.worker === undefined, "I35", `a worker runs ${BACKUP_TYPE}`);
      this.startedAtMs = atMs;
    }
    if (type !== "execution.completed" && type !== "execution.failed") return;
    this.hasFailed = type === "execution.failed";
    this.counts[this.hasFailed ? "failed" : "completed"]++;
    if (!this.hasFailed) this.lastAtMs = this.startedAtMs;
  }
}
