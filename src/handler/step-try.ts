// One try of a step, with its timeout. An aborted try is awaited for a while, because it may still take effect. Its value counts unless
// it has heard the stop.

import { limits } from "../limits.ts";
import type { Timer } from "../system.ts";
import { withSignalOf } from "./context.ts";
import type { StepHost } from "./host.ts";
import type { WorkflowStepContext } from "./workflow-types.ts";
import { HandlerStop, type HeardStop } from "./stops.ts";

type TryEnd = { readonly value: unknown } | { readonly error: unknown; readonly isTimeout: boolean };

export class StepTry {
  readonly timeoutAtMs: number;
  readonly isLast: boolean;
  durationMs = 0;
  private readonly host: StepHost;
  private readonly startAtMs: number;
  private end: (ending: TryEnd) => void = () => undefined;
  private controller: AbortController | undefined;
  private aborted: Extract<TryEnd, { error: unknown }> | undefined;
  private timer: Timer;

  constructor(host: StepHost, timeoutMs: number, isLast: boolean) {
    const { system, simulation = system } = host;
    this.host = host;
    this.isLast = isLast;
    this.startAtMs = system.monotonicMs();
    this.timeoutAtMs = this.startAtMs + timeoutMs;
    this.timer = simulation.after(timeoutMs, () => this.abort(new DOMException(`timed out after ${timeoutMs} ms`, "TimeoutError"), true));
  }

  get signal(): AbortSignal {
    return (this.controller ??= new AbortController()).signal;
  }

  /** `outer` has the handler's signal, which a step can watch too. */
  async run(key: string, call: (context: WorkflowStepContext) => Promise<unknown>, outer?: HeardStop): Promise<TryEnd> {
    const stop = new HandlerStop(this);
    const ending = await new Promise<TryEnd>((resolve) => {
      this.end = resolve;
      call(withSignalOf(stop, { key })).then(
        (value) => resolve((stop.wasHeard || outer?.wasHeard === true ? this.aborted : undefined) ?? { value }),
        (error: unknown) => resolve(this.aborted ?? { error, isTimeout: false }),
      );
    });
    this.timer.cancel();
    this.durationMs = Math.round(this.host.system.monotonicMs() - this.startAtMs);
    return ending;
  }

  abort(error: unknown, isTimeout = false): void {
    if (this.aborted !== undefined) return;
    const aborted = (this.aborted = { error, isTimeout });
    this.timer.cancel();
    this.timer = this.host.system.after(limits.overrunMaxMs, () => this.end(aborted));
    (this.controller ??= new AbortController()).abort(error);
  }
}
