// Fills a release's data directory with every kind of job, execution and record. The node is restarted along the way. Its clock
// is set to the night when DST ends in Berlin. On that night, 02:30 local time occurs twice: at 00:30 UTC and at 01:30 UTC.

import { Ledger } from "../support/ledger.ts";
import { until } from "../support/processes.ts";
import { DatedNode } from "./dated.ts";
import { fillAge, type Age, type Credentials } from "./fill2.ts";
import { fillV3 } from "./fill3.ts";
import { fillV4 } from "./fill4.ts";
import { fillV5 } from "./fill5.ts";
import { fillPastDays, fillV6 } from "./fill6.ts";
import { fillMoved, fillV7, gateway, scheduleIncremental } from "./fill7.ts";
import { fillV8 } from "./fill8.ts";
import { Filler, WAIT_MAX_MS, later, long, now, tenMinutes } from "./filler.ts";
import type { Version } from "./versions.ts";

const on = (time: string): number => Date.parse(`2026-10-25T${time}Z`);
/** The time at which tests reopen the data. No job is due between then and 01:40. */
export const reopenedAtMs = on("01:33:00");

/** The number of jobs in the batch, chosen so that their definitions don't all fit in one stored row. */
const LISTED = 20;
/** An NDJSON batch as `pawl job import` sends it, with one invalid line. */
const list = Array.from({ length: LISTED }, (_, at) =>
  JSON.stringify({ job_id: `listed-${at}`, job_type: "noop", schedule_time: "2096-01-01T00:00:00Z", payload: { data: { line: at } } }),
)
  .concat('{"job_id": "listed-wrong"}')
  .join("\n");

/** Requests with idempotency keys. Resending one must return the original response. */
export const keyed = [
  { path: "/api/v1/jobs", key: "create-1", body: { job_type: "noop", schedule_time: "2096-01-01T00:00:00Z", description: "without id" } },
  { path: "/api/v1/jobs/full/trigger", key: "trigger-1", body: undefined },
  { path: "/api/v1/jobs/batch", key: "list-1", body: list },
] as const;

function firstJobs(url: string): readonly object[] {
  return [
    {
      job_id: "full",
      job_type: "noop",
      payload: { data: { größe: [1, 2.5, null, true, "日本"] } },
      priority: "high",
      namespace: "billing",
      schedule: { cron: "30 2 * * *", timezone: "Europe/Berlin", dst: { gap: "skip", overlap: "both" } },
      description: "every field is given",
      labels: { team: "billing", "example.org/tier": "1" },
      timeout: "PT5M",
      retry: { max_attempts: 7, backoff: "fixed", initial_delay: "PT2S", max_delay: "PT1M", multiplier: 3, jitter: 0.5 },
      overlap: "allow",
      misfire: { policy: "fire_all", within: "PT2M", max: 5 },
      delivery: "at_most_once",
      placement: { tags: ["eu", "us"], mode: "any" },
    },
    { job_id: "later", job_type: "noop", ...later },
    { job_id: "done", job_type: "noop", ...now },
    { job_id: "fails", job_type: "noop", ...now, payload: { fail: true }, retry: { max_attempts: 2, initial_delay: "PT0.1S" } },
    { job_id: "retrying", job_type: "noop", ...now, payload: { fail: 1 }, retry: { initial_delay: "PT6H", max_delay: "PT12H" } },
    { job_id: "carried", job_type: "noop", ...now, payload: long },
    { job_id: "lost", job_type: "noop", ...now, payload: long, delivery: "at_most_once" },
    { job_id: "elsewhere", job_type: "noop", ...now, placement: { tags: ["gpu"] } },
    { job_id: "busy", job_type: "noop", schedule: { every: "PT1S" }, payload: long },
    { job_id: "once", job_type: "noop", schedule: tenMinutes, misfire: { policy: "fire_once", within: "PT30S" } },
    { job_id: "all", job_type: "noop", schedule: tenMinutes, misfire: { policy: "fire_all", max: 2 }, overlap: "allow" },
    { job_id: "none", job_type: "noop", schedule: tenMinutes, misfire: { policy: "skip" } },
    { job_id: "paused", job_type: "noop", schedule: { cron: "@monthly" }, paused: true },
    { job_id: "paused-later", job_type: "noop", schedule: { cron: "15 30 6 L 1 *" } },
    { job_id: "resumed", job_type: "noop", schedule: { cron: "0 9 * * 1-5", timezone: "America/New_York" }, paused: true },
    { job_id: "either-day", job_type: "noop", schedule: { cron: "0 0 */2 * MON" } },
    { job_id: "thirteenth", job_type: "noop", schedule: { cron: "0 9 13 * FRI", timezone: "Asia/Tokyo" } },
    { job_id: "called", job_type: "http", ...now, payload: { url, method: "POST", headers: { "x-a": "1" }, body: "{}" } },
    { job_id: "calls", job_type: "http", schedule: { cron: "0 0 1 * *" }, payload: { url, expected_status: [204] }, paused: true },
    { job_id: "command", job_type: "shell", ...now, payload: { argv: ["sh", "-c", "echo $A"], env: { A: "a" }, cwd: "/" } },
    { job_id: "commands", job_type: "shell", schedule: { cron: "0 12 * * *" }, payload: { command: "exit 0" } },
    { job_id: "report", job_type: "report", ...now, payload: { month: 9 } },
    { job_id: "large", job_type: "noop", ...later, payload: { data: "pawl ".repeat(2_000) } },
    { job_id: "removed", job_type: "noop", ...later },
    { job_id: "again", job_type: "noop", ...now },
    { job_id: "changed", job_type: "noop", ...later },
  ];
}

