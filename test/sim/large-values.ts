// Simulates jobs whose handlers return large results, on both kinds of worker.
// (I86) Every result within the limit reaches the state whole.

import { endings } from "../../src/jobs/history.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import { limits } from "../../src/limits.ts";
import { ResultColumns } from "../../src/worker/results.ts";
import type { ResultBatch, StartBatch } from "../../src/worker/types.ts";
import { at, spec } from "../jobs/machine.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { OverrunFace } from "./overruns.ts";
import type { WorkerSimContext } from "./remotes.ts";
import { judged } from "./warnings.ts";
import type { Process } from "./world.ts";

const LARGE_TYPE = "verbose";
const SIZES = [65_536, 70_000, limits.largeValueMaxBytes];

const resultOf = (sequence: number): string => `"${String(sequence).padEnd((SIZES[sequence % SIZES.length] as number) - 2, "x")}"`;

export class LargeValues {
  readonly counts = { kept: 0, onHttpWorkers: 0 };
  readonly types: readonly string[];
  unknown = 0;
  private readonly around: WorkerSimContext;
  private readonly jobIds = new Map<number, string>();
  private submitted = 0;

  /** With `isOnce`, the workers declare their type as at most once, so that I2 applies to its runs. */
  constructor(around: WorkerSimContext, isOnce = false) {
    this.around = around;
    this.types = isOnce ? [LARGE_TYPE, `${LARGE_TYPE}~atMostOnce`] : [LARGE_TYPE];
  }

  begin(nodes: readonly SimNode[]): void {
    const { world, storming } = this.around;
    if (!storming) return;
    world.at(world.between(0, 1_000), () => this.begin(nodes));
    const node = world.pick(nodes);
    if (!node.up) return;
    const job = { ...spec(at(Math.floor(world.wallMs)), { jobType: LARGE_TYPE }), keepsResult: true };
    node.assembled?.replica.submit(
      { kind: "create", jobId: `${LARGE_TYPE}-${this.submitted++}`, spec: job },
      undefined,
      200,
      () => undefined,
    );
  }

  face(process: Process, report: (batch: ResultBatch) => void, node: string): OverrunFace {
    const { world } = this.around;
    const system = world.systemOf(process, () => 0, world.random);
    const results = new ResultColumns(system, report);
    const received = new Set<number>();
    const start = ({ tokens, sequences, notAfterMs }: StartBatch): void => {
      for (const [i, token] of tokens.entries()) {
        const [sequence, startAtMs] = [sequences[i] as number, Math.floor(world.wallMs)];
        const complete = (): void => {
          const [outcome, warning] = judged(token, resultOutcome.completed, "");
          results.add(sequence, token, outcome, startAtMs, Math.floor(world.wallMs), warning + resultOf(sequence));
          results.flush();
        };
        received.add(token);
        if (process.monotonicMs(world.nowMs) > notAfterMs) {
          results.add(sequence, token, resultOutcome.notStarted, 0, startAtMs, "");
          results.flush();
          continue;
        }
        this.around.started({ sequence, token, node, atMs: world.nowMs });
        world.at(world.between(0, 1_000), complete, process);
      }
    };
    return { start, stop: () => undefined, holds: (_, token) => received.has(token) };
  }

  entry(): void {
    const { state, records } = this.around.judge.reference;
    const { live, nodes } = state;
    for (const { sequence, ending } of records) {
      const jobId = this.jobIds.get(sequence);
      this.unknown += Number(jobId !== undefined && endings[ending] === "unknown");
      if (jobId === undefined || endings[ending] !== "completed") continue;
      const { result } = extrasOf(state, sequence, jobId) ?? {};
      demand(result === resultOf(sequence), "I86", `${jobId} has a result of ${result?.length} bytes`);
      this.counts.kept++;
    }
    for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
      const node = nodes.withSession(live.session[slot] as number);
      if (state.classOfLive(slot).jobType !== LARGE_TYPE || node?.worker === undefined) continue;
      this.jobIds.set(live.sequence[slot] as number, definitionOf(state, live.job[slot] as number).jobId);
      this.counts.onHttpWorkers += Number(node.id.startsWith("h"));
    }
  }
}
