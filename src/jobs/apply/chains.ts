// Owns: which job a chain begins with, and which of its runs a run in the chain is for (spans.ts). From state version 3 on.
// A run that no other job caused is for itself, and stores nothing. Any other has its span in its `about` row.

import { decodeAbout, encodeAbout, type About } from "../about.ts";
import { unnumbered, type DueSpan } from "../spans.ts";
import { countingEnds } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { Chain, Edge } from "../tables/linkrows.ts";

/** The chain of a job that runs after others. One that an older version stored gets it now, and so do those before it. */
export function chainOf(state: State, job: number): Chain | undefined {
  const { links } = state;
  const follower = links.followerOf(job);
  if (follower === undefined || follower.chain !== undefined || state.version < 3) return follower?.chain;
  const lacksChain = (each: number): boolean => links.followerOf(each) !== undefined && links.followerOf(each)?.chain === undefined;
  // Chains can be deeper than the stack.
  for (const path = [job]; path.length > 0;) {
    const each = path.at(-1) as number;
    const before = links.edgesOf(each).find(({ upstream }) => lacksChain(upstream));
    if (before === undefined) links.setChain(path.pop() as number, newChain(state, links.edgesOf(each)));
    else path.push(before.upstream);
  }
  return follower.chain;
}

/** No run of a first job can both succeed and fail. */
const CONTRADICTION = (1 << countingEnds.indexOf("success")) | (1 << countingEnds.indexOf("failure"));

/** A job that has ended leads to no first job: its end fits any run. */
export function newChain(state: State, edges: readonly Edge[]): Chain {
  const firsts = new Set(edges.map(({ upstream }) => (upstream === 0 ? "" : firstOf(state, upstream))));
  const asks = edges.reduce((bits, { upstream, on }) => bits | (chainOf(state, upstream)?.asks || 1 << on), 0);
  const [first = ""] = firsts.size === 1 && (asks & CONTRADICTION) !== CONTRADICTION ? firsts : [];
  return { first, asks: first === "" ? 0 : asks, done: 0, last: unnumbered, skippedFrom: 0 };
}

function firstOf(state: State, job: number): string {
  const first = chainOf(state, job)?.first;
  if (first) return first;
  const { uid, jobId } = definitionOf(state, job);
  return `${uid} ${jobId}`;
}

/** What a run of this job is for, or was. */
export function spanOf(state: State, job: number, sequence: number): DueSpan {
  const { links, jobs, live, cold } = state;
  if (state.version < 3) return unnumbered;
  const isInMemory = sequence > links.unnotedSequence && live.find(sequence) !== 0 && jobs.has(job, jobFlags.followed);
  const stored = isInMemory ? undefined : cold.get(coldKeys.about(sequence));
  const known = links.spans.get(sequence) ?? (stored && decodeAbout(stored).spans?.[0]);
  return known ?? (chainOf(state, job)?.first ? unnumbered : { from: sequence, to: sequence });
}

/** Stores what is known about a new execution besides its row. */
export function addAbout(state: State, slot: number, about: About): void {
  const sequence = state.live.sequence[slot] as number;
  state.cold.add(coldKeys.about(sequence), encodeAbout(about));
  const isFollowed = state.jobs.has(state.live.job[slot] as number, jobFlags.followed);
  if (about.spans !== undefined && isFollowed) state.links.spans.set(sequence, about.spans[0]);
}
