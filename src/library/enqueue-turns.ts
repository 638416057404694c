// Sends the `enqueue` calls of each concurrency key in call order, although some take longer to check their payload or derive their id.

import type { JobSettings } from "./types.ts";

/** Delays `send` until the key's earlier calls have been sent. It doesn't wait for their replies, so they can share a batch. */
type InTurn = <Job, Reply>(send: (job: Job) => Promise<Reply>) => (job: Job) => Promise<Reply>;

const atOnce: InTurn = (send) => send;

/** A key with a limit above one gives no order. The settings haven't been checked yet. */
export function orderingKey(defaults: JobSettings | undefined, own: JobSettings | undefined): unknown {
  return (own?.maxConcurrent ?? defaults?.maxConcurrent ?? 1) === 1 ? (own?.concurrencyKey ?? defaults?.concurrencyKey) : undefined;
}

export class EnqueueTurns {
  private readonly last = new Map<string, Promise<void>>();

  run<T>(key: unknown, call: (inTurn: InTurn) => Promise<T>): Promise<T> {
    if (typeof key !== "string" && typeof key !== "number") return call(atOnce);
    const name = String(key);
    const earlier = this.last.get(name);
    let pass: (after?: Promise<void>) => void = () => undefined;
    const sent = new Promise<void>((resolve) => (pass = resolve));
    this.last.set(name, sent);
    void sent.then(() => this.last.get(name) === sent && this.last.delete(name));
    const inTurn: InTurn = (send) => async (job) => {
      await earlier;
      pass();
      return send(job);
    };
    // An invalid call sends nothing, but the next one must still wait for those before it.
    return call(inTurn).finally(() => pass(earlier));
  }
}
