// Requests within the limits that cost a node the most that we could find. Each returns how many of them the node accepted.

import { setTimeout as wait } from "node:timers/promises";
import { DAY_MS } from "../src/base/duration.ts";
import { limits } from "../src/limits.ts";
import { costlyCalendar, costlySchedule } from "../test/schedule/costly.ts";
import { seeded } from "../test/schedule/random.ts";

/** A list as `body` is sent as lines. Returns 1 if the response is a success. */
export type Send = (method: string, path: string, body?: object | readonly object[]) => Promise<number>;
/** `size` is how many requests or jobs to send at once. */
export type CostlyInput = (send: Send, size: number) => Promise<number>;

const many = <T>(count: number, one: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => one(at));
const compact = (ms: number): string => new Date(ms).toISOString().replaceAll(/[-:]|\..*/g, "");
const tomorrow = (): object => ({ at: new Date(Date.now() + DAY_MS).toISOString() });
const noop = (id: string, schedule: object, more: object = {}): object => ({ job_id: id, job_type: "noop", schedule, ...more });
const SET = "/jobs/batch?if_exists=replace";
const READS = ["/cluster/health", "/../../metrics", "/cluster", "/queues?limit=1000", "/namespaces", "/job-types", "/workers/demand"];
/** Long enough for jobs that are due in two seconds to be planned. */
const DUE_WAIT_MS = 3_500;

async function atOnce(count: number, one: (at: number) => Promise<number>): Promise<number> {
  return (await Promise.all(many(count, one))).reduce((sum, each) => sum + each);
}

async function inOrder(count: number, one: (at: number) => Promise<number>): Promise<number> {
  let accepted = 0;
  for (let at = 0; at < count; at++) accepted += await one(at);
  return accepted;
}

/** Texts that make a careless pattern go back and forth. */
function tricky(at: number, chars: number): string {
  const parts = [
    " ",
    "1",
    "a",
    "1,",
    "1 ",
    "a ",
    "\n ",
    "{{ ",
    "1-",
    "/",
    "every ",
    "mon and ",
    "9:00, ",
    "P1",
    "1d",
    "%",
    "a.",
    "<",
    "\\",
  ];
  return `a${(parts[at % parts.length] as string).repeat(chars).slice(0, chars - 2)}!`;
}

/** Many small values are the most work for their bytes. */
const densePayload = { list: many(limits.payloadMaxBytes / 4 - 64, () => [0]) };

