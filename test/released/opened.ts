// Unpacks the data that a past release wrote, and starts a node on it. The node can be any build of Pawl, because the expected results are
// recorded by running the release itself.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { Pawl, until } from "../support/processes.ts";
import { DatedNode, fakeClockEnv } from "./dated.ts";
import { reopenedAtMs } from "./fill.ts";
import { fetchRows, stableSnapshot, resendKeyed, takeSnapshot, type Row, type ApiSnapshot } from "./seen.ts";

/** How long a node may take to settle after starting, even on a busy machine. */
const SETTLED_MAX_MS = 30_000;
/** Node ids. `alone` is the standalone node, and `member` is the leader of the three-node cluster. */
export const ids = { alone: "alone", member: "a" } as const;

export function pack(folder: string, file: string, names: readonly string[]): void {
  tar(["-czf", file, "-C", folder, ...names]);
}

export function unpack(file: string, folder: string): void {
  tar(["-xzf", file, "-C", folder]);
}

function tar(args: readonly string[]): void {
  const { status, stderr, error } = spawnSync("tar", args, { encoding: "utf8" });
  assert.equal(status, 0, `tar ${args.join(" ")}: ${error?.message ?? stderr}`);
}

/** Waits until these jobs are running again, then returns a snapshot of the node. */
async function snapshotWhenRunning(node: DatedNode, jobIds: readonly string[]): Promise<ApiSnapshot> {
  for (const id of jobIds) {
    await until(`${id} runs again`, SETTLED_MAX_MS, async () => {
      const { body } = await node.ask({ method: "GET", path: `/api/v1/jobs/${id}` });
      return (body as { status: string }).status === "running";
    });
  }
  return takeSnapshot(node);
}

export type Opened = { readonly seen: ApiSnapshot; readonly lasting: ApiSnapshot; readonly repeated: unknown };

export async function openAlone(node: DatedNode): Promise<Opened> {
  await node.start(reopenedAtMs);
  const seen = await snapshotWhenRunning(node, ["carried", "newest"]);
  return { seen, lasting: stableSnapshot(seen, reopenedAtMs), repeated: await resendKeyed(node) };
}

const laterMs = Date.parse("2041-05-05T06:01:00Z");

/**
 * Starts the node with its clock set years ahead, and waits until all missed runs have been handled. Returns a snapshot and each job's next
 * run time.
 */
export async function openLater(
  node: DatedNode,
): Promise<{ readonly seen: ApiSnapshot; readonly next: Readonly<Record<string, unknown>> }> {
  await node.start(laterMs);
  // The clock has jumped far ahead, so we have to confirm to the leader that the time is correct.
  await node.ask({ method: "POST", path: "/api/v1/cluster/clock/confirm" });
  await until("all due times since then are accounted for", SETTLED_MAX_MS, async () => {
    const jobs = await fetchRows(node, "/api/v1/jobs?limit=1000");
    const due = jobs.filter(({ next_run: next }) => next !== null && Date.parse(String(next)) <= laterMs);
    for (const job of due) if ((job["waiting_for"] as Row | undefined)?.["reason"] === "placement") await offerWorker(node, job);
    return due.length === 0;
  });
  const seen = await takeSnapshot(node);
  // Compare only UTC schedules, because a future change to time zone rules could move the others.
  const inUtc = Object.entries(seen.jobs).filter(([, { schedule }]) => ((schedule as Row | null)?.["timezone"] ?? "UTC") === "UTC");
  return { seen, next: Object.fromEntries(inUtc.map(([id, job]) => [id, job["next_run"]])) };
}

/** A job stays due while no node can run it. */
async function offerWorker(node: DatedNode, { job_type: type, placement }: Row): Promise<void> {
  const { tags } = placement as { tags: string[] };
  const body = { instance: "years-later", types: [type], tags, slots: 100, wait: "PT0S" };
  await node.ask({ method: "POST", path: `/api/v1/workers/${[type, ...tags].join("-")}/take`, body });
}

export type Recovered = { readonly told: Readonly<Record<string, unknown>>; readonly seen: ApiSnapshot; readonly lasting: ApiSnapshot };

/** Force-recovers the member as a new cluster, as after a permanent loss of the majority. */
export async function openMember(node: DatedNode, build: string): Promise<Recovered> {
  const recover = new Pawl(
    ["recover", "--force-new-cluster", "--yes", "--json", "--config", node.configFile],
    fakeClockEnv(reopenedAtMs),
    build,
  );
  const { code } = await recover.ended;
  assert.equal(code, 0, recover.stderr);
  await node.start(reopenedAtMs);
  const seen = await snapshotWhenRunning(node, ["runs-0", "runs-5"]);
  const { voters, last_index, checkpoint_index, jobs, executions, done } = JSON.parse(recover.stdout);
  const told = { voters, last_index, checkpoint_index, jobs, executions, done };
  const {
    cluster: { members },
    ...rest
  } = stableSnapshot(seen, reopenedAtMs);
  // Leave out the cluster id, which changes on recovery.
  return { told, seen, lasting: { ...rest, cluster: { members } } };
}
