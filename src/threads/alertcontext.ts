// Fetches details for an alert message: what its jobs are called, where each failed run ran, and its last output. At the deadline, the
// message is sent with whatever has arrived.
// Output is included only for jobs in the alert's own namespace. Otherwise it could leak: the alert's target or command may echo the
// message into the alert's logs, which anyone with log access in that namespace can read.

import { PawlError } from "../base/errors.ts";
import { childIdsIn } from "../definition/job-names.ts";
import { subcommandOf } from "../descriptions/imported-commands.ts";
import type { StoredNewsEvent } from "../jobs/about.ts";
import type { ExecutionView, JobView } from "../jobs/views.ts";
import type { System } from "../system.ts";
import { NOT_FETCHED, detailedEvents } from "../worker/alerts/context.ts";
import type { FailedEvent, FailedRun, AlertFindings, Investigate, ReportedJob } from "../worker/alerts/context.ts";
import { tailOf } from "../worker/alerts/output-tail.ts";
import { newestReplays } from "../worker/output/replays.ts";
import { isOutputRemoved, memberIds, type FoundOutput, type OutputSources } from "./outputsearch.ts";

export type AlertSettings = Pick<AlertFindings, "dashboardUrl" | "timeZone"> & { readonly includesOutput: boolean };

/** Of the children that one error mentions. */
const CHILDREN_NAMED_MAX = 3;
const OTHER_NAMESPACE = "isn't included: the job and the alert are in different namespaces";

export function investigator(sources: OutputSources, settings: AlertSettings, system: Pick<System, "after">): Investigate {
  const { includesOutput, dashboardUrl } = settings;
  let { timeZone } = settings;
  return async (executionId, withinMs) => {
    timeZone ??= new Intl.DateTimeFormat().resolvedOptions().timeZone;
    let expire = (): void => undefined;
    const expired = new Promise<undefined>((resolve) => (expire = () => resolve(undefined)));
    const timer = system.after(withinMs, expire);
    try {
      const isAllowed = includesOutput && (await Promise.race([allowsOutput(sources), expired])) === true;
      const found = await new Investigation(sources, isAllowed, expired).of(executionId);
      return { ...found, dashboardUrl, timeZone };
    } finally {
      timer.cancel();
    }
  };
}

/** One member that leaves output out decides for all, even while it is down. */
async function allowsOutput(sources: OutputSources): Promise<boolean> {
  const response = await sources.query({ kind: "nodes" }).catch(() => undefined);
  return response?.kind === "nodes" && !response.nodes.some(({ offer }) => offer?.hidesAlertOutput === true);
}

/** The event's own count won't do: it leaves out sleeps, and includes the attempts of replaced runs. */
function attemptOf({ event }: FailedEvent, execution: ExecutionView): number {
  // A job that keeps failing is reported while its run still has attempts left (H28l).
  const wasRetried = event === "failed" && (execution.status === "running" || execution.status === "completed");
  return Math.max(1, execution.attempt - Number(wasRetried));
}

function asReported({ jobId, spec, relatives, actions }: JobView): ReportedJob {
  const { name = jobId, parent } = relatives ?? {};
  return { jobId, jobType: spec.class.jobType, name, parent, isDeadLetter: actions?.includes("put_aside") === true };
}

class Investigation {
  private readonly sources: OutputSources;
  private readonly includesOutput: boolean;
  private readonly expired: Promise<undefined>;

  constructor(sources: OutputSources, includesOutput: boolean, expired: Promise<undefined>) {
    this.sources = sources;
    this.includesOutput = includesOutput;
    this.expired = expired;
  }

  /** Finds nothing if the alert's own execution can't be read. */
  async of(alertExecutionId: string): Promise<Pick<AlertFindings, "runs" | "jobs">> {
    const execution = await this.execution(alertExecutionId);
    if (execution?.news === undefined) return { runs: undefined };
    const { news } = execution;
    const alert = await this.job(execution.jobId);
    const [runs, jobs] = await Promise.all([
      Promise.all(detailedEvents(news).map((event) => this.runOf(event, alert?.spec.namespace))),
      Promise.all([...Map.groupBy(news.events, ({ jobId }) => jobId).values()].map((events) => this.jobsIn(events, alert?.spec.namespace))),
    ]);
    return { runs, jobs: jobs.flat() };
  }

