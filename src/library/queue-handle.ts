// Implements `pawl.queue`, with which an application limits and pauses the queues of its namespace. It acts as their owner even with an
// admin's token, so that it never changes what an operator has set.

import { durationMsOf } from "../base/duration.ts";
import type { Queue } from "../client/types.ts";
import { checkNames, checkNoMore, hasCode, invalid } from "./errors.ts";
import { isoDuration } from "./schedule-fields.ts";
import { jobsHandle } from "./job-set.ts";
import type { Lifetime } from "./lifetime.ts";
import { API, type ClusterLink } from "./link.ts";
import type { QueueHandle, QueueLimits, QueueSnapshot } from "./queue-types.ts";
import { isRelativeQueue, queueIn } from "./queue-names.ts";

export type QueueHandleParts = {
  readonly link: ClusterLink;
  readonly life: Lifetime;
  /** Sends a request after the earlier calls for this queue. */
  inOrder<T>(send: () => Promise<T>): Promise<T>;
};

export function queueHandle({ link, life, inOrder }: QueueHandleParts, name: string): QueueHandle {
  if (typeof name !== "string" || name === "") throw invalid("name", 'expected the name of a queue, like "shop:mail"');
  link.noteQueue(name);
  const fullName = async (): Promise<string> => (isRelativeQueue(name) ? queueIn(await link.namespace(), name) : name);
  const path = async (): Promise<string> => `${API}/queues/${encodeURIComponent(await fullName())}`;
  const change = <T>(method: "PUT" | "POST", rest: string, body?: object): Promise<T> =>
    inOrder(async () => link.json<T>({ method, path: `${await path()}${rest}?namespace=${await link.namespace()}`, body, change: true }));
  return {
    async set(limits, ...more: unknown[]) {
      checkNoMore("set", more);
      return snapshotOf(await change<Queue>("PUT", "", changeOf(limits)));
    },
    async pause(options = {}, ...more: unknown[]) {
      checkNoMore("pause", more);
      checkNames(options, ["reason"]);
      await change("POST", "/pause", options);
    },
    async resume(...more: unknown[]) {
      checkNoMore("resume", more);
      await change("POST", "/resume");
    },
    status: () =>
      inOrder(async () => {
        try {
          return snapshotOf(await link.json<Queue>({ method: "GET", path: await path() }));
        } catch (error) {
          // A queue exists only while it has jobs or settings.
          if (!hasCode(error, "not_found") || (await fullName()).split(":")[0] !== (await link.namespace())) throw error;
          return { concurrency: undefined, rate: undefined, burst: 0, fair: false, paused: undefined };
        }
      }),
    jobs(...more: unknown[]) {
      checkNoMore("jobs", more);
      return jobsHandle(link, { queue: name }, life);
    },
  };
}

function changeOf(limits: QueueLimits): object {
  checkNames(limits, ["concurrency", "rate", "burst", "fair"]);
  const { concurrency, rate, burst, fair } = limits;
  checkCount(concurrency, "concurrency", 1);
  checkCount(burst, "burst", 0);
  if (rate === undefined) return { max_concurrent: concurrency, fair, rate_limit: burst === undefined ? undefined : { burst } };
  if (rate === null) return { max_concurrent: concurrency, fair, rate_limit: null };
  const [, count, units = "1", unit] = /^(\d+)\/(\d+)?([smhd])$/.exec(rate) ?? [];
  if (count === undefined) throw invalid("rate", 'expected a number of starts per period, like "100/1m"');
  return { max_concurrent: concurrency, fair, rate_limit: { count: Number(count), per: isoDuration(`${units}${unit}`, "rate"), burst } };
}

/** JSON would turn NaN into null, which removes the limit. */
function checkCount(value: number | null | undefined, field: string, min: number): void {
  const count = value ?? min;
  if (!Number.isInteger(count) || count < min) throw invalid(field, `expected a whole number of at least ${min}, or null for none`);
}

function snapshotOf({ max_concurrent: concurrency, rate_limit: rate, fair = false, paused, operator }: Queue): QueueSnapshot {
  return {
    concurrency: concurrency ?? undefined,
    rate: rate === null ? undefined : `${rate.count}/${periodOf(durationMsOf(rate.per, "rate"))}`,
    burst: rate?.burst ?? 0,
    fair,
    paused: paused === null ? undefined : { by: paused.by, reason: paused.reason, isByOperator: operator?.paused !== null },
  };
}

function periodOf(ms: number): string {
  const units = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000 });
  const [unit, unitMs] = units.find(([, each]) => ms % each === 0) ?? ["s", 1_000];
  return `${ms / unitMs}${unit}`;
}
