// Simulates jobs whose handlers return large results, on both kinds of worker. Some workers are too old for them.
// (I86) A job with `large_values` runs only on a worker that supports it, and its result reaches the state whole. No other job keeps such
//       a result. An update gives the setting to the job's unfinished runs, unless only older workers are known. An attempt that has begun
//       by then may go either way.

import { supports } from "../../src/base/state-versions.ts";
import type { WorkerOffer } from "../../src/jobs/attach.ts";
import { endings } from "../../src/jobs/history.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import type { Change } from "../../src/jobs/views.ts";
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

export const LARGE_TYPE = "verbose";
const SIZES = [65_536, 70_000, limits.largeValueMaxBytes];

const isOlder = (worker: string): boolean => worker.endsWith("1");
const resultOf = (sequence: number): string => `"${String(sequence).padEnd((SIZES[sequence % SIZES.length] as number) - 2, "x")}"`;

export class LargeValues {
  readonly counts = { kept: 0, omitted: 0, onOlderWorkers: 0, onHttpWorkers: 0, enlarged: 0 };
  private readonly around: WorkerSimContext;
  private readonly open = new Map<number, { readonly jobId: string; readonly isLarge: boolean; readonly isUnsure: boolean }>();
  /** By run: the newest token when it was first seen with its job's update. */
  private readonly enlargedAt = new Map<number, number>();
  /** Runs that were seen while only older workers were known. */
  private readonly spared = new Set<number>();
  private submitted = 0;

  constructor(around: WorkerSimContext) {
    this.around = around;
  }

  offerOf(worker: string): Pick<WorkerOffer, "types" | "largeValues"> {
    return { types: [LARGE_TYPE], ...(!isOlder(worker) && { largeValues: true }) };
  }

  begin(nodes: readonly SimNode[]): void {
    const { world, judge, storming } = this.around;
    if (!storming) return;
    world.at(world.between(0, 1_000), () => this.begin(nodes));
    const node = world.pick(nodes);
    if (!node.up || !supports(judge.reference.state, "largeValues")) return;
    const policy = { jobType: LARGE_TYPE, ...(world.chance(0.5) && { hasLargeValues: true }) };
    const job = { ...spec(at(Math.floor(world.wallMs)), policy), keepsResult: true };
    const jobId = `${LARGE_TYPE}-${this.submitted++}`;
    const submit = (change: Change): void => node.assembled?.replica.submit(change, undefined, 200, () => undefined);
    submit({ kind: "create", jobId, spec: job });
    if (policy.hasLargeValues || !world.chance(0.5)) return;
    world.at(world.between(0, 500), () => node.up && submit({ kind: "update", jobId, patch: { class: { hasLargeValues: true } } }));
  }

  /** It returns a large result whatever the job allows. */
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
      const run = this.open.get(sequence);
      if (run === undefined || endings[ending] !== "completed") continue;
      const { result } = extrasOf(state, sequence, run.jobId) ?? {};
      const isRight = result === (run.isLarge ? resultOf(sequence) : undefined) || (run.isUnsure && result === undefined);
      demand(isRight, "I86", `${run.jobId} has a result of ${result?.length} bytes`);
      this.counts[run.isLarge ? "kept" : "omitted"]++;
    }
    const known = nodes.rows.filter(({ offer }) => offer?.types?.includes(LARGE_TYPE));
    const hasOnlyOlder = known.some(({ id }) => isOlder(id)) && known.every(({ id, halt }) => isOlder(id) || halt !== undefined);
    for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
      const { jobType, hasLargeValues: isLarge = false } = state.classOfLive(slot);
      const node = nodes.withSession(live.session[slot] as number);
      if (jobType !== LARGE_TYPE) continue;
      const [job, sequence] = [live.job[slot] as number, live.sequence[slot] as number];
      const { jobId } = definitionOf(state, job);
      const isGiven = supports(state, "lateLargeValues") && state.classOf(job).spec.hasLargeValues === true;
      if (hasOnlyOlder) this.spared.add(sequence);
      demand(isLarge || !isGiven || this.spared.has(sequence), "I86", `${jobId} has large_values, but its run doesn't`);
      if (isLarge && state.jobs.revision[job] !== 1 && !this.enlargedAt.has(sequence)) {
        this.enlargedAt.set(sequence, state.tokenCounter);
        this.counts.enlarged += Number(live.version[slot] === 1);
      }
      if (!state.occupies(slot) || node?.worker === undefined) continue;
      const isUnsure = (live.token[slot] as number) <= (this.enlargedAt.get(sequence) ?? 0);
      demand(!isLarge || isUnsure || !isOlder(node.id), "I86", `${jobId} runs on ${node.id}, which doesn't support large values`);
      this.open.set(sequence, { jobId, isLarge, isUnsure });
      this.counts.onOlderWorkers += Number(isOlder(node.id));
      this.counts.onHttpWorkers += Number(isLarge && node.id.startsWith("h"));
    }
  }
}
