// Builds the plan for `pawl apply`. The server compares items one by one. This module adds the checks that need all the files: it finds
// removed items, dependents of replaced jobs, and dangling references. Before planning, it reads the version of the managed set (the items
// that earlier applies manage). The cluster uses that version to detect a concurrent apply (H25a).

import { advice } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import type { AppliedName, Client, PlannedItem } from "../../client/index.ts";
import { sourceDigest } from "../../jobs/managed/types.ts";
import { recordIn, textIn } from "../import/unknown-values.ts";
import { refusalText } from "../format/error-messages.ts";
import { itemKey, upstreamsOf, type FileEntry } from "./entries.ts";
import { requestItem, sendInBatches, wavesOf, type NamedItem, type PlanEntry } from "./requests.ts";
import type { RoomUse } from "../../protocol/apply.ts";

export type FullPlan = Pick<AppliedName, "name" | "version" | "last_apply"> & {
  /** Items that are new or differ from the cluster, in file order. */
  readonly wanted: readonly PlanEntry[];
  /** Items that `pawl apply` manages but that are no longer in the files. */
  readonly left: readonly PlanEntry[];
  /** The jobs that are replaced in a single step. Any other job disappears briefly while it is being replaced. */
  readonly atomic: ReadonlySet<PlanEntry>;
  readonly managedCount: number;
  readonly unchangedCount: number;
  readonly problems: readonly string[];
};

export type PlanInput = {
  readonly name: string;
  readonly entries: ReadonlyMap<string, FileEntry>;
  readonly lineIds: ReadonlySet<string>;
  readonly adopts: boolean;
  readonly prunes: boolean;
};

export function problemOf(item: NamedItem, why: string): string {
  return `${item.entry === undefined ? "" : `${item.entry.file}:${item.entry.line}: `}${itemKey(item)}: ${why}`;
}

export async function makePlan(client: Client, input: PlanInput): Promise<FullPlan> {
  const { name, entries } = input;
  const first = await client.apply.get(name);
  const planner = new ItemPlanner(client, input);
  const inFiles = itemsOf(entries);
  const { managedCount, same, gone } = await managedBy(client, first, entries);
  await planner.plan([...inFiles.filter(({ entry }) => !same.has(entry)), ...gone], false);
  await planner.plan(downstreamOf(inFiles, planner.plans), true);
  const planned = (items: readonly NamedItem[]): PlanEntry[] => items.flatMap((item) => planner.plans.get(item) ?? []);
  const [wanted, left] = [planned(inFiles), planned(gone)];
  const refusals = [...inFiles, ...gone].flatMap((item) => planner.refusals.get(item) ?? []);
  const deleted = [...wanted.filter(({ plan }) => plan.action === "replace"), ...(input.prunes ? left : [])];
  const limits = new Map(wanted.flatMap(({ kind, name: id, entry }) => (kind === "namespace" ? [[id, jobsMaxIn(entry)] as const] : [])));
  const absent = await danglingRefs(client, input, wanted, left, new Set(Array.from(planner.refusals.keys(), itemKey)));
  const planProblems = (): string[] => [
    ...dependencyProblems(wanted, deleted),
    ...absent,
    ...capacityProblems(wanted, deleted, limits).map(([item, why]) => problemOf(item, why)),
  ];
  const problems = refusals.length > 0 ? [...refusals, ...absent] : planProblems();
  const unchangedCount = entries.size - wanted.filter(({ plan }) => isChange(plan)).length;
  const { version, last_apply } = first;
  const atomic = atomicReplacements(wanted, deleted, limits);
  return { name, version, last_apply, wanted, left, atomic, managedCount, unchangedCount, problems };
}

/** Validates each entry separately, if the cluster is reachable. This is the fallback when errors in the files prevent a plan. */
export async function entryProblems(client: Client, input: PlanInput): Promise<string[]> {
  const planner = new ItemPlanner(client, input);
  const items = itemsOf(input.entries);
  await planner.plan(items, false).catch((error: unknown) => {
    if (!(error instanceof PawlError)) throw error;
  });
  return items.flatMap((item) => planner.refusals.get(item) ?? []);
}

