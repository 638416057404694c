// Invariant I55. A confirmed signal is read by at most one wait, in the order of the log. A wait times out only if no signal came in time.
// When a run ends, each of its signals has been read, or is reported. A run that starts over can only be checked for the first of these.
// A restart that keeps signals also passes on one that its run had got, but not yet handled.

import type { WaitRequest } from "../../src/definition/workflows.ts";
import type { SignalOrder } from "../../src/jobs/commandtypes.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import type { ReceivedSignal } from "../../src/library/exports.ts";
import { demand } from "./oracle.ts";

type Signal = { readonly topic: string; readonly value: string; readonly atMs: number; isRead: boolean };

export class SignalLedger {
  readonly counts = { read: 0, early: 0, repeatedIds: 0, timeouts: 0, reported: 0 };
  /** The jobs that may be redriven from the start or restarted, and the waits that may be ended by hand. */
  readonly mayStartOver = new Set<string>();
  readonly mayBeWoken = new Set<string>();
  readonly mayKeepSignals = new Set<string>();
  private readonly state: State;
  private readonly byJob = new Map<string, Signal[]>();
  /** By job id and wait name. */
  private readonly waits = new Map<string, { readonly topic: string; readonly atMs: number; readonly untilMs: number }>();
  /** For each signal that was read, whether its run has stored a step that must have followed it. */
  private readonly values = new Map<unknown, () => boolean>();

  constructor(state: State) {
    this.state = state;
  }

  confirmed({ jobId, topic, value }: SignalOrder): void {
    const own = this.byJob.get(jobId) ?? [];
    if (own.some((each) => each.value === value)) this.counts.repeatedIds++;
    else this.byJob.set(jobId, [...own, { topic, value, atMs: this.state.clockMs, isRead: false }]);
  }

  opened(jobId: string, { name, topics = [], forMs = 0 }: WaitRequest): void {
    const { clockMs } = this.state;
    const id = `${jobId} ${name}`;
    if (!this.waits.has(id)) this.waits.set(id, { topic: topics[0] as string, atMs: clockMs, untilMs: clockMs + forMs });
  }

  /** Called once for each wait that a handler sees end. */
  read(jobId: string, name: string, got: ReceivedSignal | undefined, isHandled: () => boolean): void {
    const id = `${jobId} ${name}`;
    const earlier = got && this.values.get(got.value);
    const isDue = earlier === undefined || (this.mayKeepSignals.has(jobId) && !earlier());
    demand(isDue, "I55", `${id} reads ${String(got?.value)}, which was read before`);
    this.values.set(got?.value, isHandled);
    if (this.mayStartOver.has(jobId)) return;
    const { topic, atMs, untilMs } = this.waits.get(id) ?? { atMs: 0, untilMs: 0 };
    const oldest = this.byJob.get(jobId)?.find((each) => each.topic === topic && !each.isRead);
    if (got === undefined) {
      this.counts.timeouts++;
      return demand(this.mayBeWoken.has(id) || (oldest?.atMs ?? untilMs) >= untilMs, "I55", `${id} times out despite ${oldest?.value}`);
    }
    demand(oldest?.value === JSON.stringify(got.value), "I55", `${id} reads ${String(got.value)} instead of ${oldest?.value}`);
    demand((oldest as Signal).atMs <= untilMs, "I55", `${id} reads a signal that came after its timeout`);
    (oldest as Signal).isRead = true;
    this.counts.read++;
    this.counts.early += Number((oldest as Signal).atMs < atMs);
  }

  ended(jobId: string, status: string, { sequence, note }: HistoryRow): void {
    if (this.mayStartOver.has(jobId) || (status !== "completed" && status !== "cancelled")) return;
    const own = this.byJob.get(jobId) ?? [];
    const reported = Number(/(\d+) signals? w\w+ never read/.exec(note)?.[1] ?? 0);
    // An attempt may have been sent a signal just before it was stopped. The timeline shows that one.
    const shown =
      extrasOf(this.state, sequence, jobId)?.timeline?.filter(({ kind, isFruitless }) => kind === "signal" && !isFruitless).length ?? 0;
    const read = own.filter(({ isRead }) => isRead).length;
    const text = `${jobId} got ${own.length} signals, read ${read}, shows ${shown} and reports ${reported}`;
    demand(read + reported <= own.length && shown + reported >= own.length, "I55", text);
    this.counts.reported += reported;
    // A cancelled child may be created again.
    if (status === "cancelled") this.mayStartOver.add(jobId);
  }
}
