// Measures a million series, each with its own rule, start and exclusions: their memory, the lateness of those that are due within one
// minute, and how long the costliest rules hold the core thread.

import { setTimeout as wait } from "node:timers/promises";
import { createClient } from "../src/client/index.ts";
import { connect, defineJob, type EnqueueOptions } from "../src/library/index.ts";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { known, quantile, say, type BenchOptions, type Figure, type Scale } from "./figure.ts";
import { MemoryWatch } from "./memorywatch.ts";
import { inBatches, range } from "./peers/batches.ts";
import { longestMs, scrape } from "./scrape.ts";
import { reach } from "./sleepers.ts";

const BEFORE_MS = 600_000;
const DAY_MS = 86_400_000;
const ZONES = ["Europe/Berlin", "America/New_York", "Asia/Kolkata", "Australia/Sydney", "America/Sao_Paulo", "Africa/Cairo"];
const RULES = ["FREQ=WEEKLY", "FREQ=WEEKLY;INTERVAL=2", "FREQ=DAILY;INTERVAL=7", "FREQ=WEEKLY;COUNT=300", "FREQ=WEEKLY;UNTIL=20400101"];

const numbers = (last: number, step = 1, first = 1): string => range(0, last, (at) => first + at * step).join();
const quarterHours = `BYHOUR=${numbers(24, 1, 0)};BYMINUTE=0,15,30,45`;
const twelveHours = `BYHOUR=${numbers(12)}`;
/** The rarest and the densest rules that Pawl accepts. */
const COSTLY_RULES = [
  "FREQ=DAILY;BYMONTH=2;BYMONTHDAY=29;BYDAY=MO",
  "FREQ=DAILY;INTERVAL=11;BYMONTH=2;BYMONTHDAY=29;BYDAY=MO",
  "FREQ=HOURLY;INTERVAL=23;BYMONTH=2;BYMONTHDAY=29;BYDAY=MO",
  "FREQ=HOURLY;COUNT=10000",
  `FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR,SA,SU;${quarterHours}`,
  `FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR,SA,SU;${quarterHours};BYSETPOS=-1`,
  `FREQ=DAILY;BYMONTH=2;BYMONTHDAY=29;BYDAY=MO;${quarterHours};BYSETPOS=5`,
  `FREQ=YEARLY;BYYEARDAY=${numbers(366)};${twelveHours}`,
  `FREQ=YEARLY;BYDAY=MO,TU,WE,TH,FR,SA,SU;${twelveHours};BYSETPOS=${numbers(366)}`,
  `FREQ=YEARLY;BYWEEKNO=${numbers(53)};BYDAY=MO,TU,WE,TH,FR,SA,SU;${twelveHours};BYSETPOS=-366`,
];

function written(time: Temporal.PlainDateTime): string {
  return time.toString({ smallestUnit: "second" }).replaceAll(/[-:]/g, "");
}

/** A series that began up to four years ago, and has an event at `eventMs`. */
function seriesWith(number: number, eventMs: number): EnqueueOptions & { readonly key: string } {
  const timezone = ZONES[number % ZONES.length] as string;
  const event = Temporal.Instant.fromEpochMilliseconds(eventMs).toZonedDateTimeISO(timezone).toPlainDateTime();
  const excluded = [2, 4 + 2 * (number % 9), 30].map((weeks) => written(event.add({ weeks })));
  const start = written(event.subtract({ weeks: 2 * (number % 100) }));
  const rrule = [`DTSTART:${start}`, `RRULE:${RULES[number % RULES.length]}`, `EXDATE:${excluded.join()}`];
  return { key: `event-${number}`, rrule, timezone, before: BEFORE_MS, expires: "10m", labels: { user: String(number >> 3) } };
}

export async function benchSeries(scale: Scale, { jobs = scale === "full" ? 1_000_000 : 100 }: BenchOptions): Promise<Figure[]> {
  return [...(await costlyRules(scale)), ...(await manySeries(scale, jobs))];
}

