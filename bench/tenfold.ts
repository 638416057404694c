// Runs each everyday operation at a usual size and at ten times that, and compares the processor time of the node and the client together.
// The clients stay running, and a first round warms everything up, so that no start-up cost hides a term that grows faster than the work.

import { setTimeout as wait } from "node:timers/promises";
import { connect } from "../src/library/index.ts";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { ranOf } from "./cpu.ts";
import { type BenchOptions, type Figure, figuresOf, known, say, type Scale } from "./figure.ts";
import { hasPython } from "./python.ts";
import { apiStories } from "./tenfold/api.ts";
import { commandStories } from "./tenfold/commands.ts";
import { libraryStories } from "./tenfold/library.ts";
import { PythonClient } from "./tenfold/python.ts";
import type { Round, Story } from "./tenfold/story.ts";

/** What a row leaves to do in the background counts too. It is over once the node uses less than this share of a processor. */
const QUIET_SHARE = 0.05;
const QUIET_MS = 100;
const QUIET_LOOKS_MAX = 50;
/** A short row may or may not meet a checkpoint or a garbage collection, so its cost is a mean. */
const USUAL_ROUNDS = ["first", "second", "third"];

/** Milliseconds by row. */
type Costs = ReadonlyMap<string, number>;
type Meter = { seconds(): Promise<number>; settle(): Promise<void> };

export async function benchTenfold(scale: Scale, { jobs = scale === "full" ? 1_000 : 5, part = "" }: BenchOptions): Promise<Figure[]> {
  const cluster = await BenchCluster.start({ nodes: 1 });
  const [{ api, pid }] = cluster.nodes as [BenchNode];
  const { token, folder } = cluster;
  const pawl = connect({ servers: [api], token, namespace: "default", logger: { warn: () => undefined } });
  const python = hasPython() ? new PythonClient(api, token) : undefined;
  try {
    const all = [...libraryStories, ...(python?.stories(libraryStories) ?? []), ...commandStories, ...apiStories];
    const stories = all.flatMap((story) => upToLastMatch(story, part));
    if (stories.length === 0) throw new Error(`--part: no row has "${part}" in its name`);
    const meter: Meter = {
      seconds: async () => ((await python?.seconds()) ?? 0) + (ranOf(pid) || 0) + ownSeconds(),
      settle: () => (scale === "full" ? untilQuiet(pid) : Promise.resolve()),
    };
    const play = (tag: string, size: number): Promise<Costs> => costsOf(stories, { tag, size, pawl, api, token, folder }, meter);
    const warm = await play("warm", jobs);
    const names = [...warm.keys()].filter((name) => matches(name, part));
    // One round shows that every row works.
    if (scale === "smoke") return names.flatMap((name) => figuresOf(name, compared(meanOf([warm], name), Number.NaN)));
    const usual: Costs[] = [];
    for (const tag of USUAL_ROUNDS) usual.push(await play(tag, jobs));
    const large = await play("large", 10 * jobs);
    return names.flatMap((name) => figuresOf(name, compared(meanOf(usual, name), meanOf([large], name))));
  } finally {
    await python?.stop();
    await pawl.close();
    await cluster.stop();
  }
}

function meanOf(rounds: readonly Costs[], name: string): number {
  return rounds.reduce((sum, costs) => sum + (costs.get(name) ?? Number.NaN), 0) / rounds.length;
}

function compared(usualMs: number, largeMs: number): Figure[] {
  return known([
    { figure: "usual size", value: usualMs, unit: "ms" },
    { figure: "ten times the size", value: largeMs, unit: "ms" },
    { figure: "growth", value: largeMs / usualMs, unit: "times", aim: "<= 15" },
  ]);
}

function matches(name: string, part: string): boolean {
  return part.split("|").some((each) => name.includes(each));
}

/** A row needs what the rows before it have left. */
function upToLastMatch(story: Story, part: string): Story[] {
  const last = Object.keys(story.rows).findLastIndex((name) => matches(`${story.client}, ${name}`, part));
  return last < 0 ? [] : [{ ...story, rows: Object.fromEntries(Object.entries(story.rows).slice(0, last + 1)) }];
}

async function costsOf(stories: readonly Story[], round: Round, meter: Meter): Promise<Costs> {
  const costs = new Map<string, number>();
  for (const [at, { client, prepare, rows }] of stories.entries()) {
    const own = { ...round, tag: `${round.tag}${at}` };
    await prepare?.(own);
    await meter.settle();
    for (const [name, run] of Object.entries(rows)) {
      const before = await meter.seconds();
      await run(own);
      await meter.settle();
      const ms = 1_000 * ((await meter.seconds()) - before);
      costs.set(`${client}, ${name}`, ms);
      if (round.size >= 1_000) say(`${round.tag}: ${client}, ${name}: ${Math.round(ms)} ms`);
    }
  }
  return costs;
}

function ownSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

async function untilQuiet(pid: number): Promise<void> {
  for (let left = QUIET_LOOKS_MAX; left > 0; left--) {
    const before = ranOf(pid);
    await wait(QUIET_MS);
    if (!(1_000 * (ranOf(pid) - before) > QUIET_SHARE * QUIET_MS)) return;
  }
}
