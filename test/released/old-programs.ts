// An application and a `pawl worker` of the last release, with each kind of work that can wait through an upgrade. Neither is restarted.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { acknowledged } from "../chaos/load.ts";
import type { Stage } from "../chaos/stage.ts";
import { freePorts, Pawl, TOKEN, until } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { WAIT_MS } from "./rolling.ts";
import { LAST_RELEASE } from "./versions.ts";

const release = builtRelease(LAST_RELEASE);
const library = (await import(join(release, "dist/library/index.js"))) as typeof import("../../src/library/index.ts");
const { connect, defineJob, defineWorkflow, GiveUp } = library;

const EFFECTS = ["charge", "ship", "welcome", "bill", "mail 1", "mail 2", "report failed", "report", "request"];

export class OldPrograms {
  private readonly effects: string[] = [];
  private readonly begun: string[] = [];
  private readonly pawl;
  private readonly worker: Pawl;
  private readonly stage: Stage;
  private readonly targetPort = freePorts(1);
  private isRepaired = false;

  private readonly order = defineWorkflow("order", {
    run: async (id: string, { step, waitFor }) => {
      await step("charge", () => this.note("charge", id));
      await waitFor("packed", { timeout: "1d" });
      await step("ship", () => this.note("ship", id));
    },
  });
  private readonly trial = defineWorkflow("trial", {
    run: async (id: string, { step, sleep }) => {
      await step("welcome", () => this.note("welcome", id));
      await sleep("trial", "1d");
      await step("bill", () => this.note("bill", id));
    },
  });
  private readonly mail = defineJob("mail", {
    retry: { attempts: 2, delay: "1h", maxDelay: "1h" },
    run: (id: string, { attempt }) => {
      this.note(`mail ${attempt}`, id);
      if (attempt === 1) throw new Error("the mailbox is full");
    },
  });
  private readonly report = defineJob("report", {
    run: (id: string) => {
      this.note(this.isRepaired ? "report" : "report failed", id);
      if (!this.isRepaired) throw new GiveUp("broken");
    },
  });
  private readonly target = createServer((request, response) => {
    this.note("request", String(request.url).slice(1));
    response.end();
  });

  constructor(stage: Stage) {
    const servers = stage.nodes.map(({ options }) => options.url);
    const flags = ["--join", servers.join(), "--name", "old", "--tags", "old", "--http-allow-addresses", stage.network.range];
    this.stage = stage;
    this.worker = new Pawl(["worker", ...flags], { PAWL_TOKEN: TOKEN }, release);
    this.pawl = connect({ servers, token: TOKEN, namespace: "own" });
    void this.pawl.work([this.order, this.trial, this.mail, this.report]);
  }

  private note(effect: string, id: string): void {
    this.effects.push(`${effect} ${id}`);
  }

  private async submit(name: string, fields: object): Promise<void> {
    const job = { job_id: `own:${name}`, namespace: "own", job_type: "noop", schedule_time: new Date(), ...fields };
    await acknowledged(() => this.stage.client.jobs.submit(job, { idempotencyKey: name }));
  }

  private async see(name: string, status: string): Promise<void> {
    await until(`${name} has a run that is ${status}`, 4 * WAIT_MS, async () => {
      assert.ok(this.worker.isRunning, this.worker.tail);
      const runs = await Array.fromAsync(this.stage.client.executions.list({ job_id: `own:${name}` }));
      return runs.some((run) => run.status === status || run.detail === status);
    });
  }

  /** Leaves a workflow that waits, one that sleeps, a retry, a dead letter and a parked request. */
  async begin(id: string): Promise<void> {
    const { pawl, stage } = this;
    this.begun.push(id);
    for (const job of [this.order, this.trial, this.mail, this.report]) await pawl.enqueue(job, id, { key: id });
    const payload = { url: `http://${stage.network.host}:${await this.targetPort}/${id}` };
    await this.submit(`request-${id}`, { job_type: "http", payload, wait_for_target: "P7D" });
    await this.submit(`tagged-${id}`, { placement: { tags: ["old"] } });
    await this.see(`tagged-${id}`, "completed");
    for (const name of ["order", "trial"]) await this.see(`${name}:${id}`, "sleeping");
    await this.see(`mail:${id}`, "retrying");
    await this.see(`report:${id}`, "failed");
    await until(`request-${id} is parked`, 4 * WAIT_MS, async () => {
      return JSON.stringify(await stage.client.jobs.why(`own:request-${id}`)).includes("which is unreachable");
    });
  }

  /** Lets all that work finish, and checks that each effect has happened once. */
  async finish(): Promise<void> {
    const { pawl, begun } = this;
    this.isRepaired = true;
    await once(this.target.listen(Number(await this.targetPort), this.stage.network.host), "listening");
    assert.equal((await pawl.jobs(this.report).redrive()).changed, begun.length);
    for (const id of begun) {
      await pawl.signal(this.order, id, "packed");
      for (const name of ["trial", "mail"]) await pawl.wake(`own:${name}:${id}`);
      for (const name of ["order:", "trial:", "mail:", "report:", "request-"]) await this.see(name + id, "completed");
    }
    await this.stop();
    assert.deepEqual(this.effects.toSorted(), begun.flatMap((id) => EFFECTS.map((effect) => `${effect} ${id}`)).sort());
  }

  async stop(): Promise<void> {
    this.target.close();
    await Promise.all([this.pawl.close(), this.worker.kill("SIGTERM")]);
  }
}
