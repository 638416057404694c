// Reads health facts from the replicated state. It uses counters and small tables only, so its cost doesn't depend on the number of jobs.

import { splitScheduleSet } from "../../definition/managers.ts";
import { ownerOf } from "../../definition/queues.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";
import { typesInUse } from "../apply/applysettings.ts";
import { books } from "../access/audit-record.ts";
import { knownTypes } from "../tables/settings.ts";
import { durableMax } from "../capacity.ts";
import type { State } from "../state.ts";
import { liveRowsUsed, stepsObstacle } from "../workflows/rules.ts";
import { keyTimesMax } from "../keys/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findSet, outdatedSets, setCount } from "../managed/table.ts";
import type { Waits } from "../views.ts";
import { deliveryOf } from "../views/delivery.ts";
import type { HealthFacts, LimitUse, RunsWithoutNode, SlotHolder, TokenFacts } from "./facts.ts";
import { hasRunRoomIn } from "../run-room.ts";
import { acceptsJob, matchesTags, mayRun, type RunNeeds } from "../apply/admission.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { leftoverAdvice } from "../views/leftovers.ts";
import { blockersOf, eligibleNodes, jobWaitsFor } from "../views/waiting.ts";
import { rowsBySession } from "../tables/sessionrows.ts";
import type { WaitSample } from "./stuck-runs.ts";
import { withFreedSlots } from "../targets/unanswered.ts";

export type WaitFacts = Pick<HealthFacts, "withoutNode" | "inPausedQueues" | "stuck" | "slotHolders">;

export function stateFacts(state: State): Omit<HealthFacts, "nowMs" | "hasMajority" | "members"> {
  const up = state.nodes.rows.filter(({ session }) => session !== 0);
  const pools = new Set([...state.pods.rows.values()].map(({ pool }) => pool));
  for (const { worker } of up) pools.delete(worker?.offer.pool ?? "");
  return {
    isPaused: state.settings.halt !== undefined,
    undeliveredAlerts: [...state.alerts.rows]
      .filter(([job, alert]) => deliveryOf(state, job, alert).error !== undefined)
      .map(([job]) => ({ id: definitionOf(state, job).jobId, namespace: state.spaceOf(job).name })),
    withdrawn: up.flatMap(({ id, offer }) => (offer?.withdrawn ? [{ id, types: offer.withdrawn }] : [])),
    emptyPools: [...pools],
    limits: limitUses(state),
    fullQuotas: fullQuotas(state),
    failingJobs: [...state.streaks.reported].slice(0, healthLimits.findingsMax).map(([namespace, jobs]) => {
      const [job = 0] = jobs;
      return { namespace, count: jobs.size, jobId: definitionOf(state, job).jobId };
    }),
    holds: longestHolds(state),
    calendarEnds: [...state.calendars.rows.values()].flatMap(({ name, dates }) => {
      const date = dates.at(-1)?.date;
      return date !== undefined && state.calendars.schedulesWith(name).size > 0 ? { name, date } : [];
    }),
    outdatedSets: outdatedSets(state).flatMap((set) => {
      const [own, row] = [splitScheduleSet(set), findSet(state, set)];
      return own && row?.outdated ? { ...own, ...row.outdated, present: row.release ?? 0 } : [];
    }),
    deniedCalls: deniedCalls(state),
    mixedRates: mixedRates(state),
    tokens: programTokens(state),
    hasClusterAlert: state.alerts.hears("cluster"),
    fullBooks: books.filter((book) => state.audit.last(book) >= healthLimits.nearShare * limits.auditRecordsMax),
  };
}

/** A denied call is repeated until it goes through, so an older denial is over. So is one whose token has changed since. */
function deniedCalls({ families, principals, live, clockMs }: State): NonNullable<HealthFacts["deniedCalls"]> {
  return [...families.denials].flatMap(([text, { namespace, atMs, by, runs }]) => {
    if (runs.every((sequence) => live.find(sequence) === 0)) return [];
    return clockMs - atMs < 2 * limits.callRepeatMaxMs && principals.indexOf(by.number) === by.index ? { namespace, text } : [];
  });
}

