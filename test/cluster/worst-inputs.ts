// The stored jobs that make reads and bulk operations most costly, within the limits. `size` is the share of each limit that is used.

import type { StateQuery } from "../../src/cluster/answers/queries.ts";
import type { ClassSpec, JobSpec, WhenSpec } from "../../src/definition/spec.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import type { Selection } from "../../src/jobs/operations/table.ts";
import type { JobFilter } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { at, daily, everySecond, HOUR, NOON, plainClass, spec } from "../jobs/machine.ts";
import type { Cluster } from "../planner/operating.ts";

export type WorstInput = {
  readonly name: string;
  /** A size that is cheap, and still shows a turn that grows with it. */
  readonly testedSize: number;
  /** Stores the jobs. `job-0` is the one that is asked for by its id. */
  fill(cluster: Cluster, size: number): void | Promise<void>;
  readonly select: Selection;
  readonly filter: JobFilter;
  readonly more?: readonly StateQuery[];
};

const PAYLOAD_BYTES = limits.payloadMaxBytes - 100;
const ONE_ATTEMPT = { retry: { ...plainClass.retry, maxAttempts: 1 } };
const of = (most: number, size: number): number => Math.max(2, Math.round(most * size));
const ids = (count: number, prefix = "job"): string[] => Array.from({ length: count }, (_, number) => `${prefix}-${number}`);
const after = (jobIds: readonly string[]): WhenSpec => ({ kind: "after", upstreams: jobIds.map((jobId) => ({ jobId, on: "success" })) });

/** The payload that is slowest to parse and to send to the main thread. */
const densePayload = Array.from({ length: Math.floor(PAYLOAD_BYTES / 3) }, () => ({}));
const longPayload = { text: "a".repeat(PAYLOAD_BYTES) };
const mostLabels = Object.fromEntries(ids(limits.labelsMax, "label").map((key) => [key, "v".repeat(limits.labelValueMaxChars)]));
/** Each word nearly matches at every place of a text that is all "a". */
const mostWords = [..."bcdefghijklmnopqrstuvwxyz0123456789!#$%&()*+,-./:;<=>?@[]^_{|}~"].map((last) => `aa${last}`).join(" ");

function add(cluster: Cluster, jobIds: readonly string[], specOf: (number: number) => JobSpec, perBatch = 1): void {
  for (let from = 0; from < jobIds.length; from += perBatch) {
    const writer = new BulkWriter();
    for (const [offset, jobId] of jobIds.slice(from, from + perBatch).entries()) writer.add(jobId, specOf(from + offset));
    cluster.change({ kind: "create_many", batch: writer.take() });
  }
}

function runEach({ machine }: Cluster, jobIds: readonly string[], outcome: "completed" | "failed", nextDueMs = 0): void {
  const session = machine.up("n");
  for (const jobId of jobIds) {
    machine.fire(jobId, nextDueMs, session);
    machine.result(machine.only(jobId), outcome, 0, "down");
  }
}

function withPayload(schedule: WhenSpec, payload: unknown, policies: Partial<ClassSpec> = {}): JobSpec {
  return spec(schedule, { hasPayload: true, ...policies }, { payload, labels: { kind: "worst" } } as Partial<JobSpec>);
}

const byLabel = { select: { labels: { kind: "worst" } }, filter: { label: { key: "kind", value: "worst" } } };
const byWords = (search: string): Pick<WorstInput, "select" | "filter"> => ({ select: { search }, filter: { search } });

/** Its next time is far behind many excluded days, each with the most times. */
function costlySeries(number: number): WhenSpec {
  const days = Array.from({ length: limits.rruleDatesMax }, (_, day) => new Date(NOON + (day + 1) * 24 * HOUR));
  const excluded = days.map((day) => day.toISOString().slice(0, 10).replaceAll("-", ""));
  const hours = Array.from({ length: 24 }, (_, hour) => hour);
  const rule = `RRULE:FREQ=WEEKLY;BYDAY=SU,MO,TU,WE,TH,FR,SA;BYHOUR=${hours.join()};BYMINUTE=0,15,30,45;BYSECOND=${number % 60}`;
  const lines = ["DTSTART:20260101T000000", rule, `EXDATE;VALUE=DATE:${excluded.join()}`];
  return { kind: "any", of: [{ kind: "rrule", lines, timezone: "Europe/Berlin", gap: "run_at_gap_end", overlap: "first" }] };
}

