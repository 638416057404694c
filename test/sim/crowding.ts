// Takes up most of the job table for a while, so that nodes must wait for their copies of every-node jobs (H26h).

import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { spec } from "../jobs/machine.ts";
import type { Simulation } from "./run.ts";

const FILLERS = Array.from({ length: 38 }, (_, at) => `filler-${at}`);
const filler = spec({ kind: "every", everyMs: 3_600_000, anchorMs: 0 }, {}, { paused: true });

export function crowd(simulation: Simulation, untilMs: number): void {
  const { world, nodes, judge } = simulation;
  const isOver = world.nowMs > untilMs;
  const pending = FILLERS.filter((jobId) => (findJob(judge.reference.state, jobId) !== 0) === isOver);
  const leader = nodes.find(({ up, assembled }) => up && assembled?.replica.leads)?.assembled?.replica;
  for (const jobId of pending) {
    const change = isOver ? ({ kind: "cancel", jobId, running: "leave" } as const) : ({ kind: "create", jobId, spec: filler } as const);
    leader?.submit(change, undefined, 200, () => undefined);
  }
  if (!isOver || pending.length > 0) world.at(300, () => crowd(simulation, untilMs));
}
