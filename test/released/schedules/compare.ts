// Lists the differences between two records of one program. It is pure.

import { brokenLimits } from "./limits.ts";
import { seconds } from "./print.ts";
import type { Program } from "./program.ts";
import { HEALTH_SAMPLE_MS, type Answer, type HealthSample, type PlayRecord, type Run } from "./record.ts";

/** In the order of a report, which puts likely causes before their effects. */
export const headings = {
  refused: "Refused",
  limit: "Limits broken",
  outcome: "Ended differently",
  later: "Started later",
  answer: "Answered differently",
  alert: "Alerts",
  health: "Health",
} as const;

export type Difference = {
  readonly kind: keyof typeof headings;
  /** The run, action, limit, alert event or health finding. */
  readonly subject: string;
  readonly text: string;
};

/** Pawl aims to start runs within a second, so no program can rely on less. */
const LATER_MS = 1_000;
/** The simulated leader looks for overdue runs once a minute, and messages are batched for ten seconds. */
const ALERT_LATER_MS = { overdue: 70_000, other: 11_000 };

export function compare(program: Program, release: PlayRecord, build: PlayRecord): Difference[] {
  const known = brokenLimits(program, release);
  const limits = [...brokenLimits(program, build)].filter((limit) => !known.has(limit));
  const byName = ({ runs }: PlayRecord): Record<string, Run> => Object.fromEntries(runs.map((run) => [run.name, run]));
  const found: Difference[] = [
    ...limits.map((limit): Difference => ({ kind: "limit", subject: limit, text: `the build breaks ${limit}` })),
    ...paired(release.answers, build.answers, compareAnswers),
    ...paired(byName(release), byName(build), (name, was, is) => compareRuns(program, name, was, is)),
    ...program.types.flatMap(({ name }) => compareTotals(name, release.runs, build.runs)),
    ...paired(release.alerts, build.alerts, compareAlerts),
    ...(release.health.length > 0 && build.health.length > 0 ? paired(spans(release.health), spans(build.health), compareHealth) : []),
  ];
  return Object.keys(headings).flatMap((kind) => found.filter((each) => each.kind === kind));
}

type Found = readonly [kind: Difference["kind"], text: string] | undefined;

function paired<T>(
  release: Readonly<Record<string, T>>,
  build: Readonly<Record<string, T>>,
  differ: (subject: string, was: T | undefined, is: T | undefined) => Found,
): Difference[] {
  return Object.keys({ ...release, ...build }).flatMap((subject) => {
    const found = differ(subject, release[subject], build[subject]);
    return found === undefined ? [] : { kind: found[0], subject, text: found[1] };
  });
}

const NO_ANSWER: Answer = { changed: 0, refusals: [] };

function answerText({ changed, refusals }: Answer): string {
  return `changes ${changed}${refusals.length === 0 ? "" : ` and refuses ${refusals.length} (${[...new Set(refusals)].join(", ")})`}`;
}

function compareAnswers(action: string, was = NO_ANSWER, is = NO_ANSWER): Found {
  if (answerText(was) === answerText(is)) return undefined;
  const isRefused = is.refusals.length > was.refusals.length || is.changed < was.changed;
  return [isRefused ? "refused" : "answer", `"${action}" ${answerText(is)}, but on the release it ${answerText(was)}`];
}

function endText(run: Run | undefined): string {
  if (run === undefined) return "skipped or never created";
  const { length } = run.attempts;
  return `${run.outcome ?? "unfinished"} after ${length} attempt${length === 1 ? "" : "s"}`;
}