function mixedRates({ groups, keys, clockMs }: State): NonNullable<HealthFacts["mixedRates"]> {
  return [...groups.spaces.values()].flatMap((space) => {
    const last = keys.mixedRates.get(space);
    return last && clockMs - last.atMs < healthLimits.mixedRatesMs ? { namespace: space.name, jobType: last.jobType, rate: last.rate } : [];
  });
}

/** New holds join the end of the table, so those that never end gather at its start. */
function longestHolds(state: State): NonNullable<HealthFacts["holds"]> {
  const longest = new Map<string, { readonly job: number; readonly sinceMs: number }>();
  let left: number = healthLimits.findingsMax;
  for (const [job, sinceMs] of state.holds.jobs) {
    if (left-- === 0) break;
    const { name } = state.spaceOf(job);
    if (sinceMs < (longest.get(name)?.sinceMs ?? Infinity)) longest.set(name, { job, sinceMs });
  }
  return [...longest].map(([namespace, { job, sinceMs }]) => ({ namespace, jobId: definitionOf(state, job).jobId, sinceMs }));
}

/** The cluster-wide limits at which the state machine refuses a change. */
function limitUses(state: State): LimitUse[] {
  const { jobs, jobsMax, capacity, classes, schedules, everyNode, keys } = state;
  const use = (what: string, used: number, max: number, command: string): LimitUse => ({ what, used, max, command });
  const vital = [
    use("jobs", jobs.pool.count, jobsMax, "pawl cluster grow --help"),
    {
      ...use("unfinished runs", liveRowsUsed(state), capacity.liveMax, "pawl queue ls"),
      effect: "new runs depend on a reserve that the fullest namespaces can't use",
    },
    use("unfinished runs with steps", state.steps.total.runs, durableMax(capacity), "pawl namespace ls"),
    use("combinations of policies", classes.size, classes.most, "pawl job ls"),
    use("different schedules", schedules.size, schedules.most, "pawl job ls"),
    { ...use("concurrency keys with a rate to remember", keys.rates.size, keyTimesMax(jobsMax), "pawl job ls"), effect: "others wait" },
    use("idempotency keys per hour", state.keysInGeneration, limits.keysPerGenerationMax, "pawl audit ls"),
  ];
  return [
    ...vital.map((each): LimitUse => ({ ...each, isVital: true })),
    use("dependencies", state.links.count, limits.dependenciesMax, "pawl job ls"),
    use("every-node jobs", everyNode.parents.size, limits.everyNodeJobsMax, "pawl job ls"),
    use("copies of every-node jobs", everyNode.copies.size, limits.copiesMax, "pawl job ls"),
    use("jobs with skipped runs", state.skips.rows.size, limits.jobsWithSkipsMax, "pawl job ls"),
    { ...use("replaced jobs with failures", state.streaks.size, limits.streaksMax, "pawl job ls"), effect: "others can fail unreported" },
    use("alerts", state.alerts.rows.size, limits.alertsMax, "pawl alert ls"),
    use("calendars", state.calendars.rows.size, limits.calendarsMax, "pawl calendar ls"),
    use("secrets", state.secrets, limits.secretsMax, "pawl secret ls"),
    use("users and tokens", state.principals.rows.size, limits.principalsMax, "pawl token ls"),
    use("company users", companyUsers(state), limits.companyUsersMax, "pawl user ls"),
    use("connected members and workers", connectedNodes(state), limits.nodeNamesMax, "pawl node ls"),
    use("job types", knownTypesInUse(state), limits.jobTypesMax, "pawl job types"),
    {
      ...use("running bulk operations", state.operations.running, limits.operationsMax, "pawl operation ls"),
      effect: "only callers who have none can start one",
    },
    {
      ...use("upstream runs that wait for a join", state.links.extraEnds, limits.extraEndsMax, "pawl job ls"),
      effect: "joins merge the oldest",
    },
    use("queue and namespace settings", state.settings.used, limits.settingsMax, "pawl queue ls"),
    use("apply names", setCount(state), limits.applyNamesMax, "pawl apply --help"),
  ];
}

function companyUsers({ principals }: State): number {
  return [...principals.rows.values()].filter(({ company }) => company !== undefined).length;
}

/** A worker that has left gives up its place when another needs it. */
function connectedNodes({ nodes }: State): number {
  return nodes.rows.filter(({ session, worker }) => session !== 0 || worker === undefined).length;
}