function itemsOf(entries: PlanInput["entries"]): (NamedItem & { readonly entry: FileEntry })[] {
  return Array.from(entries.values(), (entry) => ({ kind: entry.kind, name: entry.name, entry }));
}

function jobsMaxIn(entry: FileEntry | undefined): number {
  return Number((entry?.definition as { readonly jobs_max?: number } | undefined)?.jobs_max ?? Number.POSITIVE_INFINITY);
}

export function isChange({ action }: PlannedItem): boolean {
  return action !== "record" && action !== "none";
}

/** `same` has the entries unchanged since the last apply. `gone` has the items that are no longer in the files. */
type Managed = { readonly managedCount: number; readonly same: ReadonlySet<FileEntry>; readonly gone: readonly NamedItem[] };

async function managedBy({ apply }: Client, first: AppliedName, entries: PlanInput["entries"]): Promise<Managed> {
  const same = new Set<FileEntry>();
  const gone: NamedItem[] = [];
  let managedCount = 0;
  for (let page = first; ; page = await apply.get(first.name, page.cursor)) {
    for (const item of page.items) {
      const entry = entries.get(itemKey(item));
      if (entry === undefined) gone.push({ kind: item.kind, name: item.name, entry });
      else if (item.digest !== undefined && item.digest === sourceDigest(entry.text)) same.add(entry);
    }
    managedCount += page.items.length;
    if (page.cursor === null) return { managedCount, same, gone };
  }
}

class ItemPlanner {
  readonly plans = new Map<NamedItem, PlanEntry>();
  readonly refusals = new Map<NamedItem, string>();
  private readonly client: Client;
  private readonly order: PlanInput;

  constructor(client: Client, input: PlanInput) {
    this.client = client;
    this.order = input;
  }

  plan(items: readonly NamedItem[], replace: boolean): Promise<void> {
    const { name, adopts } = this.order;
    return sendInBatches(items, async (part) => {
      for (const { at, plan, error } of await this.client.apply.plan(
        name,
        part.map((item) => requestItem(item, replace)),
        adopts,
      )) {
        const item = part[at] as NamedItem;
        if (plan !== undefined) this.plans.set(item, { ...item, plan });
        const why = error && refusalText(error);
        if (why !== undefined) this.refusals.set(item, problemOf(item, why));
      }
    });
  }
}

/** Returns the jobs that must be replaced because one of their upstream jobs is being replaced. */
function downstreamOf(items: readonly NamedItem[], plans: ReadonlyMap<NamedItem, PlanEntry>): NamedItem[] {
  const reached = new Set<NamedItem>();
  for (const [item, { plan }] of plans) if (plan.action === "replace") reached.add(item);
  if (reached.size === 0) return [];
  const followers = new Map<string, NamedItem[]>();
  for (const item of items) {
    for (const upstream of item.entry === undefined ? [] : upstreamsOf(item.entry)) {
      if (followers.get(upstream)?.push(item) === undefined) followers.set(upstream, [item]);
    }
  }
  for (const { name } of reached) for (const follower of followers.get(name) ?? []) reached.add(follower);
  return [...reached].filter((item) => !["create", "replace"].includes(plans.get(item)?.plan.action ?? ""));
}

export function createdJobs(wanted: readonly PlanEntry[]): PlanEntry[] {
  return wanted.filter(({ kind, plan: { action } }) => kind === "job" && (action === "create" || action === "replace"));
}

export function upstreamsInFiles({ entry }: NamedItem): readonly string[] {
  return entry === undefined ? [] : upstreamsOf(entry);
}

/** True for an update that must wait until the job's dependents are deleted. */
export function waitsForDependents({ plan }: PlanEntry): boolean {
  return plan.action === "update" && plan.followers !== undefined;
}

