// Finds the differences between two builds that are neither intended nor a matter of luck.

import { compare, type Difference } from "./compare.ts";
import type { Intended } from "./intended.ts";
import type { Program } from "./program.ts";
import type { PlayRecord } from "./record.ts";

/** Plays a program on one build. `luck` seeds the scheduler's own random draws, such as placement and jitter. */
export type Player = (program: Program, luck: number) => Promise<PlayRecord>;

export type Pair = { readonly release: Player; readonly build: Player; readonly intended: readonly Intended[] };

/** If luck alone decides something, eight plays of one build all fall on one side of the other's eight less than once in 10,000 times. */
const PLAYS = 8;

export function isSame(one: Difference, other: Difference): boolean {
  return one.kind === other.kind && one.subject === other.subject;
}

export async function differencesIn(pair: Pair, program: Program, plays: number = PLAYS): Promise<Difference[]> {
  const plain = { ...pair, intended: pair.intended.filter(({ startsLike }) => startsLike === undefined) };
  let found = await steadyDifferences(plain, program, plays);
  for (const entry of pair.intended) {
    const variant = entry.startsLike?.(program);
    if (variant === undefined || !found.some((each) => each.kind === "later" && entry.covers(each, program))) continue;
    const left = await steadyDifferences({ ...plain, release: (_, luck) => pair.release(variant, luck) }, program, plays);
    const isStillLater = found.some((each) => each.kind === "later" && left.some((other) => isSame(each, other)));
    if (!isStillLater) found = found.filter((each) => !entry.covers(each, program));
  }
  return found;
}

/**
 * A build that makes one more random draw has different luck from then on. So a difference counts only if every play of the build has it,
 * compared with every play of the release. Builds that agree are played only once.
 */
async function steadyDifferences(pair: Pair, program: Program, plays: number): Promise<Difference[]> {
  const [releases, builds]: [PlayRecord[], PlayRecord[]] = [[], []];
  const unintended = (release: PlayRecord, build: PlayRecord): Difference[] =>
    compare(program, release, build).filter((each) => !pair.intended.some((entry) => entry.covers(each, program)));
  let found: Difference[] | undefined;
  for (let luck = 1; luck <= plays && found?.length !== 0; luck++) {
    const [release, build] = [await pair.release(program, luck), await pair.build(program, luck)];
    builds.push(build);
    const lists = [...builds.map((each) => unintended(release, each)), ...releases.map((each) => unintended(each, build))];
    releases.push(release);
    found = (found ?? lists[0] ?? []).filter((each) => lists.every((list) => list.some((other) => isSame(each, other))));
  }
  return found ?? [];
}
