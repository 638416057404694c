// Moves a job to another class.

import { acquireClass } from "../policies.ts";
import type { State } from "../state.ts";
import { moveRunning } from "../tables/occupancy.ts";
import { runningOf } from "./admission.ts";
import { movePlaces } from "../keys/places-in-order.ts";

/** The job's running attempts count for its new queue and key from now on (H17b). */
export function reclass(state: State, job: number, classText: string): void {
  const { jobs, classes, keys } = state;
  const ref = jobs.class[job] as number;
  const from = classes.value(ref);
  const fromKey = keys.of(job, from);
  jobs.class[job] = acquireClass(state, job, classText);
  const to = state.classOf(job);
  const toKey = keys.of(job, to);
  if (from !== to || fromKey !== toKey) {
    moveRunning(state, job, runningOf(state, job), [from, fromKey], [to, toKey]);
    movePlaces(state, job);
  }
  from.space.runs -= jobs.liveCount[job] as number;
  to.space.runs += jobs.liveCount[job] as number;
  classes.release(ref);
}
