// Makes the model's moves on the real scheduler, in simulated time. Actions and views go through the API. Only events reach inside.

import assert from "node:assert/strict";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { presentLive } from "../../src/api/routes/stats.ts";
import type { Live } from "../../src/client/types.ts";
import { HeldBack } from "../../src/cluster/answers/stats/heldback.ts";
import { figuresFor } from "../../src/cluster/overview.ts";
import type { Waits } from "../../src/jobs/views.ts";
import type { SimulatedContext } from "../../src/testing/index.ts";
import type * as simulate from "../../src/testing/simulate.ts";
import { groupLabels, JobApi, UPSTREAM, type Send } from "./api.ts";
import { settings, type Subject } from "./model.ts";
import { attemptEnds, moveMs, type MoveName } from "./moves.ts";
import type { Views } from "./views.ts";

const checkout = process.env["PAWL_TEST_CHECKOUT"] ?? join(import.meta.dirname, "..", "..");
const { Simulation } = (await import(join(checkout, "src", "testing", "simulate.ts"))) as typeof simulate;

const START = "2027-01-01T00:00:00Z";
const START_MS = Date.parse(START);
const DAY_MS = 86_400_000;
const ITEM = "default:work:key:0";
const WORKER = "node-2";
const TABLE_ROWS = 16;

export class SimulatedJob {
  private readonly subject: Subject;
  private readonly simulation: simulate.Simulation;
  readonly api: JobApi;
  /** Tells each handler how to end, by its fencing token. */
  private readonly handlers = new Map<string, (how: MoveName) => void>();
  private calls: string[] = [];
  private alerts = 0;
  private isDeaf = false;

  constructor(subject: Subject) {
    this.subject = subject;
    const hook = (name: string) => (context: SimulatedContext) =>
      void this.calls.push(`payload ${(context.payload as { payload: number }).payload}, ${name}`);
    const handlers = {
      ...(subject.hasHooks && { "work~onFailure": hook("onFailure"), "work~onCancel": hook("onCancel") }),
      work: (context: SimulatedContext) => this.work(context),
      notify: ({ news }: SimulatedContext) => void (this.alerts += news?.events.length ?? 0),
    };
    const nodes = [{ tags: ["other"] }, { tags: ["worker"] }];
    this.simulation = new Simulation({ jobs: [], handlers, from: START, for: "P1D", nodes }, 1, TABLE_ROWS);
    // A handler waits for the next move, so the clock must not wait for the handler.
    Object.defineProperty(this.simulation["userCode"], "busy", { value: undefined });
    this.api = new JobApi(this.send, subject, {
      jobId: subject.kind === "summary" ? "default:work:key:of:noop" : subject.kind === "one-off" ? "default:work:key" : ITEM,
      type: "work",
      node: WORKER,
    });
  }

  readonly send: Send = async <T>(method: string, path: string, body?: object) => {
    const request = { method, path: `/api/v1${path}`, headers: {}, body: body && JSON.stringify(body) };
    return (await json((await this.simulation.transport.send(request as never)).body)) as T;
  };

  /** A frame of the live statistics, which a simulation doesn't stream. */
  async live(): Promise<Live> {
    const cluster = this.simulation["cluster"];
    const { state, wheel } = cluster;
    // Its own counter, because the cluster's keeps a result for as long as its clock stands still.
    const system = { monotonicMs: () => 0, wallMs: () => this.simulation.clock.nowMs, after: () => ({ cancel: () => undefined }) };
    const queries = {
      ...cluster.queries,
      heldBack: new HeldBack(state, cluster.queries["tables"], cluster.queries["slices"], system),
    } as never;
    const waits = async (): Promise<Waits | undefined> => cluster.waits();
    const core = { queries, replica: cluster, wheel };
    const figures = await figuresFor({ kind: "cluster", withHeldBack: true }, core, { now: waits });
    return presentLive({ figures, members: [{ healthy: true }], leaderId: "node-1", halt: state.settings.halt }, undefined) as Live;
  }

