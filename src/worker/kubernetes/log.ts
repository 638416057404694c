// Copies a container's log to its attempt's output. The log stream can stall or end at any time, so it can't tell us whether the program is
// still running.

import type { PodRef } from "../../jobs/pods/types.ts";
import { requestFailure, type KubernetesError } from "../../kubernetes/client.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { OutputSink } from "../executor.ts";
import type { KubernetesApi } from "./api.ts";
import { pauseBeforeRetry } from "./watch.ts";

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

// Strips the timestamps from a pod's log, and drops what an earlier connection has delivered.
// Kubernetes resumes a log only at a whole second. Lines can share a timestamp, and stdout and stderr can be slightly out of order. So a
// new connection looks for the last delivered line, and compares times only in case that line has been rotated away.

const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d{1,9})?(Z|[+-]\d\d:\d\d) /;
const TIMESTAMP_MAX_CHARS = 36;

export class LogCursor {
  private newestMs = 0;
  /** The timestamp of the last delivered line, and how many consecutive bytes were delivered with that timestamp. */
  private last = { stamp: "", atMs: 0, bytes: 0 };
  /** How many of `last.bytes` the current connection has yet to resend. They were already delivered, so they are skipped. */
  private repeatedBytes = 0;
  /** The start of a line whose timestamp is incomplete. */
  private head = "";
  /** The line being read. `stamp` is empty if the line is an error message from the kubelet rather than the program's output. */
  private line: { readonly stamp: string; readonly atMs: number } | undefined;

  /** Starts a new connection, and returns the time to read from. */
  reconnect(): string | undefined {
    this.head = "";
    this.line = undefined;
    this.repeatedBytes = this.last.bytes;
    return this.last.bytes === 0 ? undefined : `${new Date(this.last.atMs - 1_000).toISOString().slice(0, 19)}Z`;
  }

  /** Returns the new output in a chunk. */
  take(chunk: Buffer): Buffer {
    // Latin-1 maps each byte to one character, so output in any encoding survives.
    const pieces = (this.head + chunk.toString("latin1")).match(/[^\n]*\n|[^\n]+/g) ?? [];
    this.head = "";
    return Buffer.from(pieces.map((piece) => this.takePiece(piece)).join(""), "latin1");
  }

  private takePiece(piece: string): string {
    const endsLine = piece.endsWith("\n");
    const line = this.line ?? timestampOf(piece);
    const text = this.line === undefined ? piece.slice(line.stamp.length) : piece;
    if (this.line === undefined && line.stamp === "" && !endsLine && piece.length < TIMESTAMP_MAX_CHARS) this.head = piece;
    else this.line = endsLine ? undefined : line;
    return line.stamp === "" || text === "" ? "" : this.unseen(text, line.stamp, line.atMs);
  }

  private unseen(text: string, stamp: string, atMs: number): string {
    if (stamp !== this.last.stamp) {
      if (this.repeatedBytes > 0 && atMs <= this.newestMs) return "";
      this.repeatedBytes = 0;
      this.last = { stamp, atMs, bytes: 0 };
      this.newestMs = Math.max(this.newestMs, atMs);
    }
    const fresh = text.slice(this.repeatedBytes);
    this.repeatedBytes -= text.length - fresh.length;
    this.last.bytes += fresh.length;
    return fresh;
  }
}

function timestampOf(line: string): { readonly stamp: string; readonly atMs: number } {
  const [stamp = "", seconds, fraction = "0", zone] = TIMESTAMP.exec(line) ?? [];
  const atMs = Date.parse(`${seconds}${zone}`) + 1_000 * Number(fraction);
  return { stamp: Number.isNaN(atMs) ? "" : stamp, atMs };
}
