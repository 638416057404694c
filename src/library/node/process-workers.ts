// What the workers of one process share: their names, and one listener for each stop signal. It is kept on `globalThis`, because a bundler
// or a hot reload can load this module several times.

import { libraryLimits } from "../../limits/library.ts";
import type { System } from "../../system.ts";

export type ProcessWorker = {
  readonly name: string;
  /** The servers that it calls. */
  readonly cluster: string;
  readonly types: readonly string[];
  /** Its namespaces and tags. */
  readonly scope: string;
};
export type SignalTarget = { readonly isSignalled: boolean; stop(): void; isAwaited(): boolean };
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