function dependencyProblems(wanted: readonly PlanEntry[], deleted: readonly PlanEntry[]): string[] {
  const leaving = new Map<string, number>();
  for (const {
    plan: { is_follower: isFollower, after = [] },
  } of deleted) {
    for (const name of isFollower ? after : []) leaving.set(name, (leaving.get(name) ?? 0) + 1);
  }
  const blocked = [...deleted, ...wanted.filter(waitsForDependents)].flatMap((item) => {
    const others = (item.plan.followers ?? 0) - (leaving.get(item.name) ?? 0);
    if (others <= 0) return [];
    const who = others === 1 ? "a job that this apply doesn't delete runs" : `${others} jobs that this apply doesn't delete run`;
    const done = waitsForDependents(item) ? "run on every node" : item.plan.action === "replace" ? "be replaced" : "be deleted";
    return problemOf(item, `it can't ${done}: ${who} after it; see ${advice`job graph ${item.name}`}`);
  });
  const { inCycles } = wavesOf(createdJobs(wanted), upstreamsInFiles);
  return [...blocked, ...inCycles.map((item) => problemOf(item, "depends_on: it would depend on itself, directly or through other jobs"))];
}

/**
 * Checks that every calendar and upstream job named in the files will exist. The cluster checks this too, but its check comes too late for
 * a replacement, because the old job has already been deleted.
 */
async function danglingRefs(
  client: Client,
  input: PlanInput,
  wanted: readonly PlanEntry[],
  left: readonly PlanEntry[],
  refused: ReadonlySet<string>,
): Promise<string[]> {
  const { entries, prunes } = input;
  const pruned = new Set(prunes ? left.map(itemKey) : []);
  const written = new Map(wanted.filter(({ plan }) => isChange(plan)).map(({ entry, plan }) => [entry, plan]));
  const created = new Set(createdJobs(wanted).map(({ entry }) => entry));
  const uses: { readonly entry: FileEntry; readonly used: Pick<NamedItem, "kind" | "name">; readonly isNew: boolean }[] = [];
  for (const entry of pruned.size > 0 ? entries.values() : written.keys()) {
    if (entry?.kind !== "job") continue;
    const calendar = textIn(recordIn(entry.definition, "schedule", "calendar"), "name");
    if (calendar !== undefined) uses.push({ entry, used: { kind: "calendar", name: calendar }, isNew: written.has(entry) });
    for (const name of upstreamsOf(entry)) uses.push({ entry, used: { kind: "job", name }, isNew: created.has(entry) });
  }
  const unwritten = uses.filter(({ used, isNew }) => isNew && !created.has(entries.get(itemKey(used)))).map(({ used }) => used);
  const jobs = await client.jobs.find(unwritten.filter(({ kind }) => kind === "job").map(({ name }) => name));
  const calendars = unwritten.some(({ kind }) => kind === "calendar") ? await client.calendars.list() : [];
  const whyNot = (used: Pick<NamedItem, "kind" | "name">): string | undefined => {
    const own = entries.get(itemKey(used));
    if (used.kind === "calendar") return own || calendars.some(({ name }) => name === used.name) ? undefined : "doesn't exist";
    const job = jobs.get(used.name);
    if (!created.has(own) && (job?.status ?? "cancelled") === "cancelled") return own ? "has finished and been removed" : "doesn't exist";
    const isEveryNode = written.has(own) ? written.get(own)?.every_node : job?.every_node === true || job?.copy_of !== undefined;
    return isEveryNode === true ? "runs on every node, so no job can run after it" : undefined;
  };
  return uses.flatMap(({ entry, used, isNew }) => {
    const why = pruned.has(itemKey(used)) ? "--prune would delete" : isNew && !refused.has(itemKey(used)) ? whyNot(used) : undefined;
    return why === undefined ? [] : problemOf({ ...entry, entry }, `it needs the ${itemKey(used)}, which ${why}`);
  });
}

// Decides which jobs can be replaced in one step, and checks the plan against namespace and cluster limits.

