// Sends the calls for each job id one at a time, in call order, so that a retry never undoes a later call. If several consecutive `set`
// calls are waiting, only the newest is sent.

import { libraryLimits } from "../limits/library.ts";
import type { CreateReply } from "./batches.ts";
import type { JobChanges } from "./changes.ts";
import { hasCode } from "./errors.ts";
import type { ClusterLink } from "./link.ts";
import type { PreparedSet } from "./prepare.ts";

type WaitingSet = PreparedSet & { resolve(reply: CreateReply): void; reject(error: unknown): void };
type Step = WaitingSet[] | (() => Promise<void>);

export class OrderedCalls {
  private readonly link: ClusterLink;
  private readonly changes: JobChanges;
  private readonly queues = new Map<string, Step[]>();
  private admitted: Promise<unknown> = Promise.resolve();

  constructor(link: ClusterLink, changes: JobChanges) {
    this.link = link;
    this.changes = changes;
  }

  /** Calls `next` in call order, however long each call takes to validate its payload and derive its id. */
  admit<T, Result>(preparing: Promise<T>, next: (prepared: T) => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.admitted = Promise.allSettled([preparing, this.admitted]).then(([prepared]) => {
        if (prepared.status === "rejected") reject(prepared.reason);
        else resolve(next(prepared.value));
      });
    });
  }

  set(prepared: PreparedSet): Promise<CreateReply> {
    return new Promise((resolve, reject) => {
      const last = this.queues.get(prepared.job.job_id)?.at(-1);
      if (Array.isArray(last)) last.push({ ...prepared, resolve, reject });
      else this.push(prepared.job.job_id, [{ ...prepared, resolve, reject }]);
    });
  }

  cancel(id: string): Promise<boolean> {
    return new Promise((resolve, reject) => this.push(id, () => this.changes.cancel(id).then(resolve, reject)));
  }

  private push(id: string, step: Step): void {
    const queue = this.queues.get(id);
    if (queue === undefined) void this.drain(id, [step]);
    else queue.push(step);
  }

  private async drain(id: string, queue: Step[]): Promise<void> {
    this.queues.set(id, queue);
    for (let step = queue.shift(); step !== undefined; step = queue.shift()) {
      if (Array.isArray(step))
        await Promise.all([step.length > 1 ? this.link.sleep(libraryLimits.hotKeyMs) : Promise.resolve(), this.sendNewest(step)]);
      else await step();
    }
    this.queues.delete(id);
  }

  /**
   * Sends the newest `set` call on behalf of all of them. If its contents are refused, only that call fails, and the next newest is sent.
   */
  private async sendNewest(sets: WaitingSet[]): Promise<void> {
    for (let newest = sets.at(-1); newest !== undefined; newest = sets.at(-1)) {
      try {
        const reply = await this.changes.replace(newest.job, newest.parameters);
        for (const { resolve } of sets.splice(0)) resolve(reply);
      } catch (error) {
        for (const { reject } of sets.splice(hasCode(error, "invalid", "unprocessable", "too_large") ? -1 : 0)) reject(error);
      }
    }
  }
}
