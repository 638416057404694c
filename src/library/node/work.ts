// Implements `work`: checks its options, and connects the process's signals to the session.

import { hostname } from "node:os";
import { durationMsOf } from "../../base/duration-option.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";
import { checkNames, invalid } from "../errors.ts";
import { toHandlers } from "../handlers.ts";
import { randomId } from "../ids.ts";
import { settingsIn } from "../ignored-settings.ts";
import type { ClusterLink } from "../link.ts";
import type { AroundHook, JobDefinition, WorkOptions } from "../types.ts";
import { processLightTypes } from "./light-types.ts";
import { ProcessWorkers } from "./process-workers.ts";
import { TakeSession, type TakeSettings } from "./session.ts";

const OPTIONS: readonly (keyof WorkOptions)[] = ["concurrency", "around", "signal", "grace", "lostAfter", "name", "tags", "namespaces"];
/** Signals this close together count as one, because `npm start` forwards a Ctrl-C that the process has already received. */
const ECHO_MS = 500;

type WorkerHost = { readonly around?: AroundHook | undefined; readonly workers: ProcessWorkers; isAwaited(): boolean };

/** Resolves with whether a signal to the process stopped the worker. */
export async function runWorker(
  link: ClusterLink,
  jobs: readonly JobDefinition[],
  options: WorkOptions,
  stop: AbortSignal,
  { around, workers, isAwaited }: WorkerHost = { workers: new ProcessWorkers(process), isAwaited: () => true },
): Promise<boolean> {
  const settings = workSettings(link, jobs, options, around);
  if (stop.aborted) return false;
  const cluster = link.options.servers.toSorted().join();
  const name = options.name ?? workers.freeName(settings.name, cluster);
  const scope = JSON.stringify([options.namespaces ?? [link.options.namespace], options.tags ?? []]);
  const worker = { name, cluster, scope, types: Object.keys(settings.handlers) };
  const shared = workers.sharedTypes(worker).join(", ");
  if (shared !== "") link.options.warn(`this process already has a worker for ${shared}; after a hot reload, close() the old connection`);
  const session = new TakeSession(link, { ...settings, name, lightTypes: processLightTypes });
  const drain = (graceMs?: number): void => {
    // It keeps its name, but no longer competes for jobs.
    worker.types = [];
    session.drain(graceMs);
  };
  let firstSignalMs: number | undefined;
  const onSignal = (): void => {
    const nowMs = link.system.monotonicMs();
    firstSignalMs ??= nowMs;
    target.isSignalled = true;
    // A second signal ends the grace period.
    drain(nowMs - firstSignalMs > ECHO_MS ? 0 : undefined);
  };
  const target = { isSignalled: false, stop: onSignal, isAwaited };
  workers.running.add(worker);
  if (options.signal === undefined) workers.listen(target);
  stop.addEventListener("abort", () => drain());
  try {
    await session.run();
    return target.isSignalled;
  } finally {
    workers.running.delete(worker);
    workers.stopListening(target, link.system);
  }
}

export function workSettings(link: ClusterLink, jobs: readonly JobDefinition[], options: WorkOptions, around?: AroundHook): TakeSettings {
  checkNames(options, OPTIONS);
  const handlers = toHandlers(jobs, { around: options.around ?? around });
  if (jobs.length === 0) throw invalid("jobs", "expected at least one definition");
  for (const job of jobs) link.noteQueue(job.options.queue);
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
  const graceMs = durationMsOf(options.grace ?? limits.workerGraceMs, "grace");
  return { name, description, handlers, lostAfterMs, graceMs, comparesSettings: jobs.some((job) => settingsIn(job.options).length > 0) };
}
