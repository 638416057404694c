// Turns the parts of a program into calls of the API client.

import type { Client, NewJob } from "../../../src/client/index.ts";
import { BUSY_MS, START_MS, type JobType, type LimitQueue, type Rate, type Recur } from "./program.ts";
import { ALERT_PREFIX } from "./recorder.ts";

/** A simulation sends no requests. */
export const HTTP_PAYLOAD = { url: "http://127.0.0.1/", method: "POST" };

export const duration = (ms: number): string => `PT${ms / 1_000}S`;
export const instant = (sinceStartMs: number): string => new Date(START_MS + sinceStartMs).toISOString();
export const rateText = ({ count, perMs }: Rate): string => `${count}/${perMs / 1_000}s`;

export function jobBody(id: string, type: JobType, key: string | undefined): NewJob {
  const { name, retry, timeoutMs, priority, queue, maxConcurrent, rate, isAtMostOnce } = type;
  return {
    job_id: id,
    job_type: name,
    payload: name === "http" ? HTTP_PAYLOAD : { name: id, key },
    retry: { max_attempts: retry.attempts, initial_delay: duration(retry.delayMs), jitter: retry.jitter },
    timeout: duration(timeoutMs),
    ...(priority && { priority }),
    ...(queue !== undefined && { queue }),
    ...(isAtMostOnce === true && { delivery: "at_most_once" }),
    ...(key !== undefined && {
      concurrency_key: key,
      max_concurrent: maxConcurrent,
      ...(rate && { rate: rateText(rate), burst: rate.burst }),
    }),
  };
}

export function scheduleBody({ name, everyMs, overlap, misfire, key }: Recur, type: JobType): NewJob {
  return {
    ...jobBody(name, type, key),
    schedule: { every: duration(everyMs), end_at: instant(BUSY_MS) },
    overlap,
    misfire: { policy: misfire },
  };
}

export async function limitQueue(client: Client, { queue, maxConcurrent, rate, isFair }: LimitQueue): Promise<void> {
  await client.queues.set(queue, {
    fair: isFair === true,
    ...(maxConcurrent !== undefined && { max_concurrent: maxConcurrent }),
    ...(rate && { rate_limit: { count: rate.count, per: duration(rate.perMs), burst: rate.burst } }),
  });
}

export async function addAlerts(client: Client): Promise<void> {
  for (const event of ["failed", "recovered", "warned", "missed", "overdue"] as const) {
    const alert = { on: [event], at_most_every: "PT10S", ...(event === "overdue" && { after: "PT2M" }) };
    await client.jobs.submit({ job_id: ALERT_PREFIX + event, job_type: "http", payload: HTTP_PAYLOAD, alert });
  }
}
