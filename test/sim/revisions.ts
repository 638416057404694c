// Checks I30: each stored revision matches the job's definition at that revision, and the right number of revisions is kept (H23e).

import { storedRevisions, specOfRevision } from "../../src/api/revisions/routes.ts";
import { specText } from "../../src/definition/stored.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import type { State } from "../../src/jobs/state.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { unlessMissing, wholePast } from "../../src/jobs/views/bodies.ts";
import { showJob } from "../../src/jobs/views/show.ts";
import { limits } from "../../src/limits.ts";
import { demand } from "./oracle.ts";

const comparableText = (spec: JobSpec): string => specText({ ...spec, paused: false });

export class Revisions {
  private readonly state: State;
  /** The definition after each entry, by job and revision. Only tracked from state version 3, which added revisions. */
  private readonly seen = new Map<string, Map<number, string>>();

  constructor(state: State) {
    this.state = state;
  }

  event({ type, job, generation }: StoredEvent): void {
    const { state } = this;
    if (state.version < 3 || !type.startsWith("job.") || type === "job.cancelled") return;
    if (!state.jobs.pool.has(job) || state.jobs.generation[job] !== generation) return;
    const past = unlessMissing(() => wholePast(state, definitionOf(state, job)));
    if (past === "missing") return;
    const view = { ...showJob(state, job, undefined), past };
    const { jobId, uid, revision } = view;
    const seen = this.seen.get(`${uid} ${jobId}`) ?? new Map<number, string>();
    this.seen.set(`${uid} ${jobId}`, seen.set(revision, comparableText(view.spec)));
    const kept = storedRevisions(view);
    demand(kept.length <= limits.revisionsKeptMax + 1, "I30", `${jobId} keeps ${kept.length} revisions`);
    for (const [number, text] of seen) {
      if (number < (kept.at(-1)?.revision ?? 0)) {
        const keptMax = ["upserted", "hooked"].includes(view.spec.namespace) ? 1 : limits.revisionsKeptMax;
        demand(number < revision - keptMax, "I30", `${jobId} has lost revision ${number} at ${revision}`);
        seen.delete(number);
        continue;
      }
      const rebuilt = comparableText(specOfRevision(view, number, "revision"));
      demand(rebuilt === text, "I30", `revision ${number} of ${jobId} was ${text}, and is shown as ${rebuilt}`);
    }
  }
}
