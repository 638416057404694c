// Sends the calls for each job id in call order, and waits for each reply, so that a retry never undoes a later call. Of consecutive `set`
// calls that are waiting, only the newest is sent. Consecutive `enqueue` calls can't undo each other, so they share a batch.

import { libraryLimits } from "../limits/library.ts";
import { hasCode } from "./errors.ts";
import type { ClusterLink } from "./link.ts";

type Kind = "set" | "keep" | "other";
type Call = { send(): Promise<unknown>; resolve(reply: unknown): void; reject(error: unknown): void };
/** A call that turns out to be invalid becomes undefined. */
type Step = { readonly kind: Kind; readonly calls: Promise<Call | void>[] };

export class OrderedCalls {
  private readonly link: ClusterLink;
  private readonly queues = new Map<string, Step[]>();
  private admitted: Promise<unknown> = Promise.resolve();

  constructor(link: ClusterLink) {
    this.link = link;
  }

  /** The call keeps its place however long `preparing` takes to validate it, and holds up only calls with the same id. */
  add<T, Reply>(kind: Kind, id: Promise<string>, preparing: Promise<T>, send: (prepared: T) => Promise<Reply>): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const call = preparing.then((prepared): Call => ({ send: () => send(prepared), resolve, reject }), reject);
      const known = id.catch(reject);
      this.admitted = this.admitted.then(async () => {
        const jobId = await known;
        if (jobId !== undefined) this.push(jobId, kind, call);
      });
    });
  }

  private push(id: string, kind: Kind, call: Promise<Call | void>): void {
    const queue = this.queues.get(id);
    const last = queue?.at(-1);
    if (queue === undefined) void this.drain(id, [{ kind, calls: [call] }]);
    else if (kind !== "other" && last?.kind === kind) last.calls.push(call);
    else queue.push({ kind, calls: [call] });
  }

  private async drain(id: string, queue: Step[]): Promise<void> {
    this.queues.set(id, queue);
    for (let step = queue.shift(); step !== undefined; step = queue.shift()) {
      const calls: Call[] = [];
      for (const preparing of step.calls) {
        const call = await preparing;
        if (call !== undefined) calls.push(call);
      }
      if (step.kind === "set" && calls.length > 1) await Promise.all([this.link.sleep(libraryLimits.hotKeyMs), sendNewest(calls)]);
      else for (const sent of calls.map(({ send, resolve, reject }) => send().then(resolve, reject))) await sent;
    }
    this.queues.delete(id);
  }
}

/** Sends the newest `set` call on behalf of all of them. If its contents are refused, only that call fails, and the next newest is sent. */
async function sendNewest(sets: Call[]): Promise<void> {
  for (let newest = sets.at(-1); newest !== undefined; newest = sets.at(-1)) {
    try {
      const reply = await newest.send();
      for (const { resolve } of sets.splice(0)) resolve(reply);
    } catch (error) {
      for (const { reject } of sets.splice(hasCode(error, "invalid", "unprocessable", "too_large") ? -1 : 0)) reject(error);
    }
  }
}
