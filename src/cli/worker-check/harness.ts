// The harness for one test case of `pawl worker check`. The user's worker talks to the cluster through a relay, which spreads calls across
// the members and can drop calls. Several cases share one cluster. The relay tags the worker with its case's name, so that the worker never
// gets another case's jobs.

import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isObject, orElse } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, Execution, NewJob, TakeAnswer, TakeRequest } from "../../client/index.ts";
import { openRelay, type Relay, type RelayedResponse, type RelayedRequest } from "../../net/relay.ts";
import type { System } from "../../system.ts";
import type { RunningDevNode } from "../dev/nodes.ts";

export type CheckSetup = {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly workerToken: string;
  readonly folder: string;
  readonly nodes: readonly RunningDevNode[];
  readonly client: Client;
  readonly system: System;
  readonly signal: AbortSignal;
};

export type WorkerUnderTest = { ended: string | undefined; mayEnd: boolean; kill(signal: NodeJS.Signals): void };
/** `answer` is the cluster's parsed response, if the status was 200. */
export type ForwardedCall = RelayedResponse & { readonly answer?: TakeAnswer };
export type ForwardCall = (changes?: Partial<TakeRequest>) => Promise<ForwardedCall>;
/** Intercepts a call. Returning undefined drops the connection. */
export type CallFault = (call: Partial<TakeRequest>, forward: ForwardCall) => Promise<ForwardedCall | undefined>;
export type CheckPayload = {
  readonly sleep_ms?: number;
  readonly error?: string;
  readonly checkpoint?: unknown;
  readonly steps?: readonly { readonly name: string; readonly sleep_ms?: number; readonly error?: string }[];
  readonly topics?: readonly string[];
  readonly child?: object;
};
export type WorkerCase = (harness: CaseHarness, worker: WorkerUnderTest) => Promise<void>;

export const NO_STEPS = "the worker doesn't send `steps` in `features`";
const TIMEOUT_MS = 20_000;
const POLL_MS = 100;
const OUTPUT_KEPT_CHARS = 600;
const FINAL_STATUSES = ["completed", "failed", "cancelled", "unknown"];

export class CaseHarness {
  readonly name: string;
  readonly setting: CheckSetup;
  fault: CallFault | undefined;
  callCount = 0;
  hasWaited = false;
  wasOfferedSteps = false;
  declaresSteps = false;
  offeredTypes: readonly string[] = [];
  /** The fencing tokens of the results for which the worker has been sent an acknowledgement. */
  readonly confirmed = new Set<string>();
  wasToldToLeave = false;
  /** The tail of the worker's output, and the last call that the cluster rejected. */
  output = "";
  refusal: string | undefined;
  private readonly workers: WorkerUnderTest[] = [];
  private relay: Relay | undefined;
  private turn = 0;

  constructor(name: string, setting: CheckSetup) {
    this.name = name;
    this.setting = setting;
  }

  /** Resolves once the worker has registered with the cluster. */
  async open(): Promise<WorkerUnderTest> {
    this.relay = await openRelay((request) => this.relayed(request));
    const worker = this.startWorker();
    const isUp = async (): Promise<boolean> =>
      (await this.setting.client.nodes.list()).some(({ node_id: id, types }) => id === this.name && types?.includes("check"));
    await this.until("the worker offers the type `check`", async () => this.callCount > 0 && isUp(), 2 * TIMEOUT_MS);
    return worker;
  }

  /** A worker has certainly seen the offer of steps once it reports a job that came after it. */
  async needSteps(): Promise<void> {
    await this.until("the cluster offers steps", async () => {
      const wasOffered = this.wasOfferedSteps;
      if (!this.declaresSteps) await this.completed(await this.submit(`plain-${this.callCount}`));
      return wasOffered || this.declaresSteps;
    });
    expect(this.declaresSteps, NO_STEPS);
  }

  /** A library declares steps for all its handlers, including one that was written before `payload.steps` existed. */
  async ignoresSteps(): Promise<boolean> {
    const jobId = await this.submit("probe", { steps: [{ name: "probe" }] });
    await this.until("a job with one step ends", async () => FINAL_STATUSES.includes((await this.runOf(jobId))?.status ?? ""));
    return this.stepKeysOf(jobId).length === 0;
  }

