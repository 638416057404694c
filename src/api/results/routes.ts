// Long-polling routes that wait for the results of jobs. The core does the actual waiting (cluster/answers/results/). This file limits the
// number of open requests. It also ends a request if the caller disconnects, or if this node can no longer receive results.

import { noSuchJob, PawlError } from "../../base/errors.ts";
import { parseOutboxReceipt } from "../../base/derived-ids.ts";
import { parseDuration } from "../../base/time.ts";
import { parseReceipt, type AwaitedJob, type IndexedOutcome, type ResultsQuery } from "../../jobs/results.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Connections } from "../../net/connections.ts";
import type { System, Timer } from "../../system.ts";
import type { Access } from "../access/access.ts";
import type { Backend } from "../backend.ts";
import { reads } from "../endpoint.ts";
import { FairShare } from "../http/fair-share.ts";
import { presentWait } from "../responses/run-json.ts";
import { statusOf } from "../present.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Call, type Route } from "../registry.ts";
import { keyOf } from "../requester.ts";
import { outcomeResponse, resultQuery, resultsRequest, resultsResponse } from "./schemas.ts";

/** `access` and `connections` are optional, because a simulated cluster has no credentials or connections. */
export type ResultParts = {
  readonly backend: Backend;
  readonly system: System;
  readonly access?: Pick<Access, "holdOpen">;
  readonly connections?: Pick<Connections, "waiting">;
};

export function resultRoutes(parts: ResultParts): { readonly routes: readonly Route[]; close(): void } {
  const polls = new ResultPolls(parts);
  const one = route({
    ...reads("GET", `${PREFIX}/jobs/{job_id}/result`, "executions:read", "job"),
    isLongPoll: true,
    summary: "Returns the outcome of a job's run. With `wait`, waits for the run to end",
    query: resultQuery,
    answers: { 200: outcomeResponse },
    handle: async (call) => {
      const jobs = [awaitedJob(call.param("job_id"), call.query, "receipt", call.origin, parts.backend.time)];
      const [outcome] = await polls.ask(call, { jobs, waitMs: waitMsOf(call.query.wait), onlyNews: false });
      if (outcome !== undefined && outcome.status !== "not_found") return { body: presentOutcome(outcome) };
      // The job of an outbox row doesn't exist until the row is sent, and the caller should keep waiting for it.
      if (outcome?.done === false && waitMsOf(call.query.wait) > 0) return { body: presentOutcome({ ...outcome, status: "scheduled" }) };
      throw noSuchJob(call.param("job_id"));
    },
  });
  const many = route({
    ...reads("POST", `${PREFIX}/results`, "executions:read", "list"),
    isLongPoll: true,
    summary: "Waits for many jobs at once, and returns the outcomes of those that have news",
    body: resultsRequest,
    answers: { 200: resultsResponse },
    handle: async (call) => {
      const jobs = call.body.jobs.map((job, index) =>
        awaitedJob(job.job_id, job, `jobs.${index}.receipt`, call.origin, parts.backend.time),
      );
      const outcomes = await polls.ask(call, { jobs, waitMs: waitMsOf(call.body.wait), onlyNews: true });
      return { body: { results: outcomes.map((outcome) => ({ index: outcome.index, ...presentOutcome(outcome) })) } };
    },
  });
  return { routes: [one, many], close: () => polls.endAll("this node is stopping; try another node") };
}

export function awaitedJob(
  jobId: string,
  { receipt, seen }: { readonly receipt?: string; readonly seen?: string },
  field: string,
  origin: ChangeOrigin,
  time?: Backend["time"],
): AwaitedJob {
  const row = parseOutboxReceipt(receipt);
  const key = row?.isKey === true ? keyOf({ ...origin, route: `POST ${PREFIX}/jobs`, key: receipt }) : undefined;
  if (row !== undefined) return { jobId, seen, row: { writtenAtMs: time?.pastMs(row.writtenAtMs) ?? row.writtenAtMs, key } };
  return { jobId, seen, receipt: receipt === undefined ? undefined : parseReceipt(receipt, field) };
}

