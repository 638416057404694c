// Explains why a job is blocked: the cluster is paused, the queue is paused, no node can run the job, or an earlier job goes first.

import { advice } from "../../base/values.ts";
import { DEFAULT_QUEUE } from "../../definition/spec.ts";
import type { Blocker, JobView, WaitingFor } from "../../jobs/views.ts";
import type { Cause } from "./facts.ts";

export const SEE_NODES = "`pawl node ls` shows the nodes, with their tags and job types";

export function runNow(jobId: string): string {
  return `${advice`job trigger ${jobId}`} runs it now`;
}

export function queueOf(job: JobView): string {
  return job.spec.class.queue ?? DEFAULT_QUEUE;
}

export function stepFor(job: JobView, blocker: Blocker): string {
  const { kind } = blocker;
  if (kind === "key_order") {
    return `${advice`job why ${blocker.jobId}`} shows what that job waits for; jobs in different queues don't wait for each other's turn`;
  }
  if (kind === "placement") return SEE_NODES;
  return `${kind === "cluster_paused" ? advice`cluster resume` : advice`queue resume ${queueOf(job)}`} ends the pause`;
}

/** The released types of `blocked_by` allow only these two reasons, so an earlier job's wait for a node counts as placement. */
export function asWait({ kind, text }: Blocker): WaitingFor {
  return { reason: kind === "placement" || kind === "key_order" ? "placement" : "paused", text };
}

/** Adds any blockers that the cause doesn't already mention. `isUpcoming` means that the run hasn't started yet. */
export function withBlockers(job: JobView, cause: Cause, isUpcoming: boolean): Cause {
  const isTrigger = cause.next === runNow(job.jobId);
  const unmentioned = (job.blockers ?? []).filter(({ text }) => !cause.text.includes(text));
  if (unmentioned.length === 0 || (!isUpcoming && !isTrigger)) return cause;
  const sentences = unmentioned.map(({ kind, text }, index) => {
    if (kind === "placement") return `No node can run it now: ${text}.`;
    if (!isUpcoming) return `Right now, ${text}.`;
    return `It ${index > 0 || cause.code === "waiting" || cause.code === "paused" ? "also " : ""}can't start while ${text}.`;
  });
  // Don't suggest a manual trigger, since that run would be blocked too.
  const steps = new Set([...(isTrigger ? [] : [cause.next]), ...unmentioned.map((blocker) => stepFor(job, blocker))]);
  return { ...cause, text: [cause.text, ...sentences].join(" "), next: [...steps].join("; ") };
}
