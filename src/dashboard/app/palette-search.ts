// The command palette's search, which covers jobs, runs, nodes, queues, pages and commands. Results that arrive late are added at the end
// of the list, so that items don't move under the pointer.

import { cancelRun, clusterActions, nodeActions, queueActions, updateQueueAction, type Action } from "../actions/actions.ts";
import { askPages, fetchApi, Problem } from "./api.ts";
import { PAGES_MAX } from "../jobs/search.ts";
import { isOpen, lastRun, type LastRun } from "../jobs/last-run.ts";
import { leaderStatus, nowMs } from "./live-stats.ts";
import { skipRun } from "../actions/trigger-skip.ts";
import { to } from "./router.ts";
import type { Execution, ListedJob, Queue, WorkerNode } from "./types.ts";
import { disabledReason, notice, start } from "../actions/run-action.ts";
import { theme, zoneChoice } from "./preferences.ts";
import { me } from "./session.ts";
import { actionsOf, triggerAction } from "../actions/offered-actions.ts";
import { nameOf } from "./job-names.ts";

export type Destination = { readonly name: string; readonly address: string };
export type Hit = Destination & {
  readonly kind: "Job" | "Run" | "Node" | "Queue" | "Page" | "List" | "Action";
  /** Set for a command. Its `address` then only identifies it. */
  readonly run?: () => void;
  /** What a command acts on. Its name alone finds the target, not the command. */
  readonly target?: string;
  /** The id of a job, whose `name` may differ. */
  readonly id?: string;
  readonly detail?: string;
  readonly state?: LastRun;
  readonly namespace?: string;
  /** The actions offered for this result. Their target is the result's `id`, or else its `name`. */
  readonly actions?: readonly Action[];
};

const JOBS_MAX = 20;
const OTHERS_MAX = 12;
const JOB_ID = /^[\w.:@-]+$/;
const RUN_ID = /^[a-z0-9]{1,16}-[a-z0-9]{1,11}$/;

function jobHit(job: ListedJob): Hit {
  const { job_id: id, namespace, description } = job;
  const standard = actionsOf(job);
  const canSkip = job.next_run !== null && job.skips === undefined;
  const oneRun = standard.length === 0 ? [] : [job.inputs === undefined ? [] : triggerAction(job, {}), canSkip ? skipRun() : []].flat();
  const detail = [namespace === "default" ? "" : namespace, description].filter(Boolean).join(" · ");
  const actions = standard.toSpliced(2, 0, ...oneRun);
  return { kind: "Job", id, name: nameOf(job), address: to(["jobs", id]), detail, state: lastRun(job), namespace, actions };
}

function runHit(name: string, run: Execution): Hit {
  const actions = isOpen(run) ? [cancelRun(run, nowMs.peek())] : [];
  return { kind: "Run", name, address: to(["executions", name]), detail: nameOf(run), state: { state: run.detail ?? run.status }, actions };
}

const command = (name: string, run: () => void): Hit => ({ kind: "Action", name, address: `#${name}`, run });

/** Always asks first, because Enter may have been pressed before the results arrived. */
function actionCommand(name: string, action: Action, id: string): Hit {
  return command(name, () => {
    const why = disabledReason(action);
    if (why === undefined) start({ asks: [], ...action }, [id]);
    else notice.value = { text: `${name}: ${why}.` };
  });
}

export function generalCommands(): readonly Hit[] {
  const cluster = me.value?.cluster.name ?? "";
  return [
    leaderStatus.value?.paused
      ? actionCommand("Resume everything in the cluster", { ...clusterActions.resume, title: "Resume everything in" }, cluster)
      : actionCommand("Pause everything in the cluster", clusterActions.pause, cluster),
    ...(["dark", "light", "system"] as const).map((name) => ({
      ...command(`Use the ${name} theme`, () => (theme.value = name)),
      detail: `${name} mode`,
    })),
    ...(["UTC", "local"] as const).map((name) => command(`Use the ${name} time zone`, () => (zoneChoice.value = name))),
  ];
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
  const hits = [
    ...nodes.map(({ node_id: name, kind, tags, draining }): Hit => {
      const actions = [draining === null ? nodeActions.drain : nodeActions.resume];
      return { kind: "Node", name, address: to(["nodes", name]), detail: [kind, ...tags].join(" · "), actions };
    }),
    ...queues.map((queue): Hit => {
      const actions = [queue.paused === null ? queueActions.pause : queueActions.resume, updateQueueAction(queue)];
      return { kind: "Queue", name: queue.name, address: to(["jobs"], { queue: queue.name }), actions };
    }),
  ];
  const commands = hits.flatMap(({ kind, name, actions = [] }) =>
    actions.map((action) => ({
      ...actionCommand(`${action.label} ${kind.toLowerCase()} ${name}`, action, name),
      target: `${kind} ${name}`,
    })),
  );
  return [...hits, ...commands];
}

