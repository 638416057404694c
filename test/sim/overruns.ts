// Simulates handlers that ignore their timeout, on both kinds of worker.
// (I40) No attempt is recorded as timed out while its handler is executing, until 30 seconds after its timeout. Its slot, job and key are
//       taken for as long as it is open (I12).

import { supports } from "../../src/base/state-versions.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import { limits } from "../../src/limits.ts";
import { ResultColumns } from "../../src/worker/results.ts";
import type { ResultBatch, StartBatch } from "../../src/worker/types.ts";
import { at, spec } from "../jobs/machine.ts";
import type { SimFace } from "./face.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { WorkerSimContext } from "./remotes.ts";
import type { Process, World } from "./world.ts";

export const OVERRUN_TYPE = "deaf";
const TIMEOUT_MS = 1_000;
const retry = { maxAttempts: 1, backoff: "fixed", initialMs: 500, maxMs: 500, multiplier: 1, jitter: 0 } as const;

export type OverrunFace = Pick<SimFace, "start" | "stop" | "holds">;
type OpenAttempt = { readonly token: number; readonly sinceMs: number; readonly leader: SimNode | undefined };

export class Overruns {
  readonly counts = { pastUsualDeadline: 0, throughFailover: 0 };
  private readonly around: WorkerSimContext;
  private readonly open = new Map<number, OpenAttempt>();
  private readonly executing = new Map<number, Process>();
  private submitted = 0;

  constructor(around: WorkerSimContext) {
    this.around = around;
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    if (isOver()) return;
    world.at(world.between(0, 1_500), () => this.begin(world, nodes, isOver));
    const [{ state }, node] = [this.around.judge.reference, world.pick(nodes)];
    if (!node.up || !supports(state, "overrunningHandlers")) return;
    const policy = { jobType: OVERRUN_TYPE, timeoutMs: TIMEOUT_MS, retry, ...(world.chance(0.2) && { concurrencyKey: OVERRUN_TYPE }) };
    const jobId = `${OVERRUN_TYPE}-${this.submitted++}`;
    node.assembled?.replica.submit(
      { kind: "create", jobId, spec: spec(at(Math.floor(world.wallMs)), policy) },
      undefined,
      200,
      () => undefined,
    );
  }

  /** The main thread of a worker whose handlers can't be stopped. Once the faults are over, new handlers end at once. */
  face(process: Process, report: (batch: ResultBatch) => void): OverrunFace {
    const { world } = this.around;
    const results = new ResultColumns(
      world.systemOf(process, () => 0, world.random),
      report,
    );
    const received = new Set<number>();
    const start = ({ tokens, sequences }: StartBatch): void => {
      for (const [i, token] of tokens.entries()) {
        received.add(token);
        this.executing.set(token, process);
        const startAtMs = Math.floor(world.wallMs);
        const durationMs = this.around.storming ? TIMEOUT_MS + world.between(0, limits.overrunMaxMs) : 0;
        const timeOut = (): void => {
          results.add(sequences[i] as number, token, resultOutcome.timeout, startAtMs, Math.floor(world.wallMs), "timed out");
          results.flush();
        };
        world.at(durationMs, () => this.executing.delete(token), process);
        world.at(durationMs, timeOut, process);
      }
    };
    return { start, stop: () => undefined, holds: (_, token) => received.has(token) };
  }

  entry(): void {
    const { state, records } = this.around.judge.reference;
    const { live } = state;
    const leader = this.around.leader();
    for (const { sequence, note } of records) {
      const attempt = this.open.get(sequence);
      if (attempt === undefined || !note.startsWith("time")) continue;
      const overrunMs = state.clockMs - attempt.sinceMs - TIMEOUT_MS;
      const isExecuting = this.executing.get(attempt.token)?.alive === true;
      demand(!isExecuting || overrunMs >= limits.overrunMaxMs, "I40", `token ${attempt.token} ended ${overrunMs} ms after its timeout`);
      this.counts.pastUsualDeadline += Number(overrunMs > limits.timeoutGraceMs);
      this.counts.throughFailover += Number(leader !== attempt.leader);
    }
    for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
      const [sequence, token] = [live.sequence[slot] as number, live.token[slot] as number];
      if (!state.occupies(slot) || state.classOfLive(slot).jobType !== OVERRUN_TYPE || this.open.get(sequence)?.token === token) continue;
      this.open.set(sequence, { token, leader, sinceMs: live.startedAtMs[slot] as number });
    }
  }
}
