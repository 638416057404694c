// Owns: the data of a released version in a folder of their own, and what a node of any build makes of them. The commit that wrote them was
// asked the same, in the same way, when they were made.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { Pawl, until } from "../support/processes.ts";
import { DatedNode, dated } from "./dated.ts";
import { reopenedAtMs } from "./fill.ts";
import { lasting, repeatedOn, seenOn, type Row, type Seen } from "./seen.ts";

/** From the start of a process to an answer, also on a busy machine. */
const SETTLED_MAX_MS = 30_000;
/** The node that was a cluster by itself, and the one that led three. */
export const ids = { alone: "alone", member: "a" } as const;

export function pack(folder: string, file: string): void {
  tar(["-czf", file, "-C", folder, ...Object.values(ids)]);
}

export function unpack(file: string, folder: string): void {
  tar(["-xzf", file, "-C", folder]);
}

function tar(args: readonly string[]): void {
  const { status, stderr, error } = spawnSync("tar", args, { encoding: "utf8" });
  assert.equal(status, 0, `tar ${args.join(" ")}: ${error?.message ?? stderr}`);
}

/** What is seen when these jobs run again. */
async function seenRunning(node: DatedNode, jobIds: readonly string[]): Promise<Seen> {
  for (const id of jobIds) {
    await until(`${id} runs again`, SETTLED_MAX_MS, async () => {
      const { body } = await node.ask({ method: "GET", path: `/api/v1/jobs/${id}` });
      return (body as { status: string }).status === "running";
    });
  }
  return seenOn(node);
}

export type Opened = { readonly seen: Seen; readonly lasting: Seen; readonly repeated: unknown };

export async function openAlone(node: DatedNode): Promise<Opened> {
  await node.start(reopenedAtMs);
  const seen = await seenRunning(node, ["carried", "newest"]);
  return { seen, lasting: lasting(seen, reopenedAtMs), repeated: await repeatedOn(node) };
}

const laterMs = Date.parse("2041-05-05T06:01:00Z");

/** Years after they were written: what is seen once all due times since then are accounted for, and when each job runs next. */
export async function openLater(node: DatedNode): Promise<{ readonly seen: Seen; readonly next: Readonly<Record<string, unknown>> }> {
  await node.start(laterMs);
  // After so long a gap a leader asks whether its clock is right.
  await node.ask({ method: "POST", path: "/api/v1/cluster/clock/confirm" });
  await until("all due times since then are accounted for", SETTLED_MAX_MS, async () => {
    const { body } = await node.ask({ method: "GET", path: "/api/v1/jobs?limit=1000" });
    return (body as readonly Row[]).every(({ next_run: next }) => next === null || Date.parse(String(next)) > laterMs);
  });
  const seen = await seenOn(node);
  // What governments do to zones until then is not promised.
  const inUtc = Object.entries(seen.jobs).filter(([, { schedule }]) => ((schedule as Row | null)?.["timezone"] ?? "UTC") === "UTC");
  return { seen, next: Object.fromEntries(inUtc.map(([id, job]) => [id, job["next_run"]])) };
}

export type Recovered = { readonly told: Readonly<Record<string, unknown>>; readonly seen: Seen; readonly lasting: Seen };

/** The majority is lost for good: the member goes on as a cluster of its own. */
export async function openMember(node: DatedNode, build: string): Promise<Recovered> {
  const recover = new Pawl(["recover", "--force-new-cluster", "--yes", "--json", "--config", node.configFile], dated(reopenedAtMs), build);
  const { code } = await recover.ended;
  assert.equal(code, 0, recover.stderr);
  await node.start(reopenedAtMs);
  const seen = await seenRunning(node, ["runs-0", "runs-5"]);
  const { voters, last_index, checkpoint_index, jobs, executions, done } = JSON.parse(recover.stdout);
  const told = { voters, last_index, checkpoint_index, jobs, executions, done };
  const {
    cluster: { members },
    ...rest
  } = lasting(seen, reopenedAtMs);
  // Its cluster has a new id.
  return { told, seen, lasting: { ...rest, cluster: { members } } };
}