  private async add(job: object): Promise<void> {
    const reply = await this.send("POST", "/jobs", { job_type: "noop", labels: groupLabels, placement: { tags: ["other"] }, ...job });
    assert.equal(reply["status"], "submitted", reply["detail"] ?? "");
  }

  async start(): Promise<void> {
    const { kind } = this.subject;
    await this.simulation.start();
    await this.passTo(0);
    // A queue without jobs can be paused only if it has settings.
    await this.send("PUT", `/queues/${this.api.queue}`, { weight: 2 });
    await this.add({ job_id: "alert", job_type: "notify", alert: { on: ["failed"], at_most_every: "PT10S" } });
    if (kind === "summary") await this.add({ job_id: UPSTREAM, schedule_time: new Date(START_MS + settings.delayMs) });
    if (kind === "chained") await this.add({ job_id: UPSTREAM, schedule: { cron: "0 * * * *" } });
    await this.add(this.api.definition(1, START_MS + settings.delayMs));
    if (kind === "group item") await this.add({ job_id: "default:noop:key:of:work", depends_on: [{ job_id: ITEM, on: "completion" }] });
    await this.passTo(0);
  }

  private async work({ token, attempt, payload, signal, step, sleep }: SimulatedContext): Promise<string> {
    this.calls.push(`payload ${String(payload)}, attempt ${attempt}`);
    const how = await new Promise<MoveName>((resolve) => {
      this.handlers.set(token, resolve);
      signal.addEventListener("abort", () => this.isDeaf || resolve("throw"));
    });
    if (how === "throw") throw new Error("broken");
    if (how === "step and sleep") {
      await step(`step ${token}`, () => attempt);
      await sleep(`sleep ${token}`, settings.sleepMs);
    }
    return `payload ${String(payload)}`;
  }

  /** Also does all that is due at `atMs`. */
  private async passTo(atMs: number): Promise<void> {
    const settle = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));
    await this.simulation.pass(START_MS + atMs, settle);
    await this.simulation.pass(START_MS + atMs, settle);
  }

  /** A simulation claims to have no old history, and cleans up only once in two weeks. */
  private async expireBy(endMs: number): Promise<void> {
    Object.assign(this.simulation["cluster"]["history"], { oldestDay: Math.floor(this.simulation.clock.nowMs / DAY_MS) });
    for (let days = 340; days > 0; days -= 13) await this.passTo(endMs - days * DAY_MS);
  }

  private async atFullTable(during: () => Promise<void>): Promise<void> {
    await this.add({ job_id: "filler", schedule: { cron: "@yearly" }, payload: { duration_ms: settings.delayMs }, timeout: "P1D" });
    for (let row = 0; row < 2 * TABLE_ROWS; row++) await this.send("POST", "/jobs/filler/trigger");
    await during();
    await this.send("DELETE", "/jobs/filler?running=cancel");
  }

  /** Makes a move that ends at `endMs`, and returns its reply and the handlers' calls. */
  async play(name: MoveName, payload: number, endMs: number): Promise<Views> {
    const eventMs = endMs - moveMs(payload);
    this.calls = [];
    const reply = await this.api.act(name, payload, this.simulation.clock.nowMs);
    if (name === "lose the worker") this.simulation["cluster"].crash(WORKER);
    if (name === "start the worker") this.simulation["cluster"].restart(WORKER);
    if (attemptEnds.includes(name)) this.handlers.get(String(await this.api.executingRun()))?.(name);
    // A handler goes to sleep a few turns of the event loop later.
    for (let turn = 0; name === "step and sleep" && turn < 3; turn++) await new Promise(setImmediate);
    if (name === "expire") await this.expireBy(endMs);
    if (name === "wait at a full table") {
      await this.passTo(eventMs - 1);
      await this.atFullTable(() => this.passTo(eventMs));
    }
    this.isDeaf = name === "ignore the timeout";
    if (this.isDeaf) await this.passTo(eventMs);
    this.isDeaf = false;
    await this.passTo(endMs);
    return {
      reply: name.endsWith(" all") ? await this.api.bulkReply() : reply,
      calls: this.calls.sort().join("; "),
      alerts: String(this.alerts),
    };
  }
}
