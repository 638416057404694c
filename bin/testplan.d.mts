import type { Group } from "./testfiles.mjs";

export const CLUSTERS_MAX: number;
export const budgets: Record<string, number>;
export function drawShare(
  groups: Group[],
  costs: Record<string, number>,
  budget: number,
  seed: number,
): { taken: Group[]; leftOut: Group[] };
export function runWithinLimits<T>(groups: Group[], run: (group: Group) => Promise<T>): Promise<T[]>;
