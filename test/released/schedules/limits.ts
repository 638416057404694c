// Finds the limits of a program that a record breaks. Starting earlier is harmless only within them.

import { itemsOf, typeOf, type Action, type JobType, type Program, type Rate } from "./program.ts";
import type { Attempt, PlayRecord, Run } from "./record.ts";

type Start = Attempt & NonNullable<Run["job"]> & { readonly settings: JobType };
/** The limit's name, and whether the record kept it. */
type Check = readonly [limit: string, isKept: boolean];

/** A limit isn't broken by the rounding of a time. */
const ROUNDING_MS = 2;

export function brokenLimits(program: Program, { runs }: PlayRecord): Set<string> {
  const starts = runs
    .flatMap(({ job, attempts }) =>
      job === undefined ? [] : attempts.map((each) => ({ ...each, ...job, settings: typeOf(program, job.type) })),
    )
    .toSorted((a, b) => a.startMs - b.startMs);
  const checks = [
    ...keyChecks(starts),
    ...program.actions.flatMap((action) => actionChecks(program, action, starts)),
    ...runs.flatMap((run) => runChecks(program, run)),
  ];
  return new Set(checks.filter(([, isKept]) => !isKept).map(([limit]) => limit));
}

function keepsConcurrency(starts: readonly Start[], most: number): boolean {
  const runningAt = (atMs: number): number => starts.filter(({ startMs, endMs = startMs }) => startMs <= atMs && atMs < endMs).length;
  // An attempt that takes no time needs a place too, beside those that began before it.
  const before = (atMs: number): number => starts.filter(({ startMs, endMs = startMs }) => startMs < atMs && atMs < endMs).length;
  return starts.every(({ startMs }) => runningAt(startMs) <= most && before(startMs) < most);
}

/** No span of one period holds more starts than the count and the burst. */
function keepsRate(starts: readonly Start[], { count, perMs, burst }: Rate): boolean {
  return starts.every(({ startMs }, at) => (starts[at + count + burst]?.startMs ?? Infinity) - startMs >= perMs - ROUNDING_MS);
}

function keyChecks(starts: readonly Start[]): Check[] {
  const keyed = starts.filter(({ key }) => key !== undefined);
  return [...Map.groupBy(keyed, ({ key }) => key)].flatMap(([key, all]) =>
    [...new Set(all.map(({ settings }) => settings))].flatMap(({ name, maxConcurrent, rate }): Check[] => {
      const asStrict = all.filter(({ settings }) => settings.maxConcurrent <= maxConcurrent);
      const sharing = all.filter(({ settings }) => settings.rate?.count === rate?.count && settings.rate?.perMs === rate?.perMs);
      const burst = Math.max(...sharing.map(({ settings }) => settings.rate?.burst ?? 0));
      return [
        [`the concurrency limit of ${name} under the key ${key}`, keepsConcurrency(asStrict, maxConcurrent)],
        [`the rate of ${name} under the key ${key}`, rate === undefined || keepsRate(sharing, { ...rate, burst })],
      ];
    }),
  );
}

function actionChecks({ actions }: Program, action: Action, starts: readonly Start[]): Check[] {
  if (action.kind === "start worker") {
    const own = starts.filter(({ worker }) => worker === action.name);
    return [[`the slots of the worker ${action.name}`, keepsConcurrency(own, action.slots)]];
  }
  if (action.kind === "schedule") {
    const own = starts.filter(({ name }) => name === action.name);
    return [[`the overlap policy of ${action.name}`, action.overlap === "allow" || keepsConcurrency(own, 1)]];
  }
  if (action.kind !== "limit queue" && action.kind !== "pause queue") return [];
  const own = starts.filter(({ settings, startMs }) => settings.queue === action.queue && startMs >= action.atMs);
  if (action.kind === "limit queue") {
    return [
      [`the concurrency limit of the queue ${action.queue}`, keepsConcurrency(own, action.maxConcurrent ?? Infinity)],
      [`the rate of the queue ${action.queue}`, action.rate === undefined || keepsRate(own, action.rate)],
    ];
  }
  const untilMs = actions.find((each) => each.kind === "resume queue" && each.queue === action.queue)?.atMs ?? Infinity;
  return [[`the pause of the queue ${action.queue}`, !own.some(({ startMs }) => startMs > action.atMs && startMs < untilMs)]];
}

/** Whether an attempt can follow another without a backoff, because the run is woken, handed back or lost. */
function skipsBackoffs(action: Action): boolean {
  if (action.kind === "start worker") return action.stopsAfterMs !== undefined;
  if (action.kind === "enqueue") return action.crashAfterMs !== undefined;
  return action.kind === "wake retries" || action.kind === "stop all nodes";
}

function runChecks(program: Program, { name, job, dueMs, attempts }: Run): Check[] {
  if (job === undefined) return [];
  const enqueue = program.actions.find((each) => each.kind === "enqueue" && itemsOf(each).some((item) => item.name === name));
  const earliestMs = enqueue?.kind === "enqueue" ? enqueue.atMs + (enqueue.inMs ?? 0) : dueMs;
  const { delayMs, jitter } = typeOf(program, job.type).retry;
  const hasBackedOff = attempts.slice(1).every(({ startMs }, at) => {
    return startMs >= (attempts[at]?.endMs ?? -Infinity) + delayMs * 2 ** at * (1 - jitter) - ROUNDING_MS;
  });
  return [
    [`the due time of ${name}`, attempts.every(({ startMs }) => startMs >= earliestMs - ROUNDING_MS)],
    [`the backoff of ${name}`, hasBackedOff || program.actions.some(skipsBackoffs)],
  ];
}
