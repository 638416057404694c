// A shop on a simulated cluster, which the command line and Python can reach too. Each customer has jobs in every state, in two regions.

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";
import type { DeadLetter, ListedJob } from "../../src/client/index.ts";
import type { JobDefinition } from "../../src/library/index.ts";
import type { TestPawl } from "../../src/testing/index.ts";
import { ranWith, type Ran } from "../cli/helpers.ts";
import { Application, library } from "./application.ts";

type Snapshot = ReadonlyMap<string, string>;

export class Shop {
  /** The ids of the orders whose onCancel has run. */
  readonly refunds: string[] = [];
  readonly env: Record<string, string> = { PAWL_TOKEN: "a-token-for-tests" };
  readonly mail: JobDefinition = library.defineJob("mail", { run: () => undefined });
  readonly order: JobDefinition = library.defineWorkflow("order", {
    retry: { attempts: 1 },
    onCancel: (_: unknown, { jobId }) => void this.refunds.push(jobId),
    async run(state: unknown, { step, sleep }) {
      await step("charge", () => "charged");
      if (state === "sleeping") await sleep("wait", "1d");
      await step("ship", () => (state === "failed" ? Promise.reject(new Error("closed")) : "shipped"));
    },
  });
  private app!: Application;

  static async open(t: TestContext, customers: readonly string[]): Promise<Shop> {
    const shop = new Shop();
    const { order, mail } = shop;
    const { pawl } = (shop.app = await Application.start([order, mail]));
    for (const labels of customers.flatMap((customer) => ["eu", "us"].map((region) => ({ customer, region })))) {
      const options = (state: string): { key: string; labels: typeof labels } => ({
        key: `${labels.customer}-${labels.region}-${state}`,
        labels,
      });
      for (const state of ["sleeping", "failed"]) await pawl.enqueue(order, state as never, options(state));
      await pawl.enqueue(mail, undefined, { ...options("scheduled"), in: "1d" });
      await pawl.client.jobs.pause((await pawl.enqueue(mail, undefined, { ...options("paused"), in: "1d" })).id);
    }
    await pawl.advance("2s");
    await shop.listen(t);
    return shop;
  }

  get pawl(): TestPawl {
    return this.app.pawl;
  }

  /** Time passes after each request, so that an operation gets on while its caller polls. */
  private async listen(t: TestContext): Promise<void> {
    let turn: Promise<unknown> = Promise.resolve();
    const server = createServer((request, response) => {
      const answer = async (): Promise<void> => {
        const body = await buffer(request);
        const { method, url: path } = request;
        const reply = await this.app.transport.send({ method, path, headers: {}, body: body.length > 0 ? body : undefined } as never);
        const text = await buffer(reply.body);
        await this.pawl.advance(200);
        response.writeHead(reply.status, { "content-type": "application/json" }).end(text);
      };
      turn = turn.then(answer).catch(() => response.writeHead(404).end('{"code": "not_found"}'));
    });
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    t.after(() => void server.close());
    this.env["PAWL_SERVER"] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  type(line: string, isTTY = false): Promise<Ran> {
    return ranWith(line.split(" "), { env: this.env, isTTY });
  }

  /** Each job with its dead letter. Hooks are left out, because they only follow a change to their job. */
  async snapshot(): Promise<Snapshot> {
    await this.pawl.advance("2s");
    const letters = new Map((await this.app.send<DeadLetter[]>("GET", "/dead-letters")).map((letter) => [letter.job_id, letter]));
    const jobs = (await this.app.send<ListedJob[]>("GET", "/jobs")).filter(({ job_id: id }) => !id.includes("~"));
    return new Map(jobs.map((job) => [job.job_id, JSON.stringify([job, letters.get(job.job_id)])]));
  }

  async changedSince(before: Snapshot): Promise<string[]> {
    const now = await this.snapshot();
    return [...new Set([...before.keys(), ...now.keys()])].filter((id) => before.get(id) !== now.get(id)).toSorted();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.pawl.close();
  }
}
