// The model's actions and views as HTTP calls, for a simulated or a real cluster.

import { isOneOff, settings, type Subject } from "./model.ts";
import type { MoveName } from "./moves.ts";
import type { Views } from "./views.ts";

type Body = Record<string, string | undefined>;
/** Sends a request to a path under /api/v1, and returns the response's body, which may be a problem document. */
export type Send = <T = Body>(method: string, path: string, body?: object) => Promise<T>;
export type JobNames = { readonly jobId: string; readonly type: string; readonly node: string };

/** The ids and label that the library gives a group with the key "key". */
export const UPSTREAM = "default:noop:key:0";
export const groupLabels = { "pawl-group": "list" };

const iso = (ms: number): string => `PT${ms / 1_000}S`;
const isProblem = (body: Body): boolean => typeof body["status"] === "number";
const sequenceOf = (run: Body): number => Number.parseInt(String(run["execution_id"]?.split("-")[1]), 36);

export class JobApi {
  private readonly send: Send;
  private readonly subject: Subject;
  private readonly names: JobNames;
  /** The job that has the runs, which for an every-node job is its copy. */
  private readonly runningId: string;
  /** Releases up to 0.4 don't list a job's actions, or count its type. */
  private readonly hasActions = process.env["PAWL_TEST_CHECKOUT"] === undefined;

  constructor(send: Send, subject: Subject, names: JobNames) {
    this.send = send;
    this.subject = subject;
    this.names = names;
    this.runningId = subject.kind === "copy" ? `${names.jobId}@${names.node}` : names.jobId;
  }

  definition(payload: number, atMs: number): object {
    const { kind, isAtMostOnce } = this.subject;
    const schedule = { cron: "0 * * * *" };
    const when = isOneOff(this.subject)
      ? { schedule_time: new Date(atMs) }
      : kind === "recurring"
        ? { schedule }
        : kind === "copy"
          ? { schedule, every_node: true }
          : { depends_on: [{ job_id: UPSTREAM, on: "completion" }] };
    const retry = { max_attempts: settings.attempts, backoff: "fixed", initial_delay: iso(settings.backoffMs), jitter: 0 };
    const { jobId, type } = this.names;
    const policies = { timeout: iso(settings.timeoutMs), ...(isAtMostOnce ? { delivery: "at_most_once" } : { retry }) };
    return {
      job_id: jobId,
      job_type: type,
      queue: this.queue,
      labels: kind === "group item" || kind === "summary" ? groupLabels : {},
      payload,
      keep_result: true,
      placement: { tags: ["worker"] },
      ...when,
      ...policies,
    };
  }

  get queue(): string {
    return this.hasActions ? `default:${this.names.type}` : this.names.type;
  }

