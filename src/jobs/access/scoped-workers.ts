// Rules for scoped workers, whose token has the worker:run permission in only some namespaces (H6n). Added in state version 4. A scoped
// worker's name and job types count toward the limits of its first namespace, so that one team can't exhaust the cluster-wide limits.

import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import type { WorkerOffer } from "../attach.ts";
import type { NodeRegistry, NodeRow } from "../tables/nodes.ts";
import { settingNames, type Settings } from "../tables/settings.ts";

type Tables = { readonly version: number; readonly settings: Settings; readonly nodes: NodeRegistry };

/** Returns undefined if the worker isn't scoped. */
export function quotaNamespaceOf({ granted, namespaces }: WorkerOffer): string | undefined {
  return granted === undefined ? undefined : namespaces[0];
}

/** Whether the previous worker with this name accepted jobs from a namespace that the new worker's token doesn't cover. */
export function isForeignName(row: NodeRow | undefined, { granted }: WorkerOffer): boolean {
  if (granted === undefined || row?.worker === undefined) return false;
  const { namespaces } = row.worker.offer;
  return namespaces.length === 0 || namespaces.some((namespace) => !granted.includes(namespace));
}

/**
 * If the worker's namespace has reached its limit on worker names, returns the rows of that namespace's workers. A worker with a new name
 * must then replace one of those rows.
 */
export function namesAtQuota({ rows }: NodeRegistry, offer: WorkerOffer): readonly NodeRow[] | undefined {
  const namespace = quotaNamespaceOf(offer);
  const own = namespace === undefined ? [] : rows.filter(({ worker }) => worker?.quotaNamespace === namespace);
  return own.length < limits.scopedWorkersMax ? undefined : own;
}

/** The job types that scoped workers have offered, by namespace. The oldest come first. */
export function scopedTypes(settings: Settings): Map<string, readonly string[]> {
  return new Map(JSON.parse(settings.get(settingNames.scopedTypes) || "[]") as [string, string[]][]);
}

/** Records a scoped worker's job types. If the namespace then has too many types, the oldest are dropped. */
export function noteScopedTypes(state: Tables, namespace: string, types: readonly string[]): void {
  const { settings, nodes } = state;
  const all = scopedTypes(settings);
  const known = all.get(namespace) ?? [];
  if (types.every((type) => known.includes(type))) return;
  all.delete(namespace);
  all.set(namespace, [...known.filter((type) => !types.includes(type)), ...types].slice(-limits.scopedTypesMax));
  // From state version 5, a namespace keeps its list while it has a worker.
  const active = supports(state, "sharedRoom") ? nodes.rows.filter(({ session }) => session !== 0) : [];
  const kept = new Set([namespace, ...active.flatMap(({ worker }) => (worker && quotaNamespaceOf(worker.offer)) ?? [])]);
  for (const name of all.keys()) if (all.size > limits.scopedTypeListsMax && !kept.has(name)) all.delete(name);
  settings.put(settingNames.scopedTypes, JSON.stringify([...all]));
}
