// Finds the job that another belongs to, for explanations, details, erasures and alerts. The links in jobs/families/relatives.ts go when a
// job finishes, so this goes by what lasts: a hook's id begins with its job's id, and a child's with its parent's first run.
// Anybody can choose such an id, so a caller must not take a job in another namespace for a relative.

import { hookedJobId } from "../../../base/abilities.ts";
import { parseExecutionId } from "../../../base/token.ts";
import { splitChildId } from "../../../definition/job-names.ts";
import type { Definition } from "../../../jobs/definition.ts";
import { ancestorsFrom, type Ancestor } from "../../../jobs/families/relatives.ts";
import type { HistoryRow } from "../../../jobs/history.ts";
import { mayHaveLostRecord } from "../../../jobs/lost-runs.ts";
import { coldKeys } from "../../../jobs/tables/cold.ts";
import { findEnded } from "../../../jobs/tables/endedrows.ts";
import { decodeEarlier } from "../../../jobs/tables/placing.ts";
import { recordOfRun, rowsUnder, type ErasureSources } from "../erasure-plans.ts";
import { Owners } from "../owners.ts";
import type { LostParents } from "./lost-parents.ts";
import { lookUp } from "./stored-jobs.ts";

export type Parent = {
  /** What the other job is to this one. */
  readonly role: "child" | "hook";
  /** Undefined if the run has left the history. */
  readonly jobId: string | undefined;
  /** A workflow's first run. */
  readonly root?: number;
  readonly record?: HistoryRow;
  /** Its own row names the run. */
  readonly isSure?: boolean;
  /** A restore or damage took the run's record, and nothing else leads to the job. */
  readonly isLost?: boolean;
};

/** Serves one read, in which siblings share what is found out about their parent. */
export class Parents {
  private readonly sources: ErasureSources;
  private readonly lost: LostParents | undefined;
  private readonly byRoot = new Map<number, Parent>();

  /** `lost` reads many rows, which only an erasure can afford. */
  constructor(sources: ErasureSources, lost?: LostParents) {
    this.sources = sources;
    this.lost = lost;
  }

  /** Throws PawlError("history_incomplete") if this member lacks the run's record. */
  async of(jobId: string): Promise<Parent | undefined> {
    const { state, read } = this.sources;
    const hooked = hookedJobId(jobId);
    if (hooked !== undefined) return { role: "hook", jobId: hooked };
    const root = parseExecutionId(state.idSpace, splitChildId(jobId)?.runId ?? "");
    if (!root) return undefined;
    await read.runToEnd(() => true);
    const parent = this.byRoot.get(root) ?? (await this.workflowOf(root, jobId));
    // A sibling may have finished closer to its parent.
    if (parent.isLost !== true) this.byRoot.set(root, parent);
    return parent;
  }

  /** Whether the job that has the parent's id now is a later one. */
  async wasSetAgain({ jobId = "", record, isSure }: Parent, child: Definition): Promise<boolean> {
    const parent = lookUp(this.sources.state, jobId);
    if (parent === undefined || (isSure === true && parent.ended !== undefined)) return false;
    if (parent.definition.createdAtMs > child.createdAtMs) return true;
    // A job that is set again before its definition has left the state gets no "earlier" row.
    const { schedule } = parent.spec;
    if (parent.revision > 1 && schedule.kind === "at" && schedule.atMs > (record?.scheduledAtMs ?? child.createdAtMs)) return true;
    if (record === undefined) return false;
    const earlier = await rowsUnder(this.sources.cold, coldKeys.earlier(jobId));
    return earlier.some(([, value]) => decodeEarlier(value).ordinal >= record.ordinal);
  }

  private async workflowOf(root: number, childId: string): Promise<Parent> {
    const { state, history, cold } = this.sources;
    const [own, owners] = [{ role: "child", root } as const, new Owners(state, cold)];
    const { job, sequence } = ancestorsFrom(state, root)[0] as Ancestor;
    if (job !== 0) return { ...own, jobId: owners.now(job) };
    const last = sequence || root;
    const record = recordOfRun(history, root) ?? (last === root ? undefined : recordOfRun(history, last));
    if (record !== undefined) return { ...own, jobId: (owners.known(record) ?? (await owners.at(record))) || undefined, record };
    if (this.lost === undefined || !mayHaveLostRecord(state, root)) return { ...own, jobId: undefined };
    const jobId = await this.lost.find(root, last, findEnded(state, childId)?.place);
    return { ...own, jobId, isSure: true, isLost: jobId === undefined };
  }
}
