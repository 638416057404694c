// Views of the queues that have jobs or settings. A caller who is limited to some namespaces sees only the queues that those namespaces
// use or own. They see the settings that apply to their jobs, and the counts cover only their own namespaces.

import type { State } from "../state.ts";
import { ownerOf } from "../../definition/queues.ts";
import { DEFAULT_QUEUE } from "../../definition/spec.ts";
import { QueueRow } from "../tables/groups.ts";
import type { Page, Query, QueueView, QueueWaits, WaitReason, Waits } from "../views.ts";

type QueuesQuery = Extract<Query, { kind: "queues" }>;

function mayOwn(queue: string, namespaces: readonly string[] | undefined): boolean {
  return namespaces?.includes(ownerOf(queue) ?? "") ?? true;
}

/**
 * Yields the names of the queues that a query may list, some repeatedly, and undefined for each of the others. `visible` has those that the
 * caller's namespaces use, and `used` those of the finished jobs that the caller may see.
 */
export function* queueNames(
  { groups: { queues, owned } }: Pick<State, "groups">,
  { name, cursor = "" }: QueuesQuery,
  visible?: ReadonlyMap<string, number>,
  namespaces?: readonly string[],
  used: readonly string[] = [],
): Generator<string | undefined, void> {
  const isWanted = (each: string): boolean => (name === undefined ? each > cursor : each === name);
  for (const names of [visible?.keys() ?? [DEFAULT_QUEUE], used]) for (const each of names) yield isWanted(each) ? each : undefined;
  for (const rows of [queues, owned]) for (const each of rows.keys()) yield isWanted(each) && mayOwn(each, namespaces) ? each : undefined;
}

/**
 * Shows the first of `wanted`, which are in order. If `visible` is given, it supplies their counts of running executions. `waits` is
 * undefined if we don't know what is waiting.
 */
export function queuesIn(
  { groups: { queues, owned } }: Pick<State, "groups">,
  waits: Waits | undefined,
  { limit }: QueuesQuery,
  wanted: readonly string[],
  visible?: ReadonlyMap<string, number>,
  namespaces?: readonly string[],
): Page<QueueView> {
  const items = wanted.slice(0, limit).map((each): QueueView => {
    const view = show(queues.get(each) ?? new QueueRow(each), waits, visible && (visible.get(each) ?? 0));
    const { settings, halt } = (mayOwn(each, namespaces) ? owned.get(each) : undefined) ?? {};
    return (settings ?? halt) === undefined ? view : { ...view, own: { settings, halt } };
  });
  return wanted.length > limit ? { items, cursor: wanted[limit - 1] } : { items };
}

function show({ name, settings, halt, ...all }: QueueRow, waits: Waits | undefined, running = all.running): QueueView {
  const own = waits && Object.hasOwn(waits.queues, name) ? waits.queues[name] : undefined;
  const waiting = waits && Math.round(own?.count ?? 0);
  // If nothing is waiting, report an empty set of reasons. This holds even if the leader's version is too old to report reasons.
  const waitsFor = waiting === 0 ? {} : own?.reasons;
  return { name, settings, halt, running, waiting, waitsFor, oldestDueAtMs: own?.oldestDueAtMs };
}

/** Adds up the waiting runs in the given namespaces. Returns undefined if `waits` isn't broken down by namespace. */
export function waitsInNamespaces(waits: Waits | undefined, names: readonly string[]): Waits | undefined {
  const { spaces } = waits ?? {};
  if (waits === undefined || spaces === undefined) return undefined;
  const queues = new Map<string, QueueWaits>();
  const reasons: Record<WaitReason, number> = {
    slot: 0,
    self: 0,
    key: 0,
    queue: 0,
    rate: 0,
    paused: 0,
    placement: 0,
    steps: 0,
    capacity: 0,
  };
  const found = names.flatMap((name) => (Object.hasOwn(spaces, name) ? Object.entries(spaces[name] ?? {}) : []));
  for (const [name, own] of found) {
    queues.set(name, mergeWaits(queues.get(name), own));
    for (const [reason, count] of Object.entries(own.reasons ?? {})) reasons[reason as WaitReason] += count;
  }
  return { queues: Object.fromEntries(queues), reasons };
}

function mergeWaits(one: QueueWaits | undefined, other: QueueWaits): QueueWaits {
  if (one === undefined) return other;
  const reasons: Partial<Record<string, number>> = { ...one.reasons };
  for (const [reason, count] of Object.entries(other.reasons ?? {})) reasons[reason] = (reasons[reason] ?? 0) + count;
  return { count: one.count + other.count, oldestDueAtMs: Math.min(one.oldestDueAtMs, other.oldestDueAtMs), reasons };
}