async function manySeries(scale: Scale, jobs: number): Promise<Figure[]> {
  await using cleanup = new AsyncDisposableStack();
  const cluster = cleanup.adopt(await BenchCluster.start({ nodes: 1 }), (each) => each.stop());
  const node = cluster.nodes[0] as BenchNode;
  const pawl = cleanup.use(connect({ servers: [node.api], token: cluster.token, retryFor: "2m" }));
  const delaysMs = new Map<number, number>();
  let repeats = 0;
  const remind = defineJob("remind", {
    run(number: number, { eventTime }) {
      repeats += Number(delaysMs.has(number));
      delaysMs.set(number, Date.now() - (Number(eventTime) - BEFORE_MS));
    },
  });
  void pawl.work([remind], { concurrency: 1_000, signal: new AbortController().signal });
  const memory = new MemoryWatch(cluster.nodes);
  const setAll = (from: number, to: number, eventMs: (number: number) => number): Promise<unknown> =>
    inBatches(to - from, 1_000, 4, (first, end) =>
      Promise.all(range(from + first, from + end, (number) => pawl.set(remind, number, seriesWith(number, eventMs(number))))),
    );
  const [due, beganMs] = [jobs / 10, Date.now()];
  const laterMs = Math.round(beganMs / 1_000) * 1_000 + DAY_MS;
  await setAll(due, jobs, (number) => laterMs + (number % 400_000) * 1_000);
  const perSecond = (jobs - due) / ((Date.now() - beganMs) / 1_000);
  const windowSeconds = scale === "full" ? 60 : 1;
  const firstMs = Math.ceil((Date.now() + 2_000 + (2_000 * due) / perSecond) / 1_000) * 1_000;
  say(`${Math.round(perSecond)} series a second; the last tenth is due from ${new Date(firstMs).toISOString()}`);
  await setAll(0, due, (number) => firstMs + BEFORE_MS + (number % windowSeconds) * 1_000);
  if (scale === "full" && Date.now() > firstMs) throw new Error("the series were due too soon; this machine is too slow or too busy");
  await wait(Math.max(0, firstMs - Date.now()));
  await reach(due, () => delaysMs.size);
  const { ownMib } = memory.stop();
  const { scheduled } = await pawl.jobs(remind).counts();
  const delays = [...delaysMs.values()];
  const { readyMs } = await cluster.restart(node);
  return known([
    { figure: "series accepted", value: scheduled, unit: "series", aim: `>= ${jobs}` },
    { figure: "rate of setting them, one call each", value: perSecond, unit: "series/s" },
    { figure: "own memory, highest", value: ownMib, unit: "MiB", aim: "<= 1024" },
    { figure: "lateness p50 of the tenth that is due", value: quantile(delays, 0.5), unit: "ms" },
    { figure: "lateness p95", value: quantile(delays, 0.95), unit: "ms", aim: "<= 1000" },
    { figure: "lateness, longest", value: quantile(delays, 1), unit: "ms" },
    { figure: "reminders that ran twice", value: repeats, unit: "runs", aim: "<= 0" },
    { figure: "restart, until ready", value: readyMs, unit: "ms" },
  ]);
}

/** Each rule is set, recorded as missed for a year, and edited. The first round warms the code up, and the median of the others counts. */
async function costlyRules(scale: Scale): Promise<Figure[]> {
  await using cleanup = new AsyncDisposableStack();
  const cluster = cleanup.adopt(await BenchCluster.start({ nodes: 1 }), (each) => each.stop());
  const [node, memory] = [cluster.nodes[0] as BenchNode, new MemoryWatch(cluster.nodes)];
  const client = createClient({ servers: [node.api], token: cluster.token });
  const today = Temporal.Now.plainDateISO("UTC").toPlainDateTime("09:00");
  const exclusions = `EXDATE:${range(0, 1_000, (days) => written(today.add({ days }))).join()}`;
  const rules = [...COSTLY_RULES.map((rule) => [`RRULE:${rule}`]), ["RRULE:FREQ=DAILY", exclusions]];
  const longest: number[][] = rules.map(() => []);
  for (let round = 0; round < (scale === "full" ? 6 : 2); round++) {
    for (const [at, lines] of rules.entries()) {
      const before = await scrape(cluster, node);
      const [key, timezone] = [`${round}-${at}`, ZONES[round] as string];
      const asOf = new Date(Date.now() - (scale === "full" ? 366 : 1) * DAY_MS).toISOString();
      const schedule = { rrule: ["DTSTART:20160229T090000", ...lines], timezone, before: "1d" };
      const [job, mode] = [{ job_id: key, job_type: "nowhere", expires: "1s" }, { if_exists: "replace", declare_type: true } as const];
      await client.jobs.upsert({ ...job, schedule: { ...schedule, as_of: asOf } }, mode);
      while (Date.parse((await client.jobs.get(key)).next_run ?? "") < Date.now() - 2_000) await wait(50);
      await client.jobs.upsert({ ...job, schedule: { ...schedule, before: "2d" } }, mode);
      await client.jobs.cancel(key);
      if (round > 0) longest[at]?.push(longestMs([{ before, after: await scrape(cluster, node) }], "turn"));
    }
  }
  await client.close();
  const medians = longest.map((times) => quantile(times, 0.5));
  say(`longest turn by rule, in ms: ${medians.map((ms) => ms.toFixed(1)).join(", ")}`);
  return known([
    { figure: "longest turn of the core thread with the costliest rule", value: Math.max(...medians), unit: "ms", aim: "< 10" },
    { figure: "own memory with those rules, highest", value: memory.stop().ownMib, unit: "MiB" },
  ]);
}
