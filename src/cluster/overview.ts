// Cluster and queue statistics. Totals come from live counters. Per-namespace counts come from the leader and from the kept counts.

import { isAvoidedBy, unfitText, type UnfitNode } from "../jobs/views/unfit-nodes.ts";
import { eventCode } from "../jobs/tables/eventlog.ts";
import type { Answer, FiguresView, JobView, NodeView, Page, Query, QueueView, Waits } from "../jobs/views.ts";
import { totalSlots } from "../jobs/views/nodes.ts";
import { queueNames, queuesIn, waitsInNamespaces } from "../jobs/views/queues.ts";
import { nodesAwaited, unreachableBlocker } from "../jobs/views/unreachable.ts";
import type { LeaderWaits } from "./answers/stats/leaderwaits.ts";
import type { Queries } from "./answers/queries.ts";
import { liveStatsOf, startDelayP99Ms, type StatsSource } from "./figures/livestats.ts";
import { within } from "./answers/namespaces/visibility.ts";
import { ascending, Shortlist } from "./answers/search/shortlist.ts";
import type { Caller } from "./answers/slices.ts";

type Core = StatsSource & { readonly queries: Queries };
type Leader = Pick<LeaderWaits, "now">;
type QueryOf<Kind> = Extract<Query, { readonly kind: Kind }>;

const NO_WAITS: Waits = {
  queues: {},
  spaces: {},
  reasons: { slot: 0, self: 0, key: 0, queue: 0, rate: 0, paused: 0, placement: 0, steps: 0, capacity: 0 },
};

export async function figuresFor(query: QueryOf<"cluster">, core: Core, leader: Leader): Promise<FiguresView> {
  const stats = await baseStats(query, core, leader);
  if (query.withHeldBack !== true) return stats;
  const { namespaces: names } = within(core.replica.state, query);
  const deadChildren = stats.deadLetters && (await core.queries.followUps.childLettersIn(names));
  const all = stats.dueWaiting + stats.queued + stats.retrying === 0 ? NO_WAITS : await leader.now();
  const waits = names === undefined ? all : waitsInNamespaces(all, names);
  return {
    ...stats,
    // The wheel also has the queued runs of paused jobs, which the queues don't count.
    dueWaiting: Math.min(stats.dueWaiting, dueIn(waits) ?? stats.dueWaiting),
    ...(deadChildren ? { deadChildren } : {}),
    heldBack: await core.queries.heldBack.of(waits, names),
  };
}

function dueIn(waits: Waits | undefined): number | undefined {
  return waits && Math.round(Object.values(waits.queues).reduce((sum, { count }) => sum + count, 0));
}

async function baseStats(query: QueryOf<"cluster">, core: Core, leader: Leader): Promise<FiguresView> {
  const {
    replica: { state },
    queries: { spaceCounts, followUps },
  } = core;
  const { namespaces: names } = within(state, query);
  if (names === undefined) return liveStatsOf(core);
  const { jobs, running, queued, retrying, sleeping, failing } = await spaceCounts.of(names);
  const due = dueIn(waitsInNamespaces(await leader.now(), names)) ?? 0;
  const deadLetters = await followUps.lettersIn(names);
  const spaces = names.flatMap((name) => state.groups.spaces.get(name) ?? []);
  return {
    running,
    slots: totalSlots(state),
    queued,
    retrying,
    sleeping,
    // `due` comes from the leader, which may be unreachable. Queued runs are known to be waiting, so report at least that many.
    dueWaiting: Math.max(queued, due),
    jobs,
    failing,
    deadLetters,
    started: spaces.reduce((sum, { counts }) => sum + (counts[eventCode["execution.started"]] as number), 0),
    lateMs: startDelayP99Ms(state, new Set(spaces.map(({ number }) => number))),
  };
}