export const worstInputs: readonly WorstInput[] = [
  {
    name: "dense payloads",
    testedSize: 0.04,
    ...byLabel,
    fill(cluster, size) {
      const all = ids(of(300, size));
      add(cluster, all, (number) => withPayload(number % 3 === 0 ? daily : at(NOON), densePayload, ONE_ATTEMPT));
      for (const [third, outcome] of [
        [1, "failed"],
        [2, "completed"],
      ] as const) {
        runEach(
          cluster,
          all.filter((_, number) => number % 3 === third),
          outcome,
        );
      }
    },
  },
  {
    name: "the most labels",
    testedSize: 0.1,
    select: { labels: Object.fromEntries(Object.entries(mostLabels).slice(-limits.operationLabelsMax)) },
    filter: { label: { key: "label-31", value: undefined }, moreLabels: [{ key: "label-30", value: mostLabels["label-30"] }] },
    fill: (cluster, size) => add(cluster, ids(of(5_000, size)), () => spec(daily, {}, { labels: mostLabels }), 16),
  },
  {
    name: "many words that nearly match",
    testedSize: 0.02,
    ...byWords(mostWords),
    async fill(cluster, size) {
      const command = `${"a".repeat(PAYLOAD_BYTES - mostWords.length - 1)} ${mostWords}`;
      add(cluster, ids(4), () => withPayload(daily, { command }));
      // A job's page matches it with each of these.
      for (let left = of(limits.operationsKeptMax / 2, size); left > 0; left--) {
        await cluster.finish(cluster.begin({ action: "pause", select: { search: mostWords, prefix: "job-0" } }));
        await cluster.finish(cluster.begin({ action: "resume", select: { search: mostWords, prefix: "job-0" } }));
      }
    },
  },
  {
    name: "combining marks out of order",
    testedSize: 0.1,
    ...byWords("é"),
    fill: (cluster, size) =>
      add(cluster, ids(2), () => withPayload(daily, { command: `é${"\u0591\u05b0".repeat(of(PAYLOAD_BYTES / 4 - 1, size))}` })),
  },
  {
    name: "a queue for each job",
    testedSize: 0.02,
    select: { queue: "queue-1" },
    filter: { jobType: "noop", namespaces: ["default"] },
    fill(cluster, size) {
      const all = ids(of(limits.classesWithKeysMax - 1_000, size));
      add(cluster, all, (number) => spec(number % 2 === 0 ? daily : at(NOON), { queue: `queue-${number}`, ...ONE_ATTEMPT }), 512);
    },
  },
  {
    name: "finished jobs in a queue each",
    testedSize: 0.01,
    select: { queue: "queue-1" },
    filter: { jobType: "noop", namespaces: ["default"] },
    fill(cluster, size) {
      const all = ids(of(limits.classesWithKeysMax - 1_000, size));
      add(cluster, all, (number) => spec(at(NOON), { queue: `queue-${number}`, ...ONE_ATTEMPT }), 512);
      runEach(cluster, all.slice(0, all.length / 8), "failed");
      runEach(cluster, all.slice(all.length / 8), "completed");
      cluster.machine.clockMs += 60_000;
      cluster.machine.entry([]);
    },
  },
  {
    name: "large jobs around one",
    testedSize: 0.25,
    ...byLabel,
    fill(cluster, size) {
      const upstreams = ids(of(limits.upstreamsMax, size), "before");
      add(cluster, upstreams, () => withPayload(daily, longPayload));
      add(cluster, ["job-0"], () => withPayload(after(upstreams), longPayload));
      add(cluster, ids(of(limits.graphNodesMax, size), "behind"), () => withPayload(after(["job-0"]), longPayload));
    },
  },
  {
    name: "the most dependencies",
    testedSize: 0.1,
    ...byLabel,
    fill(cluster, size) {
      const upstreams = ids(of(500, Math.sqrt(size)));
      add(cluster, upstreams, () => withPayload(daily, 1));
      add(cluster, ids(upstreams.length, "behind"), () => withPayload(after(upstreams), 1));
    },
  },
  {
    name: "costly series",
    testedSize: 0.01,
    ...byLabel,
    more: [{ kind: "due_times", jobId: "job-0", fromMs: NOON - 300 * 24 * HOUR, toMs: NOON, isAll: true }],
    fill: (cluster, size) => add(cluster, ids(of(200, size)), (number) => withPayload(costlySeries(number), 1)),
  },
  {
    name: "jobs that are far behind",
    testedSize: 0.2,
    ...byLabel,
    fill(cluster, size) {
      const misfire = { policy: "fire_all", withinMs: 60_000, max: 1_000 } as const;
      add(cluster, ids(of(200, size)), () => withPayload(everySecond, 1, { misfire }), 50);
      cluster.machine.clockMs += HOUR;
    },
  },
];
