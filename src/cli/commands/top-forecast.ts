// `pawl top` and `pawl forecast`: live cluster statistics and upcoming load.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { Forecast, Live } from "../../client/index.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import type { ShowTime } from "../format/timestamps.ts";
import { haltText } from "../views.ts";
import { HOUR_MS } from "../../base/duration.ts";

const HOURS_MAX = 168;
const BAR_CHARS = 40;

type TopOptions = GlobalOptions & { readonly once?: boolean };
type ForecastOptions = GlobalOptions & { readonly hours: string; readonly queue?: string };

export function addInsight(program: Command, context: Context): void {
  program
    .command("top")
    .description("show what the cluster is doing, every second")
    .option("--once", "print one line and exit")
    .action(async (options: TopOptions) => top(options, context));
  program
    .command("forecast")
    .description("show how many runs are due in the coming hours")
    .option("--hours <n>", `how many hours to look ahead, 1 to ${HOURS_MAX}`, "24")
    .option("--queue <name>", "only jobs in this queue")
    .action(async (options: ForecastOptions) => forecast(options, context));
}

async function top(options: TopOptions, context: Context): Promise<void> {
  const ended = new AbortController();
  context.onSignal(["SIGINT", "SIGTERM"], () => ended.abort());
  for await (const stats of context.connect(options).live({ signal: ended.signal })) {
    if (options.json === true) context.out.line(JSON.stringify(stats));
    else context.out.line(lineOf(stats, context.out.time));
    if (options.once === true) return ended.abort();
  }
}

function lineOf(stats: Live, time: ShowTime): string {
  const late = stats.late_p99_ms === null ? "" : `, ${Math.round(stats.late_p99_ms)} ms late`;
  const rate = stats.started_per_second === null ? "" : `, ${stats.started_per_second} started/s`;
  const trouble = stats.dead_letters === 0 ? "" : `, ${stats.dead_letters} failing`;
  const { healthy, all } = stats.members;
  const cluster = `${healthy} of ${all} members${stats.leader_id === null ? ", no leader" : `, leader ${plain(stats.leader_id)}`}`;
  const asleep = stats.sleeping ? `, ${stats.sleeping} sleeping` : "";
  const work = `${stats.running} running on ${stats.slots} slots, ${stats.due_waiting} due and waiting${asleep}${rate}${late}`;
  const pause = stats.paused ? `; paused ${haltText(stats.paused)}` : "";
  return `${time(stats.at).slice(11)}  ${work}; ${stats.jobs} jobs${trouble}; ${cluster}${pause}`;
}

async function forecast(options: ForecastOptions, { connect, clock, out }: Context): Promise<void> {
  const hours = /^\d{1,3}$/.test(options.hours) ? Number(options.hours) : 0;
  if (hours < 1 || hours > HOURS_MAX) throw new PawlError("invalid", `--hours: expected 1 to ${HOURS_MAX}, got ${options.hours}`);
  const client = connect(options);
  const nowMs = await clock.ask(client);
  const span = { from: formatInstant(nowMs), to: formatInstant(nowMs + hours * HOUR_MS) };
  const found = await client.forecast({ ...span, queue: options.queue });
  if (options.json === true) return out.json(found);
  const perHour = hourly(found);
  const max = Math.max(1, ...perHour.values());
  const rows = [...perHour].map(([hour, count]) => [
    out.time(`${hour.replace(" ", "T")}:00:00Z`),
    String(count),
    "#".repeat(Math.ceil((BAR_CHARS * count) / max)),
  ]);
  out.table(["HOUR", "DUE", ""], rows);
  if (found.busiest.length === 0) return;
  out.line();
  out.table(
    ["BUSIEST", "DUE", `JOBS (SHARING ${found.slots} SLOTS)`],
    found.busiest.map(({ at, count, jobs }) => [out.time(at), String(count), jobs.map(jobLabel).join(", ")]),
  );
  for (const { at, count, jobs, spread } of found.busiest) {
    if (spread === undefined) continue;
    out.line(`\nA jitter of ${spread.jitter} would cut the runs at ${out.time(at)} from ${count} to about ${spread.count}:`);
    for (const command of spread.commands) out.line(`  ${plain(command)}`);
    const isShared = jobs.some(({ count: together }) => together > 1);
    if (isShared) out.line("  repeat this for each job with the same schedule; the dashboard's forecast lists them");
  }
  if (!found.whole) out.line("there are too many schedules to evaluate, so the least common ones aren't counted");
}

function jobLabel({ job_id, count }: Forecast["busiest"][number]["jobs"][number]): string {
  return count === 1 ? plain(job_id) : `${plain(job_id)} and ${count - 1} with the same schedule`;
}

/** Sums the counts by hour, with keys like "2026-12-24 09". */
function hourly({ steps }: Forecast): Map<string, number> {
  const sums = new Map<string, number>();
  for (const { at, count } of steps) {
    const hour = at.slice(0, 13).replace("T", " ");
    sums.set(hour, (sums.get(hour) ?? 0) + count);
  }
  return sums;
}
