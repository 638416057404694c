// Which settings somebody chose for a job, rather than leaving them at their defaults. A worker compares them with its own definition,
// because only the code that enqueues a job decides them.

import { limits } from "../limits.ts";
import { DEFAULT_QUEUE, type ClassSpec, type SpecSettings } from "./spec.ts";
import { policyFields, valuesOf } from "./table.ts";

const { retry } = valuesOf(policyFields, "default") as Pick<ClassSpec, "retry">;

/** By their names in the API. `deliverOnce` is that of the run, which its worker can decide too. */
export function chosenSettings({ class: own, namespace, keep }: SpecSettings, deliverOnce: boolean): string[] {
  const isChosen = {
    delivery: deliverOnce,
    retry: own.retry.maxAttempts !== retry.maxAttempts || own.retry.initialMs !== retry.initialMs,
    timeout: own.timeoutMs !== limits.timeoutDefaultMs,
    heartbeat_timeout: own.heartbeatMs !== undefined,
    queue: own.queue !== undefined && own.queue !== namespace && own.queue !== DEFAULT_QUEUE,
    priority: own.priority !== "medium",
    concurrency_key: own.concurrencyKey !== undefined,
    max_concurrent: own.maxConcurrent !== undefined,
    rate: own.rate !== undefined,
    placement: own.placement.tags.length > 0,
    keep: keep !== undefined,
    expires: own.expiresMs !== undefined,
  };
  return Object.entries(isChosen).flatMap(([name, is]) => (is ? name : []));
}
