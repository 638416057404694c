// Adds clusters and customers, and moves a customer. Only this needs the clusters' admin tokens.

import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { createClient } from "pawl/client";
import { fail } from "./directory.mjs";

/** A backfill takes up to 10,000 times. */
const BACKFILL_MAX_MS = 2 * 3_600_000;
const BACKFILL_WAIT_MS = 60_000;
const UNMOVABLE = ["jitter", "max_executions", "end_at", "after_end", "calendar"];

export class Admin {
  #directory;
  #createClient;
  #clients = new Map();

  constructor(directory, newClient = createClient) {
    this.#directory = directory;
    this.#createClient = newClient;
  }

  async addCluster(name, servers, adminTokenFile) {
    const cluster = { name, servers, adminTokenFile };
    const { token, tokenName } = await this.#addToken(cluster, ["worker:run@*", "jobs:write@*"]);
    if (this.#directory.addCluster({ ...cluster, workerToken: token })) return;
    await this.#client(cluster).tokens.remove(tokenName);
    fail(`there is a cluster ${name} already`);
  }

  /** Puts a new customer on the cluster that has the fewest, and resolves with the name of its cluster. */
  async addCustomer(customer) {
    if (!/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(customer)) fail("a customer's name must be a namespace, like acme-7");
    if (this.#directory.customer(customer) === undefined) {
      const { name } = this.#directory.clusters()[0] ?? fail("add a cluster first");
      const home = await this.#place(customer, name);
      if (!this.#directory.addCustomer(customer, { home, former: [] })) await this.#revoke(home);
    }
    return this.#directory.customer(customer).home.cluster;
  }

  /** Each step notes its result in the directory, so a move that broke off goes on when you repeat it. */
  async move(customer, to) {
    let entry = this.#directory.customer(customer) ?? fail(`there is no customer ${customer}`);
    const save = (changes) => (entry = this.#directory.replaceCustomer(customer, entry, { ...entry, ...changes }));
    if (entry.move === undefined) {
      if (entry.home.cluster === to) return;
      if (entry.former.some(({ cluster }) => cluster === to)) fail(`${customer} has been on ${to}, and can't return`);
      await checkMovable(this.#client(this.#directory.cluster(entry.home.cluster)), customer);
      save({ move: { to: await this.#place(customer, to), from: await this.#place(customer, entry.home.cluster) } });
    }
    if (entry.move.to.cluster !== to) fail(`first finish moving ${customer} to ${entry.move.to.cluster}`);
    const [source, target] = [entry.move.from, entry.move.to].map(({ cluster }) => this.#client(this.#directory.cluster(cluster)));
    if (entry.home.cluster !== to) {
      // From here on, no process can add or change a job of this customer, until it has read the new entry.
      await this.#revoke(entry.home);
      if (entry.move.schedules === undefined) save({ move: { ...entry.move, schedules: await schedulesOf(source, customer) } });
      const gaps = [];
      for (const schedule of entry.move.schedules) gaps.push(...(await handOver(source, target, schedule)));
      save({ home: entry.move.to, former: [...entry.former, entry.move.from], move: { ...entry.move, gaps } });
    }
    // A later move would pause a backfill, so this one isn't over until they have ended.
    while (entry.move.gaps.length > 0) {
      const [gap, ...others] = entry.move.gaps;
      const fromMs = (await backfill(target, gap)) + 1;
      save({ move: { ...entry.move, gaps: fromMs > gap.toMs ? others : [{ ...gap, fromMs }, ...others] } });
    }
    save({ move: undefined });
  }

  async close() {
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
  }

  async #place(customer, name) {
    const cluster = this.#directory.cluster(name);
    return { cluster: name, servers: cluster.servers, ...(await this.#addToken(cluster, [`submitter@${customer}`])) };
  }

  async #addToken(cluster, grants) {
    const tokenName = `app-${randomUUID()}`;
    const { token } = await this.#client(cluster).tokens.add({ name: tokenName, grants });
    return { tokenName, token: token ?? fail("the new token was lost on its way; try again") };
  }

  async #revoke({ cluster, tokenName }) {
    try {
      await this.#client(this.#directory.cluster(cluster)).tokens.remove(tokenName);
    } catch (error) {
      if (error.code !== "not_found") throw error;
    }
  }

  #client({ name, servers, adminTokenFile }) {
    if (!this.#clients.has(name)) {
      const ca = process.env.PAWL_CA_FILE && readFileSync(process.env.PAWL_CA_FILE, "utf8");
      this.#clients.set(name, this.#createClient({ servers, ca, token: readFileSync(adminTokenFile, "utf8").trim() }));
    }
    return this.#clients.get(name);
  }
}

function unfinishedJobs(source, namespace) {
  return source.jobs.export({ namespace, counted_as: "scheduled,waiting,paused" });
}

/** Reads each schedule with its next time, which a pause would clear. */
async function schedulesOf(source, namespace) {
  const schedules = [];
  for await (const definition of unfinishedJobs(source, namespace)) {
    if (!definition.schedule) continue;
    const { next_run: nextRun, skips = [] } = await source.jobs.get(definition.job_id);
    schedules.push({ definition, nextRun, hasSkips: skips.length > 0 });
  }
  return schedules;
}

/** The application can't create any of these, but an operator can. A copy would lose or repeat some of their runs. */
async function checkMovable(source, namespace) {
  const schedules = await schedulesOf(source, namespace);
  for (const { definition, hasSkips } of schedules) {
    const obstacle = hasSkips ? "a planned skip" : UNMOVABLE.find((field) => definition.schedule[field]);
    if (obstacle !== undefined) fail(`${definition.job_id} can't move, because it has ${obstacle}`);
  }
  const ids = new Set(schedules.map(({ definition }) => definition.job_id));
  for await (const { job_id: id, depends_on: upstreams = [] } of unfinishedJobs(source, namespace)) {
    if (upstreams.some((upstream) => ids.has(upstream.job_id))) fail(`${id} can't move, because it runs after a schedule`);
  }
}

/** Stops a schedule on one cluster before it starts on the other. Returns the span that neither has covered, if there is one. */
async function handOver(source, target, { definition, nextRun }) {
  const { job_id: id, schedule } = definition;
  if ((await source.jobs.get(id)).status === "cancelled") return [];
  await source.jobs.pause(id);
  const begun = (await source.jobs.occurrences(id)).filter(({ status }) => status !== "missed" && status !== "scheduled");
  const fromMs = Math.max(Date.parse(nextRun ?? schedule.start_at) || 0, ...begun.map(({ at }) => Date.parse(at) + 1));
  // The start keeps a cluster whose clock is behind from repeating the last time.
  const copy = { ...definition, schedule: { ...schedule, start_at: new Date(fromMs).toISOString() } };
  await target.jobs.upsert(copy, { if_exists: "keep", declare_type: true });
  const toMs = Date.parse((await target.jobs.get(id, { details: true })).details.created_at);
  return nextRun !== null && fromMs <= toMs ? [{ id, fromMs, toMs }] : [];
}

/** Runs the first part of a gap, and returns where that part ends. */
async function backfill(target, { id, fromMs, toMs }) {
  const endMs = Math.min(toMs, fromMs + BACKFILL_MAX_MS);
  const span = { from: new Date(fromMs).toISOString(), to: new Date(endMs).toISOString() };
  const { operation_id: operation } = await target.jobs.backfill(id, span, { idempotencyKey: `move-${id}-${fromMs}` });
  for (const untilMs = Date.now() + BACKFILL_WAIT_MS; (await target.operations.get(operation)).status === "running"; await wait(100)) {
    if (Date.now() > untilMs) fail(`${id} is still catching up; check that the new cluster has a worker, and repeat the move`);
  }
  return endMs;
}