function waitMsOf(wait: string | undefined): number {
  const waitMs = wait === undefined ? 0 : parseDuration(wait, "wait");
  if (waitMs >= 0 && waitMs <= limits.resultWaitMaxMs) return waitMs;
  throw new PawlError("invalid", `wait: expected 0s to ${limits.resultWaitMaxMs / 1_000}s`, { field: "wait" });
}

function presentOutcome(outcome: IndexedOutcome): object {
  const { jobId, done, status, executionId, result, resultOmitted, error, lastError, progress, seen } = outcome;
  return {
    job_id: jobId,
    done,
    status: status === "not_found" ? status : statusOf(status).status,
    detail: status === "sleeping" ? status : undefined,
    execution_id: executionId,
    result: result && (JSON.parse(result) as unknown),
    result_omitted: resultOmitted,
    error,
    last_error: lastError,
    progress: progress && (JSON.parse(progress) as unknown),
    seen,
    waits: outcome.waits?.map(presentWait),
  };
}

const FULL = "too many requests are waiting for results on this node; retry shortly, or try another node";

class ResultPolls {
  private readonly parts: ResultParts;
  /** Holds one function per open request. Calling the function ends that request. */
  private readonly open = new Set<(why: PawlError) => void>();
  private readonly requests = new FairShare(limits.resultWaitsMax, FULL);
  private readonly jobs = new FairShare(limits.resultJobsMax, FULL);
  private lastId = 0;
  private readyCheck: Timer | undefined;

  constructor(parts: ResultParts) {
    this.parts = parts;
  }

  /**
   * Waits for the jobs' results. The read is linearizable, because a lagging member could otherwise return the result of an earlier run, or
   * report that a newly created job doesn't exist.
   */
  ask({ link, caller, origin }: Call<unknown, unknown>, query: Omit<ResultsQuery, "kind" | "waitId">): Promise<readonly IndexedOutcome[]> {
    const { backend, access, connections } = this.parts;
    if (link?.isClosed() === true) throw new PawlError("unavailable", "the caller disconnected");
    const waitId = ++this.lastId;
    return new Promise((resolve, reject) => {
      const end = (why: PawlError): void => {
        reject(why);
        backend.query({ kind: "stop_waiting", waitId }, "stale").catch(reject);
      };
      const release = query.waitMs > 0 ? this.takeRoom(caller.name, query.jobs.length, end) : undefined;
      this.open.add(end);
      read(backend, origin, { kind: "results", waitId, ...query })
        .finally(() => {
          this.open.delete(end);
          release?.();
          if (this.open.size === 0) this.stopChecking();
        })
        .then(({ answer }) => resolve(answer.outcomes), reject);
      if (link === undefined) return;
      if (query.waitMs > 0) connections?.waiting(link.peer);
      const interrupt = (why: string) => (): void => void (this.open.has(end) && end(new PawlError("unavailable", why)));
      link.response.once("close", interrupt("the caller disconnected"));
      access?.holdOpen(link.response, link.headers, caller, interrupt("the token or its permissions changed; call again"));
      if (this.readyCheck === undefined) this.checkReady(0);
    });
  }

  private takeRoom(caller: string, jobs: number, end: (why: PawlError) => void): () => void {
    const releaseRequest = this.requests.take(caller, 1, end);
    try {
      const releaseJobs = this.jobs.take(caller, jobs, end);
      return () => {
        releaseRequest();
        releaseJobs();
      };
    } catch (error) {
      releaseRequest();
      throw error;
    }
  }

  /**
   * Ends all open requests if this node fails several readiness checks in a row. A member that is cut off from the cluster never learns
   * that a run has ended, so its callers should try another node.
   */
  private checkReady(failedChecks: number): void {
    const { backend, system } = this.parts;
    this.readyCheck = system.after(limits.resultReadyCheckMs, () => {
      const { ready, reason } = backend.health();
      if (ready || failedChecks + 1 < limits.resultUnreadyChecksMax) this.checkReady(ready ? 0 : failedChecks + 1);
      else this.endAll(`this node isn't ready (${reason}); try another node`);
    });
  }

  private stopChecking(): void {
    this.readyCheck?.cancel();
    this.readyCheck = undefined;
  }

  endAll(why: string): void {
    this.stopChecking();
    for (const end of this.open) end(new PawlError("unavailable", why));
  }
}