async function firstRun(filler: Filler): Promise<void> {
  const target = await Ledger.listen("127.0.0.1");
  for (const job of firstJobs(target.url())) await filler.send("POST", "/jobs", job);
  for (const { path, key, body } of keyed) await filler.send("POST", path.replace("/api/v1", ""), body, { "idempotency-key": key });
  for (let at = 1; at <= 4; at++) await filler.send("PUT", "/jobs/changed", { description: `change ${at}`, priority: "low" });
  await filler.send("POST", "/jobs/paused-later/pause");
  await filler.send("POST", "/jobs/resumed/resume");
  await filler.send("DELETE", "/jobs/removed");
  const ended = { done: "completed", fails: "failed", called: "completed", command: "completed", report: "completed", again: "completed" };
  await filler.see({ ...ended, retrying: "queued", carried: "running", lost: "running", elsewhere: "queued", busy: "skipped" });
  await filler.send("DELETE", "/jobs/busy?running=cancel");
  await filler.see({ full: "completed", once: "completed", all: "completed", none: "completed" });
  target.close();
}

async function secondRun(filler: Filler): Promise<void> {
  await filler.see({ lost: "unknown", carried: "running", none: "missed", once: "completed 2", all: "completed 3" });
  await filler.send("DELETE", "/jobs/again");
  await filler.send("POST", "/jobs", { job_id: "again", job_type: "noop", ...later, description: "the second of this name" });
  await filler.send("POST", "/jobs", { job_id: "removed", job_type: "noop", ...now, description: "the second of this name" });
  const member = { id: "gone", peer: "127.0.0.1:1", api: "127.0.0.1:2", role: "learner" };
  await filler.send("POST", "/cluster/members", member);
  await filler.send("DELETE", "/cluster/members/gone");
  await filler.see({ removed: "completed" });
}

/** Makes changes that end up only in the log, because the node is killed before its next checkpoint. */
async function thirdRun(filler: Filler): Promise<void> {
  const stubborn = { command: "trap '' TERM; sleep 4" };
  await filler.send("POST", "/jobs", { job_id: "cancelling", job_type: "shell", ...now, payload: stubborn });
  await filler.send("POST", "/jobs", { job_id: "newest", job_type: "noop", ...now, payload: long, retry: { max_attempts: 1 } });
  await filler.send("PUT", "/jobs/changed", { labels: { in: "the log" } });
  await filler.see({ cancelling: "running", newest: "running", carried: "running" });
  await filler.send("DELETE", "/jobs/cancelling?running=cancel");
}

