// Plays generated programs on two builds, and reports what differs.

import { loadBuild } from "./build.ts";
import { headings, type Difference } from "./compare.ts";
import { differencesIn, isSame, type Pair, type Player } from "./differences.ts";
import { generate } from "./generate.ts";
import type { Intended } from "./intended.ts";
import { playOnNodes } from "./on-nodes.ts";
import { playOnWorkers } from "./on-workers.ts";
import { printProgram } from "./print.ts";
import type { Program } from "./program.ts";
import { shrink } from "./shrink.ts";

/** How many programs every comparison plays, besides the fresh ones. */
export const FIXED_SEEDS = 32;

const LINES_PER_KIND = 4;
const SHRUNK_PROGRAMS_MAX = 2;

export async function playerOf(checkout: string, intended: readonly Intended[] = []): Promise<Player> {
  const build = await loadBuild(checkout);
  for (const { turnOff } of intended) await turnOff?.(checkout);
  return (program, luck) => (program.nodes === undefined ? playOnWorkers : playOnNodes)(build, reordered(program, luck), luck);
}

/** Placement breaks ties by the order in which nodes and workers joined, which is luck too. Six plays have every order of three. */
function reordered(program: Program, luck: number): Program {
  const inOrder = <T>(items: readonly T[]): T[] => {
    const cut = Math.floor((luck - 1) / 2) % items.length;
    const rotated = [...items.slice(cut), ...items.slice(0, cut)];
    return luck % 2 === 0 ? rotated.toReversed() : rotated;
  };
  const first = program.actions.filter(({ kind, atMs }) => kind === "start worker" && atMs === 0);
  const others = inOrder(first);
  const actions = program.actions.map((action) => others[first.indexOf(action)] ?? action);
  return { ...program, nodes: program.nodes && inOrder(program.nodes), actions };
}

/** Yields a report for each seed whose program differs. Shrinking is slow, so only the first reports have their programs. */
export async function* reports(pair: Pair, seeds: Iterable<number>): AsyncGenerator<string> {
  let count = 0;
  for (const seed of seeds) {
    const program = generate(seed);
    const found = await differencesIn(pair, program).catch((cause: unknown) => {
      throw new Error(`the program of PAWL_SEED=${seed} can't be played:\n${printProgram(program).join("\n")}`, { cause });
    });
    const [first] = found;
    if (first === undefined) continue;
    const example = count++ < SHRUNK_PROGRAMS_MAX ? await smallExample(pair, program, first) : [];
    yield [`PAWL_SEED=${seed}`, ...indented([...printDifferences(found), ...example])].join("\n");
  }
}

async function smallExample(pair: Pair, program: Program, wanted: Difference): Promise<string[]> {
  const find = async (candidate: Program, plays?: number): Promise<Difference | undefined> =>
    (await differencesIn(pair, candidate, plays)).find((each) => isSame(each, wanted));
  const small = await shrink(program, async (candidate) => (await find(candidate, 1)) !== undefined);
  // With one play each, shrinking can end at a program that differs only by luck.
  const confirmed = await find(small);
  return [`With this program, ${(confirmed ?? wanted).text}:`, ...indented(printProgram(confirmed === undefined ? program : small))];
}

function printDifferences(found: readonly Difference[]): string[] {
  return [...Map.groupBy(found, ({ kind }) => kind)].flatMap(([kind, all]) => {
    const more = all.length > LINES_PER_KIND ? [`and ${all.length - LINES_PER_KIND} more`] : [];
    return [`${headings[kind]}:`, ...indented([...all.slice(0, LINES_PER_KIND).map(({ text }) => text), ...more])];
  });
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