  /** Returns the reply's status, or "refused". */
  async act(name: MoveName, payload: number, nowMs: number): Promise<string | undefined> {
    const { jobId, type } = this.names;
    const [job, letter] = [`/jobs/${this.runningId}`, `/dead-letters/${this.runningId}`];
    const oldest = name === "stop the run" ? (await this.unfinishedRuns())[0] : undefined;
    const bulk = (action: string): Parameters<Send> => ["POST", "/operations", { action, select: { job_type: type } }];
    const requests: Partial<Record<MoveName, Parameters<Send>>> = {
      "enqueue again": ["POST", "/jobs?if_exists=keep", this.definition(payload, nowMs)],
      "enqueue unless unfinished": ["POST", "/jobs?if_exists=keep_unfinished", this.definition(payload, nowMs)],
      "declare in a set": ["POST", "/schedule-sets", { name: "set", jobs: [this.definition(payload, nowMs)] }],
      "remove from the set": ["POST", "/schedule-sets", { name: "set", jobs: [] }],
      set: ["POST", "/jobs?if_exists=replace", this.definition(payload, nowMs)],
      "set for later": ["POST", "/jobs?if_exists=replace", this.definition(payload, nowMs + settings.delayMs)],
      update: ["PUT", `/jobs/${jobId}`, { payload }],
      cancel: ["DELETE", `/jobs/${jobId}?finished=leave`],
      "delete and stop": ["DELETE", `/jobs/${jobId}?running=cancel&dependants=cancel`],
      "cancel and stop": ["DELETE", `/jobs/${jobId}?finished=leave&running=cancel`],
      "stop the run": ["POST", `/executions/${oldest?.["execution_id"]}/cancel`],
      pause: ["POST", `${job}/pause`],
      resume: ["POST", `${job}/resume`],
      "pause the queue": ["POST", `/queues/${this.queue}/pause`, {}],
      "pause its own queue": ["POST", `/queues/${this.queue}/pause?namespace=default`, {}],
      "resume its own queue": ["POST", `/queues/${this.queue}/resume?namespace=default`],
      "resume the queue": ["POST", `/queues/${this.queue}/resume`],
      "pause the cluster": ["POST", "/cluster/pause", {}],
      "resume the cluster": ["POST", "/cluster/resume"],
      trigger: ["POST", `${job}/trigger`],
      wake: ["POST", `${job}/wake`],
      redrive: ["POST", `${letter}/redrive`],
      "redrive and resume": ["POST", `${letter}/redrive`, { steps: "resume", force: true }],
      "redrive afresh": ["POST", `${letter}/redrive`, { steps: "fresh", force: true }],
      summarize: ["POST", "/job-groups/summarize", { job_type: "noop", key: "key", summary_type: type }],
      erase: ["POST", "/erasures", { job_id: jobId }],
      "set aside": ["DELETE", letter],
      "cancel all": bulk("cancel"),
      "wake all": bulk("wake"),
      "redrive all": bulk("redrive"),
      "set aside all": bulk("put_aside"),
    };
    const request = requests[name];
    const reply = request && (await this.send(...request));
    return reply && (isProblem(reply) ? "refused" : reply["status"]);
  }

  /** The reply to a bulk move, once its operation has had time to finish. */
  async bulkReply(): Promise<string> {
    const [newest] = await this.send<Body[]>("GET", "/operations");
    return newest?.["status"] === "done"
      ? `changed ${Number(newest["done"]) + Number(newest["left_running"] ?? 0)}`
      : String(newest?.["status"]);
  }

  /** Oldest first. */
  async unfinishedRuns(): Promise<Body[]> {
    const runs = await this.send<Body[]>("GET", `/executions?job_type=${this.names.type}`);
    return runs.filter(({ status }) => status === "queued" || status === "running").sort((a, b) => sequenceOf(a) - sequenceOf(b));
  }

  /** Its fencing token, since a redrive's handler sees the id of the first run. */
  async executingRun(): Promise<string | undefined> {
    return (await this.unfinishedRuns()).find(({ status }) => status === "running")?.["fencing_token"];
  }

  async views(): Promise<Views> {
    const get = (view: string): Promise<Body> => this.send("GET", `/jobs/${this.runningId}${view}`);
    const [job, result, why] = [await get(this.hasActions ? "?actions=true" : ""), await get("/result"), await get("/why")];
    const [letter] = await this.send<Body[]>("GET", `/dead-letters?job_type=${this.names.type}`);
    const runs = await this.unfinishedRuns();
    return {
      runs: runs.map(({ status, detail }) => (status === "running" ? status : (detail ?? status))).join(),
      deadLetter: letter === undefined ? "none" : letter["steps"] ? "with steps" : "plain",
      status: job["code"] ?? job["detail"]?.match(/^unknown$/)?.[0] ?? job["status"],
      result: result["code"] ?? (result["done"] ? (result["result"] ?? result["status"]) : "pending"),
      ...(job["actions"] && { actions: [job["actions"]].flat().sort().join() }),
      why: why["code"],
      ...(this.hasActions && { counts: await this.counts() }),
    };
  }

  private async counts(): Promise<string> {
    const [type] = await this.send<Record<string, number>[]>("GET", `/job-types?job_type=${this.names.type}`);
    const names = ["failed", "paused", "retrying", "running", "scheduled", "sleeping", "waiting"];
    return names.flatMap((name) => Array<string>(type?.[name] ?? 0).fill(name)).join();
  }
}