export type Filled<T> = { readonly seen: T; readonly credentials: Partial<Record<Age, Credentials>> };

/** Fills a single node with data, calls `inspect`, then kills the node. */
export async function fillSingleNode<T>(node: DatedNode, version: Version, inspect: (node: DatedNode) => Promise<T>): Promise<Filled<T>> {
  const filler = new Filler(node);
  const credentials: Partial<Record<Age, Credentials>> = {};
  if (version.number > 5) await fillPastDays(filler);
  if (version.number > 6) {
    node.env = { ...node.env, ...gateway };
    await fillMoved(filler);
  }
  await node.start(on("00:29:10"));
  await firstRun(filler);
  if (version.number > 1) credentials.early = await fillAge(filler, "early");
  if (version.number > 2) await fillV3(filler, "early");
  if (version.number > 7) await fillV8(filler, "early");
  if (version.number > 6) await fillV7(filler, "early", version.number);
  if (version.number > 5) await fillV6(filler, "early", version.number);
  // Version 4 comes last, so that its backup has everything.
  if (version.number > 4) await fillV5(filler, "early");
  if (version.number > 3) await fillV4(filler, "early");
  await node.end("SIGKILL");
  await node.start(on("01:15:00"));
  await secondRun(filler);
  await node.end("SIGTERM");
  await node.start(on("01:29:50"));
  await filler.see({ full: "completed 3" });
  if (version.number > 1) credentials.late = await fillAge(filler, "late");
  if (version.number > 2) await fillV3(filler, "late");
  if (version.number > 7) await fillV8(filler, "late");
  if (version.number > 6) await fillV7(filler, "late", version.number);
  if (version.number > 5) await fillV6(filler, "late", version.number);
  if (version.number > 4) await fillV5(filler, "late");
  if (version.number > 3) await fillV4(filler, "late");
  if (version.number > 6) await scheduleIncremental(filler);
  await thirdRun(filler);
  const seen = await inspect(node);
  await node.end("SIGKILL");
  return { seen, credentials };
}

/** Fills a cluster of three, makes the first member the leader, then kills them all. */
export async function fillCluster<T>(nodes: readonly DatedNode[], inspect: (node: DatedNode) => Promise<T>): Promise<T> {
  const first = nodes[0] as DatedNode;
  const filler = new Filler(first);
  await Promise.all(nodes.map((node) => node.start(on("00:31:00"))));
  for (const at of Array(20).keys()) {
    await filler.send("POST", "/jobs", { job_id: `old-${at}`, job_type: "noop", ...(at % 2 === 0 ? now : later) });
  }
  await filler.see({ "old-0": "completed", "old-18": "completed" });
  await Promise.all(nodes.map((node) => node.end("SIGTERM")));
  await Promise.all(nodes.map((node) => node.start(on("01:31:00"))));
  await filler.send("POST", "/cluster/transfer", { to: first.id });
  await until(`${first.id} leads`, WAIT_MAX_MS, async () => {
    const { body } = await first.ask({ method: "GET", path: "/api/v1/cluster" });
    return (body as { leader_id: string | null }).leader_id === first.id;
  });
  for (const at of Array(6).keys()) await filler.send("POST", "/jobs", { job_id: `runs-${at}`, job_type: "noop", ...now, payload: long });
  await filler.send("POST", "/jobs", { job_id: "often", job_type: "noop", schedule: tenMinutes });
  await filler.see(Object.fromEntries(Array.from({ length: 6 }, (_, at) => [`runs-${at}`, "running"])));
  const seen = await inspect(first);
  await Promise.all(nodes.map((node) => node.end("SIGKILL")));
  return seen;
}
