// The command palette's search, which covers jobs, runs, nodes, queues and pages. Results that arrive late are added at the end of the
// list, so that items don't move under the pointer.

import { actionsOf, cancelRun, nodeActions, queueActions, updateQueueAction, type Action } from "../actions/actions.ts";
import { fetchApi, Problem } from "./api.ts";
import { fetchJobPages, type JobResults } from "../jobs/search.ts";
import { isOpen, lastRun, type LastRun } from "../jobs/last-run.ts";
import { nowMs } from "./live-stats.ts";
import { runWith, skipRun } from "../actions/trigger-skip.ts";
import { to } from "./router.ts";
import type { Execution, ListedJob, Queue, WorkerNode } from "./types.ts";

export type Destination = { readonly name: string; readonly address: string };
export type Hit = Destination & {
  readonly kind: "Job" | "Run" | "Node" | "Queue" | "Page" | "List";
  readonly detail?: string;
  readonly state?: LastRun;
  readonly namespace?: string;
  /** The actions offered for this result. Each action is called with the result's `name` as the id of its target. */
  readonly actions?: readonly Action[];
};

const JOBS_MAX = 20;
const OTHERS_MAX = 12;
const JOB_ID = /^[\w.:@-]+$/;
const RUN_ID = /^[a-z0-9]{1,16}-[a-z0-9]{1,11}$/;

function jobHit(job: ListedJob): Hit {
  const { job_id: name, namespace, description } = job;
  const standard = actionsOf(job);
  const canSkip = job.next_run !== null && job.skips === undefined;
  const oneRun = standard.length === 0 ? [] : [runWith(job) ?? [], canSkip ? skipRun() : []].flat();
  const detail = [namespace === "default" ? "" : namespace, description].filter(Boolean).join(" · ");
  const actions = standard.toSpliced(2, 0, ...oneRun);
  return { kind: "Job", name, address: to(["jobs", name]), detail, state: lastRun(job), namespace, actions };
}

function runHit(name: string, run: Execution): Hit {
  const actions = isOpen(run) ? [cancelRun(run, nowMs.peek())] : [];
  const { job_id: detail, status: state } = run;
  return { kind: "Run", name, address: to(["executions", name]), detail, state: { state }, actions };
}

/** Returns undefined if the resource doesn't exist or the user can't see it. */
async function fetchOptional<T>(path: string, signal: AbortSignal): Promise<T | undefined> {
  try {
    return (await fetchApi<T>(path, { signal })).body;
  } catch (error) {
    if (error instanceof Problem && [400, 403, 404, 422].includes(error.status)) return undefined;
    throw error;
  }
}

export async function nodesAndQueues(signal: AbortSignal): Promise<readonly Hit[]> {
  const [nodes = [], queues = []] = await Promise.all([
    fetchOptional<WorkerNode[]>("/nodes", signal),
    fetchOptional<Queue[]>("/queues", signal),
  ]);
  return [
    ...nodes.map(({ node_id: name, kind, tags, draining }): Hit => {
      const actions = [draining === null ? nodeActions.drain : nodeActions.resume];
      return { kind: "Node", name, address: to(["nodes", name]), detail: [kind, ...tags].join(" · "), actions };
    }),
    ...queues.map((queue): Hit => {
      const actions = [queue.paused === null ? queueActions.pause : queueActions.resume, updateQueueAction(queue)];
      return { kind: "Queue", name: queue.name, address: to(["jobs"], { queue: queue.name }), actions };
    }),
  ];
}

/** 0 for an exact match, 1 for a prefix, 2 for a substring, and 3 otherwise. */
function rankOf({ name }: Hit, text: string): number {
  const at = name.toLowerCase().indexOf(text.toLowerCase());
  return at < 0 ? 3 : at > 0 ? 2 : name.length > text.length ? 1 : 0;
}

function ranked(hits: readonly Hit[], text: string): readonly Hit[] {
  return hits.toSorted((a, b) => rankOf(a, text) - rankOf(b, text));
}

export function matching(hits: readonly Hit[], text: string): readonly Hit[] {
  return hits.filter(({ kind, name, detail = "", address }) => {
    // Pages also match by path, so "executions" finds Runs and "people" finds Users.
    return `${name}\n${kind === "Page" ? address.slice(1) : detail}`.toLowerCase().includes(text.toLowerCase());
  });
}

export type Lookup = {
  readonly text: string;
  readonly others: Promise<readonly Hit[]>;
  readonly signal: AbortSignal;
  /** Receives the results so far. `isDone` marks the last call. */
  readonly tell: (hits: readonly Hit[], isDone: boolean) => void;
};

export async function lookUp({ text, others, signal, tell }: Lookup): Promise<void> {
  // The server's search doesn't put the best match first, so use a separate request to look for a job with exactly this id.
  const [exact = [], run, named] = await Promise.all([
    JOB_ID.test(text) ? fetchOptional<ListedJob[]>(`/jobs?job_ids=${encodeURIComponent(text)}&recent=1`, signal) : undefined,
    RUN_ID.test(text) ? fetchOptional<Execution>(`/executions/${text}`, signal) : undefined,
    others,
  ]);
  const first = [...exact.map(jobHit), ...(run === undefined ? [] : [runHit(text, run)])];
  let hits = [...first, ...ranked(matching(named, text), text).slice(0, OTHERS_MAX)];
  if (hits.length > 0) tell(hits, false);
  const add = ({ jobs }: JobResults): void => {
    const fresh = jobs
      .slice(0, JOBS_MAX)
      .map(jobHit)
      .filter(({ address }) => !hits.some((hit) => hit.address === address));
    hits = [...hits, ...ranked(fresh, text)];
    tell(hits, false);
  };
  const query = new URLSearchParams({ search: text, limit: String(JOBS_MAX), recent: "1" });
  const found = await fetchJobPages({ query, most: JOBS_MAX, signal, tell: add }).catch((error: unknown): JobResults => {
    if (error instanceof Problem && error.status === 403) return { jobs: [], next: undefined };
    throw error;
  });
  add(found);
  const all: Hit = { kind: "List", name: `All jobs that contain "${text}"`, address: to(["jobs"], { q: text }) };
  tell(found.jobs.length > 1 || found.next !== undefined ? [...hits, all] : hits, true);
}
