// Tracks chains of dependent jobs. Each chain starts at a root job. Each run in a chain covers a range of the root job's runs, called its
// span (spans.ts). The span is stored in the run's `about` row. A run with no upstream job covers only itself, so its span isn't stored.
// Since state version 3.

import { supports } from "../../base/state-versions.ts";
import { decodeAbout, encodeAbout, type About } from "../about.ts";
import { unnumbered, type DueSpan } from "../spans.ts";
import { countingEnds } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { Chain, Edge } from "../tables/linkrows.ts";

/** Returns a dependent job's chain. Older versions stored no chains, so missing chains are computed here, upstream jobs first. */
export function chainOf(state: State, job: number): Chain | undefined {
  const { links } = state;
  const follower = links.followerOf(job);
  if (follower === undefined || follower.chain !== undefined || !supports(state, "numberedChainRuns")) return follower?.chain;
  const lacksChain = (each: number): boolean => links.followerOf(each) !== undefined && links.followerOf(each)?.chain === undefined;
  // Iterative, because a long chain could overflow the call stack.
  for (const path = [job]; path.length > 0;) {
    const each = path.at(-1) as number;
    const before = links.edgesOf(each).find(({ upstream }) => lacksChain(upstream));
    if (before === undefined) links.setChain(path.pop() as number, newChain(state, links.edgesOf(each)));
    else path.push(before.upstream);
  }
  return follower.chain;
}

/** The condition bits that mark an impossible chain, in which the same run of the root job must both succeed and fail. */
const CONTRADICTION = (1 << countingEnds.indexOf("success")) | (1 << countingEnds.indexOf("failure"));

/** Builds a job's chain. Finished upstream jobs are ignored when picking the root, since they match any run of any root job. */
export function newChain(state: State, edges: readonly Edge[]): Chain {
  const roots = new Set(edges.map(({ upstream }) => (upstream === 0 ? "" : rootKey(state, upstream))));
  const asks = edges.reduce((bits, { upstream, on }) => bits | (chainOf(state, upstream)?.asks || 1 << on), 0);
  const [first = ""] = roots.size === 1 && (asks & CONTRADICTION) !== CONTRADICTION ? roots : [];
  return { first, asks: first === "" ? 0 : asks, done: 0, last: unnumbered, skippedFrom: 0 };
}

function rootKey(state: State, job: number): string {
  const first = chainOf(state, job)?.first;
  if (first) return first;
  const { uid, jobId } = definitionOf(state, job);
  return `${uid} ${jobId}`;
}

export function spanOf(state: State, job: number, sequence: number): DueSpan {
  const { links, jobs, live, cold } = state;
  if (!supports(state, "numberedChainRuns")) return unnumbered;
  const isInMemory = sequence > links.unnotedSequence && live.find(sequence) !== 0 && jobs.has(job, jobFlags.followed);
  const stored = isInMemory ? undefined : cold.get(coldKeys.about(sequence));
  const known = links.spans.get(sequence) ?? (stored && decodeAbout(stored).spans?.[0]);
  return known ?? (chainOf(state, job)?.first ? unnumbered : { from: sequence, to: sequence });
}

export function addAbout(state: State, slot: number, about: About): void {
  const sequence = state.live.sequence[slot] as number;
  state.cold.add(coldKeys.about(sequence), encodeAbout(about));
  state.links.lastAboutSequence = state.lastSequence;
  const isFollowed = state.jobs.has(state.live.job[slot] as number, jobFlags.followed);
  if (about.spans !== undefined && isFollowed) state.links.spans.set(sequence, about.spans[0]);
}
