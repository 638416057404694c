// Checks that the chain, the concurrency key and the alert behaved correctly during a chaos run. The evidence is the executions read from
// the cluster at the end, and the requests that the mock server recorded.
// An attempt may repeat, arrive late or outlive its node, so the checks never compare clocks or count attempts. Instead, they order events
// by execution numbers, fencing tokens and the mock's step counter.

import type { Execution } from "../../src/client/index.ts";
import { limits } from "../../src/limits.ts";
import { grouped, type Finding } from "./judge.ts";
import type { Message, Visit } from "./targets.ts";

export const diamond = { first: "extract", branches: ["left", "right"], join: "report" } as const;
/** The max_concurrent of each job. They all share one concurrency key. */
export const keyLimits: Readonly<Record<string, number>> = { "wide-0": 3, "wide-1": 3, "wide-2": 3, "wide-3": 3, pair: 2, alone: 1 };
export const ALERT = "alert";

export type FeatureEvidence = {
  /** Every job's executions, read once the cluster is idle. Executions of the branch and join jobs include `upstream`. */
  readonly executions: readonly Execution[];
  readonly visits: readonly Visit[];
  readonly messages: readonly Message[];
  readonly turnedAway: number;
};

/**
 * An execution in the diamond-shaped chain. One execution can handle several runs of the chain's first job. Those runs are numbered from
 * `after` + 1 through `to`.
 */
type Run = {
  readonly execution: Execution;
  readonly id: string;
  readonly number: number;
  readonly named: readonly string[];
  readonly after: number;
  readonly to: number;
};

export function judgeFeatures(evidence: FeatureEvidence): Finding[] {
  return [...judgeChain(evidence), ...judgeKey(evidence), ...judgeAlert(evidence)];
}

/** Summarizes what the chaos run exercised, for its report. */
export function featureSummary({ executions, visits, messages, turnedAway }: FeatureEvidence): string[] {
  const joins = runsOf(executions, diamond.join);
  const starts = Object.keys(keyLimits).map((id) => `${id} ${visits.filter(({ jobId }) => jobId === id).length}`);
  const counted = countedIn(messages);
  return [
    `chain: ${runsOf(executions, diamond.first).length} runs of the first job, ${joins.length} of the join`,
    `starts with one key: ${starts.join(", ")}`,
    `alert: ${failuresIn(executions).length} failures in ${messages.length} messages, ${counted} only counted, ${turnedAway} turned away`,
  ];
}

function numberOf(id: string | undefined): number {
  return id === undefined ? 0 : Number.parseInt(id.slice(id.indexOf("-") + 1), 36);
}

function finding(kind: Finding["kind"], { scheduled_at: at, job_id: jobId, execution_id: id }: Execution, what: string): Finding {
  return { kind, atMs: Date.parse(at), text: `${jobId} (${id}) ${what}` };
}

function isCompleted({ execution }: Run): boolean {
  return execution.status === "completed";
}

/**
 * Returns a job's runs, oldest first. Each run covers one or more runs of the root job. For a branch job, we get those from `upstream`
 * instead of `for_run`.
 */
function runsOf(executions: readonly Execution[], jobId: string): Run[] {
  const own = executions.flatMap((execution) => {
    const { job_id: of, execution_id: id } = execution;
    return of === jobId && id !== null ? [{ execution, id, number: numberOf(id) }] : [];
  });
  const runs: Run[] = [];
  for (const run of own.toSorted((one, other) => one.number - other.number)) {
    const { upstream = [], for_run: forRun } = run.execution;
    const named = upstream.map((each) => each.execution_id ?? "");
    const to = numberOf(jobId === diamond.join ? forRun : named[0]);
    runs.push({ ...run, named, after: runs.at(-1)?.to ?? 0, to });
  }
  return runs;
}

export function judgeChain({ executions, visits }: FeatureEvidence): Finding[] {
  const firsts = runsOf(executions, diamond.first).filter(isCompleted);
  const branches = diamond.branches.map((id) => runsOf(executions, id));
  const joins = runsOf(executions, diamond.join);
  const visitsOf = grouped(visits, ({ executionId }) => executionId);
  return [
    ...branches.flatMap((runs, at) => judgeBranch(diamond.branches[at] as string, runs, firsts)),
    ...joins.flatMap((join, at) => judgeJoin(join, joins[at - 1], branches)),
    ...judgeLastJoin(joins, branches),
    ...[...branches, joins].flat().flatMap((run) => judgeVisits(run, visitsOf.get(run.id) ?? [])),
  ];
}

function judgeBranch(jobId: string, runs: readonly Run[], firsts: readonly Run[]): Finding[] {
  const completed = new Set(firsts.map(({ id }) => id));
  const findings = runs.flatMap(({ execution, named: [followed = ""], after, to }): Finding[] => {
    if (!completed.has(followed))
      return [finding("wrong", execution, `followed "${followed}", which is no completed run of the first job`)];
    if (execution.for_run !== followed) return [finding("wrong", execution, `followed ${followed}, not ${execution.for_run}`)];
    return to > after ? [] : [finding(to === after ? "doubled" : "wrong", execution, `ran for ${followed}, which is not its next run`)];
  });
  const newest = firsts.at(-1);
  const isBehind = newest !== undefined && (runs.at(-1)?.to ?? 0) < newest.number;
  return isBehind ? [...findings, finding("lost", newest.execution, `completed, but ${jobId} never followed it`)] : findings;
}

