// Implements `work`: checks its options, and connects the process's signals to the session.

import { hostname } from "node:os";
import { durationMsOf } from "../../base/duration.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";
import { checkNames, invalid } from "../errors.ts";
import { toHandlers } from "../handlers.ts";
import { randomId } from "../ids.ts";
import { settingsIn } from "../ignored-settings.ts";
import type { ClusterLink } from "../link.ts";
import type { AroundHook, JobDefinition, WorkOptions } from "../types.ts";
import { processLightTypes } from "./light-types.ts";
import { TakeSession, type TakeSettings } from "./session.ts";
import type { System } from "../../system.ts";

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

// What the workers of one process share: their names, and one listener for each stop signal. It is kept on `globalThis`, because a bundler
// or a hot reload can load this module several times.

type ProcessWorker = {
  readonly name: string;
  /** The servers that it calls. */
  readonly cluster: string;
  readonly types: readonly string[];
  /** Its namespaces and tags. */
  readonly scope: string;
};
type SignalTarget = { readonly isSignalled: boolean; stop(): void; isAwaited(): boolean };
type Signals = Pick<NodeJS.EventEmitter, "on" | "off" | "listenerCount"> & Pick<NodeJS.Process, "kill" | "pid">;

const SIGNALS = ["SIGTERM", "SIGINT"];
const NAME_MAX_CHARS = 63;

export class ProcessWorkers {
  readonly running = new Set<ProcessWorker>();
  private readonly process: Signals;
  private readonly targets = new Set<SignalTarget>();
  /** The signal that only the workers have heard, and those workers. */
  private swallowed: { readonly signal: string; readonly targets: readonly SignalTarget[] } | undefined;
  private readonly justRemoved = new Set<unknown>();

  constructor(process: Signals) {
    this.process = process;
  }

  /** The first worker keeps its name, and later ones add ".2", ".3" and so on. With "-2", it could be another replica's name. */
  freeName(wanted: string, cluster: string): string {
    const taken = new Set([...this.running].filter((other) => other.cluster === cluster).map(({ name }) => name));
    let name = wanted;
    for (let number = 2; taken.has(name); number++) name = `${wanted.slice(0, NAME_MAX_CHARS - `.${number}`.length)}.${number}`;
    return name;
  }

  sharedTypes({ cluster, scope, types }: ProcessWorker): string[] {
    const rivals = [...this.running].filter((other) => other.cluster === cluster && other.scope === scope);
    return types.filter((type) => rivals.some((other) => other.types.includes(type)));
  }

  listen(target: SignalTarget): void {
    if (this.targets.add(target).size === 1) this.setListeners("on");
  }

  /** Listening keeps a signal from ending the process. If the program can't have noticed the signal at all, this raises it again. */
  stopListening(target: SignalTarget, system: Pick<System, "after">): void {
    if (!this.targets.delete(target) || this.targets.size > 0) return;
    this.setListeners("off");
    const { swallowed, process } = this;
    this.swallowed = undefined;
    if (swallowed === undefined) return;
    const timer = system.after(libraryLimits.resignalMs, () => {
      const isNoticed = process.listenerCount(swallowed.signal) > 0 || swallowed.targets.some((each) => each.isAwaited());
      if (!isNoticed) process.kill(process.pid, swallowed.signal);
    });
    timer.unref?.();
  }

  private setListeners(method: "on" | "off"): void {
    this.process[method]("removeListener", this.onRemoved);
    for (const signal of SIGNALS) this.process[method](signal, this.onSignal);
  }

  /** A `once` listener that comes before ours is already gone when ours is called. */
  private readonly onRemoved = (event: unknown): void => {
    this.justRemoved.add(event);
    queueMicrotask(() => this.justRemoved.delete(event));
  };

  /** `signal` is missing if the program itself called `process.emit("SIGINT")`, which would never have ended it. */
  private readonly onSignal = (signal?: string): void => {
    const isHeard = signal === undefined || this.justRemoved.has(signal) || this.process.listenerCount(signal) > 1;
    const targets = [...this.targets];
    // Only the first signal decides, because it uses up a `once` listener.
    if (!targets.some((each) => each.isSignalled)) this.swallowed = isHeard ? undefined : { signal, targets };
    for (const target of targets) target.stop();
  };
}

export function processWorkers(): ProcessWorkers {
  return ((globalThis as Record<symbol, ProcessWorkers | undefined>)[Symbol.for("pawl.workers.1")] ??= new ProcessWorkers(process));
}
