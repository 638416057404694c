// Sends the calls for each job id in call order, and waits for each reply, so that a retry never undoes a later call. Of consecutive `set`
// calls that are waiting, only the newest is sent. Consecutive `enqueue` calls can't undo each other, so they share a batch.
// During an outage, a call that has waited for its whole `retryFor` fails with the one before it.

import { PawlError } from "../base/errors.ts";
import { libraryLimits } from "../limits/library.ts";
import { hasCode, outageIn } from "./errors.ts";
import type { ClusterLink } from "./link.ts";

type Kind = "set" | "keep" | "other";
type Call = { send(): Promise<unknown>; resolve(reply: unknown): void; reject(error: unknown): void };
/** A call that turns out to be invalid becomes undefined. */
type Step = { readonly kind: Kind; readonly calls: Promise<Call | void>[]; newestAtMs: number };

export class OrderedCalls {
  private readonly link: ClusterLink;
  private readonly queues = new Map<string, Step[]>();
  private admitted: Promise<unknown> = Promise.resolve();
  private unadmitted = 0;

  constructor(link: ClusterLink) {
    this.link = link;
  }

  /** The call keeps its place however long `preparing` takes to validate it, and holds up only calls with the same id. */
  add<T, Reply>(kind: Kind, id: Promise<string>, preparing: Promise<T>, send: (prepared: T) => Promise<Reply>): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const call = preparing.then((prepared): Call => ({ send: () => send(prepared), resolve, reject }), reject);
      const known = id.catch(reject);
      this.unadmitted++;
      this.admitted = this.admitted.then(async () => {
        const jobId = await known;
        this.unadmitted--;
        if (jobId !== undefined) this.push(jobId, kind, call);
      });
    });
  }

  /** As `add`, for a call that is ready. It is sent at once, unless an earlier call may have the same id. */
  addReady<T, Reply>(kind: Kind, id: string, prepared: T, send: (prepared: T) => Promise<Reply>): Promise<Reply> {
    if (this.unadmitted > 0 || this.queues.has(id)) return this.add(kind, Promise.resolve(id), Promise.resolve(prepared), send);
    const queue: Step[] = [];
    this.queues.set(id, queue);
    const sent = send(prepared);
    const goOn = (outage?: PawlError): unknown => (queue.length === 0 ? this.queues.delete(id) : this.drain(id, queue, outage));
    sent.then(
      () => goOn(),
      (error: unknown) => goOn(outageIn(error)),
    );
    return sent;
  }

  private push(id: string, kind: Kind, call: Promise<Call | void>): void {
    const queue = this.queues.get(id);
    const last = queue?.at(-1);
    const newestAtMs = queue === undefined ? 0 : this.link.system.monotonicMs();
    if (queue === undefined) void this.drain(id, [{ kind, calls: [call], newestAtMs }]);
    else if (kind !== "other" && last?.kind === kind) Object.assign(last, { newestAtMs }).calls.push(call);
    else queue.push({ kind, calls: [call], newestAtMs });
  }

  private async drain(id: string, queue: Step[], outage?: PawlError): Promise<void> {
    this.queues.set(id, queue);
    for (let step = queue.shift(); step !== undefined; step = queue.shift()) {
      const calls: Call[] = [];
      for (const preparing of step.calls) {
        const call = await preparing;
        if (call !== undefined) calls.push(call);
      }
      if (outage === undefined || this.link.system.monotonicMs() - step.newestAtMs < (this.link.options.patienceMs ?? 0)) {
        outage = outageIn(await this.send(step.kind, calls));
      } else for (const { reject } of calls) reject(new PawlError(outage.code, outage.message));
    }
    this.queues.delete(id);
  }

  /** Returns the last failure. */
  private async send(kind: Kind, calls: Call[]): Promise<unknown> {
    if (kind === "set" && calls.length > 1) return (await Promise.all([sendNewest(calls), this.link.sleep(libraryLimits.hotKeyMs)]))[0];
    let failure: unknown;
    for (const sent of calls.map(({ send, resolve, reject }) => send().then(resolve, (error: unknown) => reject((failure = error)))))
      await sent;
    return failure;
  }
}

/** Sends the newest `set` call on behalf of all of them. If its contents are refused, only that call fails, and the next newest is sent. */
async function sendNewest(sets: Call[]): Promise<unknown> {
  let failure: unknown;
  for (let newest = sets.at(-1); newest !== undefined; newest = sets.at(-1)) {
    try {
      const reply = await newest.send();
      for (const { resolve } of sets.splice(0)) resolve(reply);
    } catch (error) {
      for (const { reject } of sets.splice(hasCode(error, "invalid", "unprocessable", "too_large") ? -1 : 0)) reject((failure = error));
    }
  }
  return failure;
}
