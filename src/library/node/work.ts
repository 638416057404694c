// Implements `work`: checks its options, and connects the process's signals to the session.

import { hostname } from "node:os";
import { durationMsOf } from "../../base/duration-option.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";
import { checkNames, invalid } from "../errors.ts";
import { toHandlers } from "../handlers.ts";
import { randomId } from "../ids.ts";
import type { ClusterLink } from "../link.ts";
import type { AroundHook, JobDefinition, WorkOptions } from "../types.ts";
import { TakeSession, type TakeSettings } from "./session.ts";

const OPTIONS: readonly (keyof WorkOptions)[] = ["concurrency", "around", "signal", "grace", "lostAfter", "name", "tags", "namespaces"];
/** Signals this close together count as one, because `npm start` forwards a Ctrl-C that the process has already received. */
const ECHO_MS = 500;

export async function runWorker(
  link: ClusterLink,
  jobs: readonly JobDefinition[],
  options: WorkOptions,
  stop: AbortSignal,
  around?: AroundHook,
): Promise<void> {
  const session = new TakeSession(link, workSettings(link, jobs, options, around));
  if (stop.aborted) return;
  let firstSignalMs: number | undefined;
  const onSignal = (): void => {
    const nowMs = link.system.monotonicMs();
    firstSignalMs ??= nowMs;
    // A second signal ends the grace period.
    session.drain(nowMs - firstSignalMs > ECHO_MS ? 0 : undefined);
  };
  const signals = options.signal === undefined ? ["SIGTERM", "SIGINT"] : [];
  for (const signal of signals) process.on(signal, onSignal);
  stop.addEventListener("abort", () => session.drain());
  try {
    await session.run();
  } finally {
    for (const signal of signals) process.off(signal, onSignal);
  }
}

export function workSettings(link: ClusterLink, jobs: readonly JobDefinition[], options: WorkOptions, around?: AroundHook): TakeSettings {
  checkNames(options, OPTIONS);
  const handlers = toHandlers(jobs, { around: options.around ?? around });
  if (jobs.length === 0) throw invalid("jobs", "expected at least one definition");
  const { namespace } = link.options;
  const { concurrency: slots = libraryLimits.workerConcurrency, tags, namespaces = namespace && [namespace] } = options;
  if (!Number.isInteger(slots) || slots < 1 || slots > limits.slotsMax) throw invalid("concurrency", `expected 1 to ${limits.slotsMax}`);
  const lostAfterMs = durationMsOf(options.lostAfter ?? limits.workerLostMinMs, "lostAfter");
  if (lostAfterMs < limits.workerLostMinMs || lostAfterMs > limits.workerLostMaxMs) throw invalid("lostAfter", 'expected "15s" to "1h"');
  const instance = randomId(link.system);
  const host = /[A-Za-z0-9][\w.-]{0,49}/.exec(hostname())?.[0] ?? "worker";
  const name = options.name ?? (process.env["PAWL_WORKER_NAME"] || `${host}-${instance.slice(-6)}`);
  if (!/^[A-Za-z0-9][\w.-]{0,62}$/.test(name))
    throw invalid("name", "expected 1 to 63 letters, digits, . _ or -, starting with a letter or digit");
  const description = { instance, types: Object.keys(handlers), slots, tags, namespaces, lost_after: `${lostAfterMs}ms` };
  return { name, description, handlers, lostAfterMs, graceMs: durationMsOf(options.grace ?? limits.workerGraceMs, "grace") };
}
