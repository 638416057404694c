// Decides which groups of tests are in CI's share, and which of them can run at the same time.
import { shuffled } from "../test/support/seeds.ts";

/** How many clusters run at once, over all files. Overlapping them helps, because tests of real nodes spend much of their time waiting. */
export const CLUSTERS_MAX = 3;

/** The seconds of test/costs.json that each part may use in CI's share. A part that isn't listed always runs whole. */
export const budgets = {
  simulator: 345,
  properties: 80,
  browser: 150,
  manual: 155,
  processes: 340,
  example: 225,
  released: 600,
  bench: 50,
  engines: 500,
};

/** Draws groups until the budget is spent. Required groups always run, and so do new ones, which have no recorded cost. */
export function drawShare(groups, costs, budget, seed) {
  const costOf = ({ name }) => costs[name] ?? 0;
  const taken = groups.filter((group) => group.isRequired || costOf(group) === 0);
  let left = budget - taken.reduce((sum, group) => sum + costOf(group), 0);
  for (const group of shuffled(groups, ({ name }) => name, seed)) {
    if (taken.includes(group) || costOf(group) > left) continue;
    taken.push(group);
    left -= costOf(group);
  }
  return { taken, leftOut: groups.filter((group) => !taken.includes(group)) };
}

/** Runs the groups in their order, except that one that has to wait for clusters or for its engine lets later ones pass. */
export async function runWithinLimits(groups, run) {
  const waiting = [...groups];
  const running = new Map();
  const results = [];
  const fits = ({ clusters, engine }) => {
    const others = [...running.keys()];
    const isEngineFree = engine === undefined || others.every((other) => other.engine !== engine);
    return isEngineFree && others.reduce((sum, other) => sum + other.clusters, clusters) <= CLUSTERS_MAX;
  };
  const finish = async (group) => {
    results.push(await run(group));
    running.delete(group);
  };
  while (waiting.length + running.size > 0) {
    const at = waiting.findIndex(fits);
    if (at < 0) await Promise.race(running.values());
    else for (const group of waiting.splice(at, 1)) running.set(group, finish(group));
  }
  return results;
}
