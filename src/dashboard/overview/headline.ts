// Words the headline of the overview and the wall, and counts the navigation's badges. The inputs are the node's live statistics and types.

import { joinWithAnd } from "../../base/values.ts";
import type { JobTypeSummary } from "../../client/types.ts";
import type { Live } from "../app/types.ts";
import { to } from "../app/url.ts";
import { count } from "../../descriptions/humanize.ts";
import { ELECTING, isLate, isMajority, problemSentence } from "./health.ts";
import { typeName } from "../jobs/type-rows.ts";

export type Sentence = {
  readonly text: string;
  readonly address?: string | undefined;
  readonly isAlarm?: boolean;
  readonly isWarning?: boolean;
};
type Types = readonly Pick<JobTypeSummary, "job_type" | "retrying" | "last_retry">[];

const ERROR_CHARS = 60;

/** With any of these problems, no job can be said to run on time. */
const STOPPING: ReadonlySet<string> = new Set(["no_majority", "disk_stalled", "clock_unconfirmed", "clocks_disagree", "time_ahead"]);

const CONDITIONS = [
  ["paused", "is paused", "are paused", to(["jobs"], { status: "paused" })],
  ["queue_paused", "is in a paused queue", "are in a paused queue", to(["queues"])],
  ["overdue", "is waiting to start", "are waiting to start", to(["queues"])],
  ["without_node", "has no node for its next run", "have no node for their next run", to(["cluster"])],
  ["blocked", "is blocked upstream", "are blocked upstream", undefined],
  ["never_due", "is only due on days off", "are only due on days off", undefined],
] as const;

const alarm = (text: string, page = "cluster"): Sentence => ({ text, address: to([page]), isAlarm: true });

export function badgesOf(now: Live | undefined): { readonly failures: number; readonly cluster: number } {
  // A child's failure is its parent's to handle. If the parent doesn't, it fails too, and is counted.
  const failures = Math.max(0, (now?.dead_letters ?? 0) - (now?.dead_children ?? 0));
  return { failures, cluster: now?.health?.problem_count ?? 0 };
}

export function needsYou(failures: number): Sentence {
  return failures === 0 ? { text: "No job needs you" } : alarm(`${count(failures, "job needs", "jobs need")} you`, "failures");
}

/** Returns at least one sentence: first the cluster's problems, then the jobs that need attention, then the other jobs. */
export function headlineOf(now: Live, types: Types = []): readonly Sentence[] {
  if (now.leader_id === ELECTING) return [{ text: "A new leader is being elected" }, { text: "No runs start until then" }];
  if (now.leader_id === null) {
    return [alarm(`The cluster has no ${isMajority(now.members) ? "leader" : "majority"}`), { text: "No runs can start until it has one" }];
  }
  const { failures } = badgesOf(now);
  const sentences = clusterSentences(now);
  if (failures > 0) sentences.push(needsYou(failures));
  if (now.no_node) sentences.push(alarm(`No node can run ${count(now.no_node.count, "due job")}`));
  const counts = now.jobs_by_condition;
  const retrying = counts?.retrying ?? now.retrying;
  if (retrying > 0) sentences.push(retryingSentence(retrying, counts?.retrying === undefined ? "run" : "job", types));
  if (counts === undefined) return failures + retrying > 0 ? sentences : [...sentences, needsYou(0)];
  const held = CONDITIONS.filter(([condition]) => counts[condition] > 0);
  let hasNoun = failures + retrying > 0;
  const say = (jobs: number, one: string, many: string, address?: string): void => {
    sentences.push({ text: hasNoun ? count(jobs, one, many) : count(jobs, `job ${one}`, `jobs ${many}`), address });
    hasNoun = true;
  };
  const canRun = !now.paused && !now.health?.problems.some(({ code }) => STOPPING.has(code));
  if (canRun && isLate(now)) sentences.push({ text: "Runs are starting late", address: to(["queues"]) });
  else if (canRun && counts.on_time > 0) {
    if (sentences.length + held.length === 0) sentences.push({ text: "All is well" });
    say(counts.on_time, "runs on time", "run on time");
  }
  for (const [condition, one, many, address] of held) say(counts[condition], one, many, address);
  return sentences.length > 0 ? sentences : [{ text: "Nothing is scheduled" }];
}

/** If they all have one type, this names it, and the latest error. */
function retryingSentence(number: number, noun: string, types: Types): Sentence {
  const [first, ...others] = types.filter(({ retrying }) => retrying > 0);
  const only = others.length === 0 ? first : undefined;
  const what = only === undefined ? noun : `${typeName(only.job_type)} ${noun}`;
  const error = Array.from((only?.last_retry?.error?.trim().split("\n")[0] ?? "").replace(/\.$/, ""));
  const why = error.length === 0 ? "" : `: ${error.slice(0, ERROR_CHARS).join("")}${error.length > ERROR_CHARS ? "…" : ""}`;
  const text = `${count(number, `${what} is`, `${what}s are`)} retrying${why}`;
  return { text, address: to(["jobs"], { status: "retrying" }), isWarning: true };
}

/** Names unreachable members, a pause and the worst other problem, so that none of them can hide another. */
function clusterSentences(now: Live): Sentence[] {
  const problems = now.health?.problems ?? [];
  const down = problems.flatMap(({ code, node_id: id }) => (code === "member_unreachable" ? (id ?? []) : []));
  // Just after an election, the health check may still report that there is no majority.
  const isElection = isMajority(now.members) && problems.some(({ code }) => code === "no_majority");
  const worded = ["member_unreachable", "paused", now.no_node && "no_node", isElection && "no_majority"];
  const [worst, ...others] = problems.filter(({ code }) => !worded.includes(code));
  const texts = [
    down.length > 0 && `${joinWithAnd(down)} ${down.length === 1 ? "is" : "are"} unreachable`,
    isElection && "The leader is changing",
    now.paused && "The cluster is paused",
    worst &&
      problemSentence(worst)
        .replace(/: its worker.* lacks (?=the grant)/, " for ")
        .replace(/(?: \(|: |, so |, and ).*/, ""),
    others.length > 0 && `The cluster has ${badgesOf(now).cluster} problems in all`,
  ];
  return texts.flatMap((text) => (text ? alarm(text) : []));
}