function judgeJoin(join: Run, before: Run | undefined, branches: readonly (readonly Run[])[]): Finding[] {
  const { execution, named, to } = join;
  const ends = branches.flatMap((runs, at) => runs.find((run) => run.id === named[at] && isCompleted(run)) ?? []);
  if (ends.length < branches.length) return [finding("wrong", execution, `names ${named.join(", ")}, not a completed run of each branch`)];
  if (to <= join.after)
    return [finding("doubled", execution, `is for ${execution.for_run}, but ${before?.id} was for that or a newer run`)];
  const isInStep = to === Math.min(...ends.map((end) => end.to)) && ends.every((end, at) => countsFor(end, join, branches[at] ?? []));
  if (isInStep) return [];
  const followed = ends.map((end) => end.named[0]).join(", ");
  return [finding("wrong", execution, `is for ${execution.for_run}, but its branches followed ${followed}`)];
}

/**
 * Whether `end`, a run of one branch, can count as an input of the run `join`. A join job remembers only the latest runs of each branch. If
 * a branch gets far ahead, the join forgets some of that branch's runs. It then uses the oldest run that it still remembers
 * (docs/chains.md).
 */
function countsFor(end: Run, join: Run, branch: readonly Run[]): boolean {
  if (end.after < join.to) return true;
  const ahead = branch.filter((run) => run.number >= end.number && run.number < join.number && isCompleted(run));
  return ahead.length >= limits.endsPerDependencyMax;
}

/**
 * Checks that the join has caught up. Among the runs of the chain's first job, take the newest one that both branches have processed. The
 * join must have run for it.
 * If a branch skips some upstream runs, its next run normally counts as processing them too.
 */
function judgeLastJoin(joins: readonly Run[], branches: readonly (readonly Run[])[]): Finding[] {
  const spans = branches.map((runs) => runs.filter(isCompleted));
  const isCommon = ({ to }: Run): boolean => spans.every((runs) => runs.some((run) => run.after < to && to <= run.to));
  const newest = spans
    .flat()
    .toSorted((one, other) => other.to - one.to)
    .find(isCommon);
  const last = joins.at(-1);
  if (newest === undefined || (last !== undefined && last.to >= newest.to && isCompleted(last))) return [];
  const what = last === undefined ? "never ran" : `last ran for ${last.execution.for_run} (${last.execution.status})`;
  return [finding("lost", newest.execution, `and the other branch completed ${newest.named[0]}, but the join ${what}`)];
}

/** Checks a run's requests. A node whose history lags may omit an id from Pawl-Upstream, but must never send a wrong id. */
function judgeVisits(run: Run, visits: readonly Visit[]): Finding[] {
  if (isCompleted(run) && visits.length === 0) return [finding("lost", run.execution, "is completed, but its target saw nothing")];
  const odd = visits.find(({ upstream }) => upstream.join() !== run.named.filter((id) => upstream.includes(id)).join());
  return odd === undefined ? [] : [finding("wrong", run.execution, `sent ${odd.upstream.join(", ")}, but names ${run.named.join(", ")}`)];
}

/**
 * Checks the concurrency key's limits. Suppose that attempt A completed its execution. Then A held the key from when it started until after
 * the mock server responded. If attempt B started later (it has a newer token) and reached the mock before that response, A and B
 * overlapped. Attempts that didn't complete prove nothing, since they may have been abandoned.
 */
export function judgeKey({ executions, visits }: FeatureEvidence): Finding[] {
  const completed = executions.filter(({ job_id: id, status }) => Object.hasOwn(keyLimits, id) && status === "completed");
  const tokens = new Set(completed.map(({ fencing_token: token }) => token));
  const keyed = visits.filter(({ jobId }) => Object.hasOwn(keyLimits, jobId));
  const holders = keyed.filter(({ token }) => tokens.has(token));
  const crowded = keyed.flatMap(({ jobId, executionId, token, arrived, atMs }): Finding[] => {
    const concurrent = holders.filter((other) => other.answered > arrived && BigInt(other.token) < BigInt(token));
    const ids = concurrent.map((other) => other.executionId).join(", ");
    const limit = keyLimits[jobId] as number;
    const text = `${jobId} (${executionId}) has a limit of ${limit}, but started beside ${ids}`;
    return concurrent.length < limit ? [] : [{ kind: "wrong", atMs, text }];
  });
  const starved = Object.keys(keyLimits).filter((id) => !holders.some(({ jobId }) => jobId === id));
  return [...crowded, ...starved.map((id): Finding => ({ kind: "lost", atMs: 0, text: `${id} never ran` }))];
}

/** Returns the failures that the alert should report. The alert's own failures are excluded, because they are never reported. */
function failuresIn(executions: readonly Execution[]): Execution[] {
  return executions.filter(({ job_id: id, status }) => id !== ALERT && (status === "failed" || status === "unknown"));
}

/** Counts the events that the alert messages report without an execution id. Duplicate messages are ignored. */
function countedIn(messages: readonly Message[]): number {
  const counts = new Map(messages.map(({ id, named, more }) => [id, more + named.filter((each) => each === null).length]));
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}

/** Checks the alert's messages. A failure may be reported twice, because a node resends a message if it never sees the response. */
export function judgeAlert({ executions, messages }: FeatureEvidence): Finding[] {
  const failures = failuresIn(executions);
  const failed = new Set(failures.map(({ execution_id: id }) => id));
  const named = new Set(messages.flatMap((message) => message.named).filter((id) => id !== null));
  const invented = [...named].filter((id) => !failed.has(id));
  const findings = invented.map((id): Finding => ({ kind: "wrong", atMs: 0, text: `the alert named ${id}, which did not fail` }));
  const unnamed = failures.filter(({ execution_id: id }) => id === null || !named.has(id));
  const counted = countedIn(messages);
  if (unnamed.length <= counted) return findings;
  const text = `is one of ${unnamed.length} failures that no message named, and the messages counted only ${counted} more`;
  return [...findings, finding("lost", unnamed[0] as Execution, text)];
}
