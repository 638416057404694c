// Knows how old everything on the page is, and why. Every query, every list that holds rows back and the live stream report here.
// (D4) The page is live only while none of them has failed, is overdue or holds anything back. Otherwise the banner says since when.

import { computed, signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { errorMessage, Problem, refresh, signedOut } from "./api.ts";
import { ELECTION_MS, heardAtMs, leaderStatus, lostSinceMs, nowMs } from "./live-stats.ts";

/** Something that the page shows. `asOfMs` is when it was last current, by the browser's clock, or undefined if it never arrived. */
type Source = {
  readonly asOfMs: number | undefined;
  /** Up to this age, it counts as current. */
  readonly maxAgeMs: number;
  readonly failure?: Error | undefined;
  /** The rows that a list holds back, and those that it still shows although they have left it. */
  readonly newRows?: number;
  readonly goneRows?: number;
};

export type Staleness = {
  /** Undefined if nothing is old but something is missing, and -Infinity if the node doesn't know its data's age. */
  readonly sinceMs: number | undefined;
  /** Undefined if nothing is wrong: part of the page is only held back, or too costly to keep current. */
  readonly fault?: string;
  /** Nothing more arrives from the node. */
  readonly isCutOff?: boolean;
  readonly newRows?: number;
  readonly goneRows?: number;
};

const sources = signal<readonly Source[]>([]);

/** Reports a source for as long as its component is on the page. */
export function useSource(source: Source): void {
  const { asOfMs, maxAgeMs, failure, newRows, goneRows } = source;
  useEffect(() => {
    sources.value = [...sources.peek(), source];
    return () => void (sources.value = sources.peek().filter((each) => each !== source));
  }, [asOfMs, maxAgeMs, failure, newRows, goneRows]);
}

/** A refusal, like "not found" or an invalid filter, is an answer. The page shows it in place of the data. */
function hasFailed({ asOfMs, failure }: Source): boolean {
  const isRefusal = failure instanceof Problem && failure.status < 500 && failure.status !== 429;
  return failure !== undefined && !(isRefusal && asOfMs === undefined);
}

function oldestOf(some: readonly Source[]): number | undefined {
  const times = some.flatMap(({ asOfMs }) => asOfMs ?? []);
  return times.length === 0 ? undefined : Math.min(...times);
}

/** Undefined while the whole page is current. */
export const staleness = computed((): Staleness | undefined => {
  // Ages grow with the clock.
  void nowMs.value;
  if (signedOut.value) return { sinceMs: heardAtMs(), fault: "The session has ended. Log in again.", isCutOff: true };
  if (lostSinceMs.value !== undefined) return { sinceMs: lostSinceMs.value, fault: "There is no connection to the node.", isCutOff: true };
  const { leaderId, hasMajority, asOfMs } = leaderStatus.value ?? {};
  if (leaderId === null)
    return { sinceMs: asOfMs, fault: `The cluster has no ${hasMajority ? "leader" : "majority"}, so you can't make changes.` };
  const failed = sources.value.filter(hasFailed);
  if (failed[0]) return { sinceMs: oldestOf(failed), fault: `Part of this page couldn't be loaded: ${errorMessage(failed[0].failure)}.` };
  const all: readonly Source[] = [...sources.value, { asOfMs, maxAgeMs: ELECTION_MS }];
  const old = all.filter((each) => each.asOfMs !== undefined && Date.now() - each.asOfMs >= each.maxAgeMs);
  const sum = (name: "newRows" | "goneRows"): number => old.reduce((total, each) => total + (each[name] ?? 0), 0);
  return old[0] && { sinceMs: oldestOf(old), newRows: sum("newRows"), goneRows: sum("goneRows") };
});

/** Lists show their current rows whenever this changes. */
export const catchUpCount = signal(0);

/** Fetches everything again, and lets go of the rows that lists hold in place. */
export function catchUp(): void {
  catchUpCount.value++;
  void refresh().then(() => catchUpCount.value++);
}