export const costlyInputs: Readonly<Record<string, CostlyInput>> = {
  "rules behind 1,000 excluded days": async (send, size) => {
    const rule = `RRULE:FREQ=WEEKLY;BYDAY=SU,MO,TU,WE,TH,FR,SA;BYHOUR=${many(24, String).join()};BYMINUTE=0,15,30,45`;
    const excluded = `EXDATE;VALUE=DATE:${many(1_000, (day) => compact(Date.now() + day * DAY_MS + DAY_MS).slice(0, 8)).join()}`;
    const until = (at: number): string => `UNTIL=${2100 + at}0101`;
    const rrule = (at: number): string[] => [`DTSTART:${compact(Date.now() + 2_000)}Z`, `${rule};${until(at)}`, excluded];
    const accepted = await atOnce(size, (at) => send("POST", "/jobs", noop(`excluded-${at}`, { rrule: rrule(at) })));
    await wait(DUE_WAIT_MS);
    return accepted;
  },
  "rules with blank lines, or with too many dates": (send, size) =>
    atOnce(Math.ceil(size / 6), (at) => {
      const rest = [" \n".repeat(300_000), `EXDATE:${"20270101,".repeat(100_000)}`, `RRULE:FREQ=DAILY;BYDAY=${"MO,".repeat(300_000)}TU`];
      return send("POST", "/jobs", noop(`long-${at}`, { rrule: ["DTSTART:20990101T090000Z", rest[at % 3]] }));
    }),
  "batches and sets of rules with COUNT": async (send, size) => {
    const job = (at: number): object =>
      noop(`count-${at}`, { rrule: [`DTSTART:${compact(Date.now() + DAY_MS + at * 1000)}Z`, "RRULE:FREQ=HOURLY;BYHOUR=9;COUNT=10000"] });
    return (await send("POST", SET, many(8 * size, job))) + (await send("POST", SET, many(8 * size, job)));
  },
  "random costly schedules: set, read, explain, pause and resume": async (send, size) => {
    const random = seeded(1);
    await send("PUT", "/calendars/costly", costlyCalendar(random, Date.now()));
    const jobs = (): object[] =>
      many(size, (at) => noop(`random-${at}`, costlySchedule(random, Date.now()), { misfire: { policy: "fire_all" } }));
    let accepted =
      (await send("POST", SET, jobs())) + (await send("POST", SET, jobs())) + (await send("GET", "/jobs?payload=true&limit=1000"));
    accepted += await send("POST", "/schedules/preview", {
      schedules: many(8, () => ({ ...costlySchedule(random, Date.now()), as_of: undefined, count: 100 })),
    });
    for (const path of ["", "/occurrences?limit=100", "/why?at=2090-01-01T00:00:00Z"]) {
      accepted += await atOnce(size, (at) => send("GET", `/jobs/random-${at}${path}`));
    }
    for (const action of ["skip", "pause", "resume"]) accepted += await atOnce(size, (at) => send("POST", `/jobs/random-${at}/${action}`));
    return accepted + (await atOnce(size, (at) => send("DELETE", `/jobs/random-${at}`)));
  },
  "a far run of a job with max_executions": async (send) => {
    await send("POST", "/jobs", noop("limited", { cron: "* * * * * *", max_executions: limits.runsMax }));
    return (await send("GET", "/jobs/limited/why?at=2090-01-01T00:00:00Z")) + (await send("DELETE", "/jobs/limited"));
  },
  "a cron expression in every time zone": (send, size) => {
    const zones = Intl.supportedValuesOf("timeZone").slice(0, 8 * size);
    const schedule = (timezone: string): object => ({ cron: "30 2 25-31 3 */7", timezone, dst: { gap: "skip" } });
    return send(
      "POST",
      SET,
      zones.map((zone, at) => noop(`zone-${at}`, schedule(zone))),
    );
  },
  "long schedules in words, expressions, durations and names": (send, size) =>
    inOrder(size, (at) => {
      const long = tricky(at, 200_000);
      const schedules = [
        { when: tricky(at, limits.phraseMaxChars) },
        { cron: long },
        { every: long },
        { at: long },
        { cron: "* * * * *", timezone: long },
      ];
      const fields = [
        { timeout: long },
        { description: long },
        { [long]: 1 },
        { labels: { [long]: long } },
        { queue: long },
        { traceparent: long },
      ];
      const jobs = [...schedules.map((schedule) => noop("text", schedule)), ...fields.map((more) => noop("text", tomorrow(), more))];
      return atOnce(jobs.length, (place) => send("POST", "/jobs", jobs[place]));
    }),
  "long URLs, headers, commands, mail and placeholders": (send, size) =>
    inOrder(size, (at) => {
      const [long, url] = [tricky(at, 120_000), "https://example.invalid/"];
      const payloads = {
        http: [{ url: url + long }, { url, headers: { a: long } }, { url, method: "POST", body: long }],
        shell: [{ command: long }, { command: "true", env: { A: long } }],
        email: [
          { to: [long], subject: "a", text: "a" },
          { to: ["a@example.invalid"], subject: long, text: long },
        ],
      };
      const jobs = Object.entries(payloads).flatMap(([type, each]) =>
        each.flatMap((payload) =>
          [{ schedule: tomorrow() }, { alert: { on: ["missed"] }, paused: true }].map((when) => ({ job_type: type, payload, ...when })),
        ),
      );
      return atOnce(jobs.length, (place) => send("POST", "/jobs", jobs[place]));
    }),
  "large jobs: added, read, changed, run and deleted": async (send, size) => {
    const ids = many(size, (at) => `large-${at}`);
    const job = (id: string, payload: object): object => ({ job_id: id, job_type: "large", schedule: tomorrow(), payload });
    const forEach = (method: string, action: string): Promise<number> => atOnce(size, (at) => send(method, `/jobs/${ids[at]}${action}`));
    let accepted = await atOnce(size, (at) => send("POST", "/jobs?if_exists=keep&declare_type=true", job(ids[at] as string, densePayload)));
    accepted += (await send("GET", "/jobs?limit=1000")) + (await send("GET", "/jobs?limit=1000&payload=true")) + (await forEach("GET", ""));
    for (const action of ["/pause", "/resume"]) accepted += await forEach("POST", action);
    accepted += await send(
      "POST",
      SET,
      ids.slice(size / 2).map((id) => job(id, {})),
    );
    accepted += await forEach("POST", "/wake");
    accepted += await send("POST", "/workers/large/take", { instance: "one-and-only", types: ["large"], slots: size });
    return accepted + (await forEach("DELETE", ""));
  },
  "a waiting job in each of many queues: health, metrics, statistics and lists": async (send, size) => {
    const job = (at: number): object =>
      noop(`waits-${at}`, { at: new Date().toISOString() }, { job_type: "unserved", queue: `waits-${at}` });
    let accepted = await send("POST", "/jobs/batch?if_exists=keep&declare_type=true", many(1_000 * size, job));
    await wait(DUE_WAIT_MS);
    for (const path of READS) accepted += await send("GET", path);
    return accepted;
  },
  "jobs with all their labels, each in a queue of its own": (send, size) => {
    const labels = (at: number): object => Object.fromEntries(many(32, (place) => [`label-${place}`, `${at}-${"x".repeat(50)}`]));
    return send(
      "POST",
      SET,
      many(100 * size, (at) => noop(`labelled-${at}`, tomorrow(), { labels: labels(at), queue: `queue-${at}` })),
    );
  },
};
