// Tracks calls to user code. Simulated time stays frozen until every call has returned or is waiting for simulated time.
// (U1) A call that waits for real time or for its abort signal could hang forever. So each call has a timeout, whose error names the call.

import { PawlError } from "../base/errors.ts";
import { formatDuration } from "../base/time.ts";
import { realSystem } from "../system.ts";

/** An upper bound on the length of Pawl's own promise chains. */
const PROMISE_TURNS = 24;

async function flushPromises(): Promise<void> {
  for (let turns = 0; turns < PROMISE_TURNS; turns++) await Promise.resolve();
}

type Call = { readonly what: string; sleeps: number };

export class UserCodeRunner {
  private readonly patienceMs: number;
  private readonly advice: string;
  private readonly calls = new Set<Call>();
  private setUpUntilMs: number | undefined;
  private changed: () => void = () => undefined;

  constructor(patienceMs: number, advice = "To let time pass, set the job's duration in `takes`, or await its context's `sleep`") {
    this.advice = advice;
    this.patienceMs = patienceMs;
  }

  /** Runs user code. `work` must pass any promise that depends on simulated time to `wait`, so that the clock can advance. */
  async run<T>(what: string, work: (wait: (time: Promise<void>) => Promise<void>) => T | Promise<T>): Promise<T> {
    const call: Call = { what, sleeps: 0 };
    this.calls.add(call);
    const wait = async (time: Promise<void>): Promise<void> => {
      call.sleeps++;
      this.changed();
      await time;
      call.sleeps--;
    };
    try {
      return await work(wait);
    } finally {
      this.calls.delete(call);
      this.changed();
    }
  }

  /** Runs the function that submits the jobs. It is considered stuck if it goes too long without making a change through the API. */
  async setUp(work: () => unknown): Promise<void> {
    this.setUpUntilMs = realSystem.monotonicMs() + this.patienceMs;
    await Promise.all([this.run("the function `jobs`", work), this.settle()]);
    this.setUpUntilMs = undefined;
  }

  /** Throws if the setup function is stuck. A timer isn't enough, because a polling loop could keep it from firing. */
  noteRequest(isChange: boolean): void {
    if (this.setUpUntilMs === undefined) return;
    if (!isChange && realSystem.monotonicMs() > this.setUpUntilMs) throw this.stuck();
    if (!isChange) return;
    this.setUpUntilMs = realSystem.monotonicMs() + this.patienceMs;
    this.changed();
  }

  /** Waits until every call has returned or is sleeping. On a timeout, throws a PawlError that names the stuck call (U1). */
  async settle(): Promise<void> {
    await flushPromises();
    while (this.busy !== undefined) {
      await this.change();
      await flushPromises();
    }
  }

  private get busy(): Call | undefined {
    for (const call of this.calls) if (call.sleeps === 0) return call;
    return undefined;
  }

  private change(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = realSystem.after(this.patienceMs, () => reject(this.stuck()));
      this.changed = () => {
        timer.cancel();
        this.changed = () => undefined;
        resolve();
      };
    });
  }

  private stuck(): PawlError {
    const within = `within ${formatDuration(this.patienceMs)} of real time, and simulated time is stopped until it does`;
    const instead = this.setUpUntilMs !== undefined ? "No job runs before it returns, so it can't wait for one" : this.advice;
    return new PawlError("timeout", `${this.busy?.what} didn't finish ${within}. ${instead}. To wait longer, raise \`patience\``);
  }
}