/** An unused type gives up its place when another needs it. */
function knownTypesInUse(state: State): number {
  const known = knownTypes(state.settings);
  if (known.length < healthLimits.nearShare * limits.jobTypesMax) return known.length;
  const used = typesInUse(state);
  return known.filter((type) => used.has(type)).length;
}

function fullQuotas(state: State): NonNullable<HealthFacts["fullQuotas"]> {
  const full: { namespace: string; what: string }[] = [];
  for (const space of state.groups.spaces.values()) {
    const { name: namespace, jobs, most, stepQuota } = space;
    // A quota of 0 turns something off on purpose.
    if (most > 0 && jobs >= most) full.push({ namespace, what: "jobs" });
    if (space.runs > 0 && !hasRunRoomIn(state, space)) full.push({ namespace, what: "unfinished runs" });
    const obstacle = stepQuota && stepsObstacle(state, space);
    if (obstacle !== "runs" && obstacle !== "bytes") continue;
    const usage = state.steps.usageOf(namespace);
    if (usage[obstacle] + usage.waiting > 0) full.push({ namespace, what: obstacle === "runs" ? "runs with steps" : "step values" });
  }
  return full;
}

/** Personal tokens are left out, because only their owners can renew them. */
function programTokens({ principals }: State): TokenFacts[] {
  const tokens: TokenFacts[] = [];
  for (const { kind, name, owner, grants, madeAtMs, expiresAtMs } of principals.rows.values()) {
    if (kind !== "token" || owner !== undefined || expiresAtMs === undefined) continue;
    tokens.push({ name, madeAtMs, expiresAtMs, grants });
  }
  return tokens;
}

/** `countWaits` calls its argument for the runs that have no node, with one job and a count for each kind of them. */
export function waitFacts(state: State, countWaits: (onNoNode: (job: number, count?: number) => void) => Pick<Waits, "spaces">): WaitFacts {
  const missing = new MissingNodes(state);
  const { spaces = {} } = countWaits((job, count = 1) => missing.add(job, count));
  const inPausedQueues = Object.entries(spaces).flatMap(([namespace, queues]) =>
    Object.entries(queues)
      .filter(([queue]) => isPausedFor(state, queue, namespace))
      .map(([queue, { count }]) => ({ namespace, queue, count: Math.round(count) })),
  );
  return { withoutNode: missing.list(), inPausedQueues };
}

function isPausedFor({ groups }: State, queue: string, namespace: string): boolean {
  return (groups.queues.get(queue)?.halt ?? (ownerOf(queue) === namespace ? groups.owned.get(queue)?.halt : undefined)) !== undefined;
}

// Groups the due runs that no node can take by what is missing, so that one forgotten job doesn't hide the loss of other workers.

type Group = { readonly job: number; readonly need: string; readonly isPlanned: boolean; count: number };

class MissingNodes {
  private readonly state: State;
  private readonly up: readonly NodeRow[];
  private readonly resumed: readonly NodeRow[];
  private readonly groups = new Map<string, Group>();
  /** Thousands of classes can differ only in policies that don't matter here, so the nodes are searched once for all of them. */
  private readonly byNeeds = new Map<string, Group>();

  constructor(state: State) {
    this.state = state;
    this.up = state.nodes.rows.filter(({ session }) => session !== 0);
    this.resumed = this.up.filter(({ halt }) => halt !== undefined).map((node) => ({ ...node, halt: undefined }));
  }

  /** Adds `count` runs like that of `job`. */
  add(job: number, count: number): void {
    const { state, byNeeds } = this;
    if (!state.jobs.pool.has(job)) return;
    const { jobType, placement, everyNode, isUntrusted } = state.classOf(job).spec;
    const needs = [state.spaceOf(job).name, jobType, everyNode, isUntrusted, placement.mode, placement.tags].join(" ");
    const group = byNeeds.get(needs) ?? this.groupOf(job);
    byNeeds.set(needs, group);
    group.count += count;
  }

