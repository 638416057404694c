// Tells a worker's user that a job lacks settings of the worker's definition. They take effect only in the code that enqueues.

import { durationMsOf } from "../base/duration.ts";
import type { Advisor } from "../handler/advice.ts";
import { limits } from "../limits.ts";
import type { JobDefinition, JobSettings } from "./types.ts";

type Check = (advisor: Advisor | undefined, namespace: string | undefined) => void;

const DEFAULT_RETRY = { attempts: 3, delayMs: 1_000 };

/** The counterpart of definition/chosen-settings.ts: each setting that differs from its default, with its name in the API. */
export function settingsIn(own: JobSettings, namespace?: string): (readonly [name: string, field: string])[] {
  const { attempts = DEFAULT_RETRY.attempts, delay = DEFAULT_RETRY.delayMs } = own.retry ?? {};
  const all: readonly (readonly [keyof JobSettings, string, unknown])[] = [
    ["delivery", "delivery", own.delivery === "at_most_once"],
    ["retry", "retry", attempts !== DEFAULT_RETRY.attempts || durationMsOf(delay, "retry.delay") !== DEFAULT_RETRY.delayMs],
    ["timeout", "timeout", durationMsOf(own.timeout ?? limits.timeoutDefaultMs, "timeout") !== limits.timeoutDefaultMs],
    ["heartbeatTimeout", "heartbeat_timeout", own.heartbeatTimeout],
    ["queue", "queue", own.queue !== "default" && own.queue !== namespace && own.queue],
    ["priority", "priority", own.priority !== "medium" && own.priority],
    ["concurrencyKey", "concurrency_key", typeof own.concurrencyKey !== "function" && own.concurrencyKey],
    ["maxConcurrent", "max_concurrent", Number.isFinite(own.maxConcurrent)],
    ["rate", "rate", own.rate],
    ["tags", "placement", own.tags?.length],
    ["keep", "keep", own.keep?.completed ?? own.keep?.failed],
    ["expires", "expires", own.expires],
  ];
  return all.flatMap(([name, field, isSet]) => (isSet ? [[name, field] as const] : []));
}

/** Returns a check for each attempt, which warns once. It is undefined if the definition has nothing to compare. */
export function settingsCheck({ type, options }: JobDefinition): Check | undefined {
  const wanted = settingsIn(options);
  if (wanted.length === 0) return undefined;
  let hasWarned = false;
  return (advisor, namespace) => {
    const chosen = hasWarned ? undefined : advisor?.chosenSettings();
    if (chosen === undefined || wanted.every(([, field]) => chosen.includes(field))) return;
    const names = settingsIn(options, namespace).flatMap(([name, field]) => (chosen.includes(field) ? [] : `\`${name}\``));
    if (names.length === 0) return;
    hasWarned = true;
    advisor?.advise(
      `this job was enqueued without ${names.join(", ")}, which the worker's definition of ${type} has. ` +
        "Such settings take effect only where a job is enqueued, so use the same definition there",
    );
  };
}