function compareRuns(program: Program, name: string, was: Run | undefined, is: Run | undefined): Found {
  const ended: Found = ["outcome", `${name} is ${endText(is)}, but on the release it is ${endText(was)}`];
  if (was === undefined || is === undefined) return ended;
  // Needing fewer attempts to complete is only quicker, and so is ending a run that the release hadn't finished.
  const isQuicker = is.outcome === "completed" && was.outcome === "completed" && is.attempts.length < was.attempts.length;
  if (was.outcome !== undefined && is.outcome !== undefined && !isQuicker && endText(was) !== endText(is)) return ended;
  const retry = program.types.find((type) => type.name === was.job?.type)?.retry;
  for (const [at, { startMs }] of was.attempts.entries()) {
    const attempt = at === 0 ? name : `attempt ${at + 1} of ${name}`;
    const nowMs = is.attempts[at]?.startMs;
    if (nowMs === undefined && isQuicker) break;
    if (nowMs === undefined)
      return is.outcome === undefined ? ["later", `${attempt} never starts, instead of at ${seconds(startMs)}`] : ended;
    // The backoffs so far add up to less than twice the last one, and each can be drawn from either end of its range.
    const jitterMs = retry === undefined ? 0 : 2 * retry.jitter * retry.delayMs * (2 ** at - 1);
    if (nowMs - startMs > LATER_MS + jitterMs) return ["later", `${attempt} starts at ${seconds(nowMs)} instead of ${seconds(startMs)}`];
  }
  return was.outcome !== undefined && is.outcome === undefined ? ended : undefined;
}

/** Luck can decide which runs suffer, as with a broken worker. The totals of a type still show that more of them do. */
function compareTotals(type: string, release: readonly Run[], build: readonly Run[]): Difference[] {
  const [was = [], is = []] = [release, build].map((runs) => runs.filter(({ job }) => job?.type === type));
  const completed = (runs: readonly Run[]): number => runs.filter(({ outcome }) => outcome?.startsWith("completed")).length;
  const delaysMs = was.flatMap(({ name, attempts: [first] }) => {
    const startMs = is.find((run) => run.name === name)?.attempts[0]?.startMs;
    return first === undefined || startMs === undefined ? [] : startMs - first.startMs;
  });
  const meanMs = Math.round(delaysMs.reduce((sum, each) => sum + each, 0) / delaysMs.length);
  const subject = `all runs of ${type}`;
  const fewer: Difference = { kind: "outcome", subject, text: `${completed(is)} runs of ${type} complete instead of ${completed(was)}` };
  const later: Difference = { kind: "later", subject, text: `runs of ${type} start ${seconds(meanMs)} later on average` };
  return [...(completed(is) < completed(was) ? [fewer] : []), ...(meanMs > LATER_MS ? [later] : [])];
}

function compareAlerts(event: string, was: readonly number[] = [], is: readonly number[] = []): Found {
  if (was.length !== is.length) return ["alert", `alerts report ${is.length} "${event}" events instead of ${was.length}`];
  const laterMs = Math.max(...is.map((atMs, at) => atMs - (was[at] ?? atMs)));
  const allowedMs = event === "overdue" ? ALERT_LATER_MS.overdue : ALERT_LATER_MS.other;
  return laterMs > allowedMs ? ["alert", `alerts report "${event}" events up to ${seconds(laterMs)} later`] : undefined;
}

/** The times at which each finding was seen. */
function spans(samples: readonly HealthSample[]): Record<string, number[]> {
  const times: Record<string, number[]> = {};
  for (const { atMs, findings } of samples) for (const finding of findings) (times[finding] ??= []).push(atMs);
  return times;
}

function compareHealth(finding: string, was: readonly number[] = [], is: readonly number[] = []): Found {
  // A finding can begin or end one sample apart.
  const unmatched = (own: readonly number[], other: readonly number[]): number | undefined =>
    own.find((atMs) => !other.some((otherMs) => Math.abs(otherMs - atMs) <= HEALTH_SAMPLE_MS));
  const [newMs, goneMs] = [unmatched(is, was), unmatched(was, is)];
  if (newMs !== undefined) return ["health", `health shows "${finding}" at ${seconds(newMs)}, but on the release it doesn't`];
  return goneMs === undefined
    ? undefined
    : ["health", `health doesn't show "${finding}" at ${seconds(goneMs)}, but on the release it does`];
}