  /** The largest group comes first. */
  list(): RunsWithoutNode[] {
    const { state } = this;
    return [...this.groups.values()]
      .sort((a, b) => b.count - a.count)
      .map(({ job, need, isPlanned, count }, at) => ({
        namespace: state.spaceOf(job).name,
        need,
        isPlanned,
        count: Math.round(count),
        example: at < healthLimits.examplesMax ? exampleOf(state, job) : undefined,
      }));
  }

  private groupOf(job: number): Group {
    const { state, groups } = this;
    // A copy waits only for its own node. If that is a member, its absence is already a problem, and workers come and go.
    const isPlanned = state.everyNode.copies.has(job) || this.resumed.some((node) => mayRun(node, state.classOf(job).spec));
    const need = isPlanned ? "a node that is drained or away" : this.needOf(job);
    const key = `${state.spaceOf(job).name} ${need}`;
    const group = groups.get(key) ?? { job, need, isPlanned, count: 0 };
    groups.set(key, group);
    return group;
  }

  private needOf(job: number): string {
    const { spec } = this.state.classOf(job);
    const { tags, mode } = spec.placement;
    const accepting = this.up.filter((node) => acceptsJob(node, spec));
    if (accepting.length === 0) return `the type ${spec.jobType}`;
    if (accepting.some((node) => matchesTags(node, spec.placement))) return `a suitable node for the type ${spec.jobType}`;
    return tags.length === 1 ? `the tag ${tags[0]}` : `${mode} of the tags ${tags.toSorted().join(", ")}`;
  }
}

function exampleOf(state: State, job: number): RunsWithoutNode["example"] {
  const reason = (blockersOf(state, job).find(({ kind }) => kind === "placement") ?? jobWaitsFor(state, job))?.text;
  if (reason === undefined) return undefined;
  const { jobId } = definitionOf(state, job);
  const advice = leftoverAdvice(jobId, reason);
  return { jobId, reason, ...(advice && { advice }) };
}

// Finds the queues whose runs hold the slots that other runs wait for in vain. A backlog that moves is no news, however long it is.

type Standstill = { readonly progress: number; readonly sinceMs: number };

/** One leader's memory of since when each group of waiting runs has started none. */
export class FullSlotWatch {
  private readonly state: State;
  private standstills = new Map<object, Standstill>();

  constructor(state: State) {
    this.state = state;
  }

  /** For each set of nodes whose slots are stuck, returns the queue that holds the most of them. */
  look({ nowMs, monotonicMs, slotWaits }: WaitSample): SlotHolder[] {
    const before = this.standstills;
    const waiting = new Map<object, RunNeeds>();
    this.standstills = new Map();
    for (const { group, progress, needs } of slotWaits) {
      const known = before.get(group);
      const sinceMs = known?.progress === progress ? known.sinceMs : monotonicMs;
      this.standstills.set(group, { progress, sinceMs });
      if (monotonicMs - sinceMs >= healthLimits.stuckMs) waiting.set(group, needs);
    }
    const full = new Map<string, readonly number[]>();
    for (const needs of waiting.values()) {
      const nodes = eligibleNodes(this.state, needs).map((node) => withFreedSlots(this.state, node));
      const sessions = nodes.map(({ session }) => session);
      if (nodes.every(({ running, slots }) => running >= slots)) full.set(sessions.join(), sessions);
    }
    if (full.size === 0) return [];
    const rows = rowsBySession(this.state.live);
    const rowsOf = (session: number): number[] => rows.get(session) ?? [];
    return [...full.values()].flatMap((sessions) => this.holderOf(sessions.flatMap(rowsOf), nowMs) ?? []).sort((a, b) => b.held - a.held);
  }

  /** Returns undefined if one of these attempts began lately, since a slot came free for it. An alert needs none. */
  private holderOf(rows: readonly number[], nowMs: number): SlotHolder | undefined {
    const { state } = this;
    const held = new Map<string, number>();
    let total = 0;
    for (const row of rows) {
      const job = state.live.job[row] as number;
      if (state.alerts.rows.has(job)) continue;
      if (nowMs - (state.live.startedAtMs[row] as number) < healthLimits.stuckMs) return undefined;
      const { name } = state.classOf(job).queue;
      held.set(name, (held.get(name) ?? 0) + 1);
      total++;
    }
    const [largest] = [...held].sort(([, one], [, other]) => other - one);
    return largest && { queue: largest[0], held: largest[1], total };
  }
}
