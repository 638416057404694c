// A release works on its recorded node without taking a checkpoint. The result is kept in three forms: killed, with all that work in the
// log's tail, stopped cleanly, and as a backup.

import assert from "node:assert/strict";
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { Pawl } from "../support/processes.ts";
import { DatedNode, fakeClockEnv } from "./dated.ts";
import { reopenedAtMs } from "./fill.ts";
import { Filler, later, long, now } from "./filler.ts";
import { ids, openAlone, pack, unpack } from "./opened.ts";
import { takeSnapshot, type ApiSnapshot } from "./seen.ts";
import { folderOf, type Version } from "./versions.ts";

export const endings = ["killed", "stopped", "backup"] as const;
export type Ending = (typeof endings)[number];

/** The ids of the jobs in the log's tail begin with this. */
export const TAIL = "tail-";
const MINUTE_MS = 60_000;
const ROUNDS = 5;
const UPDATES = 100;
const stoppedAtMs = reopenedAtMs + 5 * MINUTE_MS;
const restoredAtMs = reopenedAtMs + 9 * MINUTE_MS;

export const endingsOf = (version: Version): string => join(folderOf(version), "endings.tar.gz");

/** Later entries name the rows and revisions that earlier ones made, so a replay that differs anywhere shows in these jobs. */
async function playRound(filler: Filler, round: number): Promise<void> {
  const id = (name: string): string => `${TAIL}${round}-${name}`;
  const add = (name: string, fields: object) => filler.send("POST", "/jobs", { job_id: id(name), job_type: "noop", ...fields });
  await add("again", now);
  await add("fails", { ...now, payload: { fail: true }, retry: { max_attempts: 2, initial_delay: "PT0.1S" } });
  await add("retrying", { ...now, payload: { fail: 1 }, retry: { initial_delay: "PT6H", max_delay: "PT12H" } });
  await add("cancelled", { ...now, payload: long });
  await add("paused", { schedule: { cron: "@yearly" } });
  await add("changed", later);
  await filler.send("POST", `/jobs/${id("paused")}/trigger`);
  for (let at = 0; at < UPDATES; at++) await filler.send("PUT", `/jobs/${id("changed")}`, { payload: { data: `${at} `.repeat(1_000) } });
  await filler.see({ [id("again")]: "completed", [id("fails")]: "failed", [id("paused")]: "completed", [id("cancelled")]: "running" });
  await filler.send("POST", `/jobs/${id("paused")}/pause`);
  await filler.send("DELETE", `/jobs/${id("cancelled")}?running=cancel`);
  await filler.send("DELETE", `/jobs/${id("again")}`);
  await add("again", { ...now, description: "the second of this name" });
  await filler.see({ [id("again")]: "completed", [id("retrying")]: "queued" });
}

function withoutCheckpoints(build: string): Readonly<Record<string, string>> {
  const [module] = globSync(join(build, "dist/cluster/**/checkpointer.js")) as [string];
  const code = `import { Checkpointer } from "${pathToFileURL(module).href}";
    Object.assign(Checkpointer.prototype, { maybe() {}, nextWakeMs: () => Infinity });`;
  return { NODE_OPTIONS: `${fakeClockEnv(0)["NODE_OPTIONS"]} --import=data:text/javascript,${encodeURIComponent(code)}` };
}

/** Returns what the command prints. */
async function succeed({ build }: DatedNode, ...args: readonly string[]): Promise<string> {
  const command = new Pawl([...args, "--json"], fakeClockEnv(restoredAtMs), build);
  assert.equal((await command.ended).code, 0, command.tail);
  return command.stdout;
}

export async function writeEndings(version: Version, build: string, folder: string): Promise<void> {
  const copy = (from: string, to: string): void => cpSync(join(folder, from, ids.alone), join(folder, to, ids.alone), { recursive: true });
  const nodeIn = async (name: string) => (await DatedNode.cluster(build, join(folder, name), [ids.alone]))[0] as DatedNode;
  for (const name of ["work", "backup"]) mkdirSync(join(folder, name), { recursive: true });
  unpack(join(folderOf(version), "data.tar.gz"), join(folder, "work"));
  const node = await nodeIn("work");
  node.env = withoutCheckpoints(build);
  await openAlone(node);
  for (let round = 0; round < ROUNDS; round++) await playRound(new Filler(node), round);
  writeFileSync(join(folder, "seen.json"), JSON.stringify(await takeSnapshot(node)));
  await node.end("SIGKILL");
  copy("work", "killed");

  copy("work", "measured");
  const told = JSON.parse(
    await succeed(node, "recover", "--force-new-cluster", "--yes", "--config", (await nodeIn("measured")).configFile),
  );
  assert.ok(told.last_index - told.checkpoint_index > ROUNDS * UPDATES, `the log's tail is too short: ${JSON.stringify(told)}`);

  node.env = {};
  await node.start(stoppedAtMs);
  await succeed(node, "backup", join(folder, "backup/alone.pawl"), "--server", node.api, "--token-file", join(folder, "work/admin.token"));
  await node.end("SIGTERM");
  copy("work", "stopped");
  pack(folder, endingsOf(version), [...endings, "seen.json"]);
}

/** Starts a node whose folder is named after an ending. Returns what the release answered before it ended, and what the node answers. */
export async function openEnding(node: DatedNode, ending: Ending): Promise<readonly [ApiSnapshot, ApiSnapshot]> {
  const at = (path: string): string => join(dirname(node.dataDir), "..", path);
  if (ending === "backup") {
    // Version 1 has no cluster key.
    const key = [at(`stopped/${ids.alone}/cluster.key`)].filter(existsSync).flatMap((file) => ["--cluster-key", file]);
    await succeed(node, "restore", "--running", at("backup/alone.pawl"), ...key, "--config", node.configFile);
  }
  await node.start(restoredAtMs + MINUTE_MS);
  return [JSON.parse(readFileSync(at("seen.json"), "utf8")), await takeSnapshot(node)];
}