  /** The alert may read the namespace of these events' job. A later job with its id may be in another, and so may one in its error. */
  private async jobsIn([event]: readonly StoredNewsEvent[], namespace: string | undefined): Promise<ReportedJob[]> {
    if (event?.jobId === undefined) return [];
    const ids = [event.jobId, ...childIdsIn(event.text).slice(0, CHILDREN_NAMED_MAX)];
    const [job, ...children] = await Promise.all(ids.map((id) => this.job(id, { withActions: true })));
    if (job === undefined || job.createdAtMs > event.atMs) return [];
    // A command is as private as its output.
    const command = this.includesOutput && job.spec.namespace === namespace ? subcommandOf(job.jobId, job.spec.payload) : undefined;
    const own = children.flatMap((child) => (child?.spec.namespace === job.spec.namespace ? asReported(child) : []));
    return [{ ...asReported(job), command }, ...own];
  }

  private async runOf(event: FailedEvent, namespace: string | undefined): Promise<FailedRun> {
    const { executionId, jobId, atMs } = event;
    const [execution, job] = await Promise.all([this.execution(executionId), this.job(jobId)]);
    const run = { executionId, nodeId: execution?.nodeId };
    if (!this.includesOutput) return run;
    // A job that was created after the failure is a different job with the same id. Its namespace may differ, so omit the output.
    if (namespace === undefined || job === undefined || job.createdAtMs > atMs) return { ...run, outputError: NOT_FETCHED };
    if (job.spec.namespace !== namespace) return { ...run, outputError: OTHER_NAMESPACE };
    // Removed output stays on the disks until a wipe, and only the run says that it is removed (H35).
    if (execution === undefined) return { ...run, outputError: NOT_FETCHED };
    if (isOutputRemoved(execution)) return { ...run, outputError: execution.removal === "erased" ? "was erased" : "is no longer kept" };
    return { ...run, ...(await this.outputOf(executionId, attemptOf(event, execution), run.nodeId)) };
  }

  /** A worker's output is stored on whichever members it was attached to, so all members must be asked. */
  private async outputOf(executionId: string, attempt: number, nodeId = ""): Promise<Pick<FailedRun, "output" | "outputError">> {
    const members = await this.inTime(memberIds(this.sources));
    if (members === undefined) return { outputError: NOT_FETCHED };
    const nodes = members.includes(nodeId) ? [nodeId] : members;
    const found = await Promise.all(nodes.map((node) => this.inTime(this.keptBy(node, executionId, attempt))));
    const parts = newestReplays(found.flatMap((each) => each?.parts ?? [])).filter((part) => part.attempt === attempt);
    const unreachable = nodes.filter((_, at) => found[at] === undefined || found[at].isAway === true);
    if (parts.length > 0 || unreachable.length === 0) return { output: tailOf(parts) };
    return { outputError: `${NOT_FETCHED}: no answer from ${unreachable.join(", ")}` };
  }

  private async keptBy(node: string, executionId: string, attempt: number): Promise<FoundOutput> {
    const { sources } = this;
    return node === sources.self ? { parts: await sources.own(executionId, attempt) } : sources.ask(node, executionId, attempt);
  }

  private async execution(executionId: string): Promise<ExecutionView | undefined> {
    const response = await this.inTime(this.sources.query({ kind: "execution", executionId }));
    return response?.kind === "execution" ? response.execution : undefined;
  }

  private async job(jobId: string, options?: { readonly withActions: true }): Promise<JobView | undefined> {
    const response = await this.inTime(this.sources.query({ kind: "job", jobId, ...options }));
    return response?.kind === "job" ? response.job : undefined;
  }

  /** Resolves to undefined if the request is refused or misses the deadline. */
  private inTime<T>(response: Promise<T>): Promise<T | undefined> {
    const unlessRefused = response.catch((error: unknown) => {
      if (error instanceof PawlError) return undefined;
      throw error;
    });
    return Promise.race([unlessRefused, this.expired]);
  }
}
