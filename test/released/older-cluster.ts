// Three real members that begin on a past release, with jobs in every state.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Client } from "../../src/client/client.ts";
import { layOut, Pawl, root, TOKEN, until, type RealNode } from "../support/processes.ts";

export const WAIT_MS = 60_000;
const FINISHED_JOBS = 60;

type Env = Readonly<Record<string, string>>;
type Listed = Readonly<Record<string, unknown>>;

export type OlderCluster = {
  readonly nodes: readonly [RealNode, RealNode, RealNode];
  readonly folder: string;
  readonly client: Client;
  /** What `contentsOf` returned on the release. */
  readonly contents: readonly Listed[];
};

export function launch(node: RealNode, build: string, env: Env = {}): Pawl {
  node.process = new Pawl(["start", "--config", node.configFile], env, build);
  return node.process;
}

export async function startAll(nodes: readonly RealNode[], build: string, env: Env = {}): Promise<void> {
  for (const node of nodes) launch(node, build, env);
  for (const node of nodes) await node.ready();
}

export async function killAll(nodes: readonly RealNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill("SIGKILL")));
}

export async function succeed({ api }: RealNode, args: readonly string[], build = root): Promise<void> {
  const command = new Pawl(args, { PAWL_SERVER: api, PAWL_TOKEN: TOKEN }, build);
  assert.equal((await command.ended).code, 0, command.tail);
}

/** Uses no client, because today's doesn't work with every release. */
async function send({ api }: RealNode, method: string, path: string, body?: object): Promise<Response> {
  const headers = { authorization: `Bearer ${TOKEN}`, ...(body && { "content-type": "application/json" }) };
  const response = await fetch(`${api}/api/v1${path}`, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  if (!response.ok) assert.fail(`${method} ${path}: ${await response.text()}`);
  return response;
}

async function jobsOf(node: RealNode, path = "/jobs"): Promise<readonly Listed[]> {
  const response = await send(node, "GET", path);
  const page = (await response.json()) as readonly Listed[];
  const next = /<[^>]*\/api\/v1([^>]+)>/.exec(response.headers.get("link") ?? "")?.[1];
  return next === undefined ? page : [...page, ...(await jobsOf(node, next))];
}

/** Every job, from this member's own copy of the data. */
async function contentsOf(node: RealNode): Promise<readonly Listed[]> {
  const jobIds = (await jobsOf(node)).map((job) => String(job["job_id"])).toSorted();
  const read = async (jobId: string): Promise<Listed> => {
    const { status, revision, payload, labels } = (await (await send(node, "GET", `/jobs/${jobId}`)).json()) as Listed;
    return { jobId, status, revision, payload, labels };
  };
  return Promise.all(jobIds.map(read));
}

async function fill(node: RealNode): Promise<void> {
  const add = (jobId: string, fields: object): Promise<unknown> =>
    send(node, "POST", "/jobs", { job_id: jobId, job_type: "noop", payload: { data: jobId }, labels: { team: "ops" }, ...fields });
  const now = { schedule_time: new Date().toISOString() };
  const yearly = { schedule: { cron: "0 0 29 2 *" } };
  await Promise.all(Array.from({ length: FINISHED_JOBS }, (_, at) => add(`done-${at}`, now)));
  await add("failed", { ...now, payload: { fail: true }, retry: { max_attempts: 1 } });
  for (const jobId of ["paused", "changed", "again"]) await add(jobId, yearly);
  await send(node, "POST", "/jobs/paused/pause");
  for (let revision = 0; revision < 20; revision++) await send(node, "PUT", "/jobs/changed", { payload: { data: `${revision}` } });
  await send(node, "DELETE", "/jobs/again");
  await add("again", { schedule_time: "2096-01-01T00:00:00Z" });
  await until("the one-off jobs have finished", WAIT_MS, async () => {
    const jobs = await jobsOf(node);
    return jobs.filter(({ status }) => status === "completed" || status === "failed").length === FINISHED_JOBS + 1;
  });
}

export async function olderCluster(t: TestContext, build: string, env: Env = {}): Promise<OlderCluster> {
  const laidOut = await layOut(t, ["a", "b", "c"]);
  const nodes = laidOut.nodes as OlderCluster["nodes"];
  await startAll(nodes, build, env);
  await fill(nodes[0]);
  return { ...laidOut, nodes, contents: await contentsOf(nodes[0]) };
}

/** Checks that each member has the release's jobs, and that the cluster reaches this state version and runs a new job. */
export async function assertWhole(cluster: OlderCluster, members: readonly RealNode[], stateVersion: number): Promise<void> {
  const { client, contents } = cluster;
  await until(`state version ${stateVersion}`, WAIT_MS, async () => (await client.cluster.status()).state_version === stateVersion);
  const jobId = `new-${stateVersion}`;
  await client.jobs.submit({ job_id: jobId, job_type: "noop" });
  await until("a new job completes", WAIT_MS, async () => (await client.jobs.get(jobId)).status === "completed");
  for (const member of members) {
    const released = (await contentsOf(member)).filter((job) => !String(job["jobId"]).startsWith("new-"));
    assert.deepEqual(released, contents, member.id);
  }
}
