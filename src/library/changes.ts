// The requests that create, replace and cancel jobs.

import { clockHeaders } from "../base/clock-header.ts";
import { JobBatches, type CreateReply } from "./batches.ts";
import { hasCode } from "./errors.ts";
import { COUNTED_FROM, type WireFields } from "./schedule-fields.ts";
import { API, jobPath, type ClusterLink } from "./link.ts";

export type WireJob = WireFields & { readonly job_id: string };
export type ReplaceParameters = {
  readonly at_latest?: string | undefined;
  readonly declare_type?: boolean | undefined;
  readonly restart?: boolean | undefined;
  readonly keep_signals?: boolean | undefined;
  readonly idempotency_key?: string | undefined;
};

type CancelFlags = { readonly running: boolean; readonly final: boolean };
type OfferingJob = { readonly status: string; readonly actions: readonly string[] };

const TRIGGERS = ["schedule_time", "schedule", "depends_on", "alert"];

export class JobChanges {
  private readonly link: ClusterLink;
  private readonly batches: JobBatches;
  private readonly batchJobsMax: number | undefined;
  private readonly holdQuery: string;

  constructor(link: ClusterLink, batchJobsMax?: number, holds = false) {
    this.batchJobsMax = batchJobsMax;
    this.holdQuery = holds ? "&hold=true" : "";
    this.link = link;
    this.batches = new JobBatches(link, batchJobsMax);
  }

  /** The same requests, but each leaves its job on hold. */
  holding(): JobChanges {
    return new JobChanges(this.link, this.batchJobsMax, true);
  }

  /** Returns undefined if the token can't read jobs. */
  async jobsOnHold(limit: number): Promise<string[] | undefined> {
    return (await this.link.json<{ job_ids: string[] }>({ method: "GET", path: `${API}/holds?limit=${limit}` }).catch(noHold))?.job_ids;
  }

  async release(id: string): Promise<void> {
    await this.link.json({ method: "POST", path: `${jobPath(id)}/release`, change: true, repeatable: true }).catch(noHold);
  }

  /**
   * Without an idempotency key, a late copy would create the job again if it had been cancelled in between. That is `isRepeatable` only for
   * a job that nobody can name yet, and that may run twice anyway.
   */
  keep(job: WireJob, { declaresType = true, isRepeatable = false } = {}): Promise<CreateReply> {
    const query = declaresType ? "?if_exists=keep&declare_type=true" : "?if_exists=keep";
    return this.batches.add(job, query + this.holdQuery, isRepeatable);
  }

  /** For an outbox row without `if_exists`. It leaves any job with that id as it is, whatever its type. */
  async create(job: WireJob): Promise<CreateReply> {
    const hasTime = TRIGGERS.some((name) => (job[name] ?? null) !== null);
    try {
      if (this.holdQuery !== "") return await this.batches.add(job, `?if_exists=keep${this.holdQuery}`, false);
      const nowMs = this.link.system.wallMs();
      return await this.batches.add(hasTime ? job : { ...job, schedule_time: new Date(nowMs), [COUNTED_FROM]: nowMs }, "", false);
    } catch (error) {
      if (hasCode(error, "exists")) return { status: "kept" };
      throw error;
    }
  }

  replace(job: WireJob, parameters: ReplaceParameters): Promise<CreateReply> {
    return this.upsert(job, "replace", parameters);
  }

  keepUnfinished(job: WireJob, parameters: ReplaceParameters = { declare_type: true }): Promise<CreateReply> {
    return this.upsert(job, "keep_unfinished", parameters);
  }

  /** A repeat could run the job again, so every request has an idempotency key. */
  private upsert(job: WireJob, mode: string, parameters: ReplaceParameters): Promise<CreateReply> {
    const { at_latest, declare_type, restart, keep_signals, idempotency_key: idempotencyKey } = parameters;
    const latest = at_latest ? `&at_latest=${encodeURIComponent(at_latest)}` : "";
    const flags = Object.entries({ declare_type, restart, keep_signals })
      .map(([name, value]) => (value === true || (name === "keep_signals" && value === false) ? `&${name}=${value}` : ""))
      .join("");
    const query = `?if_exists=${mode}${latest}${flags}${this.holdQuery}`;
    if (idempotencyKey === undefined) return this.batches.add(job, query, false);
    const headers = clockHeaders(job[COUNTED_FROM]);
    return this.link.json({ method: "POST", path: `${API}/jobs${query}`, body: job, headers, change: true, idempotencyKey });
  }

  /** Cancels a job. Returns false if the job doesn't exist or has already finished. */
  cancel(id: string, { running, final }: CancelFlags, idempotencyKey?: string): Promise<boolean> {
    return this.remove(id, `?finished=leave${final ? "&final=true" : ""}${running ? "&running=cancel" : ""}`, idempotencyKey);
  }

  /** Whether `cancel` would return true. It only reads. */
  async wouldCancel(id: string, { running, final }: CancelFlags): Promise<boolean> {
    const job = await this.link.json<OfferingJob>({ method: "GET", path: `${jobPath(id)}?actions=true` }).catch(falseIfMissing);
    if (job === false) return false;
    const offers = (name: string): boolean => job.actions.includes(name);
    const isStopped = running && job.status === "cancelled" && offers("cancel_run");
    return offers("cancel") || isStopped || (final && offers("put_aside"));
  }

  /** Returns false if the job has no wait that can be ended. */
  async wake(id: string): Promise<boolean> {
    try {
      await this.link.json({ method: "POST", path: `${jobPath(id)}/wake`, change: true });
      return true;
    } catch (error) {
      return hasCode(error, "conflict") ? false : falseIfMissing(error);
    }
  }

  remove(id: string, query: string, idempotencyKey?: string): Promise<boolean> {
    return this.link
      .json({ method: "DELETE", path: jobPath(id) + query + this.holdQuery, change: true, idempotencyKey })
      .then(() => true, falseIfMissing);
  }
}

function falseIfMissing(error: unknown): false {
  if (hasCode(error, "not_found")) return false;
  throw error;
}

function noHold(error: unknown): undefined {
  if (!hasCode(error, "not_found", "forbidden")) throw error;
}