const clusterLimits = {
  jobs: "jobs; delete some, or use `pawl cluster grow`",
  every_node_jobs: "jobs that run on every node",
  alerts: "alerts",
  dependencies: "dependencies between jobs",
} as const;

/** The job limit that the files set for each namespace. These limits take effect before any job is changed. */
type NewLimits = ReadonlyMap<string, number>;

function sumOf(uses: readonly (RoomUse | undefined)[], what: keyof typeof clusterLimits): number {
  return uses.reduce((sum, use) => sum + (use?.[what] ?? 0), 0);
}

function freeIn({ plan: { needs } }: PlanEntry, limits: NewLimits): number {
  const max = needs && (limits.get(needs.namespace) ?? needs.room.namespace_jobs_max);
  return needs === undefined || max === undefined || max === null ? Number.POSITIVE_INFINITY : max - needs.room.namespace_jobs;
}

function jobsIn(uses: readonly (RoomUse | undefined)[]): Map<string, number> {
  const sums = new Map<string, number>();
  for (const use of uses) if (use !== undefined) sums.set(use.namespace, (sums.get(use.namespace) ?? 0) + use.jobs);
  return sums;
}

/**
 * Returns the jobs that can be replaced in one step. A job must instead be deleted first and recreated later if one of its upstream jobs is
 * changing, or if other jobs need the capacity that it frees.
 */
function atomicReplacements(wanted: readonly PlanEntry[], deleted: readonly PlanEntry[], limits: NewLimits): Set<PlanEntry> {
  const changing = new Set([...deleted, ...wanted.filter(({ plan }) => plan.followers !== undefined)].map(({ name }) => name));
  const needed = jobsIn(wanted.map(({ plan }) => plan.needs));
  const tight = new Set(
    wanted.flatMap((item) => {
      const { namespace = "" } = item.plan.needs ?? {};
      return (needed.get(namespace) ?? 0) > freeIn(item, limits) ? namespace : [];
    }),
  );
  return new Set(
    deleted.filter(({ plan: { action, after = [], is_follower: isFollower, frees, needs } }) => {
      const leavesTightRoom = frees !== undefined && frees.namespace !== needs?.namespace && tight.has(frees.namespace);
      return action === "replace" && !leavesTightRoom && !(isFollower === true && after.some((name) => changing.has(name)));
    }),
  );
}

/** Reports a problem for each limit that the plan would exceed. The problem is attached to the last job that needs the capacity. */
function capacityProblems(wanted: readonly PlanEntry[], deleted: readonly PlanEntry[], limits: NewLimits): [PlanEntry, string][] {
  const growing = wanted.filter(({ plan }) => plan.needs !== undefined);
  const [needs, frees] = [growing.map(({ plan }) => plan.needs), deleted.map(({ plan }) => plan.frees)];
  const [needed, freed] = [jobsIn(needs), jobsIn(frees)];
  const problems: [PlanEntry, string][] = [];
  for (const [namespace, item] of new Map(growing.map((each) => [each.plan.needs?.namespace ?? "", each]))) {
    const more = (needed.get(namespace) ?? 0) - (freed.get(namespace) ?? 0);
    const free = Math.max(0, freeIn(item, limits));
    if (more <= free) continue;
    const lack = `the namespace ${namespace} has room for ${free} more jobs, and this plan adds ${more}, counting per-node copies`;
    problems.push([item, `${lack}; delete some, or raise its jobs_max`]);
  }
  const last = growing.at(-1);
  for (const what of Object.keys(clusterLimits) as (keyof typeof clusterLimits)[]) {
    const [more, free = Number.POSITIVE_INFINITY] = [sumOf(needs, what) - sumOf(frees, what), last?.plan.needs?.room[what]];
    if (last === undefined || more <= free) continue;
    problems.push([last, `this plan adds ${more}, but the cluster has room for ${free} more ${clusterLimits[what]}`]);
  }
  return problems;
}
