// A change that has given up may still have a request on its way, which could undo the caller's next change. So no new change leaves until
// a later copy, which does nothing, has stopped those requests (H56). That also bounds the list: it holds only calls that were under way.

import { PawlError } from "../base/errors.ts";
import { silenceLimits } from "../limits/silence.ts";

/** Sends the later copy once. It returns a failure if that is worth another try. */
type Stop = () => Promise<PawlError | undefined>;

export class AbandonedCalls {
  private readonly stops = new Set<Stop>();
  private stopping: Promise<PawlError | undefined> | undefined;

  get isEmpty(): boolean {
    return this.stops.size === 0;
  }

  add(stop: Stop): void {
    this.stops.add(stop);
  }

  /** Returns why the new change can't leave yet. Changes that wait together share the requests, and go on in their order. */
  stopAll(signal: AbortSignal | undefined): Promise<PawlError | undefined> {
    const stopping = (this.stopping ??= this.sendStops().finally(() => (this.stopping = undefined)));
    return new Promise((resolve, reject) => {
      const giveUp = (): void => resolve(new PawlError("unavailable", "no response in time"));
      signal?.addEventListener("abort", giveUp);
      stopping.finally(() => signal?.removeEventListener("abort", giveUp)).then(resolve, reject);
    });
  }

  private async sendStops(): Promise<PawlError | undefined> {
    while (!this.isEmpty) {
      const failures = await Promise.all([...this.stops].slice(0, silenceLimits.stopsAtOnceMax).map((stop) => this.send(stop)));
      const failure = failures.find((each) => each !== undefined);
      if (failure !== undefined) return new PawlError(failure.code, failure.message, { cause: failure.cause });
    }
    return undefined;
  }

  private async send(stop: Stop): Promise<PawlError | undefined> {
    const failure = await stop();
    if (failure === undefined) this.stops.delete(stop);
    return failure;
  }
}
