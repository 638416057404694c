// Names what a job is doing, for every view that shows it. `jobWaitsFor` gives the reason.

import type { JobState } from "../../definition/actions.ts";
import { awaitsResume } from "../apply/admission.ts";
import { countedAs } from "../counted.ts";
import type { State } from "../state.ts";
import { failedUpstream } from "./upstreams.ts";

const STATES = ["running", "retrying", "sleeping", "waiting", "paused"] as const;

/** `job` is 0 for a job that has finished. */
export function jobState(state: State, job: number, wallMs: number): JobState {
  if (job === 0) return "idle";
  const counted = countedAs(state, job, STATES, Math.max(state.clockMs, wallMs)) as (typeof STATES)[number] | undefined;
  if (counted !== "running" && awaitsResume(state, state.jobs.liveHead[job] as number)) return "paused";
  return counted ?? (failedUpstream(state, job) === undefined ? "idle" : "blocked");
}
