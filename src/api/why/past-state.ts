// Owns: how a job was at some time, from how it is and what was changed since.
// - Due times up to a change have their records before it counts: at its own instant a job still is what it was.
// (B2) An operation on many jobs is no change of one that was paused, or not paused, already.

import { pastOf, type Past, type Turn } from "../../jobs/past.ts";
import type { WhenSpec } from "../../definition/spec.ts";
import type { JobView } from "../../jobs/views.ts";

export type Present = { readonly schedule: WhenSpec; readonly paused: boolean };
export type Then = Present & {
  /** False where only the present is known, which may have been otherwise then. */
  readonly isKnown: boolean;
  /** Who paused it, and what ended that. */
  readonly pause?: Turn | undefined;
  readonly resume?: Turn | undefined;
};

/** Its own changes, and those that were made to many at once. */
export function wholePast(job: JobView): Past | undefined {
  const own = pastOf(job, job.revision);
  const { byMany = [] } = job;
  const [first] = byMany;
  if (first === undefined) return own;
  // Since there are operations all other changes are written down: a job without any had none.
  const { sinceMs, turns } = own ?? { sinceMs: first.atMs, turns: [] };
  const all = [...turns, ...byMany.filter(({ atMs }) => atMs >= sinceMs)].sort((a, b) => a.atMs - b.atMs);
  let paused = false;
  const kept = all.filter(({ did, withOthers }) => {
    const isPause = did === "pause";
    if (!isPause && did !== "resume") return true;
    if (withOthers !== undefined && paused === isPause) return false;
    paused = isPause;
    return true;
  });
  return { sinceMs, turns: kept };
}

/** How it is, or was at its end: a pause is no word of the definition that is kept of it. */
export function presentOf({ spec: { schedule, paused }, status, endedAtMs }: JobView, past: Past | undefined): Present {
  const last = past?.turns.findLast(({ did }) => did === "pause" || did === "resume");
  if (endedAtMs !== undefined && last !== undefined) return { schedule, paused: last.did === "pause" };
  return { schedule, paused: paused || status === "paused" };
}

export function howItWas(present: Present, past: Past | undefined, atMs: number): Then {
  const { turns = [], sinceMs = Number.POSITIVE_INFINITY } = past ?? {};
  let { schedule, paused } = present;
  let resume: Turn | undefined;
  let left = turns.length;
  for (; left > 0 && (turns[left - 1] as Turn).atMs >= atMs; left--) {
    const turn = turns[left - 1] as Turn;
    if (turn.schedule !== undefined) schedule = turn.schedule;
    if (turn.did === "pause") paused = false;
    if (turn.did !== "resume") continue;
    paused = true;
    resume = turn;
  }
  const isKnown = atMs > sinceMs;
  // That it was resumed once says nothing of the time before all that is known.
  if (!paused || (!isKnown && resume !== undefined)) return { schedule, paused: false, isKnown };
  return { schedule, paused, isKnown, pause: turns.slice(0, left).findLast(({ did }) => did === "pause"), resume };
}
