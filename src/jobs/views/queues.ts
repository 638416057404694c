// Views of the queues that have jobs or settings. A caller who is limited to some namespaces sees only the queues that those namespaces
// use or own. They see the settings that apply to their jobs, and the counts cover only their own namespaces.

import type { State } from "../state.ts";
import { ownerOf } from "../../definition/queues.ts";
import { DEFAULT_QUEUE } from "../../definition/spec.ts";
import { QueueRow } from "../tables/groups.ts";
import type { Page, Query, QueueView, QueueWaits, WaitReason, Waits } from "../views.ts";

/**
 * Lists queues. If `visible` is given, only its queues are listed, and it supplies their counts of running executions. `waits` is undefined
 * if we don't know what is waiting. `used` are the queues of finished jobs that the caller may see.
 */
export function queuesIn(
  state: Pick<State, "groups">,
  waits: Waits | undefined,
  query: Extract<Query, { kind: "queues" }>,
  visible?: ReadonlyMap<string, number>,
  namespaces?: readonly string[],
  used: readonly string[] = [],
): Page<QueueView> {
  const { name, limit, cursor = "" } = query;
  const { queues, owned } = state.groups;
  const isOwn = (queue: string): boolean => namespaces?.includes(ownerOf(queue) ?? "") ?? visible === undefined;
  const all = [...queues.keys(), ...owned.keys()];
  const known = [...new Set(visible === undefined ? [DEFAULT_QUEUE, ...all, ...used] : [...visible.keys(), ...all.filter(isOwn), ...used])];
  const wanted = name === undefined ? known.filter((each) => each > cursor).sort() : known.filter((each) => each === name);
  const items = wanted.slice(0, limit).map((each): QueueView => {
    const view = show(queues.get(each) ?? new QueueRow(each), waits, visible && (visible.get(each) ?? 0));
    const { settings, halt } = (isOwn(each) ? owned.get(each) : undefined) ?? {};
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