  async restart(worker: WorkerUnderTest): Promise<void> {
    worker.kill("SIGKILL");
    await this.until("the worker dies", () => worker.ended);
    this.startWorker();
  }

  close(): void {
    for (const worker of this.workers) worker.kill("SIGKILL");
    this.relay?.close();
  }

  breakConnections(): void {
    this.relay?.breakConnections();
  }

  startWorker(): WorkerUnderTest {
    const {
      command: [program = "", ...args],
      env,
      workerToken,
    } = this.setting;
    const inherited = Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith("PAWL_")));
    const own = { PAWL_SERVER: this.relay?.url, PAWL_TOKEN: workerToken, PAWL_WORKER_NAME: this.name };
    // Use a separate process group, so signals also reach the children of a wrapper script.
    const child = spawn(program, args, { env: { ...inherited, ...own }, stdio: ["ignore", "pipe", "pipe"], detached: true });
    const worker: WorkerUnderTest = {
      ended: undefined,
      mayEnd: false,
      kill: (signal) => {
        worker.mayEnd = true;
        if (child.pid !== undefined) signalGroup(child.pid, signal);
      },
    };
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (data: Buffer) => void (this.output = (this.output + data.toString()).slice(-OUTPUT_KEPT_CHARS)));
    }
    child.once("error", (error) => void (worker.ended = `could not be started (${error.message})`));
    child.once("exit", (code, signal) => void (worker.ended = signal === null ? `exited with ${code}` : `was killed by ${signal}`));
    this.workers.push(worker);
    return worker;
  }

  private async relayed(request: RelayedRequest): Promise<RelayedResponse | undefined> {
    const call = request.path.endsWith("/take") ? parseObject(request.body) : undefined;
    if (call === undefined) return this.send(request, request.body);
    this.callCount++;
    if (Array.isArray(call.types)) this.offeredTypes = call.types;
    this.hasWaited ||= /[1-9]/.test(String(call.wait));
    this.declaresSteps ||= Array.isArray(call.features) && call.features.includes("steps");
    const forward: ForwardCall = async (changes) => {
      const sent = await this.send(request, JSON.stringify({ ...call, tags: [this.name], lost_after: "15s", ...changes }));
      return sent.status === 200 ? { ...sent, answer: JSON.parse(sent.body) as TakeAnswer } : sent;
    };
    const exchange = await (this.fault === undefined ? forward() : this.fault(call, forward));
    for (const token of exchange?.answer?.confirmed ?? []) this.confirmed.add(token);
    this.wasToldToLeave ||= exchange?.answer?.leave === true;
    this.wasOfferedSteps ||= exchange?.answer?.features?.includes("steps") === true;
    return exchange;
  }

  private async send({ method, path, headers, signal }: RelayedRequest, body: string): Promise<RelayedResponse> {
    const { nodes } = this.setting;
    const { api } = nodes[this.turn++ % nodes.length] as RunningDevNode;
    const response = await fetch(`${api}${path}`, { method, headers, signal, redirect: "manual", ...(body !== "" && { body }) });
    const answer = { status: response.status, body: await response.text() };
    if (answer.status >= 400 && answer.status < 500) this.refusal = `${answer.status} ${answer.body}`;
    return answer;
  }

  /** Returns the job's id, which is also the value that the worker must return. */
  async submit(suffix: string, payload: CheckPayload = {}, fields: Partial<NewJob> = {}): Promise<string> {
    const { client, system } = this.setting;
    const jobId = this.idOf(suffix);
    await client.jobs.submit({
      job_id: jobId,
      job_type: "check",
      schedule_time: new Date(system.wallMs()).toISOString(),
      placement: { tags: [this.name] },
      keep_result: true,
      payload: this.payloadOf(jobId, payload),
      ...fields,
    });
    return jobId;
  }

  payloadOf(jobId: string, payload: CheckPayload = {}): object {
    const files = { file: this.fileOf(jobId), ...(payload.steps && { step_file: this.fileOf(jobId, "steps") }) };
    const hasHooks = this.offeredTypes.some((type) => String(type).startsWith("check~on"));
    return { ...files, ...(hasHooks && { hook_file: this.fileOf(jobId, "hooks") }), value: jobId, sleep_ms: 0, ...payload };
  }

  idOf(suffix: string): string {
    return `${this.name}.${suffix}`;
  }

  private fileOf(jobId: string, ending = "starts"): string {
    return join(this.setting.folder, `${jobId}.${ending}`);
  }

  /** Returns the fencing tokens that the worker recorded, one for each time it started the job. */
  startsOf(jobId: string): string[] {
    return recordedLines(this.fileOf(jobId));
  }

  /** Returns the keys that the worker recorded, one for each time it ran a step's function. */
  stepKeysOf(jobId: string): string[] {
    return recordedLines(this.fileOf(jobId, "steps"));
  }

  hookKeysOf(jobId: string): string[] {
    return recordedLines(this.fileOf(jobId, "hooks"));
  }

  started(jobId: string, count = 1): Promise<string> {
    return this.until(`the worker records start ${count} of the job`, () => this.startsOf(jobId)[count - 1]);
  }

  async runOf(jobId: string): Promise<Execution | undefined> {
    const { executions } = this.setting.client;
    const id = (await executions.page({ job_id: jobId })).items[0]?.execution_id;
    return id ? executions.get(id) : undefined;
  }

  /** Throws unless the run ends with the given status and, if given, number of starts. */
  async ended(jobId: string, status: string, starts?: number): Promise<Execution> {
    const run = await this.until(`the job ends as ${status}`, async () => {
      const found = await this.runOf(jobId);
      return found !== undefined && FINAL_STATUSES.includes(found.status) && found;
    });
    expect(run.status === status, `the job ended as ${run.status}${run.error ? ` (${run.error})` : ""}, not as ${status}`);
    const count = this.startsOf(jobId).length;
    expect(count === (starts ?? count), `the job started ${count} times, not ${starts}`);
    return run;
  }

  async completed(jobId: string, starts = 1): Promise<Execution> {
    const run = await this.ended(jobId, "completed", starts);
    expect(run.result === jobId, `the job's result is ${JSON.stringify(run.result)}, not payload.value`);
    return run;
  }

  async until<T>(what: string, poll: () => T | Promise<T>, withinMs = TIMEOUT_MS): Promise<Exclude<T, false | undefined>> {
    const { system, signal } = this.setting;
    const endMs = system.monotonicMs() + withinMs;
    for (;;) {
      const found = await Promise.resolve(poll()).catch(ignoreElectionErrors);
      if (found !== false && found !== undefined) return found as Exclude<T, false | undefined>;
      const dead = this.workers.find(({ ended, mayEnd }) => ended !== undefined && !mayEnd);
      expect(dead === undefined, `the worker ${dead?.ended}`);
      expect(!signal.aborted, "interrupted");
      expect(system.monotonicMs() < endMs, `expected within ${withinMs / 1_000} s: ${what}`);
      await this.pause(POLL_MS);
    }
  }

  pause(forMs: number): Promise<void> {
    return new Promise((resolve) => this.setting.system.after(forMs, resolve));
  }
}

export function expect(condition: boolean, message: string): asserts condition {
  if (!condition) throw new PawlError("conflict", message);
}

function recordedLines(file: string): string[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.slice(0, -1).map((line) => line.trim());
}

function ignoreElectionErrors(error: unknown): undefined {
  if (!(error instanceof PawlError) || !["no_quorum", "not_leader", "unavailable", "timeout"].includes(error.code)) throw error;
}

/** Returns undefined unless the body is a JSON object. Invalid bodies are forwarded for the cluster to reject. */
function parseObject(text: string): Partial<TakeRequest> | undefined {
  const value = orElse<unknown>(() => JSON.parse(text), undefined);
  return isObject(value) ? value : undefined;
}

function signalGroup(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-pid, signal);
  } catch (error) {
    if (!["ESRCH", "EPERM"].includes(String((error as NodeJS.ErrnoException).code))) throw error;
  }
}
