// Owns: operations on many jobs: which one the filters of a list amount to, as a request, as a command and in words. Pure.

import type { Operation } from "./types.ts";
import { count, typeable } from "./words.ts";

/** What the list of jobs is filtered by; "" where it is not. */
export type Filters = {
  readonly search: string;
  readonly namespace: string;
  readonly status: string;
  readonly last: string;
  readonly type: string;
  readonly label: string;
  readonly queue: string;
  readonly due: string;
  readonly owner: string;
};
export type Selection = {
  readonly labels?: Readonly<Record<string, string>>;
  readonly prefix?: string;
  readonly search?: string;
  readonly namespace?: string;
  readonly status?: string;
  readonly queue?: string;
  readonly job_type?: string;
};
export type ManyAction = "pause" | "resume" | "cancel" | "trigger";

/** Undefined where an operation cannot select what the filters do: by the last run, the next one, the owner, or a label of any value. */
export function selectionOf({ search, namespace, status, last, type, label, queue, due, owner }: Filters): Selection | undefined {
  const [, name = "", value = ""] = /^([^=]+)=(.*)$/s.exec(label) ?? [];
  if (last !== "" || due !== "" || owner !== "" || (label !== "" && name === "")) return undefined;
  return {
    ...(label === "" ? {} : { labels: { [name]: value } }),
    ...(search === "" ? {} : { search }),
    ...(namespace === "" ? {} : { namespace }),
    ...(status === "" ? {} : { status }),
    ...(queue === "" ? {} : { queue }),
    ...(type === "" ? {} : { job_type: type }),
  };
}

export function requestOf(action: ManyAction, select: Selection, isDry = false): object {
  return { action, select, ...(Object.keys(select).length === 0 ? { all: true } : {}), ...(isDry ? { dry_run: true } : {}) };
}

export function manyCommand(action: ManyAction, select: Selection): string {
  const { labels = {}, prefix, search, namespace, status, queue, job_type: type } = select;
  const pairs = Object.entries(labels).flatMap(([name, value]) => ["--select", `${name}=${value}`]);
  const others = Object.entries({ prefix, search, namespace, status, queue, type });
  const options = [...pairs, ...others.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]))];
  return typeable(["pawl", "job", action === "cancel" ? "rm" : action, ...(options.length === 0 ? ["--all"] : options)]);
}

/** "jobs with team=a, in the queue etl"; "all jobs". */
export function selectionWords(select: Operation["select"]): string {
  const { labels, prefix, search, status, queue, job_type: type, namespace } = select as Selection;
  const pairs = Object.entries(labels ?? {}).map(([name, value]) => `${name}=${value}`);
  const parts = [
    ...(pairs.length === 0 ? [] : [`with ${pairs.join(" and ")}`]),
    ...(prefix === undefined ? [] : [`whose id begins with ${prefix}`]),
    ...(search === undefined ? [] : [`that contain "${search}"`]),
    ...(status === undefined ? [] : [`that are ${status}`]),
    ...(type === undefined ? [] : [`of the type ${type}`]),
    ...(queue === undefined ? [] : [`in the queue ${queue}`]),
    ...(namespace === undefined ? [] : [`in the namespace ${namespace}`]),
  ];
  return parts.length === 0 ? "all jobs" : `jobs ${parts.join(", ")}`;
}

const WORDS: Readonly<Record<Operation["action"], readonly [string, string, string]>> = {
  pause: ["Pause", "Pausing", "Paused"],
  resume: ["Resume", "Resuming", "Resumed"],
  cancel: ["Delete", "Deleting", "Deleted"],
  trigger: ["Run", "Starting", "Started"],
  redrive: ["Run again", "Starting again", "Started again"],
  backfill: ["Run", "Running", "Ran"],
};

/** "Pause", "Pausing". */
export function actionWords(action: Operation["action"]): readonly [string, string] {
  const [does, doing] = WORDS[action];
  return [does, doing];
}

/** What it is about, how far it is or what came of it, and what was refused and why. */
export function toldOf(operation: Operation): Readonly<Record<"state" | "text" | "far" | "refused", string>> {
  const { action, select, status, done, left, refused, refusals, reason, backfill } = operation;
  const [, doing, did] = WORDS[action];
  const whom = backfill === undefined ? selectionWords(select) : `past due times of ${backfill.job_id}`;
  const one = backfill === undefined ? "job" : "due time";
  const number = done === 0 ? `no ${one}` : count(done, one);
  const [first] = refusals;
  const why = first === undefined ? "" : `${refused === 1 ? ":" : ", the first:"} ${first.job_id}: ${first.message}`;
  const end = reason === null ? "" : `. It ended early: ${reason}`;
  const isGoing = status === "running";
  return {
    state: status === "done" ? (done === 0 && refused > 0 ? "failed" : "completed") : status,
    text: isGoing ? `${doing} ${whom}` : `${did} ${number}${end}`,
    far: isGoing ? `${done.toLocaleString("en")} done, ${left.toLocaleString("en")} left to look at` : whom.replace(/^jobs /, ""),
    refused: refused === 0 ? "" : `${refused.toLocaleString("en")} refused${why}`,
  };
}

const SHOWN_MS = 600_000;
const TOLD_MS = 86_400_000;

/** Those that go on; those that have just ended; and for a day those that did not do all they were asked for. */
export function worthTelling(operations: readonly Operation[], nowMs: number, hidden: ReadonlySet<string>): readonly Operation[] {
  return operations.filter((operation) => {
    const { dry_run: isDry, status, ended_at: end, refused, reason } = operation;
    if (isDry) return false;
    if (status === "running" || end === null) return true;
    const forMs = refused > 0 || reason !== null ? TOLD_MS : SHOWN_MS;
    return !hidden.has(nameOf(operation)) && nowMs - Date.parse(end) < forMs;
  });
}

/** Numbers begin anew in another cluster at the same address. */
export function nameOf({ operation_id: id, began_at: at }: Operation): string {
  return `${id}@${at}`;
}
