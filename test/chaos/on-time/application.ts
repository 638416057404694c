// The applications of a trial. Each enqueues jobs, and notes when each call returned and when each job started.

import { spawn, type ChildProcess } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Client } from "../../../src/client/index.ts";
import { python, pythonEnv } from "../../python/python.ts";
import type { Ledger } from "../../support/ledger.ts";
import { TOKEN } from "../../support/processes.ts";
import type { ChaosNode } from "../node.ts";
import type { Stage } from "../stage.ts";
import type { Balancer } from "./balancer.ts";
import { HTTP_JOBS, type TrackedJob } from "./figures.ts";

export type Work = { readonly takesMs: number; readonly isAtMostOnce: boolean };
export type Order = ({ readonly kind: "enqueue"; readonly number: number } & Work) | { readonly kind: "break" };
export type Report =
  | { readonly kind: "started"; readonly number: number; readonly atMs: number }
  | { readonly kind: "returned"; readonly number: number; readonly atMs: number; readonly jobId?: string; readonly error?: string }
  | { readonly kind: "broken" };

export type Application = { readonly name: string; readonly jobs: readonly TrackedJob[]; enqueue(work: Work): void };

export type Variant = { readonly language: "typescript" | "python"; readonly path: "direct" | "balancer" };
export const variants: readonly Variant[] = [
  { language: "typescript", path: "direct" },
  { language: "typescript", path: "balancer" },
  { language: "python", path: "direct" },
  { language: "python", path: "balancer" },
];

export type Program = { readonly name: string; readonly child: ChildProcess; isBroken: boolean };

export function send({ child }: Program, order: Order): void {
  child.stdin?.write(`${JSON.stringify(order)}\n`);
}

/** One process that enqueues, and some that work. They have a job type of their own. */
export class LibraryApplication implements Application {
  readonly name: string;
  readonly jobs: TrackedJob[] = [];
  readonly workers: Program[] = [];
  private readonly variant: Variant;
  private readonly stage: Stage;
  private readonly balancer: Balancer;
  private caller: Program | undefined;

  constructor(variant: Variant, stage: Stage, balancer: Balancer) {
    this.name = `${variant.language}-${variant.path}`;
    this.variant = variant;
    this.stage = stage;
    this.balancer = balancer;
  }

  /** Starts a worker for each of `homes`, which it calls first. The process that enqueues shares the first worker's. */
  async start(homes: readonly ChaosNode[]): Promise<void> {
    for (const [index, home] of homes.entries()) {
      this.caller ??= await this.launch("enqueue", `${this.name}-caller`, home);
      this.workers.push(await this.launch("work", `${this.name}-${index + 1}`, home));
    }
  }

  enqueue(work: Work): void {
    if (this.caller === undefined) throw new Error(`${this.name} hasn't started`);
    const number = this.jobs.push({ calledAtMs: Date.now(), isAtMostOnce: work.isAtMostOnce, startsAtMs: [] }) - 1;
    send(this.caller, { kind: "enqueue", number, ...work });
  }

  kill(): void {
    for (const program of [this.caller, ...this.workers]) program?.child.kill("SIGKILL");
  }

  private async launch(role: "enqueue" | "work", name: string, home: ChaosNode): Promise<Program> {
    const { nodes, folder, caFile } = this.stage;
    const members = [home, ...nodes.filter((node) => node !== home)].map((node) => node.options.url);
    const servers = this.variant.path === "direct" ? members.join(",") : await this.balancer.listen(home);
    const env = { ...pythonEnv, PAWL_SERVER: servers, PAWL_TOKEN: TOKEN, PAWL_WORKER_NAME: name, PAWL_CA_FILE: caFile };
    const [command, file] = this.variant.language === "python" ? [python, "program.py"] : [process.execPath, "program.ts"];
    const log = openSync(join(folder, `${name}.log`), "a");
    const child = spawn(command, [join(import.meta.dirname, file), role, this.name], { env, stdio: ["pipe", "pipe", log] });
    closeSync(log);
    const program = { name, child, isBroken: false };
    child.stdin?.on("error", () => undefined);
    if (child.stdout) createInterface({ input: child.stdout }).on("line", (line) => this.note(program, JSON.parse(line) as Report));
    return program;
  }

  private note(program: Program, report: Report): void {
    if (report.kind === "broken") {
      program.isBroken = true;
      return;
    }
    const job = this.jobs[report.number] as TrackedJob;
    if (report.kind === "started") job.startsAtMs.push(report.atMs);
    else Object.assign(job, { returnedAtMs: report.atMs, id: report.jobId, error: report.error });
  }
}

/** Jobs that the members run themselves. `client` should call only healthy members, so that these figures show placement alone. */
export class HttpApplication implements Application {
  readonly name = HTTP_JOBS;
  private readonly submitted = new Map<string, TrackedJob>();
  private readonly client: Client;
  private readonly ledger: Ledger;
  private requestsRead = 0;

  constructor(client: Client, ledger: Ledger) {
    this.client = client;
    this.ledger = ledger;
  }

  get jobs(): readonly TrackedJob[] {
    for (const { jobId, atMs } of this.ledger.asked.slice(this.requestsRead)) this.submitted.get(jobId)?.startsAtMs.push(atMs);
    this.requestsRead = this.ledger.asked.length;
    return [...this.submitted.values()];
  }

  enqueue({ takesMs, isAtMostOnce }: Work): void {
    const id = `http-${this.submitted.size}`;
    const job: TrackedJob = { calledAtMs: Date.now(), isAtMostOnce, startsAtMs: [] };
    this.submitted.set(id, job);
    const submitting = this.client.jobs.submit({
      job_id: id,
      job_type: "http",
      schedule: { at: new Date(job.calledAtMs).toISOString() },
      payload: { url: this.ledger.url(takesMs) },
      delivery: isAtMostOnce ? "at_most_once" : "at_least_once",
    });
    submitting.then(
      () => Object.assign(job, { returnedAtMs: Date.now(), id }),
      (error: unknown) => Object.assign(job, { returnedAtMs: Date.now(), error: String(error) }),
    );
  }
}