const wordsOf = (text: string): string[] => text.toLowerCase().split(/[\s._:-]+/);

/** 0 for the same words in any order, 1 for a prefix, 2 for a substring, and 3 otherwise. */
function rankOf({ name }: Hit, text: string): number {
  if (wordsOf(name).sort().join() === wordsOf(text).sort().join()) return 0;
  const at = name.toLowerCase().indexOf(text.toLowerCase());
  return at < 0 ? 3 : at > 0 ? 2 : 1;
}

function ranked(hits: readonly Hit[], text: string): readonly Hit[] {
  return hits.toSorted((a, b) => rankOf(a, text) - rankOf(b, text));
}

export function matching(hits: readonly Hit[], text: string): readonly Hit[] {
  const beginsWordsOf = (whole: string): boolean => wordsOf(text).every((word) => wordsOf(whole).some((own) => own.startsWith(word)));
  return hits.filter(({ kind, name, detail = "", address, target = "" }) => {
    // Pages also match by path, so "executions" finds Runs and "people" finds Users.
    const all = `${name} ${kind === "Page" ? address.slice(1) : detail}`.toLowerCase();
    // A command matches only by the beginnings of its words, so that it seldom comes before the job that the user wants.
    if (kind === "Action") return beginsWordsOf(all) && !beginsWordsOf(target);
    return text
      .toLowerCase()
      .split(/\s+/)
      .every((word) => all.includes(word));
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
  // A job with exactly this id comes before nodes, queues and pages, so it's looked up separately.
  const [exact = [], run, named] = await Promise.all([
    JOB_ID.test(text) ? fetchOptional<ListedJob[]>(`/jobs?job_ids=${encodeURIComponent(text)}&recent=1&actions=true`, signal) : undefined,
    RUN_ID.test(text) ? fetchOptional<Execution>(`/executions/${text}`, signal) : undefined,
    others,
  ]);
  const first = [...exact.map(jobHit), ...(run === undefined ? [] : [runHit(text, run)])];
  const matches = ranked(matching(named, text), text).slice(0, OTHERS_MAX);
  // A worker's generated name can contain a key by chance, so such a match waits for the first jobs.
  const weak = matches.filter((hit) => hit.kind === "Node" && rankOf(hit, text) > 1);
  let hits = [...first, ...matches.filter((hit) => !weak.includes(hit))];
  if (hits.length > 0) tell(hits, false);
  const add = (jobs: readonly ListedJob[]): void => {
    const fresh = jobs
      .slice(0, JOBS_MAX)
      .map(jobHit)
      .filter(({ address }) => !hits.some((hit) => hit.address === address));
    const keyed = fresh.filter(({ name }) => name.slice(name.indexOf(" ") + 1) === text);
    hits = [...new Set([...hits, ...keyed, ...weak, ...ranked(fresh, text)])];
    tell(hits, false);
  };
  const path = to(["jobs"], { match: text, limit: JOBS_MAX, recent: 1, actions: "true" });
  const found = await askPages(path, { most: JOBS_MAX, pagesMax: PAGES_MAX, signal, onProgress: add }).catch((error: unknown) => {
    if (error instanceof Problem && error.status === 403) return { body: [], next: undefined };
    throw error;
  });
  add(found.body);
  const all: Hit = { kind: "List", name: `All jobs that match "${text}"`, address: to(["jobs"], { q: text }) };
  tell(found.body.length > 1 || found.next !== undefined ? [...hits, all] : hits, true);
}