/** Handles every query except "cluster", adding data from the leader where needed. */
export async function answerFor(
  query: Exclude<Query, { readonly kind: "cluster" | "bodies" | "erasures" | "space" }>,
  core: Core,
  leader: Leader,
  versionOf: (id: string) => string | undefined,
  isMember: (id: string) => boolean = () => true,
  caller?: Caller,
): Promise<Answer> {
  const {
    queries,
    replica: { state },
  } = core;
  if (query.kind === "queues") return { kind: "queues", page: await queuesFor(query, core, leader) };
  if (query.kind === "demand") return { kind: "demand", demand: await queries.demands.of(query, leader) };
  const response = await queries.answer(query, caller);
  if (query.kind === "job" && query.overdueBeforeMs !== undefined && response.kind === "job" && response.job !== undefined) {
    const awaited = nodesAwaited(state, query.jobId, query.overdueBeforeMs);
    return { ...response, job: await withUnreachable(response.job, awaited, leader, (id) => isMember(id) && versionOf(id) === undefined) };
  }
  if (response.kind !== "nodes") return response;
  const hasWorkers = state.nodes.rows.some(({ session, worker }) => session !== 0 && worker !== undefined);
  const { leaving = [], silent = [] } = (hasWorkers ? await leader.now() : undefined) ?? {};
  // Hide removed members. The state keeps their rows only because the history refers to them.
  const present = response.nodes.filter(({ nodeId, kind }) => kind === "worker" || isMember(nodeId));
  const nodes = present.map((node): NodeView => {
    const version = node.version ?? versionOf(node.nodeId);
    if (node.state === "down") return { ...node, version };
    if (leaving.includes(node.nodeId)) return { ...node, version, state: "leaving" };
    // A linked member has told its version.
    const isUnreachable = node.kind === "worker" ? silent.includes(node.nodeId) : version === undefined;
    return { ...node, version, ...(isUnreachable && { isUnreachable }) };
  });
  return { kind: "nodes", nodes };
}

/** Adds a blocker if all the awaited nodes are silent. If the leader doesn't say which are, this node goes by its own links. */
async function withUnreachable(job: JobView, awaited: string[], leader: Leader, isUnlinked: (id: string) => boolean): Promise<JobView> {
  if (awaited.length === 0 || job.waitingFor !== undefined) return job;
  const { leaving = [], silent = [...leaving, ...awaited.filter(isUnlinked)], unfit = [] } = (await leader.now()) ?? {};
  // An every-node job isn't blocked while it has runs ahead on other nodes.
  const hasOthers = job.copies !== undefined && job.spec.schedule.kind !== "at" && job.copies.total > awaited.length;
  if (hasOthers || !awaited.every((id) => silent.includes(id))) return withAvoided(job, awaited, unfit);
  return { ...job, blockers: [...(job.blockers ?? []), unreachableBlocker(awaited, leaving)] };
}

/** Explains a wait although a node has room. */
function withAvoided(job: JobView, awaited: readonly string[], unfit: readonly UnfitNode[]): JobView {
  const node = unfit.find((each) => awaited.includes(each.id) && isAvoidedBy(job.spec.class, each));
  if (node === undefined) return job;
  const waitingFor = { reason: "slot", text: `waits for a slot on a healthy node: ${unfitText(node)}` } as const;
  const { execution: run } = job;
  const isWaiting = run !== undefined && run.waitingFor === undefined && (run.status === "queued" || run.status === "retrying");
  return { ...job, waitingFor, ...(isWaiting && { execution: { ...run, waitingFor } }) };
}

/**
 * Lists queues. A caller who is limited to some namespaces sees only the queues that those namespaces use, and any queue that has the same
 * name as one of those namespaces.
 */
export async function queuesFor(query: QueryOf<"queues">, core: Core, leader: Leader): Promise<Page<QueueView>> {
  const {
    replica: { state },
    queries: { spaceCounts, jobTypes, slices },
  } = core;
  const { namespaces: names } = within(state, query);
  const used = await jobTypes.queuesOfFinished(names);
  const running = names && (await spaceCounts.of(names)).queues;
  const first = new Shortlist<string>(query.limit + 1, ascending);
  await slices.begin(Number.POSITIVE_INFINITY).each(queueNames(state, query, running, names, used), (name) => name && first.add(name));
  const waits = await leader.now(first.items);
  return queuesIn(state, names === undefined ? waits : waitsInNamespaces(waits, names), query, first.items, running, names);
}
