// Copies a container's log to its attempt's output. The log stream can stall or end at any time, so it can't tell us whether the program is
// still running.

import type { PodRef } from "../../jobs/pods.ts";
import { requestFailure, type KubernetesError } from "../../kubernetes/client.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { OutputSink } from "../executor.ts";
import type { KubernetesApi } from "./api.ts";
import { LogCursor } from "./log-cursor.ts";
import { pauseBeforeRetry } from "./pause.ts";

export type LogOptions = {
  readonly api: KubernetesApi;
  readonly system: System;
  readonly ref: PodRef;
  readonly container: string;
  readonly output: OutputSink;
  readonly released: AbortSignal;
};

export class PodLog {
  private readonly options: LogOptions;
  private readonly cursor = new LogCursor();
  private readonly exited = new AbortController();
  private readonly stalled = new AbortController();
  private following: Promise<void> | undefined;

  constructor(options: LogOptions) {
    this.options = options;
  }

  follow(): void {
    this.following ??= this.reconnectUntilExit();
  }

  /** Stops following, and returns once the stream has closed. */
  async close(): Promise<void> {
    this.exited.abort();
    const timer = this.options.system.after(limits.podLogEndMs, () => this.stalled.abort());
    await this.following;
    timer.cancel();
  }

  /**
   * Call this after close() to read any output that the stream missed. A failed read isn't retried if the pod has been deleted, because its
   * log disappears with it.
   */
  async readRest(isDeleted: boolean): Promise<void> {
    const { system, released, output } = this.options;
    const patience = new AbortController();
    const timer = system.after(limits.podLogRestMs, () => patience.abort());
    const signal = AbortSignal.any([released, patience.signal]);
    let failure = await this.read(false, signal);
    // Retry every failure except a missing permission, because a kubelet that has just restarted briefly reports its pods as unknown.
    while (failure !== undefined && failure.status !== 403 && !isDeleted && !signal.aborted) {
      await pauseBeforeRetry(system, signal);
      if (!signal.aborted) failure = await this.read(false, signal);
    }
    timer.cancel();
    if (failure !== undefined && !released.aborted) output.write("log", `warn the output may be incomplete: ${failure.message}\n`);
  }

  private async reconnectUntilExit(): Promise<void> {
    const { system, released } = this.options;
    const ended = AbortSignal.any([released, this.exited.signal]);
    const cut = AbortSignal.any([released, this.stalled.signal]);
    while (!ended.aborted) {
      await this.read(true, cut);
      await pauseBeforeRetry(system, ended);
    }
  }

  private async read(follow: boolean, signal: AbortSignal): Promise<KubernetesError | undefined> {
    const { api, ref, container, output } = this.options;
    const sinceTime = this.cursor.reconnect();
    const query = { container, timestamps: "true", follow: String(follow), ...(sinceTime !== undefined && { sinceTime }) };
    try {
      for await (const chunk of api.log(ref, query, signal)) {
        const fresh = this.cursor.take(chunk);
        if (fresh.length > 0) output.write("stdout", fresh);
      }
      return undefined;
    } catch (error) {
      return requestFailure(error);
    }
  }
}
